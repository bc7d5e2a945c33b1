//! A second person joins a space, edits a document in it, and is removed.

use super::Stage;
use super::places::{LOOK_EVERY, Place};
use rhizome_api::data::{GetRequest, Merge, SetRequest};
use rhizome_api::space::{CreateRequest, InviteRequest, JoinRequest, RemoveRequest};
use rhizome_api::{self as api, ApiError, Durability, Problem, identity};
use serde_json::json;
use std::time::{Duration, Instant};

const SPACE: &str = "Trip";
const PLAN: &str = "notes/plan";
const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(60);

/// Runs the chapter.
pub(super) async fn show(stage: &mut Stage<'_>) -> Result<(), ApiError> {
    stage.story.chapter("Sharing with a second person");
    stage.ben.start().await?;
    let Stage { story, laptop, phone, ben, .. } = stage;
    let request = identity::CreateRequest { name: "Ben".to_owned(), device_name: None, kind: None };
    ben.call::<api::IdentityCreate>(&request).await?;

    let since = Instant::now();
    let request = CreateRequest { name: SPACE.to_owned(), ..CreateRequest::default() };
    laptop.call::<api::SpaceCreate>(&request).await?;
    write(laptop, "city", "Rome").await?;
    let request = InviteRequest { space: SPACE.to_owned(), ..InviteRequest::default() };
    let link = laptop.call::<api::SpaceInvite>(&request).await?.link;
    story.found("Ana created the space Trip and an invite link", since.elapsed());

    let since = Instant::now();
    ben.call::<api::SpaceJoin>(&JoinRequest { link, ..JoinRequest::default() }).await?;
    receives(ben, "city").await?;
    story.found("Ben joined through the cloud peer and read her plan", since.elapsed());
    story.note("the space has its own keys; Ben cannot read Ana's other documents");

    let since = Instant::now();
    write(ben, "by", "train").await?;
    tokio::try_join!(receives(laptop, "by"), receives(phone, "by"))?;
    story.found("his edit reached Ana's laptop and phone", since.elapsed());

    let since = Instant::now();
    let request = RemoveRequest { space: SPACE.to_owned(), member: "Ben".to_owned() };
    laptop.call::<api::SpaceRemove>(&request).await?;
    story.found("Ana removed Ben, which rotated the space's keys", since.elapsed());
    ben.stop().await
}

async fn write(place: &Place, field: &str, value: &str) -> Result<(), ApiError> {
    let request = SetRequest {
        path: PLAN.to_owned(),
        fields: json!({ field: value }),
        merge: Merge::All(true),
        wait: Some(Durability::Committed),
        ..SetRequest::default()
    };
    place.client().in_space(SPACE).call::<api::DataSet>(&request).await.map(drop)
}

async fn receives(place: &Place, field: &str) -> Result<(), ApiError> {
    let (client, since) = (place.client().in_space(SPACE), Instant::now());
    let request = GetRequest { path: PLAN.to_owned(), ..GetRequest::default() };
    while since.elapsed() < ARRIVAL_TIMEOUT {
        let read = client.call::<api::DataGet>(&request).await;
        if read.is_ok_and(|(answer, _)| answer.document.fields.get(field).is_some()) {
            return Ok(());
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    let message = format!("the shared document did not reach the pod `{}`", place.name);
    Err(ApiError::new(Problem::NOT_CONFIRMED, message))
}
