//! What an application writes is what it reads, and what others write is read.

use super::{fields_of, from_value, typed, value_of};
use proptest::prelude::*;
use rhizome_schema::{DocPath, Fields, Timestamp, Value, json};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt::Debug;

fn path() -> DocPath {
    DocPath::parse("notes/1").unwrap()
}

#[track_caller]
fn comes_back<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: &T, stored: &str) {
    let written = value_of(value).unwrap();
    assert_eq!(json::to_json(&written), stored);
    assert_eq!(from_value::<T>(&path(), &written).unwrap(), *value);
}

#[derive(Debug, Deserialize, PartialEq, Serialize)]
struct Note {
    text: String,
    rank: i64,
    weight: f64,
    due: Option<String>,
    state: State,
    parts: Vec<(u8, char)>,
    named: BTreeMap<u32, bool>,
}

#[derive(Debug, Deserialize, PartialEq, Serialize)]
enum State {
    Open,
    Done { by: String },
    Moved(i64),
    Split(i64, i64),
}

#[test]
fn types_of_all_kinds_come_back() {
    for (state, stored) in [
        (State::Open, r#""Open""#),
        (State::Done { by: "Ana".into() }, r#"{"Done":{"by":"Ana"}}"#),
        (State::Moved(3), r#"{"Moved":3}"#),
        (State::Split(1, 2), r#"{"Split":[1,2]}"#),
    ] {
        comes_back(&state, stored);
    }
    let (parts, named) = (vec![(1, 'a'), (2, 'ä')], BTreeMap::from([(7, true)]));
    let (text, due, state) = ("milk".into(), None, State::Open);
    let note = Note { text, rank: -1, weight: 2.0, due, state, parts, named };
    let fields = fields_of(&note).unwrap();
    assert_eq!(typed::<Note>(&path(), &fields).unwrap(), note);
    assert!(fields_of("no fields").is_err() && value_of(&u64::MAX).is_err());
}

#[test]
fn numbers_that_json_has_no_word_for_come_back() {
    comes_back(&f64::INFINITY, r#"{"$double":"Infinity"}"#);
    comes_back(&Some(f64::NEG_INFINITY), r#"{"$double":"-Infinity"}"#);
    let zero = value_of(&-0.0).unwrap();
    assert!(from_value::<f64>(&path(), &zero).unwrap().is_sign_negative());
    let nan = value_of(&f64::NAN).unwrap();
    assert!(from_value::<f64>(&path(), &nan).unwrap().is_nan());
    assert_eq!(from_value::<f64>(&path(), &Value::Int(3)).unwrap(), 3.0);
    comes_back(&BTreeMap::from([("$eur".to_owned(), 5)]), r#"{"$map":{"$eur":5}}"#);
}

#[test]
fn moments_places_and_bytes_are_read_as_what_rust_has_for_them() {
    let at = Value::Timestamp(Timestamp { micros: 1_500_000 });
    assert_eq!(from_value::<String>(&path(), &at).unwrap(), "1970-01-01T00:00:01.5Z");
    let bytes = Value::Bytes(vec![1, 2]);
    assert_eq!(from_value::<Vec<u8>>(&path(), &bytes).unwrap(), [1, 2]);
    let place = Value::GeoPoint { latitude: 1.5, longitude: 2.0 };
    assert_eq!(from_value::<(f64, f64)>(&path(), &place).unwrap(), (1.5, 2.0));
    let vector = Value::Vector(vec![0.5]);
    assert_eq!(from_value::<Vec<f32>>(&path(), &vector).unwrap(), [0.5]);
}

#[test]
fn values_and_json_stand_for_what_they_mean() {
    let at = Value::Timestamp(Timestamp { micros: 1_500_000 });
    let place = Value::GeoPoint { latitude: 1.5, longitude: 2.0 };
    for value in [at, place, Value::Bytes(vec![1, 2]), Value::Double(-0.0), Value::Vector(vec![])] {
        assert_eq!(value_of(&value).unwrap(), value);
        assert_eq!(from_value::<Value>(&path(), &value).unwrap(), value);
        let json: serde_json::Value = from_value(&path(), &value).unwrap();
        assert_eq!(value_of(&json).unwrap(), value, "{json}");
        let fields = Fields::from([("one".to_owned(), value)]);
        let json: serde_json::Value = typed(&path(), &fields).unwrap();
        assert_eq!(fields_of(&json).unwrap(), fields, "{json}");
    }
}

#[test]
fn fields_that_look_reserved_stay_what_they_are() {
    for text in [r#"{"$eur":5}"#, r#"{"$map":{"a":1}}"#, r#"{"$timestamp":"1970-01-01T00:00:01Z"}"#]
    {
        let Ok(Value::Map(inner)) = json::from_json(&format!(r#"{{"$map":{text}}}"#)) else {
            panic!("{text}");
        };
        let value = Value::Array(vec![Value::Map(inner)]);
        let json: serde_json::Value = from_value(&path(), &value).unwrap();
        assert_eq!(value_of(&json).unwrap(), value, "{json}");
    }
    let wrapping = Value::Map(Fields::from([("$map".to_owned(), Value::Bytes(vec![1]))]));
    let json: serde_json::Value = from_value(&path(), &wrapping).unwrap();
    assert_eq!(value_of(&json).unwrap(), wrapping, "{json}");
    let hash = Value::Map(Fields::from([("__hash".to_owned(), Value::Bytes(vec![1]))]));
    assert_eq!(value_of(&hash).unwrap(), hash);
}

#[derive(Debug, Deserialize, PartialEq, Serialize)]
struct Stamped {
    created: Timestamp,
    rest: Value,
}

#[derive(Debug, Deserialize, PartialEq, Serialize)]
#[serde(tag = "kind")]
enum Event {
    Made { at: Timestamp },
}

#[test]
fn moments_stay_moments_when_they_are_written_back() {
    let at = Timestamp { micros: 1_500_000 };
    let stamped = Stamped { created: at, rest: Value::Array(vec![Value::Timestamp(at)]) };
    let fields = fields_of(&stamped).unwrap();
    assert_eq!(fields["created"], Value::Timestamp(at));
    assert_eq!(typed::<Stamped>(&path(), &fields).unwrap(), stamped);
    let made = Event::Made { at };
    assert_eq!(from_value::<Event>(&path(), &value_of(&made).unwrap()).unwrap(), made);
}

#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
struct Photo {
    #[serde(with = "serde_bytes")]
    bytes: Vec<u8>,
    weight: f64,
}

/// Its type is known before its value is read.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
struct Inside {
    name: String,
    #[serde(flatten)]
    photo: Photo,
}

#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(tag = "kind")]
enum Tagged {
    Photo(Photo),
    Moment { at: Timestamp, whole: f64 },
}

#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(untagged)]
enum Untagged {
    Photo(Photo),
    When(Timestamp),
    Bytes(serde_bytes::ByteBuf),
    Other(serde_json::Value),
}

#[test]
fn types_that_serde_looks_at_first_come_back() {
    for weight in [1.0, f64::INFINITY, -0.0] {
        let photo = Photo { bytes: vec![1, 200], weight };
        let comes_back = |value: Value| from_value::<Inside>(&path(), &value).unwrap();
        let inside = Inside { name: "sea".into(), photo: photo.clone() };
        assert_eq!(comes_back(value_of(&inside).unwrap()), inside);
        for tagged in [
            Tagged::Photo(photo.clone()),
            Tagged::Moment { at: Timestamp { micros: 5 }, whole: weight },
        ] {
            let stored = value_of(&vec![tagged.clone()]).unwrap();
            assert_eq!(from_value::<Vec<Tagged>>(&path(), &stored).unwrap(), [tagged]);
        }
        for untagged in [
            Untagged::Photo(photo),
            Untagged::When(Timestamp { micros: 5 }),
            Untagged::Bytes(vec![7, 8].into()),
            Untagged::Other(serde_json::json!({ "other": { "$bytes": "AQ==" } })),
        ] {
            let stored = value_of(&untagged).unwrap();
            assert_eq!(from_value::<Untagged>(&path(), &stored).unwrap(), untagged);
        }
    }
}

/// What other versions of an app wrote is kept in either way.
#[derive(Debug, Deserialize, PartialEq, Serialize)]
struct Known<R> {
    known: i64,
    #[serde(flatten)]
    rest: R,
}

#[test]
fn json_in_a_flattened_field_takes_bytes_and_moments() {
    let text = r#"{"known":1,"a":{"$bytes":"AQ=="},"b":{"$timestamp":"1970-01-01T00:00:01Z"}}"#;
    let fields = json::fields_from_json(text).unwrap();
    let read: Known<serde_json::Map<String, serde_json::Value>> = typed(&path(), &fields).unwrap();
    assert_eq!(
        serde_json::Value::from(read.rest.clone())["a"],
        serde_json::json!({"$bytes": "AQ=="})
    );
    assert_eq!(fields_of(&read).unwrap(), fields);
}

#[test]
fn json_with_a_key_that_looks_like_ours_is_what_it_was() {
    for json in [
        serde_json::json!({ "$ref": "#/definitions/x" }),
        serde_json::json!({ "$eur": { "$cents": [{ "$x": 1.5 }] } }),
        serde_json::json!({ "$bytes": "!" }),
    ] {
        let stored = value_of(&json).unwrap();
        assert_eq!(from_value::<serde_json::Value>(&path(), &stored).unwrap(), json);
    }
}

#[test]
fn what_does_not_fit_is_named() {
    let stored = value_of(&serde_json::json!({ "known": 1, "rest": { "deep": "x" } })).unwrap();
    type Named = BTreeMap<String, BTreeMap<String, i64>>;
    let Value::Map(mut fields) = stored else { panic!("it is a map") };
    fields.remove("known");
    let error = typed::<Named>(&path(), &fields).unwrap_err().to_string();
    assert!(error.contains("`rest`: `deep`: invalid type: string \"x\""), "{error}");
}

/// Written back, either would lose what was not read.
#[test]
fn a_type_that_takes_only_a_part_does_not_fit() {
    let merged = json::from_json(r#"{"Done":{"by":"Ana"},"Moved":3}"#).unwrap();
    assert!(from_value::<State>(&path(), &merged).is_err());
    let numbers = value_of(&[1, 2, 3]).unwrap();
    for three in [numbers, Value::Bytes(vec![1, 2, 3]), Value::Vector(vec![1.0, 2.0, 3.0])] {
        assert_eq!(from_value::<[f32; 3]>(&path(), &three).unwrap(), [1.0, 2.0, 3.0]);
        assert!(from_value::<[f32; 2]>(&path(), &three).is_err(), "{three:?}");
    }
}

#[test]
fn keys_that_can_be_written_can_be_read() {
    comes_back(&BTreeMap::from([(7_u128, true)]), r#"{"7":true}"#);
    comes_back(&BTreeMap::from([(Some(-7_i128), true)]), r#"{"-7":true}"#);
}

#[test]
fn a_document_is_never_a_tag() {
    for text in [r#"{"$vector":[1.0]}"#, r#"{"$map":{"a":1}}"#] {
        let fields = json::fields_from_json(text).unwrap();
        let json: serde_json::Value = typed(&path(), &fields).unwrap();
        assert_eq!(fields_of(&json).unwrap(), fields);
        assert_eq!(fields_of(&Value::Map(fields.clone())).unwrap(), fields);
    }
}

#[test]
fn deep_json_that_looks_tagged_is_gone_through_once() {
    let nested = |levels| {
        (0..levels).fold(serde_json::json!(1), |inner, _| serde_json::json!({ "$a": inner }))
    };
    assert_eq!(value_of(&nested(40)).unwrap().levels(), 40);
    assert!(value_of(&nested(200)).is_err());
}

fn doubles() -> impl Strategy<Value = f64> {
    prop_oneof![any::<f64>(), Just(f64::NAN), Just(f64::INFINITY), Just(-0.0), Just(2.0)]
}

fn values() -> impl Strategy<Value = Value> {
    let names =
        || prop::sample::select(vec!["a", "b", "$ref", "$map", "$bytes", "$geo", "$double"]);
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<i64>().prop_map(Value::Int),
        doubles().prop_map(Value::Double),
        prop::sample::select(vec!["", "NaN", "AQ=="]).prop_map(Value::from),
        any::<Vec<u8>>().prop_map(Value::Bytes),
        (0..1_000_000_i64).prop_map(|micros| Value::Timestamp(Timestamp { micros })),
        Just(Value::Reference(path())),
        prop::collection::vec(doubles(), 0..3).prop_map(Value::Vector),
    ];
    leaf.prop_recursive(4, 20, 3, move |inner| {
        let entry = (names().prop_map(str::to_owned), inner.clone());
        prop_oneof![
            prop::collection::vec(inner, 0..3).prop_map(Value::Array),
            prop::collection::btree_map(entry.0, entry.1, 0..3).prop_map(Value::Map),
        ]
    })
}

proptest! {
    #[test]
    fn any_value_is_read_as_what_it_is_wherever_it_stands(value in values()) {
        let fields = Fields::from([("known".into(), Value::Int(1)), ("a".into(), value.clone())]);
        let read: Known<Fields> = typed(&path(), &fields).unwrap();
        prop_assert_eq!(&read.rest["a"], &value);
        prop_assert_eq!(fields_of(&read).unwrap(), fields);
        let json: serde_json::Value = from_value(&path(), &value).unwrap();
        prop_assert_eq!(value_of(&json).unwrap(), value, "{}", json);
    }
}
