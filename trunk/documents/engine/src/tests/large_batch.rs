//! Batches that span several events.

use super::*;

fn large_write() -> Input {
    let value = Fields::from([("title".into(), Value::Text("x".repeat(1_000_000)))]);
    let ops = ["n/a", "n/b"].map(|path| Mutation::set(path.parse().unwrap(), value.clone()));
    let body = Batch::new(ops.into()).to_large_body().unwrap();
    Input::Write(Write { ticket: Ticket(1), app: APP.to_owned(), schema: None, body })
}

#[test]
fn a_large_batch_has_small_blocks_and_is_atomic_wherever_the_journal_ends() {
    let mut device = Device::new();
    assert!(is_written(&device.work(large_write()).unwrap()));
    let blocks = device.shelf.blocks.lock().unwrap().clone();
    assert!(blocks.iter().all(|block| block.bytes.len() <= 1 << 20));
    let mut results = BTreeSet::new();
    for end in 0..=blocks.len() {
        *device.shelf.blocks.lock().unwrap() = blocks[..end].to_vec();
        device.fold_anew();
        results.insert(["n/a", "n/b"].map(|path| device.title(path).is_some()));
    }
    assert_eq!(results, [[false; 2], [true; 2]].into());
}
