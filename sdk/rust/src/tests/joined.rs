//! Apps that run while their device joins the identity of another one, or while another identity
//! is chosen: what they write and follow is where the person sees it.

use super::*;
use rhizome_api::device::{JoinEvent, JoinRequest, LinkConfirmRequest, LinkEvent, LinkRequest};
use rhizome_api::identity::{CreateRequest, UseRequest};
use rhizome_api::{
    DeviceJoin, DeviceLink, DeviceLinkConfirm, Empty, IdentityCreate, IdentityUse, Method, PodPing,
};
use rhizome_runtime::{Client, Events, Next};
use std::sync::atomic::{AtomicBool, Ordering};
use tempfile::TempDir;

async fn event<M: Method>(events: &mut Events<M>) -> M::Event {
    match events.next().await.unwrap() {
        Next::Event(event) => event,
        Next::Done(_) => panic!("it ended"),
    }
}

async fn end<M: Method>(mut events: Events<M>) {
    while let Next::Event(_) = events.next().await.unwrap() {}
}

/// Has the device of one folder join the identity of another.
async fn join(newcomer: &TempDir, trusted: &TempDir) {
    let (newcomer, trusted) = (Client::new(newcomer.path()), Client::new(trusted.path()));
    let mut shown = trusted.stream::<DeviceLink>(&LinkRequest {}).await.unwrap();
    let LinkEvent::Code { words, addresses, .. } = event(&mut shown).await else { panic!() };
    let request = JoinRequest { code: words, at: addresses, ..JoinRequest::default() };
    let mut joining = newcomer.stream::<DeviceJoin>(&request).await.unwrap();
    let JoinEvent::Digits { digits } = event(&mut joining).await else { panic!() };
    let LinkEvent::Asking { session, .. } = event(&mut shown).await else { panic!() };
    trusted.call::<DeviceLinkConfirm>(&LinkConfirmRequest { session, digits }).await.unwrap();
    end(joining).await;
    end(shown).await;
}

async fn write(db: &Database, id: &str) {
    let doc = db.collection::<Todo>("todos").unwrap().doc(id).unwrap();
    doc.set(&todo(id, 1)).await.unwrap();
}

async fn watch(db: &Database) -> Watch<Todo> {
    db.collection::<Todo>("todos").unwrap().query().watch().await.unwrap()
}

