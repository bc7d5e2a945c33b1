//! The owner's profile, and what only apps need: posting defaults, read markers and idempotency
//! keys. Those stay on the host.

use super::conversations::Progress;
use super::{Call, compose, entities, media};
use crate::reply::Failure;
use crate::sessions::hash;
use rhizome_activity::{Field, Item, Kind, PROFILE_KEY, Post, Visibility, time};
use rhizome_home::clock;
use rhizome_host::records;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

const KEY: &str = "client";
const IDEMPOTENCY_KEYS_MAX: usize = 100;

#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
pub(super) struct Settings {
    visibility: Option<Visibility>,
    sensitive: bool,
    language: Option<String>,
    markers: Map<String, Value>,
    /// The hashes of the last hour's idempotency keys, by post id.
    posted: BTreeMap<u64, String>,
    /// By conversation id.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    conversations: BTreeMap<u64, Progress>,
}

impl Settings {
    /// An empty post with the owner's defaults.
    pub(super) fn defaults(&self) -> Post {
        let (visibility, language) = (self.visibility(), self.language.clone());
        Post { visibility, language, sensitive: self.sensitive, ..Post::default() }
    }

    pub(super) fn conversation(&self, id: u64) -> Progress {
        self.conversations.get(&id).copied().unwrap_or_default()
    }

    fn visibility(&self) -> Visibility {
        self.visibility.unwrap_or(Visibility::Public)
    }
}

pub(super) fn read(call: &Call<'_>) -> Result<Settings, Failure> {
    Ok(records::read(&call.account.node, &call.account.key(KEY))?.unwrap_or_default())
}

fn change<T>(call: &Call<'_>, apply: impl Fn(&mut Settings) -> T) -> Result<T, Failure> {
    Ok(records::update(&call.account.node, &call.account.key(KEY), |old: Option<Settings>| {
        let mut settings = old.unwrap_or_default();
        let result = apply(&mut settings);
        Ok((settings, result))
    })?)
}

pub(super) fn change_conversations<T>(
    call: &Call<'_>,
    apply: impl Fn(&mut BTreeMap<u64, Progress>) -> T,
) -> Result<T, Failure> {
    change(call, |settings| apply(&mut settings.conversations))
}

/// The post id of an idempotency key: `fresh`, unless an earlier request reserved another.
pub(super) fn reserve_id(call: &Call<'_>, key: &str, fresh: u64) -> Result<u64, Failure> {
    let key = hash(key);
    change(call, |Settings { posted, .. }| {
        posted.retain(|id, _| (id >> 16) + time::HOUR_MS > fresh >> 16);
        let id = posted.iter().find(|(_, it)| **it == key).map_or(fresh, |(id, _)| *id);
        posted.insert(id, key.clone());
        if posted.len() > IDEMPOTENCY_KEYS_MAX {
            posted.pop_first();
        }
        id
    })
}

pub(super) fn credentials(call: &Call<'_>) -> Result<Value, Failure> {
    let (state, settings) = (call.account.state()?, read(call)?);
    let (mut body, profile) = (entities::account(&state, &state.address.actor()), state.profile());
    body["source"] = json!({
        "note": profile.summary,
        "fields": profile.fields,
        "privacy": entities::visibility_name(settings.visibility()),
        "sensitive": settings.sensitive,
        "language": settings.language,
        "follow_requests_count": state.count(Kind::Follower) - state.follower_count(),
    });
    Ok(body)
}

pub(super) async fn update_profile(call: &Call<'_>) -> Result<Value, Failure> {
    let params = &call.params;
    let visibility = params.filled("source[privacy]").map(compose::visibility).transpose()?;
    let language = params.filled("source[language]").map(compose::language).transpose()?;
    let avatar = media::upload(call, "avatar").await?;
    let header = media::upload(call, "header").await?;
    let mut profile = call.account.state()?.profile();
    profile.avatar = avatar.or(profile.avatar);
    profile.header = header.or(profile.header);
    for (name, picture) in [("avatar", &mut profile.avatar), ("header", &mut profile.header)] {
        let changes = media::Changes::parse(|field| params.get(&format!("{name}_{field}")))?;
        picture.iter_mut().for_each(|it| changes.apply(it));
    }
    profile.display_name = params.get("display_name").map_or(profile.display_name, str::to_owned);
    profile.summary = params.get("note").map_or(profile.summary, str::to_owned);
    profile.locked = params.flag("locked").unwrap_or(profile.locked);
    profile.bot = params.flag("bot").unwrap_or(profile.bot);
    profile.discoverable = params.flag("discoverable").unwrap_or(profile.discoverable);
    if params.has("fields_attributes") {
        let fields = params.rows("fields_attributes").into_iter().map(|row| {
            let text = |key: &str| row.get(key).copied().unwrap_or_default().to_owned();
            Field { name: text("name"), value: text("value") }
        });
        profile.fields = fields.filter(|it| !it.name.is_empty() || !it.value.is_empty()).collect();
    }
    call.write(Kind::Profile, PROFILE_KEY, Some(Item::Profile(Box::new(profile))))?;
    change(call, |settings| {
        settings.visibility = visibility.or(settings.visibility);
        settings.sensitive = params.flag("source[sensitive]").unwrap_or(settings.sensitive);
        if params.get("source[language]").is_some() {
            settings.language.clone_from(&language);
        }
    })?;
    credentials(call)
}

pub(super) fn preferences(call: &Call<'_>) -> Result<Value, Failure> {
    let settings = read(call)?;
    Ok(json!({
        "posting:default:visibility": entities::visibility_name(settings.visibility()),
        "posting:default:sensitive": settings.sensitive,
        "posting:default:language": settings.language,
        "reading:expand:media": "default",
        "reading:expand:spoilers": false,
    }))
}

pub(super) fn markers(call: &Call<'_>) -> Result<Value, Failure> {
    let (mut markers, wanted) = (read(call)?.markers, call.params.list("timeline"));
    markers.retain(|name, _| wanted.contains(&name.as_str()));
    Ok(markers.into())
}

pub(super) fn set_markers(call: &Call<'_>) -> Result<Value, Failure> {
    let is_valid = |key: &str| {
        ["home[last_read_id]", "notifications[last_read_id]"].contains(&key)
            && call.params.number(key).is_some()
    };
    let marks = call.params.pairs.iter().filter(|(_, value)| !value.is_empty());
    if marks.map(|(key, _)| key).any(|key| key.ends_with("[last_read_id]") && !is_valid(key)) {
        return Err(Failure::invalid(
            "A marker needs an id, and the timeline home or notifications",
        ));
    }
    change(call, |Settings { markers, .. }| {
        let mut changed = Map::new();
        for name in ["home", "notifications"] {
            let Some(id) = call.params.number(&format!("{name}[last_read_id]")) else { continue };
            let marker = json!({
                "last_read_id": id.to_string(),
                "version": markers.get(name).and_then(|it| it["version"].as_u64()).unwrap_or(0) + 1,
                "updated_at": time::format(clock::now_ms()),
            });
            changed.insert(name.to_owned(), marker);
        }
        markers.extend(changed.clone());
        Value::Object(changed)
    })
}
