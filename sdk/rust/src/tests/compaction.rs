//! A text that is left alone.

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn a_text_that_is_left_alone_becomes_smaller_and_is_edited_as_before() {
    let dir = folder();
    let (rhizome, db) = open(&dir).await;
    let note = db.collection::<Todo>("todos").unwrap().doc("a").unwrap();
    note.set(&todo("", 1)).await.unwrap();
    let mut text = note.text("text").await.unwrap();
    let letter = |at| [Splice { at, delete: 0, insert: "a".to_owned() }];
    for at in 0..20 {
        text.edit(&letter(at)).await.unwrap();
    }
    let handle = rhizome.pod().unwrap().current().unwrap().handle.clone();
    let (documents, path) = (handle.documents("org.example.todo"), "todos/a".parse().unwrap());
    let bytes = || documents.record(handle.index(), &path).unwrap().unwrap().to_bytes().len();
    let saved = async {
        // As they came, the edits take more than 2,000 bytes.
        while bytes() > 1_000 {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, saved).await.unwrap();
    text.edit(&letter(20)).await.unwrap();
    assert_eq!(note.get().await.unwrap().unwrap().data.text, "a".repeat(21));
}
