//! A field index that went bad under a running app.

use super::*;
use rhizome_doc::{Documents, ENTRY_SPACE, Scope};
use rhizome_log::{Index, WriteBatch, scan_prefix};
use std::ops::ControlFlow;

/// Waits until queries read the index of that number, and no other.
async fn built(index: &dyn Index, number: u32) {
    let scope = Scope::Collection("todos".parse().unwrap());
    let known = || Documents::new("org.example.todo").indexes(index, &scope).unwrap();
    let built = async {
        while !known().iter().filter(|one| one.complete).map(|one| one.number).eq([number]) {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, built).await.unwrap();
}

fn damage_entries(index: &dyn Index) {
    let mut damage = WriteBatch::default();
    let mut spoil = |key: &[u8], _: &[u8]| {
        damage.put(key.to_vec(), vec![0xff]);
        ControlFlow::Continue(())
    };
    scan_prefix(index, &[ENTRY_SPACE], false, &mut spoil).unwrap();
    index.write(damage).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn queries_and_listeners_that_meet_a_damaged_index_answer_and_have_it_built_again() {
    let dir = folder();
    let (rhizome, db) = open(&dir).await;
    let todos = db.collection::<Todo>("todos").unwrap();
    for (id, rank) in [("a", 2), ("b", 1)] {
        todos.doc(id).unwrap().set(&todo(id, rank)).await.unwrap();
    }
    let handle = rhizome.pod().unwrap().current().unwrap().handle.clone();
    let query = || todos.query().order_by("rank", Direction::Ascending);
    let whole = query().get().await.unwrap();
    built(handle.index(), 0).await;

    damage_entries(handle.index());
    assert_eq!(query().get().await.unwrap(), whole);
    built(handle.index(), 1).await;

    damage_entries(handle.index());
    assert_eq!(query().watch().await.unwrap().next().await.unwrap().docs.len(), whole.len());
    built(handle.index(), 2).await;
    assert_eq!(query().get().await.unwrap(), whole);
    rhizome.close().await;
}
