//! Transactions of several devices at once count as if one ran after the other.

use crate::support::{
    Node, PATIENCE, World, add_peer, agree, household, laptop_and_phone, link, until,
};
use rhizome_api::data::{BatchRequest, GetRequest, Merge, Read, SettleRequest, WaitRequest, Write};
use rhizome_api::{DataBatch, DataGet, DataSettle, DataWait, DeviceKind, Durability, ReadLevel};
use rhizome_pod::{DEFAULT_APP, Pod};
use rhizome_sdk::{App, Code, Collection, Database, Error, Rhizome, Transaction};
use serde_json::{Value as Json, json};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

const COUNTER: &str = "counters/all";

/// How often each device adds one.
const TURNS: u64 = 15;

/// Reads the counter as all devices have it, and writes one more, unless somebody else did.
async fn add_one(node: &Node) -> Result<u64, String> {
    let request = GetRequest {
        path: COUNTER.to_owned(),
        level: ReadLevel::Committed,
        ..GetRequest::default()
    };
    let counter = node.client.ask::<DataGet>(&request).await.unwrap().document;
    let n = counter.fields["n"].as_u64().unwrap() + 1;
    let fields = json!({ "n": n });
    let request = BatchRequest {
        ops: vec![Write::Set { path: COUNTER.to_owned(), fields, merge: Merge::default() }],
        reads: Some(vec![Read { path: COUNTER.to_owned(), version: counter.version }]),
        ..BatchRequest::default()
    };
    match node.client.ask::<DataBatch>(&request).await {
        Ok(_) => Ok(n),
        Err(error) => Err(error.id),
    }
}

