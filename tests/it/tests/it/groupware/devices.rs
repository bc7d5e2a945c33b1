//! Edits on several devices, and in spaces.

use super::{Account, BOOK, CARD, FAMILY, SERIES, ZOE, card_with_photo, documents, photo};
use crate::spaces::{admit, eventually, person, run, trip};
use crate::support::{World, agree, laptop_and_phone};
use rhizome_api::DataSave;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn offline_edits_in_a_client_and_the_console_merge_and_keep_unknown_properties() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    let (dav, card) = (Account::add(&phone, "--contacts"), card_with_photo());
    dav.receives("/dav/contacts/", &["Enter this address"]).await;
    dav.put(ZOE, &card).is(201);
    agree(&[&laptop, &phone]).await;

    // Without the voter, the edit stays pending. A sync report must still list it.
    laptop.stop().await;
    let token = dav.sync(BOOK, "").token();
    dav.put(ZOE, &card.replace("+49 111", "+49 222\r\nX-NEW:offline")).is(204);
    let synced = dav.sync(BOOK, &token).has(ZOE);
    phone.stop().await;

    laptop.start().await;
    let stored = documents(&laptop, "contacts").remove(0);
    assert_eq!(stored["fields"]["phones"][0]["value"], "+49 111");
    let emails = &stored["fields"]["emails"];
    let fields = json!({ "emails": [emails[0], { "value": "work@example.org" }] });
    let save = json!({ "path": stored["path"], "base": { "emails": emails }, "fields": fields });
    laptop.ask::<DataSave>(&serde_json::from_value(save).unwrap()).await;
    phone.start().await;
    agree(&[&laptop, &phone]).await;

    let [one, other] = [&laptop, &phone].map(|pod| Account::add(pod, "--contacts"));
    let edits = ["+49 222", "X-NEW:offline", "work@example.org"];
    let (merged, copy) = (one.receives(ZOE, &edits).await, other.receives(ZOE, &edits).await);
    assert_eq!((&merged.etag, &merged.body), (&copy.etag, &copy.body));
    let text = merged.body.replace("\r\n ", "");
    let unknown = ["X-PET;X-KIND=cat:Mia", "PREF=1:zoe@", "item1.X-ABLabel:Club", "//Example//"];
    assert!(unknown.iter().all(|it| text.contains(it)) && text.contains(&photo()), "{text}");
    other.sync(BOOK, &synced.token()).has(&merged.etag);
    assert_eq!(run(&laptop, "conflict list")["documents"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_family_shares_a_calendar_in_a_space() {
    let world = World::new();
    let ((ana, ben, _cloud), kid) = tokio::join!(trip(&world), person(&world, "Kid"));
    admit(&ana, &ben);
    let invite = run(&ana, "space invite Trip --role reader");
    run(&kid, &format!("space join {}", invite["link"].as_str().unwrap()));
    let [anas, bens, kids] =
        [&ana, &ben, &kid].map(|pod| Account::add(pod, "--calendars --space Trip"));
    // Clients tell calendars apart by URL and name, so a space has its own.
    let home = anas.list("/dav/").texts("href").remove(2);
    anas.list("/dav/calendars/").is(404);
    let (family, choir) = (&format!("{home}family/"), &format!("{home}family/choir.ics"));
    anas.send("MKCALENDAR", family, &[], "").is(201);
    anas.put(choir, SERIES).is(201);
    bens.receives(choir, &[SERIES]).await;
    bens.list(&home).has(">Trip<").has(family);
    let edited = SERIES.replace("Concert", "Gala");
    let etag = bens.put(choir, &edited).is(204).etag;
    assert_eq!(anas.receives(choir, &[&edited]).await.etag, etag);

    let events = documents(&ana, "events --space Trip");
    let gala = events.iter().find(|it| it["fields"]["title"] == "Gala").unwrap();
    run(
        &ana,
        &format!("data update {} location=Hall --space Trip", gala["path"].as_str().unwrap()),
    );
    kids.receives(choir, &["LOCATION:Hall", "SUMMARY:Gala", "X-VOICE:alto", "X-TOP:kept"]).await;
    kids.delete(choir).is(403);
    let privileges = "<prop><current-user-privilege-set/></prop>";
    let may_write =
        |it: &Account| it.xml("PROPFIND", family, "propfind", privileges).body.contains("D:write");
    assert_eq!([&bens, &kids].map(may_write), [true, false]);

    // A personal account sees a space only through a bound collection.
    let private = Account::add(&ana, "--contacts --calendars");
    private.list(FAMILY).is(404);
    run(&ana, "space bind Trip contacts");
    private.put(ZOE, CARD).is(201);
    eventually(&ben, "data query contacts --space Trip", |it| it["documents"][0].is_object()).await;
}
