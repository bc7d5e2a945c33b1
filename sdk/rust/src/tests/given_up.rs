//! Calls that are given up half way, and very many at once.

use super::*;
use futures_util::FutureExt;
use futures_util::future::join_all;
use serde_json::{Value, json};

/// Lets a future get as far as it does by being woken so often, and drops it.
async fn give_up(future: impl Future, mut polls: u32) {
    let mut future = std::pin::pin!(future);
    let some = std::future::poll_fn(|context| {
        polls -= 1;
        match future.as_mut().poll(context) {
            std::task::Poll::Pending if polls > 0 => std::task::Poll::Pending,
            _ => std::task::Poll::Ready(()),
        }
    });
    some.await;
}

fn note(rhizome: &Rhizome) -> DocumentRef<Value> {
    rhizome.connect(app()).unwrap().collection("todos").unwrap().doc("a").unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_write_that_was_given_up_does_not_land_on_a_later_one() {
    here_and_there(async |rhizome| {
        let note = note(&rhizome);
        let old = json!({ "numbers": (0..5_000).collect::<Vec<_>>() });
        for round in 0..12 {
            let _ = tokio::time::timeout(Duration::from_millis(round), note.set(&old)).await;
            note.set(&json!({ "round": round })).await.unwrap();
            // It takes the pod longer than the one that was given up.
            let other = rhizome.connect(app()).unwrap().collection("todos").unwrap();
            other.doc("b").unwrap().set(&old).await.unwrap();
            let found = note.get().await.unwrap().unwrap().data;
            assert!(found == json!({ "round": round }), "the old one came after {round}");
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_that_was_given_up_takes_nothing_from_the_next() {
    here_and_there(async |rhizome| {
        let note = note(&rhizome);
        for polls in 1..5 {
            note.set(&json!({ "body": ">hello" })).await.unwrap();
            let mut text = note.text("body").await.unwrap();
            text.splice(0, 0, "!").await.unwrap();
            give_up(text.splice(0, 0, "AAA"), polls).await;
            text.splice(3, 0, "BBB").await.unwrap();
            let found = note.get().await.unwrap().unwrap().data;
            assert!(found["body"].as_str().unwrap().contains("BBB"), "{found}");
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn edits_that_are_begun_and_not_looked_at_keep_no_other_waiting() {
    here_and_there(async |rhizome| {
        let note = note(&rhizome);
        note.set(&json!({ "a": "", "b": "", "c": "" })).await.unwrap();
        let text = async |field| note.text(field).await.unwrap();
        let (mut a, mut b, mut c) = (text("a").await, text("b").await, text("c").await);
        // One has its turn, and the other is next.
        let mut begun = Box::pin(join_all([a.splice(0, 0, "1"), b.splice(0, 0, "2")]));
        let early = (&mut begun).now_or_never();
        tokio::time::timeout(TIMEOUT, c.splice(0, 0, "3")).await.unwrap().unwrap();
        if early.is_none() {
            begun.await;
        }
        let found = note.get().await.unwrap().unwrap().data;
        assert_eq!(found, json!({ "a": "1", "b": "2", "c": "3" }));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn thousands_of_writes_at_once_are_all_done() {
    here_and_there(async |rhizome| {
        let todos = rhizome.connect(app()).unwrap().collection::<Value>("todos").unwrap();
        let add = async |n| todos.add(&json!({ "n": n })).await.map(|(_, written)| written);
        let all = join_all((0..2_000).map(add)).await;
        let confirmed = all.iter().map(|one| one.as_ref().unwrap().committed(10 * TIMEOUT));
        join_all(confirmed).await.into_iter().collect::<Result<(), _>>().unwrap();
        assert_eq!(todos.get().await.unwrap().len(), 2_000);
        // Those that are begun and not looked at meanwhile keep nobody else waiting.
        let mut added = futures_util::stream::iter(0..300).map(add).buffered(300);
        added.next().await.unwrap().unwrap();
        tokio::time::timeout(TIMEOUT, add(0)).await.unwrap().unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_write_is_not_refused_for_what_one_that_was_given_up_is_about_to_change() {
    here_and_there(async |rhizome| {
        let note = note(&rhizome);
        for _ in 0..10 {
            note.set(&json!({})).await.unwrap();
            give_up(note.delete(), 1).await;
            let created = note.create(&json!({})).await;
            note.get_confirmed().await.unwrap().unwrap_or_else(|| panic!("{:?}", created.err()));
        }
    })
    .await;
}

/// Each with a connection of its own, they would need more descriptors than the usual 1,024.
#[tokio::test(flavor = "multi_thread")]
async fn hundreds_of_transactions_at_once_are_all_done() {
    here_and_there(async |rhizome| {
        let db = &rhizome.connect(app()).unwrap();
        let todos = &db.collection::<Value>("todos").unwrap();
        let add = async |n: u32| {
            let doc = &todos.doc(&n.to_string())?;
            db.transaction(|transaction| async move { transaction.set(doc, &json!({})) }).await
        };
        join_all((0..800).map(add)).await.into_iter().collect::<Result<(), _>>().unwrap();
        assert_eq!(todos.get().await.unwrap().len(), 800);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_write_that_was_given_up_is_over_once_the_folder_is_closed() {
    let dir = folder();
    let (first, _) = open(&dir).await;
    let (second, _) = open(&dir).await;
    give_up(note(&second).set(&json!({ "numbers": (0..20_000).collect::<Vec<_>>() })), 1).await;
    second.close().await;
    assert!(note(&first).get().await.unwrap().is_some());
    first.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watch_that_is_looked_at_once_a_frame_comes_to_be_in_sync() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let mut watch = db.collection::<Value>("todos").unwrap().query().watch().await.unwrap();
        let frames = async {
            loop {
                give_up(watch.next(), 1).await;
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        };
        tokio::select! {
            in_sync = tokio::time::timeout(TIMEOUT, db.snapshots_in_sync()) => in_sync.unwrap(),
            () = frames => {}
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_loop_of_reads_can_be_given_up() {
    here_and_there(async |rhizome| {
        let (note, mut reads) = (note(&rhizome), 0);
        let reading = async {
            while reads < 1_000 {
                reads += u32::from(note.get().await.unwrap().is_none());
            }
        };
        // In the turn that opened the folder, tokio counts nothing.
        tokio::task::yield_now().await;
        give_up(reading, 1).await;
        assert!(reads < 1_000);
    })
    .await;
}