/// Adds one as often as it takes; returns how often somebody else was faster. While voters change
/// or connect again, a device may be alone for a moment.
async fn add_all(node: &Node) -> u64 {
    let (mut slower, since) = (0, Instant::now());
    for _ in 0..TURNS {
        while let Err(id) = add_one(node).await {
            assert!(id == "RZ-0109" || id == "RZ-0113", "{id}");
            assert!(since.elapsed() < PATIENCE, "{} gets nowhere: {id}", node.name);
            slower += u64::from(id == "RZ-0109");
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }
    slower
}

/// Reads the counter as the newest that any device has confirmed.
async fn latest(node: &Node) -> Result<Json, String> {
    let (path, level) = (COUNTER.to_owned(), ReadLevel::Latest);
    let request = GetRequest { path, level, ..GetRequest::default() };
    let answer = node.client.ask::<DataGet>(&request).await;
    answer.map(|answer| answer.document.fields).map_err(|error| error.id)
}

/// The same addition by an app that embeds the library.
async fn add_one_more(db: &Database, transaction: Transaction) -> Result<u64, Error> {
    let counters: Collection<BTreeMap<String, u64>> = db.collection("counters")?;
    let all = counters.doc("all")?;
    let n = transaction.get(&all).await?.expect("it was counted before").data["n"] + 1;
    transaction.set(&all, &BTreeMap::from([("n".to_owned(), n)]))?;
    Ok(n)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_addition_of_two_devices_is_lost_and_alone_there_is_none() {
    let world = World::new();
    let (laptop, mut phone, mut cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    laptop.commit(COUNTER, json!({ "n": 0 })).await;
    phone.hears(COUNTER).await;
    phone.settle(Durability::Committed).await;
    let slower = tokio::join!(add_all(&laptop), add_all(&phone));
    println!("{TURNS} additions each; somebody else was faster {slower:?} times");
    laptop.settle(Durability::Committed).await;
    agree(&[&laptop, &phone]).await;
    assert_eq!(laptop.get(COUNTER).await.unwrap(), json!({ "n": 2 * TURNS }));

    for n in 0..TURNS {
        laptop.commit(COUNTER, json!({ "n": n })).await;
        assert_eq!(latest(&phone).await.unwrap(), json!({ "n": n }), "all that was confirmed");
    }

    phone.stop().await;
    cloud.stop().await;
    let is_cut_off = async || {
        let request = SettleRequest { level: Durability::Local, ..SettleRequest::default() };
        let answer = laptop.ask::<DataSettle>(&request).await;
        if answer.is_cut_off { Ok(()) } else { Err(format!("{answer:?}")) }
    };
    until("the laptop knows that it is alone", PATIENCE, is_cut_off).await;
    assert_eq!(add_one(&laptop).await.unwrap_err(), "RZ-0113");
    assert_eq!(latest(&laptop).await.unwrap_err(), "RZ-0113");
    laptop.set("notes/alone", json!({ "n": 1 })).await;

    let pod = Pod::start(phone.options()).await.unwrap();
    let rhizome = Rhizome::over(pod).unwrap();
    let db = rhizome.connect(App::new(DEFAULT_APP)).unwrap();
    let add = |transaction| add_one_more(&db, transaction);
    assert_eq!(db.transaction(add).await.unwrap_err().code(), Code::Unavailable);
    let counters: Collection<BTreeMap<String, u64>> = db.collection("counters").unwrap();
    let mut watch = counters.query().watch().await.unwrap().include_metadata_changes();
    assert!(watch.next().await.unwrap().from_cache, "nobody can say whether it is the newest");
    let (sum, ()) = tokio::join!(db.queued_transaction(add), async {
        tokio::time::sleep(Duration::from_millis(300)).await;
        cloud.start().await;
    });
    assert_eq!(sum.unwrap(), TURNS, "it waited for the host");
    while watch.next().await.unwrap().from_cache {}
    rhizome.close().await;
}

/// It may take effect later, so whoever asked must not be told that it failed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transaction_that_waits_for_its_place_when_the_pod_ends_is_undecided() {
    for is_embedded in [true, false] {
        let world = World::new();
        let (mut laptop, _phone, cloud) = household(&world).await;
        add_peer(&laptop, &cloud).await;
        laptop.ordered_by(&["cloud"]).await;
        laptop.commit(COUNTER, json!({ "n": 0 })).await;
        let rhizome = if is_embedded {
            laptop.stop().await;
            Rhizome::over(Pod::start(laptop.options()).await.unwrap()).unwrap()
        } else {
            Rhizome::open(&laptop.dir).await.unwrap()
        };
        let db = rhizome.connect(App::new(DEFAULT_APP)).unwrap();
        db.queued_transaction(|transaction| add_one_more(&db, transaction)).await.unwrap();
        let add_in_the_dark = |transaction| async {
            let sum = add_one_more(&db, transaction).await;
            cloud.cable.cut();
            sum
        };
        let end = async {
            let is_written = async || match db.settled(Duration::from_millis(20)).await {
                Ok(()) => Err("all is confirmed".to_owned()),
                Err(_) if cloud.cable.is_cut() => Ok(()),
                Err(error) => Err(error.to_string()),
            };
            until("the transaction is written", PATIENCE, is_written).await;
            if is_embedded { rhizome.clone().close().await } else { laptop.stop().await }
        };
        let (sum, ()) = tokio::join!(db.transaction(add_in_the_dark), end);
        assert_eq!(sum.unwrap_err().code(), Code::DeadlineExceeded, "embedded: {is_embedded}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn whoever_waits_for_a_batch_hears_that_the_order_refused_it() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    agree(&[&laptop, &phone]).await;
    phone.stop().await;
    laptop.commit("seats/1", json!({})).await;
    laptop.commit("seats/2", json!({})).await;
    laptop.stop().await;
    phone.start().await;
    let take = |seat: &str, patience: Duration| BatchRequest {
        ops: vec![Write::Create { path: seat.to_owned(), fields: json!({ "by": "phone" }) }],
        wait: Some(Durability::Committed),
        timeout_ms: Some(patience.as_millis() as u64),
        ..BatchRequest::default()
    };
    let early = phone.client.ask::<DataBatch>(&take("seats/1", Duration::ZERO)).await.unwrap_err();
    let (patient, returns) = (take("seats/2", PATIENCE), async {
        phone.hears("seats/2").await;
        laptop.start().await;
    });
    let (late, ()) = tokio::join!(phone.client.ask::<DataBatch>(&patient), returns);
    assert_eq!(late.unwrap_err().code, Code::FailedPrecondition);

    let (receipt, level) = (early.receipt.unwrap().into(), Durability::Committed);
    let verdict = WaitRequest { app: None, receipt, level, timeout_ms: None };
    let verdict = phone.client.ask::<DataWait>(&verdict).await;
    assert_eq!(verdict.unwrap_err().code, Code::FailedPrecondition);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transaction_is_done_while_its_device_writes_without_a_pause() {
    let world = World::new();
    let (mut laptop, _phone, cloud) = household(&world).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud"]).await;
    laptop.commit(COUNTER, json!({ "n": 0 })).await;
    laptop.stop().await;
    // Something that was written is always on its way.
    cloud.cable.delay(Duration::from_millis(100));
    let rhizome = Rhizome::over(Pod::start(laptop.options()).await.unwrap()).unwrap();
    let db = rhizome.connect(App::new(DEFAULT_APP)).unwrap();
    let typing = async {
        let note = db.collection("notes").unwrap().doc("typed").unwrap();
        for n in 0..u64::MAX {
            note.set(&json!({ "n": n })).await.unwrap();
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        () = typing => {}
        sum = db.queued_transaction(|it| add_one_more(&db, it)) => assert_eq!(sum.unwrap(), 1),
    }
    rhizome.close().await;
}
