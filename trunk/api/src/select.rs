//! Which documents a query is about: conditions, order, cursors, limit.

use crate::data::{CompareOp, Filter, OrderBy};
use schemars::JsonSchema;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

/// What a document must meet.
#[derive(Clone, Debug, Eq, JsonSchema, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Condition {
    /// One field compares like this: `{"field": …, "op": …, "value": …}`.
    Is(Filter),
    /// All of these hold: `{"all": […]}`.
    All {
        /// They.
        all: Vec<Condition>,
    },
    /// One of these holds: `{"any": […]}`.
    Any {
        /// They.
        any: Vec<Condition>,
    },
}

/// All that a condition may have. Trying one form after the other would copy what lies inside, at
/// each level: a megabyte would take a gigabyte.
#[derive(Deserialize)]
#[serde(expecting = "a condition")]
struct Parts {
    field: Option<String>,
    op: Option<CompareOp>,
    #[serde(default, deserialize_with = "given")]
    value: Option<Value>,
    all: Option<Vec<Condition>>,
    any: Option<Vec<Condition>>,
}

/// Null is a value, too.
fn given<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

impl<'de> Deserialize<'de> for Condition {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let Parts { field, op, value, all, any } = Parts::deserialize(deserializer)?;
        match ((field, op, value), all, any) {
            ((Some(field), Some(op), Some(value)), None, None) => {
                Ok(Self::Is(Filter { field, op, value }))
            }
            ((None, None, None), Some(all), None) => Ok(Self::All { all }),
            ((None, None, None), None, Some(any)) => Ok(Self::Any { any }),
            _ => Err(D::Error::custom(
                "a condition has `field`, `op` and `value`, or `all` or `any` with a list",
            )),
        }
    }
}

/// Where a result begins or ends.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Cursor {
    /// Values of the ordered fields, in their order; fewer are a prefix.
    pub values: Vec<Value>,
    /// Whether documents that equal them are in the result.
    #[serde(default)]
    pub inclusive: bool,
}

/// Which documents of a collection, in which order. The field `__name__` stands for the document's
/// name; it compares with an id of the collection or a whole path, as text.
#[derive(Clone, Debug, Default, Deserialize, Eq, JsonSchema, PartialEq, Serialize)]
pub struct Selection {
    /// Whether to look in every collection of that name, wherever it lies.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub group: bool,
    /// Conditions that all hold.
    #[serde(default, rename = "where")]
    pub conditions: Vec<Condition>,
    /// The order; by name if not given.
    #[serde(default)]
    pub order: Vec<OrderBy>,
    /// Where to begin.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start: Option<Cursor>,
    /// Where to end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end: Option<Cursor>,
    /// How many at most.
    #[serde(default)]
    pub limit: Option<u64>,
    /// Whether the limit keeps the last ones instead of the first.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub last: bool,
}

impl Selection {
    /// Whether it takes every document of the collection.
    #[must_use]
    pub fn is_all(&self) -> bool {
        *self == Self::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json, to_value};

    #[test]
    fn a_condition_has_one_form_and_may_compare_with_null() {
        let good = json!({"any": [{"all": [{"field": "a", "op": "==", "value": null}]}]});
        assert_eq!(to_value(from_value::<Condition>(good.clone()).unwrap()).unwrap(), good);
        for bad in [json!({"field": "a", "op": "=="}), json!({"all": [], "any": []}), json!({})] {
            assert!(from_value::<Condition>(bad.clone()).is_err(), "{bad}");
        }
    }
}