/// Follows until exactly these documents are there.
async fn sees(watch: &mut Watch<Todo>, wanted: &[&str]) {
    let seen = async {
        loop {
            let docs = watch.next().await.unwrap().docs;
            if docs.iter().map(|doc| doc.id.as_str()).eq(wanted.iter().copied()) {
                return;
            }
        }
    };
    tokio::time::timeout(TIMEOUT, seen).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_goes_along_when_its_device_joins_another() {
    for own in [&["own"][..], &[]] {
        let (laptop, phone) = (folder(), folder());
        let (_open, db) = open(&laptop).await;
        write(&db, "theirs").await;
        let ((here, one), (there, other)) = (open(&phone).await, open(&phone).await);
        assert_eq!((here.pod().is_some(), there.pod().is_some()), (true, false));
        for id in own {
            write(&one, id).await;
        }
        let mut watches = [watch(&one).await, watch(&other).await];
        for watch in &mut watches {
            sees(watch, own).await;
        }

        join(&phone, &laptop).await;
        write(&one, "after").await;
        write(&other, "later").await;
        let all = [&["after", "later"], own, &["theirs"]].concat();
        for watch in &mut watches {
            sees(watch, &all).await;
        }
        sees(&mut watch(&db).await, &all).await;
        here.close().await;
        let (_open, db) = open(&phone).await;
        sees(&mut watch(&db).await, &all).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_that_is_written_while_a_device_joins_stays_behind() {
    for begins_empty in [true, false] {
        let (laptop, phone) = (folder(), folder());
        let (_laptop, theirs) = open(&laptop).await;
        let ((_here, one), (_there, other)) = (open(&phone).await, open(&phone).await);
        let joined = AtomicBool::new(false);
        let writes = async |db: &Database, who: &str| {
            let mut written = 0;
            while !joined.load(Ordering::Relaxed) || written == 0 {
                if begins_empty {
                    // Those who write first wait while the documents go over.
                    tokio::time::sleep(Duration::from_millis(1)).await;
                }
                write(db, &format!("{who}-{written}")).await;
                written += 1;
            }
            written
        };
        let joins = async {
            join(&phone, &laptop).await;
            joined.store(true, Ordering::Relaxed);
        };
        let (here, there, ()) = tokio::join!(writes(&one, "here"), writes(&other, "there"), joins);
        let mut watch = watch(&theirs).await;
        let arrived = async { while watch.next().await.unwrap().docs.len() < here + there {} };
        tokio::time::timeout(TIMEOUT, arrived).await.expect("all that was written is there");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_writes_in_the_identity_that_a_person_chooses() {
    let dir = folder();
    let (_open, db) = open(&dir).await;
    write(&db, "mine").await;
    let mut watch = watch(&db).await;
    sees(&mut watch, &["mine"]).await;
    let client = Client::new(dir.path());
    let work = CreateRequest { name: "Work".to_owned(), ..CreateRequest::default() };
    client.call::<IdentityCreate>(&work).await.unwrap();
    let choose = async |id: &str| {
        client.call::<IdentityUse>(&UseRequest { id: id.to_owned() }).await.unwrap();
    };
    choose("Work").await;
    write(&db, "report").await;
    sees(&mut watch, &["report"]).await;
    choose("me").await;
    sees(&mut watch, &["mine"]).await;
}

/// Makes the identity `Work` beside `me`, which stays the chosen one. Returns what chooses.
async fn two_identities(dir: &TempDir) -> impl AsyncFn(&str) {
    let client = Client::new(dir.path());
    let work = CreateRequest { name: "Work".to_owned(), ..CreateRequest::default() };
    client.call::<IdentityCreate>(&work).await.unwrap();
    let choose = async move |id: &str| {
        client.call::<IdentityUse>(&UseRequest { id: id.to_owned() }).await.unwrap();
    };
    choose("me").await;
    choose
}

#[tokio::test(flavor = "multi_thread")]
async fn a_write_is_waited_for_in_the_identity_in_which_it_was_made() {
    let dir = folder();
    let ((_here, one), (_there, other)) = (open(&dir).await, open(&dir).await);
    let choose = two_identities(&dir).await;
    for db in [one, other] {
        choose("me").await;
        let mine = db.collection::<Todo>("todos").unwrap().doc("mine").unwrap();
        let written = mine.set(&todo("mine", 1)).await.unwrap();
        choose("Work").await;
        written.committed(TIMEOUT).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_stays_in_the_identity_in_which_it_began() {
    let dir = folder();
    let ((_here, one), (_there, other)) = (open(&dir).await, open(&dir).await);
    let choose = &two_identities(&dir).await;
    for db in [one, other] {
        choose("me").await;
        let mine = &db.collection::<Todo>("todos").unwrap().doc("mine").unwrap();
        let moved = db.transaction(|transaction| async move {
            assert!(transaction.get(mine).await?.is_none());
            choose("Work").await;
            transaction.set(mine, &todo("mine", 1))
        });
        assert_eq!(moved.await.unwrap_err().code(), Code::Aborted);
        assert!(mine.get().await.unwrap().is_none(), "Work has no such document");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_reads_nothing_of_an_identity_that_is_chosen_for_a_moment() {
    let dir = folder();
    let ((_here, one), (_there, other)) = (open(&dir).await, open(&dir).await);
    let choose = &two_identities(&dir).await;
    for db in [one, other] {
        let mine = &db.collection::<Todo>("todos").unwrap().doc("mine").unwrap();
        let moved = db.transaction(|transaction| async move {
            choose("Work").await;
            let read = transaction.get(mine).await;
            choose("me").await;
            read?;
            transaction.set(mine, &todo("mine", 1))
        });
        assert_eq!(moved.await.unwrap_err().code(), Code::Aborted);
        assert!(mine.get().await.unwrap().is_none());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_ends_when_its_device_joins_another() {
    for asks in [false, true] {
        let (laptop, phone) = (&folder(), &folder());
        let (_laptop, here, there) = (open(laptop).await, open(phone).await, open(phone).await);
        let db = if asks { &there.1 } else { &here.1 };
        let mine = &db.collection::<Todo>("todos").unwrap().doc("mine").unwrap();
        let moved = db.transaction(|transaction| async move {
            assert!(transaction.get(mine).await?.is_none());
            join(phone, laptop).await;
            transaction.set(mine, &todo("mine", 1))
        });
        assert_eq!(moved.await.unwrap_err().code(), Code::Aborted);
        assert!(mine.get().await.unwrap().is_none());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn devices_that_were_linked_meet_again_after_both_started_anew() {
    let (laptop, phone) = (folder(), folder());
    let (one, other) = (open(&laptop).await, open(&phone).await);
    join(&phone, &laptop).await;
    write(&other.1, "before").await;
    sees(&mut watch(&one.1).await, &["before"]).await;
    one.0.close().await;
    other.0.close().await;
    // A program that ended gives its port free.
    drop((one, other));
    let ((_one, laptop), (_other, phone)) = (open(&laptop).await, open(&phone).await);
    write(&phone, "after").await;
    sees(&mut watch(&laptop).await, &["after", "before"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_that_nobody_closed_is_free_once_nobody_uses_it() {
    let dir = folder();
    let (rhizome, db) = open(&dir).await;
    drop(rhizome);
    let milk = db.collection::<Todo>("todos").unwrap().doc("milk").unwrap();
    let written = milk.set(&todo("milk", 1)).await.unwrap();
    drop((db, milk));
    written.committed(TIMEOUT).await.unwrap();
    drop(written);
    let asked = Client::new(dir.path());
    let ended = async { while asked.call::<PodPing>(&Empty {}).await.is_ok() {} };
    tokio::time::timeout(TIMEOUT, ended).await.unwrap();
    let (rhizome, db) = open(&dir).await;
    assert!(rhizome.pod().is_some(), "it is open in this process, for whoever asks");
    sees(&mut watch(&db).await, &["milk"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn listeners_and_writers_hear_how_far_a_write_has_travelled() {
    let (laptop, phone) = (folder(), folder());
    let (deciding, here, there) = (open(&laptop).await, open(&phone).await, open(&phone).await);
    join(&phone, &laptop).await;
    deciding.0.close().await;
    drop(deciding);
    let mut travelling = Vec::new();
    for db in [&here.1, &there.1] {
        let todos = db.collection::<Todo>("todos").unwrap();
        let (doc, written) = todos.add(&todo("milk", 1)).await.unwrap();
        let mut watch = doc.watch().await.unwrap().include_metadata_changes();
        assert_eq!(watch.next().await.unwrap().unwrap().durability, Some(Durability::Local));
        written.reached(Durability::Local, Duration::ZERO).await.unwrap();
        let copied = written.reached(Durability::Copied, Duration::from_millis(5)).await;
        assert_eq!(copied.unwrap_err().code(), Code::DeadlineExceeded);
        travelling.push((watch, written));
    }
    let _deciding = open(&laptop).await;
    for (mut watch, written) in travelling {
        written.reached(Durability::Copied, TIMEOUT).await.unwrap();
        let heard = async {
            while watch.next().await.unwrap().unwrap().durability != Some(Durability::Committed)
                || watch.from_cache()
            {}
        };
        tokio::time::timeout(TIMEOUT, heard).await.unwrap();
        let pinned = written.reached(Durability::Pinned, TIMEOUT).await.unwrap_err();
        assert!(pinned.to_string().contains("no cloud peer"), "{pinned}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_is_not_answered_from_what_a_device_knew_when_it_was_cut_off() {
    let (laptop, phone) = (folder(), folder());
    let (deciding, here, there) = (open(&laptop).await, open(&phone).await, open(&phone).await);
    join(&phone, &laptop).await;
    write(&here.1, "milk").await;
    here.1.settled(TIMEOUT).await.unwrap();
    deciding.0.close().await;
    let code = async |db: &Database| {
        let body = |_| async { Err::<(), _>(Error::new(Code::NotFound, "as far as it knows")) };
        db.transaction(body).await.unwrap_err().code()
    };
    let noticed = async {
        while code(&here.1).await != Code::Unavailable {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, noticed).await.unwrap();
    assert_eq!(code(&there.1).await, Code::Unavailable);
}
