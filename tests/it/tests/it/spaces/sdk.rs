//! The Rust SDK in a space, embedded for one member and over a pod's socket for the other.

use super::trip;
use crate::support::{PATIENCE, World, until};
use rhizome_sdk::{App, Code, PresenceWatch, Rhizome, Role};
use serde_json::{Value as Json, json};

async fn shows(watch: &mut PresenceWatch, expected: &[(&str, u32)]) {
    let expected: Vec<_> = expected.iter().map(|(who, n)| ((*who).to_owned(), json!(n))).collect();
    loop {
        let peers = tokio::time::timeout(PATIENCE, watch.next()).await.unwrap().unwrap();
        if peers.into_iter().map(|peer| (peer.name, peer.value)).eq(expected.clone()) {
            return;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_share_documents_and_presence() {
    let world = World::new();
    let (ana, _, _cloud) = trip(&world).await;
    let (app, ana_sdk) = (App::new("org.example.notes"), Rhizome::open(&ana.dir).await.unwrap());
    let hers = ana_sdk.spaces().open("Trip").await.unwrap();
    let her_cursor = hers.presence(&app, "notes/plan");
    her_cursor.set(&1).await.unwrap();
    let link = hers.invite(Role::Writer).await.unwrap();
    let cy = Rhizome::open(world.dir().join("cy")).await.unwrap();
    let his = cy.spaces().as_member("Cy").join(&link).await.unwrap();
    assert_eq!(his.id(), hers.id());

    let databases = [his.connect(app.clone()), hers.connect(app.clone()), cy.connect(app.clone())];
    let [his_plan, her_plan, private] =
        databases.map(|db| db.unwrap().collection::<Json>("notes").unwrap().doc("plan").unwrap());
    his_plan.set(&json!({ "by": "train" })).await.unwrap();
    let arrived = async || her_plan.get().await.unwrap().ok_or_else(|| "missing".to_owned());
    until("the document arrives", PATIENCE, arrived).await;
    assert_eq!(her_plan.history(1).await.unwrap()[0].device, "Cy");
    assert!(private.get().await.unwrap().is_none());

    let his_cursor = his.presence(&app, "notes/plan");
    shows(&mut his_cursor.watch().await.unwrap(), &[("Ana", 1)]).await;
    let mut her_view = her_cursor.watch().await.unwrap();
    for caret in 0..=50 {
        his_cursor.set(&caret).await.unwrap();
    }
    shows(&mut her_view, &[("Cy", 50)]).await;
    let too_large = his_cursor.set(&"x".repeat(1024)).await.unwrap_err();
    assert_eq!(too_large.code(), Code::ResourceExhausted);
    drop(his_cursor);
    shows(&mut her_view, &[]).await;

    assert_eq!(his.remove("Ana").await.unwrap_err().code(), Code::PermissionDenied);
    his.leave().await.unwrap();
    assert!(his_plan.set(&json!({})).await.is_err());
    assert_eq!(cy.spaces().list().await.unwrap(), []);
    cy.close().await;
}
