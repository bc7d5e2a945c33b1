//! What listeners tell beyond documents: echoes, metadata, and that they are in sync.

use super::*;
use futures_util::FutureExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

fn accounts(db: &Database) -> Collection<Account> {
    db.collection("todos").unwrap()
}

/// Keeps the actor from doing anything until the sender is dropped.
async fn stall(rhizome: &Rhizome) -> std::sync::mpsc::Sender<()> {
    let ((go, wait), (tell, stands)) =
        (std::sync::mpsc::channel(), tokio::sync::oneshot::channel());
    let handle = rhizome.pod().unwrap().current().unwrap().handle.clone();
    let mut look = Box::pin(handle.look(move |_, _| (tell.send(()), wait.recv())));
    assert!(at_once(&mut look).is_none());
    stands.await.unwrap();
    go
}

/// Polls once.
fn at_once<T>(future: impl Future<Output = T>) -> Option<T> {
    tokio::task::unconstrained(future).now_or_never()
}

/// The snapshot that is due now: balances, with a `?` behind an echo.
fn shown(watch: &mut Watch<Account>) -> Option<String> {
    let snapshot = at_once(watch.next())?.unwrap();
    let one = |doc: &Arc<Document<Account>>| {
        assert!(doc.durability.is_some() || doc.pending && snapshot.has_pending_writes);
        format!("{}{}", doc.data.balance, doc.durability.map_or("?", |_| ""))
    };
    Some(snapshot.docs.iter().map(one).collect::<Vec<_>>().join(" "))
}

#[tokio::test(flavor = "multi_thread")]
async fn an_echo_comes_before_the_disk_and_goes_if_its_write_is_refused() {
    let dir = folder();
    let (rhizome, db) = open(&dir).await;
    let ana = accounts(&db).doc("ana").unwrap();
    ana.set(&Account { balance: 1 }).await.unwrap();
    let watch = async || accounts(&db).query().watch().await.unwrap();
    let mut echoed = watch().await.include_local_echo().include_metadata_changes();
    let mut plain = watch().await;
    assert_eq!(shown(&mut echoed), shown(&mut plain));
    let add = |more: i64| Box::pin(ana.update(Update::new().increment("balance", more)));

    let stalled = stall(&rhizome).await;
    let mut kept = add(100);
    assert!(at_once(add(10)).is_none() && at_once(&mut kept).is_none());
    assert_eq!(shown(&mut echoed).unwrap(), "111?", "what was sent stays, dropped or not");
    assert_eq!(shown(&mut plain), None);
    drop(stalled);
    kept.await.unwrap();
    assert_eq!([shown(&mut echoed).unwrap(), shown(&mut plain).unwrap()], ["111", "111"]);

    let handle = rhizome.pod().unwrap().current().unwrap().handle.clone();
    let paused = handle.pause_writes().await;
    let (mut unsent, mut refused) = (add(1), add(20));
    assert!(at_once(&mut unsent).is_none() && at_once(&mut refused).is_none());
    assert_eq!(shown(&mut echoed).unwrap(), "132?");
    drop(unsent);
    assert_eq!(shown(&mut echoed).unwrap(), "131?");
    handle.refuse_writes(true);
    drop(paused);
    assert!(refused.await.is_err());
    assert_eq!((shown(&mut echoed).unwrap().as_str(), shown(&mut plain)), ("111", None));
    rhizome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_echo_of_a_batch_moves_a_window_at_once() {
    let dir = folder();
    let (rhizome, db) = open(&dir).await;
    let doc = |n: i64| accounts(&db).doc(&n.to_string()).unwrap();
    for balance in 1..=5 {
        doc(balance).set(&Account { balance }).await.unwrap();
    }
    let ordered = || accounts(&db).query().order_by("balance", Direction::Ascending);
    let mut first = ordered().limit(2).watch().await.unwrap().include_local_echo();
    let mut last = ordered().limit_to_last(2).watch().await.unwrap().include_local_echo();
    let mut both = || [shown(&mut first).unwrap(), shown(&mut last).unwrap()];
    assert_eq!(both(), ["1 2", "4 5"]);
    let _paused = rhizome.pod().unwrap().current().unwrap().handle.pause_writes().await;
    let batch = db.batch().delete(&doc(1)).set(&doc(2), &Account { balance: 9 });
    let mut write = Box::pin(batch.commit());
    assert!(at_once(&mut write).is_none());
    assert_eq!(both(), ["3 4", "5 9?"]);
    drop(write);
    assert_eq!(both(), ["1 2", "4 5"]);
    rhizome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn increments_that_overlap_are_echoed_once_each() {
    let dir = folder();
    let (rhizome, db) = open(&dir).await;
    let ana = accounts(&db).doc("ana").unwrap();
    ana.set(&Account { balance: 0 }).await.unwrap();
    let mut watch = ana.watch().await.unwrap().include_local_echo().include_metadata_changes();
    let begun = Arc::new(AtomicI64::new(0));
    for (ana, begun) in vec![(ana, Arc::clone(&begun)); 4] {
        tokio::spawn(async move {
            for _ in 0..100 {
                begun.fetch_add(1, Ordering::SeqCst);
                ana.update(Update::new().increment("balance", 1)).await.unwrap();
            }
        });
    }
    loop {
        let doc = tokio::time::timeout(TIMEOUT, watch.next()).await.unwrap().unwrap().unwrap();
        assert!(doc.data.balance <= begun.load(Ordering::SeqCst));
        if doc.data.balance == 400 && !doc.pending {
            break;
        }
    }
    rhizome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn all_listeners_have_told_a_batch_when_snapshots_are_in_sync() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let docs = ["a", "b", "untouched"].map(|id| accounts(&db).doc(id).unwrap());
        let seen = [0; 3].map(|n| Arc::new(AtomicI64::new(n)));
        for (doc, seen) in docs.iter().zip(seen.clone()) {
            let mut stream = Box::pin(doc.watch().await.unwrap().into_stream());
            tokio::spawn(async move {
                while let Some(Ok(doc)) = stream.next().await {
                    tokio::time::sleep(Duration::from_millis(5)).await;
                    seen.store(doc.map_or(0, |doc| doc.data.balance), Ordering::SeqCst);
                }
            });
        }
        drop(docs[0].watch().await.unwrap());
        for balance in 1..=10 {
            let account = Account { balance };
            db.batch().set(&docs[0], &account).set(&docs[1], &account).commit().await.unwrap();
            tokio::time::timeout(TIMEOUT, db.snapshots_in_sync()).await.unwrap();
            let seen = seen.each_ref().map(|seen| seen.load(Ordering::SeqCst));
            assert_eq!(seen, [balance, balance, 0]);
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_result_is_copied_only_while_the_snapshot_before_is_held() {
    here_and_there(async |rhizome| {
        let accounts = accounts(&rhizome.connect(app()).unwrap());
        let mut watch = accounts.query().watch().await.unwrap();
        watch.next().await.unwrap();
        let mut after = async |balance| {
            accounts.doc("ana").unwrap().set(&Account { balance }).await.unwrap();
            watch.next().await.unwrap().docs
        };
        let place = after(1).await.as_ptr();
        let held = after(2).await;
        assert_eq!(held.as_ptr(), place);
        assert_eq!((after(3).await[0].data.balance, held[0].data.balance), (3, 2));
    })
    .await;
}
