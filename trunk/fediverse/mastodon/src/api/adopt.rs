//! Lets an app act on what the local timeline showed it. A neighbour's post or account is copied
//! into the viewer's state when a request first names it.

use super::reader::{is_taken, public_post};
use super::{Call, accounts};
use crate::reply::Failure;
use rhizome_activity::actor_number;
use serde_json::Value;

/// A post's id in a request, and in the viewer's state.
pub(super) struct PostId<'a> {
    requested: &'a str,
    stored: String,
}

impl PostId<'_> {
    pub(super) fn stored(&self) -> &str {
        &self.stored
    }

    /// Names the post in a response as the request did, so that the app recognizes it.
    pub(super) fn restore(&self, mut body: Value) -> Value {
        if self.requested != self.stored {
            self.rename(&mut body);
        }
        body
    }

    fn rename(&self, value: &mut Value) {
        match value {
            Value::Array(values) => values.iter_mut().for_each(|it| self.rename(it)),
            Value::Object(fields) => {
                for (name, field) in fields {
                    if matches!(name.as_str(), "id" | "in_reply_to_id") && *field == self.stored {
                        *field = self.requested.into();
                    }
                    self.rename(field);
                }
            }
            _ => {}
        }
    }
}

pub(super) async fn post<'a>(call: &Call<'_>, requested: &'a str) -> Result<PostId<'a>, Failure> {
    let id = super::number(requested)?;
    if is_taken(&*call.account.state()?, id) {
        return Ok(PostId { requested, stored: id.to_string() });
    }
    let local = call.local().await?;
    let theirs = local.posts(|_, post| post.id == id).get(&id).and_then(|it| local.state(it));
    let theirs = local.finish(theirs)?.ok_or_else(Failure::not_found)?;
    let uri = public_post(&theirs, id, &*call.account.state()?).map(|it| it.uri);
    drop((local, theirs));
    let stored = call.account.resolve_post(&uri.ok_or_else(Failure::not_found)?).await?;
    Ok(PostId { requested, stored: stored.ok_or_else(Failure::not_found)?.to_string() })
}

/// Does nothing if the account is known, or is no neighbour.
pub(super) async fn account(call: &Call<'_>, requested: &str) -> Result<(), Failure> {
    let Ok(id) = requested.parse::<u64>() else { return Ok(()) };
    if accounts::find(&*call.account.state()?, requested).is_ok() {
        return Ok(());
    }
    let local = call.local().await?;
    let actor = local.neighbours().map(|it| it.address.actor()).find(|it| actor_number(it) == id);
    if let Some(actor) = actor {
        call.account.resolve_actor(&actor).await?;
    }
    Ok(())
}
