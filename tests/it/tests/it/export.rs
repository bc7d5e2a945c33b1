//! What `rhizome export` makes of what was imported.

use crate::support::{World, lone_laptop, rhizome};
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn notes_and_a_table_of_one_collection_are_exported_as_what_they_were() {
    let world = World::new();
    let laptop = lone_laptop(&world).await;
    let at = |name: &str| world.dir().join(name).display().to_string();
    std::fs::write(at("a.md"), "a note").unwrap();
    std::fs::write(at("notes.csv"), "id,name\n1,Ana\n").unwrap();
    let run = |words: &[&str]| rhizome(&laptop.dir, words).output().unwrap().stderr;
    run(&["import", "markdown", &at("a.md")]);
    run(&["import", "csv", &at("notes.csv")]);
    laptop.set("notes/listed", json!({ "id": 2, "name": ["Ben"] })).await;
    let said = String::from_utf8(run(&["export", &at("out")])).unwrap();
    let read = |name: &str| std::fs::read_to_string(at(name)).unwrap();
    assert_eq!(read("out/tables/notes.csv").lines().collect::<Vec<_>>(), ["id,name", "1,Ana"]);
    assert_eq!(read("out/notes/a/a.md"), "a note");
    let back = read("out/README.md");
    let all = "```sh\nrhizome data import documents.jsonl\n```";
    assert!(back.contains(all), "without attachments, the notes would be there twice: {back}");
    assert!(said.contains("1 document has no row"), "{said}");
}
