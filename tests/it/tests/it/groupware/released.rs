//! Edits from a device on an earlier release, which assigns whole fields and stores its upload.

use super::{Account, CARD, CHOIR, SERIES, ZOE, documents};
use crate::spaces::run;
use crate::support::{Node, World, agree, laptop_and_phone};
use rhizome_api::ConflictResolve;
use rhizome_doc::{Batch, FieldOp, Mutation};
use rhizome_pod::{DEFAULT_APP, Pod};
use rhizome_schema::json::fields_from_tree;
use serde_json::{Value as Json, json};

/// Appends the batch of such a PUT on a stopped pod: an assignment of each changed field.
async fn put_as_released(node: &Node, document: &Json, body: &str, mut changed: Json) {
    changed["original"] = json!({ "v": 1, "content": body, "etag": "00", "hash": "00" });
    let fields = fields_from_tree(&changed).unwrap().into_iter();
    let ops = fields.map(|(name, value)| (name.parse().unwrap(), FieldOp::Assign(value)));
    let path = document["path"].as_str().unwrap().parse().unwrap();
    let body = Batch::new(vec![Mutation::update(path, ops.collect())]).to_body().unwrap();
    let pod = Pod::start(node.options()).await.unwrap();
    pod.current().unwrap().handle.write(DEFAULT_APP, None, body).await.unwrap();
    pod.stop().await;
}

/// Cancels an occurrence, and adds an alarm.
async fn cancel_as_released(node: &Node, series: &Json) {
    let added = "EXDATE:20270118T180000Z\nBEGIN:VALARM\nACTION:AUDIO\nTRIGGER:-PT5M\nEND:VALARM\n";
    let lines = format!("{}{added}", series["fields"]["icalendar"].as_str().unwrap());
    let body = SERIES.replace("alto\r\n", &format!("alto\r\n{}", added.replace('\n', "\r\n")));
    put_as_released(node, series, &body, json!({ "icalendar": lines })).await;
}

fn choir(node: &Node) -> Json {
    documents(node, "events").into_iter().find(|it| it["fields"]["title"] == "Choir").unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn edits_from_an_earlier_release_are_not_lost() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    let dav = Account::add(&laptop, "--contacts --calendars");
    dav.put(ZOE, CARD).is(201);
    dav.create_family_calendar();
    agree(&[&laptop, &phone]).await;
    let card = documents(&laptop, "contacts").remove(0);
    let series = choir(&laptop);

    phone.stop().await;
    dav.put(ZOE, &CARD.replace("cat:Mia", "cat:Tom")).is(204);
    run(&laptop, &format!("data update {} title=Chorus", series["path"].as_str().unwrap()));
    laptop.stop().await;
    let phones = json!([{ "value": "+49 222", "types": ["cell"] }]);
    let body = CARD.replace("+49 111", "+49 222");
    put_as_released(&phone, &card, &body, json!({ "phones": phones })).await;
    cancel_as_released(&phone, &series).await;
    laptop.start().await;
    phone.start().await;
    agree(&[&laptop, &phone]).await;

    let dav = Account::add(&laptop, "--contacts --calendars");
    dav.receives(ZOE, &["+49 222", "cat:Tom"]).await;
    dav.receives(CHOIR, &["SUMMARY:Chorus", "EXDATE:20270118T180000Z", "TRIGGER:-PT5M"]).await;
    assert_eq!(run(&laptop, "conflict list")["documents"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_from_an_earlier_release_that_lose_to_a_later_edit_can_be_restored() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    Account::add(&laptop, "--calendars").create_family_calendar();
    agree(&[&laptop, &phone]).await;
    let series = choir(&laptop);
    let path = series["path"].as_str().unwrap();

    phone.stop().await;
    laptop.stop().await;
    cancel_as_released(&phone, &series).await;
    laptop.start().await;
    run(&laptop, &format!("data update {path} title=Chorus"));
    run(&laptop, "data settle");
    phone.start().await;
    agree(&[&laptop, &phone]).await;

    let lost = run(&laptop, "conflict list")["documents"][0]["lost"].take();
    assert_eq!((&lost[0]["field"], &lost[1]), (&json!("icalendar"), &Json::Null));
    let request = json!({ "path": path, "take": lost[0]["id"] });
    laptop.ask::<ConflictResolve>(&serde_json::from_value(request).unwrap()).await;
    let dav = Account::add(&laptop, "--calendars");
    dav.receives(CHOIR, &["SUMMARY:Chorus", "EXDATE:20270118T180000Z", "TRIGGER:-PT5M"]).await;
    assert_eq!(run(&laptop, "conflict list")["documents"], json!([]));
}
