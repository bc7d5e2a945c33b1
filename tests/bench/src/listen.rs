//! From a write to the snapshot of a listener, by the SDK. Which pods are asked is `read`'s.

use crate::Outcome;
use crate::read::{Notes, by_rank, indexed, middle};
use rhizome_sdk::Operator;
use serde_json::json;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// Listeners that are open besides the one that hears of a write, each with a query of its own.
const OTHERS: u64 = 999;

/// Writes that a listener hears of.
const HEARD: u64 = 300;

/// Until the local echo; until the durable write is heard; the same with a thousand listeners.
pub async fn latencies(notes: &Notes) -> Outcome<[Duration; 3]> {
    let (echo, alone) = (heard(notes, "echo", true).await?, heard(notes, "alone", false).await?);
    let mut others = JoinSet::new();
    for n in 0..OTHERS {
        let mut watch = by_rank(notes, n).watch().await?;
        watch.next().await?;
        // One that nobody asks might cost nothing.
        others.spawn(async move { while watch.next().await.is_ok() {} });
    }
    let among = heard(notes, "among", false).await?;
    others.shutdown().await;
    Ok([echo, alone, among])
}

async fn heard(notes: &Notes, tag: &str, echoes: bool) -> Outcome<Duration> {
    let tagged = || notes.query().filter("tag", Operator::Equal, tag);
    indexed(tagged).await?;
    let watch = tagged().watch().await?;
    let mut watch = if echoes { watch.include_local_echo() } else { watch };
    watch.next().await?;
    let (note, mut each) = (notes.doc(tag)?, Vec::new());
    for n in 0..HEARD {
        let (fields, begun) = (json!({ "tag": tag, "n": n }), Instant::now());
        let hearing = async {
            while watch.next().await?.docs.iter().all(|one| one.data["n"] != n) {}
            Ok(begun.elapsed())
        };
        each.push(tokio::try_join!(note.set(&fields), hearing)?.1);
    }
    Ok(middle(each))
}
