//! Ranked search across private documents, spaces and grants.

use super::{person, run};
use crate::compat::http::{app_address, send};
use crate::support::{Node, World, rhizome};
use rhizome_api::DataBatch;
use serde_json::{Value as Json, json};

const APP: &str = "org.example.cook";

/// The titles of all results, sorted.
#[track_caller]
fn titles(answer: &Json) -> Vec<&str> {
    let hits = answer["documents"].as_array().unwrap_or_else(|| panic!("{answer}"));
    let mut titles = Vec::from_iter(hits.iter().map(|hit| hit["title"].as_str().unwrap()));
    assert_eq!(answer["found"], titles.len());
    titles.sort_unstable();
    titles
}

async fn search_as(node: &Node, grant: &Json, request: &Json) -> (u16, Json) {
    let token = format!("Bearer {}", grant["token"].as_str().unwrap());
    let (address, headers) = (app_address(node).await, [("authorization", token.as_str())]);
    let (status, body) =
        send(&address, "POST /v1/data.search", &headers, &request.to_string()).await;
    (status, serde_json::from_str::<Json>(&body).unwrap()["data"].take())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn search_covers_spaces_respects_grants_and_survives_a_broken_space() {
    let world = World::new();
    let mut ana = person(&world, "Ana").await;
    let id = run(&ana, "space create Trip")["id"].as_str().unwrap().to_owned();
    // Enough documents for the collection to be indexed.
    let ops = (0..12).map(|n| json!({ "op": "set", "path": format!("notes/{n}"), "fields": {} }));
    let batch = json!({ "app": APP, "ops": Vec::from_iter(ops) });
    ana.ask::<DataBatch>(&serde_json::from_value(batch).unwrap()).await;
    run(&ana, "data set notes/other title=Other body=soup");
    for line in [
        "data set notes/own title=Soup",
        "data set diary/day title=Diary body=soup",
        "data set notes/list title=Private body=soup",
        "space bind Trip notes/list",
        "data update notes/list title=Shared",
        "data set notes/plan title=Plan body=soup --space Trip",
    ] {
        run(&ana, &format!("{line} --app {APP}"));
    }

    let found = run(&ana, "search soup");
    assert_eq!(titles(&found), ["Diary", "Other", "Plan", "Shared", "Soup"]);
    assert_eq!(found["documents"][0]["title_matches"], json!([{ "start": 0, "end": 4 }]));
    assert_eq!(run(&ana, "search shraed")["documents"][0]["space"], id);
    assert_eq!(titles(&run(&ana, "search soup --space Trip")), ["Plan", "Shared"]);
    let printed = rhizome(&ana.dir, &["search", "soup other -diary"]).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&printed.stdout), "Other  notes/other\n  soup\n");

    let soup = json!({ "words": "soup", "ranked": true });
    let grant = run(&ana, &format!("app grant {APP} --read notes --spaces Trip"));
    assert_eq!(titles(&search_as(&ana, &grant, &soup).await.1), ["Plan", "Shared", "Soup"]);
    let grant = run(&ana, &format!("app grant {APP} --read notes"));
    assert_eq!(titles(&search_as(&ana, &grant, &soup).await.1), ["Shared", "Soup"]);
    for (field, value) in [
        ("ranked", json!(false)),
        ("collections", json!(["diary"])),
        ("app", json!("org.rhizome.pod")),
        ("space", json!("Trip")),
    ] {
        let mut request = soup.clone();
        request[field] = value;
        assert_eq!(search_as(&ana, &grant, &request).await.0, 403, "{request}");
    }
    let mut both = soup.clone();
    both["collection"] = json!("notes");
    both["collections"] = json!(["notes"]);
    assert_eq!(search_as(&ana, &grant, &both).await.0, 400);

    run(&ana, &format!("data update notes/own title=Soups --app {APP}"));
    ana.stop().await;
    let folder = ana.dir.join("spaces").join(&id[id.len() - 20..]);
    for file in ["keys", "keys.copy"] {
        std::fs::write(folder.join(file), "corrupt").unwrap();
    }
    ana.start().await;
    let found = run(&ana, "search soup --in notes");
    assert_eq!(titles(&found), ["Other", "Private", "Soups"]);
    assert_eq!(found["unavailable"], json!(["Trip"]));
    assert_eq!(titles(&search_as(&ana, &grant, &soup).await.1), ["Soups"]);
}
