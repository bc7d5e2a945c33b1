//! How transactions end.

use super::*;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};

#[tokio::test(flavor = "multi_thread")]
async fn an_error_of_its_body_ends_a_transaction_that_waits_for_others_too() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let runs = AtomicU32::new(0);
        let ended = db.queued_transaction(|_| async {
            runs.fetch_add(1, Ordering::Relaxed);
            Err::<(), _>(Error::new(Code::Unavailable, "no shop is open"))
        });
        let ended = tokio::time::timeout(TIMEOUT, ended).await.expect("it ends");
        assert_eq!(ended.unwrap_err().to_string(), "no shop is open");
        assert_eq!(runs.into_inner(), 1);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn whoever_writes_with_a_transaction_that_ended_is_told() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let ana = db.collection::<Account>("todos").unwrap().doc("ana").unwrap();
        for fails in [false, true] {
            let kept = Mutex::new(None);
            let ended = db.transaction(|transaction| async {
                *kept.lock().unwrap() = Some(transaction);
                if fails { Err(Error::new(Code::Cancelled, "enough")) } else { Ok(()) }
            });
            assert_eq!(ended.await.is_err(), fails);
            let kept = kept.into_inner().unwrap().unwrap();
            let late = kept.set(&ana, &Account { balance: 1 }).unwrap_err();
            assert_eq!(late.code(), Code::FailedPrecondition);
            assert_eq!(kept.get(&ana).await.unwrap_err().code(), Code::FailedPrecondition);
        }
        assert!(ana.get().await.unwrap().is_none());
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_runs_again_if_what_it_is_to_update_went_meanwhile() {
    here_and_there(async |rhizome| {
        let db = &rhizome.connect(app()).unwrap();
        let job = &db.collection::<Todo>("todos").unwrap().doc("job").unwrap();
        job.set(&todo("milk", 1)).await.unwrap();
        let taken = db.transaction(|transaction| async move {
            let is_there = transaction.get(job).await?.is_some();
            if is_there {
                job.delete().await?.committed(TIMEOUT).await?;
                transaction.update(job, Update::new().set("done", true))?;
            }
            Ok(is_there)
        });
        assert!(!taken.await.unwrap());
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_body_that_gives_up_over_two_documents_which_never_were_so_at_once_runs_again() {
    here_and_there(async |rhizome| {
        let db = &rhizome.connect(app()).unwrap();
        let todos = db.collection::<Todo>("todos").unwrap();
        let (a, b) = (&todos.doc("a").unwrap(), &todos.doc("b").unwrap());
        let both = db.transaction(|transaction| async move {
            let has_a = transaction.get(a).await?.is_some();
            if !has_a {
                let both = db.batch().set(a, &todo("a", 1)).set(b, &todo("b", 1));
                both.commit().await?.committed(TIMEOUT).await?;
            }
            let fits = has_a == transaction.get(b).await?.is_some();
            fits.then_some(()).ok_or_else(|| Error::new(Code::DataLoss, "one without the other"))
        });
        both.await.unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_replica_of_a_program_is_not_stopped_from_outside() {
    let dir = folder();
    let (rhizome, db) = open(&dir).await;
    let _once_it_answers = Rhizome::open(dir.path()).await.unwrap();
    let client = rhizome_runtime::Client::new(dir.path());
    let refusal = client.call::<rhizome_api::PodStop>(&rhizome_api::Empty {}).await.unwrap_err();
    assert!(refusal.message.contains(&std::process::id().to_string()), "{refusal}");
    db.collection("todos").unwrap().add(&todo("milk", 1)).await.unwrap();
    rhizome.close().await;
}
