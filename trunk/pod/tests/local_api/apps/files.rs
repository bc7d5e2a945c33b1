//! Grants for synced folders.

use super::{PAGE, call, pod_with_a_port_of_its_own, websocket};
use crate::client::TestPod;
use data_encoding::BASE64;
use futures_util::{SinkExt, StreamExt};
use rhizome_api::app::GrantAnswer;
use rhizome_api::files::PART_BYTES;
use rhizome_api::{AppGrant, FilesCreate, SpaceCreate};
use serde_json::{Value as Json, from_value, json};
use tokio_tungstenite::tungstenite::Message;

const APP: &str = "org.rhizome.files";
const ALL: &str = "/org.rhizome.files/folders";

async fn grant(pod: &TestPod, mut access: Json) -> GrantAnswer {
    access["app"] = "org.example.photos".into();
    pod.call::<AppGrant>(&from_value(access).unwrap()).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_uses_files_only_as_far_as_its_grant_allows() {
    let pod = pod_with_a_port_of_its_own().await;
    pod.call::<SpaceCreate>(&from_value(json!({ "name": "Trip" })).unwrap()).await.unwrap();
    let other = pod.call::<FilesCreate>(&from_value(json!({ "name": "other" })).unwrap()).await;
    let other = format!("{ALL}/{}/versions", other.unwrap().id);
    let none = grant(&pod, json!({})).await;
    let elsewhere = grant(&pod, json!({ "write": [other] })).await;
    let reader = grant(&pod, json!({ "read": [ALL] })).await;
    let writer = grant(&pod, json!({ "write": [ALL], "spaces": ["Trip"] })).await;
    let docs = call(&writer, "files.create", &json!({ "name": "docs" })).await["data"]["id"].take();
    let first = json!({ "folder": "docs", "path": "a", "data": "aGk=" });
    let version = call(&writer, "files.put", &first).await["data"]["version"].take();
    let part = BASE64.encode(&vec![1; PART_BYTES]);
    let at = |mut request: Json| {
        request["folder"] = "docs".into();
        request
    };
    let forged = format!("folders/{}/versions/{:032}", docs.as_str().unwrap(), 0);

    // The number is how many of the apps are allowed, from the last.
    for (method, request, allowed) in [
        ("files.list", at(json!({})), 2),
        ("files.stat", at(json!({ "path": "a" })), 2),
        ("files.read", at(json!({ "version": version })), 2),
        ("files.history", at(json!({ "path": "a" })), 2),
        ("files.trash", at(json!({})), 2),
        ("files.create", json!({ "name": "docs" }), 1),
        ("files.upload", at(json!({ "data": part })), 1),
        ("files.put", at(json!({ "path": "b" })), 1),
        ("files.move", at(json!({ "path": "b", "to": "c" })), 1),
        ("files.delete", at(json!({ "path": "c" })), 1),
        ("files.restore", at(json!({ "dry_run": true })), 2),
        ("files.restore", at(json!({})), 1),
        ("files.create", json!({ "space": "Trip", "name": "docs" }), 1),
        ("files.put", at(json!({ "space": "Trip", "path": "shared", "data": "aGk=" })), 1),
        ("files.list", at(json!({ "space": "Trip" })), 1),
        ("data.set", json!({ "app": APP, "path": forged, "fields": {} }), 0),
        ("folder.list", json!({}), 0),
        ("folder.cache", json!({}), 0),
        ("folder.confirm", at(json!({})), 0),
    ] {
        for (index, app) in [&none, &elsewhere, &reader, &writer].into_iter().enumerate() {
            let response = call(app, method, &request).await;
            let expected = json!((index + allowed < 4).then_some("RZ-0102"));
            assert_eq!(response["error"]["id"], expected, "{method} by app {index}: {response}");
        }
    }
    for (app, count) in [(&none, 0), (&elsewhere, 1), (&reader, 2)] {
        let listed = call(app, "files.folders", &json!({})).await;
        assert_eq!(listed["data"]["folders"].as_array().unwrap().len(), count);
    }
    let unknown = call(&none, "files.list", &json!({ "folder": "unknown" })).await;
    assert_eq!(unknown["error"]["id"], "RZ-0102", "an app cannot probe for folders");
    let private = call(&writer, "files.stat", &at(json!({ "path": "shared" }))).await;
    assert_eq!(private["error"]["id"], "RZ-0880", "the space's folder is another one");

    // Only the user can start such a grant.
    let mut socket = websocket(&none, "consent", PAGE).await;
    let request = json!({ "app": "org.example.photos", "read": [ALL], "code": "123456" });
    socket.send(Message::text(request.to_string())).await.unwrap();
    let response = socket.next().await.unwrap().unwrap().into_text().unwrap();
    assert!(response.contains("RZ-0102"), "{response}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_cannot_change_sync_settings_or_files_that_run_commands() {
    let pod = pod_with_a_port_of_its_own().await;
    let app = grant(&pod, json!({ "write": [ALL] })).await;
    call(&app, "files.create", &json!({ "name": "docs" })).await;
    for (method, path) in
        [("put", "a"), ("put", "dir/.rhizomeignore"), ("put", ".envrc"), ("delete", ".envrc")]
    {
        let request = json!({ "folder": "docs", "path": path }).to_string();
        let response = pod.ask(&format!("files.{method}"), &request).await.unwrap();
        assert!(response.contains(r#""ok":true"#), "{response}");
    }
    for (method, mut request) in [
        ("files.put", json!({ "path": ".rhizomeignore" })),
        ("files.put", json!({ "path": ".git/config" })),
        ("files.move", json!({ "path": "a", "to": ".rhizomeignore" })),
        ("files.move", json!({ "path": "dir/.rhizomeignore", "to": "b" })),
        ("files.move", json!({ "path": "dir", "to": "b" })),
        ("files.delete", json!({ "path": "dir", "recursive": true })),
        ("files.restore", json!({})),
    ] {
        request["folder"] = "docs".into();
        assert_eq!(call(&app, method, &request).await["error"]["id"], "RZ-0102", "{request}");
    }
    let listed = call(&app, "files.list", &json!({ "folder": "docs", "recursive": true })).await;
    let entries = listed["data"]["entries"].as_array().unwrap();
    assert_eq!(Vec::from_iter(entries.iter().map(|it| &it["path"])), ["a", "dir/.rhizomeignore"]);
}
