//! Grants that name spaces.

use super::{call, pod_with_a_port_of_its_own};
use rhizome_api::space::CreateRequest;
use rhizome_api::{AppGrant, SpaceCreate};
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn an_app_uses_granted_spaces_and_manages_only_its_own() {
    let pod = pod_with_a_port_of_its_own().await;
    let trip = CreateRequest { name: "Trip".into(), ..CreateRequest::default() };
    pod.call::<SpaceCreate>(&trip).await.unwrap();
    let grant = async |spaces: &[&str]| {
        let request = json!({ "app": "org.example.todo", "write": ["todos"], "spaces": spaces });
        pod.call::<AppGrant>(&serde_json::from_value(request).unwrap()).await.unwrap()
    };
    let apps = [grant(&[]).await, grant(&["Trip"]).await, grant(&["own"]).await];
    let set = |space, path| json!({ "space": space, "path": path, "fields": {} });
    let cursor = |path| json!({ "space": "Trip", "path": path, "value": 1 });
    for (method, request, allowed) in [
        ("space.create", json!({ "name": "Chat" }), [false, false, true]),
        ("data.set", set("Trip", "todos/1"), [false, true, false]),
        ("data.set", set("Chat", "todos/1"), [false, false, true]),
        ("data.set", set("Trip", "secrets/1"), [false; 3]),
        ("data.set", set("Unknown", "todos/1"), [false; 3]),
        ("presence.set", cursor("todos/1"), [false, true, false]),
        ("presence.set", cursor("secrets/1"), [false; 3]),
        ("space.show", json!({ "space": "Trip" }), [false, true, false]),
        ("space.invite", json!({ "space": "Trip" }), [false; 3]),
        ("space.leave", json!({ "space": "Trip" }), [false; 3]),
        ("space.invite", json!({ "space": "Chat" }), [false, false, true]),
        ("space.reform", json!({ "space": "Chat" }), [false; 3]),
    ] {
        for (app, allowed) in apps.iter().zip(allowed) {
            let answer = call(app, method, &request).await;
            let expected = json!((!allowed).then_some("RZ-0102"));
            assert_eq!(answer["error"]["id"], expected, "{method} {request}: {answer}");
        }
    }
    let listed = call(&apps[2], "space.list", &json!({})).await["data"]["spaces"].take();
    assert!(listed[0]["name"] == "Chat" && listed[1].is_null(), "{listed}");
    let private = call(&apps[1], "data.get", &json!({ "path": "todos/1" })).await;
    assert_eq!(private["error"]["code"], "not-found");
}
