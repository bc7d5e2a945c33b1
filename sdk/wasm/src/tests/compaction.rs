//! Compaction at rest.

use super::*;
use rhizome_doc::Documents;
use rhizome_request::DEFAULT_APP;

fn keystroke(host: &mut Host, device: &Device, path: &str) {
    let changes = json!([{ "at": 0, "delete": 0, "insert": "a" }]);
    let edit = json!({ "path": path, "field": "title", "changes": changes });
    assert_eq!(host.ask(device, "text.edit", &edit)["ok"], true);
}

fn stored_bytes(device: &Device, path: &str) -> usize {
    let record = Documents::new(DEFAULT_APP).record(&device.lock().index, &path.parse().unwrap());
    record.unwrap().unwrap().shared.values().map(|stored| stored.len()).sum()
}

#[test]
fn edited_texts_shrink_one_per_step_and_keep_their_state() {
    let mut host = Host::new();
    let device = host.open();
    for path in ["notes/1", "notes/2"] {
        host.set(&device, path, "milk");
        (0..10).for_each(|_| keystroke(&mut host, &device, path));
    }
    let hash = host.ask(&device, "data.hash", &json!({}));
    for (path, has_more) in [("notes/2", true), ("notes/1", false)] {
        let before = stored_bytes(&device, path);
        assert_eq!(device.lock().compact_next(&mut || tick(&host.ticks)).unwrap(), has_more);
        assert!(stored_bytes(&device, path) < before / 2);
    }
    assert_eq!(host.ask(&device, "data.hash", &json!({})), hash);
    keystroke(&mut host, &device, "notes/1");
    assert_eq!(host.title(&device, "notes/1"), "aaaaaaaaaaamilk");
}
