//! Values from types of applications.

use super::Unfit;
use super::read::Reader;
use rhizome_schema::{Fields, Value};
use serde::ser::{
    self, Error as _, SerializeMap, SerializeStruct, SerializeStructVariant, Serializer,
};
use serde::{Deserialize, Serialize};

/// Makes a value of whatever serde tells, for [`rhizome_schema::json::meant`] to look at.
pub(super) enum Writer {
    /// Of any value.
    Value,
    /// Of a document, which stands for nothing else whatever its fields are called.
    Document,
}

/// A list under way, and the name of the variant that it is of.
pub(super) struct Items(Vec<Value>, Option<&'static str>);

/// A map under way, with the key whose value comes next, and the name of the variant that it is of.
#[derive(Default)]
pub(super) struct Entries {
    fields: Fields,
    key: Option<String>,
    variant: Option<&'static str>,
}

fn int(number: impl TryInto<i64>) -> Result<Value, Unfit> {
    number.try_into().map(Value::Int).map_err(|_| Unfit("integer exceeds 64 bits".to_owned()))
}

/// A value, or one that stands below the name of its variant.
fn of_variant(variant: Option<&str>, value: Value) -> Value {
    match variant {
        Some(variant) => Value::Map(Fields::from([(variant.to_owned(), value)])),
        None => value,
    }
}

/// Every integer type becomes an `i64`.
macro_rules! integers {
    ($($method:ident $type:ty),*) => {$(
        fn $method(self, v: $type) -> Result<Value, Unfit> {
            int(v)
        }
    )*};
}

impl Serializer for Writer {
    type Ok = Value;
    type Error = Unfit;
    type SerializeSeq = Items;
    type SerializeTuple = Items;
    type SerializeTupleStruct = Items;
    type SerializeTupleVariant = Items;
    type SerializeMap = Entries;
    type SerializeStruct = Entries;
    type SerializeStructVariant = Entries;

    integers!(serialize_i8 i8, serialize_i16 i16, serialize_i32 i32, serialize_i64 i64);
    integers!(serialize_u8 u8, serialize_u16 u16, serialize_u32 u32, serialize_u64 u64);
    integers!(serialize_i128 i128, serialize_u128 u128);

    fn serialize_bool(self, v: bool) -> Result<Value, Unfit> {
        Ok(Value::Bool(v))
    }

    fn serialize_f32(self, v: f32) -> Result<Value, Unfit> {
        Ok(Value::Double(v.into()))
    }

    fn serialize_f64(self, v: f64) -> Result<Value, Unfit> {
        Ok(Value::Double(v))
    }

    fn serialize_char(self, v: char) -> Result<Value, Unfit> {
        Ok(Value::Text(v.into()))
    }

    fn serialize_str(self, v: &str) -> Result<Value, Unfit> {
        Ok(Value::Text(v.to_owned()))
    }

    fn serialize_bytes(self, v: &[u8]) -> Result<Value, Unfit> {
        Ok(Value::Bytes(v.to_vec()))
    }

    fn serialize_none(self) -> Result<Value, Unfit> {
        Ok(Value::Null)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<Value, Unfit> {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result<Value, Unfit> {
        Ok(Value::Null)
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<Value, Unfit> {
        Ok(Value::Null)
    }

    fn serialize_unit_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
    ) -> Result<Value, Unfit> {
        Ok(Value::Text(variant.to_owned()))
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        name: &'static str,
        value: &T,
    ) -> Result<Value, Unfit> {
        let looks_tagged = name == Value::SERDE_NAME && matches!(self, Self::Value);
        Ok(of_variant(looks_tagged.then_some("$map"), value.serialize(self)?))
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<Value, Unfit> {
        Ok(of_variant(Some(variant), value.serialize(Self::Value)?))
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Items, Unfit> {
        Ok(Items(Vec::new(), None))
    }

    fn serialize_tuple(self, _: usize) -> Result<Items, Unfit> {
        Ok(Items(Vec::new(), None))
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Items, Unfit> {
        Ok(Items(Vec::new(), None))
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Items, Unfit> {
        Ok(Items(Vec::new(), Some(variant)))
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Entries, Unfit> {
        Ok(Entries::default())
    }

    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Entries, Unfit> {
        Ok(Entries::default())
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Entries, Unfit> {
        Ok(Entries { variant: Some(variant), ..Entries::default() })
    }
}

impl Items {
    fn put<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Unfit> {
        self.0.push(value.serialize(Writer::Value)?);
        Ok(())
    }

    fn done(self) -> Value {
        of_variant(self.1, Value::Array(self.0))
    }
}

impl Entries {
    fn put<T: Serialize + ?Sized>(&mut self, name: &str, value: &T) -> Result<(), Unfit> {
        self.fields.insert(name.to_owned(), value.serialize(Writer::Value)?);
        Ok(())
    }

    fn done(self) -> Value {
        let is_reserved = |key: &String| key.starts_with("__") && key.ends_with("__");
        // What `Value` writes of itself. No field may have such a name.
        let value = match self.fields.keys().next().filter(|_| self.fields.len() == 1) {
            Some(key) if is_reserved(key) => Value::deserialize(Reader::of(&self.fields)).ok(),
            _ => None,
        };
        of_variant(self.variant, value.unwrap_or(Value::Map(self.fields)))
    }
}

/// What serde tells of all kinds of lists is the same.
macro_rules! list {
    ($($kind:ident $put:ident),*) => {$(
        impl ser::$kind for Items {
            type Ok = Value;
            type Error = Unfit;

            fn $put<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Unfit> {
                self.put(value)
            }

            fn end(self) -> Result<Value, Unfit> {
                Ok(self.done())
            }
        }
    )*};
}

list!(
    SerializeSeq serialize_element,
    SerializeTuple serialize_element,
    SerializeTupleStruct serialize_field,
    SerializeTupleVariant serialize_field
);

impl SerializeStruct for Entries {
    type Ok = Value;
    type Error = Unfit;

    fn serialize_field<T: Serialize + ?Sized>(
        &mut self,
        name: &'static str,
        value: &T,
    ) -> Result<(), Unfit> {
        self.put(name, value)
    }

    fn end(self) -> Result<Value, Unfit> {
        Ok(self.done())
    }
}

impl SerializeStructVariant for Entries {
    type Ok = Value;
    type Error = Unfit;

    fn serialize_field<T: Serialize + ?Sized>(
        &mut self,
        name: &'static str,
        value: &T,
    ) -> Result<(), Unfit> {
        self.put(name, value)
    }

    fn end(self) -> Result<Value, Unfit> {
        Ok(self.done())
    }
}

impl SerializeMap for Entries {
    type Ok = Value;
    type Error = Unfit;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), Unfit> {
        self.key = Some(match key.serialize(Writer::Value)? {
            Value::Text(text) => text,
            Value::Int(int) => int.to_string(),
            Value::Bool(bool) => bool.to_string(),
            _ => return Err(Unfit::custom("map keys must be strings or integers")),
        });
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Unfit> {
        let key = self
            .key
            .take()
            .ok_or_else(|| Unfit::custom("map value was serialized before its key"))?;
        self.put(&key, value)
    }

    fn end(self) -> Result<Value, Unfit> {
        Ok(self.done())
    }
}
