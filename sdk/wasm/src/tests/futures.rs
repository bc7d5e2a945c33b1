//! Requests that wait for other devices, and the operations that they ask JavaScript for.

use super::*;
use rhizome_api::{ApiError, Problem};

/// Starts a write on the twin that does not vote. Returns the ids of its response and its timer.
fn write_and_wait(host: &mut Host, device: &Device) -> (Json, Json) {
    let request = json!({ "path": "notes/2", "fields": {}, "wait": "committed", "timeout_ms": 70 });
    let awaits = host.ask(device, "data.set", &request)["awaits"].take();
    let [timer] = &device.browser().poll()[..] else { panic!("expected one request") };
    assert_eq!(timer["request"], json!({ "op": "sleep", "ms": 70 }));
    (awaits, timer["id"].clone())
}

fn envelope(message: &Json) -> Json {
    serde_json::from_str(message["response"].as_str().unwrap()).unwrap()
}

fn id(id: &Json) -> u32 {
    id.as_u64().unwrap().try_into().unwrap()
}

#[test]
fn a_write_responds_once_it_is_committed_and_aborts_its_timer() {
    let mut host = Host::new();
    let pair = twins(&mut host);
    let browser = pair[1].0.browser();
    let (awaits, timer) = write_and_wait(&mut host, &pair[1].0);
    talk(&mut || tick(&host.ticks), &pair);
    let [abort, done] = &browser.poll()[..] else { panic!("expected two messages") };
    assert_eq!((abort, &done["id"]), (&json!({ "id": timer }), &awaits));
    assert_eq!(envelope(done)["data"]["durability"], "committed");
}

#[test]
fn a_write_that_times_out_stays_saved() {
    let mut host = Host::new();
    let [_, (device, _)] = twins(&mut host);
    let (_, timer) = write_and_wait(&mut host, &device);
    device.browser().respond(id(&timer), Ok(Json::Null));
    let error = envelope(&device.browser().poll()[0])["error"].take();
    assert_eq!(error["id"], "RZ-0107", "{error}");
    assert_eq!(host.ask(&device, "data.get", &json!({ "path": "notes/2" }))["ok"], true);
}

#[test]
fn a_cancelled_request_aborts_its_timer() {
    let mut host = Host::new();
    let [_, (device, _)] = twins(&mut host);
    let (awaits, timer) = write_and_wait(&mut host, &device);
    device.browser().cancel(id(&awaits));
    assert_eq!(device.browser().poll(), [json!({ "id": timer })]);
}

#[test]
fn a_task_that_waits_for_another_replica_fails_when_that_closes() {
    let (one, other) = (Host::new().open(), Host::at(100).open());
    let (browser, result) = (Arc::clone(other.browser()), Arc::new(std::sync::OnceLock::new()));
    let slot = Arc::clone(&result);
    one.browser().spawn(async move { drop(slot.set(browser.request(json!({})).await)) });
    assert!(one.browser().poll().is_empty() && result.get().is_none());
    drop(other);
    one.browser().poll();
    let error: &ApiError = result.get().unwrap().as_ref().unwrap_err();
    assert_eq!(error.id, Problem::PRECONDITION.id);
}

#[test]
fn a_stream_returns_its_events_with_the_response() {
    let mut host = Host::new();
    let device = host.open();
    host.set(&device, "notes/1", "back");
    host.ask(&device, "data.delete", &json!({ "path": "notes/1" }));
    let response = host.ask(&device, "data.undelete", &json!({ "collection": "notes" }));
    assert_eq!(response["data"]["restored"], 1, "{response}");
    assert_eq!(response["events"][1]["path"], "notes/1");
    assert_eq!(host.title(&device, "notes/1"), "back");
}
