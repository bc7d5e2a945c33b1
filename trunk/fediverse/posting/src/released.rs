//! Items as version 1 of the protocol has them. A peer of that version rejects a whole message
//! with a field that it does not know. Pure.

use rhizome_activity::Item;
use serde_json::{Value, json};
use std::sync::LazyLock;

/// The fields of each kind. An object also describes the elements of an array.
static SHAPE: LazyLock<Value> = LazyLock::new(|| {
    let fields = |names: &str| Value::from_iter(names.split_whitespace().map(|name| (name, true)));
    let media = fields("location media_type description blurhash width height");
    let mut post = fields(
        "text html summary sensitive language visibility in_reply_to tags created_ms edited_ms",
    );
    (post["mentions"], post["media"]) = (fields("actor handle"), media.clone());
    post["poll"] = fields("multiple ends_ms voters");
    post["poll"]["options"] = fields("title votes");
    let mut profile =
        fields("display_name summary locked bot discoverable also_known_as created_ms");
    (profile["avatar"], profile["header"]) = (media.clone(), media);
    profile["fields"] = fields("name value");
    let mut shape = json!({
        "profile": profile,
        "follower": fields("activity handle inbox approved"),
        "follow": fields("created_ms handle accepted"),
        "received": { "uri": true, "url": true, "author": true, "post": post },
        "post": post,
        "vote": fields("created_ms choices"),
    });
    for kind in ["block", "domain_block", "mute", "like", "boost", "bookmark"] {
        shape[kind] = fields("created_ms author");
    }
    shape
});

/// The item without the fields of later versions.
pub(crate) fn reduce(item: &Item) -> Item {
    let mut value = json!(item);
    prune(&mut value, &SHAPE);
    serde_json::from_value(value).expect("later fields have defaults")
}

/// Whether version 1 can carry the item without loss.
pub(crate) fn fits(item: &Item) -> bool {
    reduce(item) == *item
}

fn prune(value: &mut Value, shape: &Value) {
    match (value, shape) {
        (Value::Array(items), _) => items.iter_mut().for_each(|item| prune(item, shape)),
        (Value::Object(fields), Value::Object(known)) => {
            fields.retain(|name, _| known.contains_key(name));
            fields.iter_mut().for_each(|(name, field)| prune(field, &known[name]));
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Every kind of item, with every field of version 1 set.
    const RELEASED: &str = include_str!("../fixtures/social-items-v1.json");

    /// The same items with every later field set too.
    const CURRENT: &str = include_str!("../fixtures/social-items-v2.json");

    fn items(fixture: &str) -> Vec<Item> {
        let items: Vec<Item> = serde_json::from_str(fixture).unwrap();
        assert_eq!(json!(items), serde_json::from_str::<Value>(fixture).unwrap());
        items
    }

    #[test]
    fn released_items_keep_their_hash_and_later_fields_are_removed() {
        let (released, current) = (items(RELEASED), items(CURRENT));
        for (item, line) in released.iter().zip(RELEASED.lines().skip(1)) {
            assert_eq!(serde_json::to_string(item).unwrap(), line.trim_end_matches(','));
        }
        assert_eq!(Vec::from_iter(current.iter().map(reduce)), released);
        assert!(released.iter().all(fits) && !current.iter().all(fits));
    }

    #[test]
    fn an_item_without_later_settings_serializes_no_later_field() {
        for item in items(CURRENT).iter().map(reduce) {
            let mut value = json!(item);
            prune(&mut value, &SHAPE);
            assert_eq!(value, json!(item));
        }
    }
}
