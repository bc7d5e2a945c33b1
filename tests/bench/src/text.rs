//! One long text, typed on one device and merged on another: the history of a whole paper.
//!
//! Automerge alone does the same in the same run, in memory and without a disk.

use crate::documents::{self, APP};
use crate::measure::{Process, Series, count, folder_bytes, size, time};
use crate::table::Table;
use crate::world::Node;
use crate::{Outcome, Run};
use automerge::transaction::Transactable;
use automerge::{AutoCommit, Change, ObjType, ROOT, ReadDoc};
use rhizome_identity::DeviceKind;
use rhizome_sdk::{App, DocumentRef, Rhizome, Splice};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// Edits of the made-up paper: as many as `automerge-paper` has.
const EDITS: u64 = 259_778;

/// Keystrokes that an editor gathers before it writes them.
const TICK: usize = 100;

/// How long the text is left alone before it is measured again.
const REST: Duration = Duration::from_secs(5);

/// Types the text, lets another device catch up, and opens it again.
pub async fn run(run: &Run) -> Outcome<()> {
    let edits = match &run.trace {
        Some(file) => recorded(&std::fs::read(file)?)?,
        None => made_up(run.size(EDITS, 5_000)),
    };
    let plain = Plain::of(&edits)?;
    let title =
        format!("Collaborative text: {} edits, {TICK} per write", count(edits.len() as f64));
    let mut table = Table::new(&title, &["measurement", "Rhizome", "Automerge in memory"]);

    let dir = run.folder()?;
    let writer = Node::found(dir.path(), DeviceKind::Laptop).await?;
    let (typed, text) = type_all(&writer, &edits).await?;
    if text != plain.text {
        return Err("the text differs from Automerge's result".into());
    }
    let [p50, p99] = typed.cells();
    table.row(vec!["all edits".to_owned(), time(typed.took), time(plain.typed)]);
    table.row(vec!["per write, p50 and p99".to_owned(), format!("{p50}, {p99}"), String::new()]);
    for (name, one, other) in [
        ("all edits / Automerge (goal: 2.5)", typed.took, plain.typed),
        ("p99 / p50 (goal: 3)", typed.percentile(0.99), typed.percentile(0.5)),
    ] {
        let ratio = format!("{:.2}", one.div_duration_f64(other));
        table.row(vec![name.to_owned(), ratio, String::new()]);
    }

    stored(&writer, &plain, &mut table).await?;

    let other = run.folder()?;
    let (merged, newcomer) = merge(&writer, other.path(), &text).await?;
    table.row(vec!["merge on a second device".to_owned(), time(merged), time(plain.merged)]);
    newcomer.pod.stop().await;
    writer.pod.stop().await;

    let again = Node::open(dir.path()).await?;
    let started = Instant::now();
    let shown = note(&again)?.get().await?.ok_or("the note is gone")?;
    let took = started.elapsed();
    if shown.data["body"] != text {
        return Err("the text changed after reopening".into());
    }
    table.row(vec!["first read after opening".to_owned(), time(took), time(plain.loaded()?)]);
    again.pod.stop().await;
    table.print();
    println!("\n{} resident at the end.", size(Process::own()?.rss as f64));
    Ok(())
}

fn note(node: &Node) -> Outcome<DocumentRef<Value>> {
    let db = Rhizome::over(node.pod.clone())?.connect(App::new(APP))?;
    Ok(db.collection::<Value>("papers")?.doc("paper")?)
}

async fn type_all(writer: &Node, edits: &[Splice]) -> Outcome<(Series, String)> {
    let note = note(writer)?;
    note.set(&json!({ "body": "" })).await?;
    let mut body = note.text("body").await?;
    let (mut each, begun) = (Vec::new(), Instant::now());
    for tick in edits.chunks(TICK) {
        let started = Instant::now();
        body.edit(tick).await?;
        each.push(started.elapsed());
    }
    Ok((Series::new(each, begun.elapsed()), body.as_str().to_owned()))
}

/// What merges: with the newest edits behind it as they came, and once the pod has saved it in one
/// piece. And the log, which has every edit.
async fn stored(node: &Node, plain: &Plain, table: &mut Table) -> Outcome<()> {
    let path = "papers/paper".parse()?;
    let stored = || {
        let record = node.handle.documents(APP).record(node.handle.index(), &path)?;
        let texts = record.ok_or("the note is gone")?.shared;
        Outcome::Ok(texts.values().map(|text| text.len()).sum::<usize>() as f64)
    };
    table.row(vec!["size after the last edit".to_owned(), size(stored()?), String::new()]);
    tokio::time::sleep(REST).await;
    let (stored, plain) = (stored()?, size(plain.saved.len() as f64));
    table.row(vec![format!("size after {}", time(REST)), size(stored), plain]);
    let log = folder_bytes(&node.pod.current()?.home.store_dir().join("segments"))?;
    table.row(vec!["log size".to_owned(), size(log as f64), String::new()]);
    Ok(())
}

/// Links a newcomer, who gets every single edit.
async fn merge(writer: &Node, dir: &std::path::Path, text: &str) -> Outcome<(Duration, Node)> {
    let (log, all) = documents::effective(&writer.handle).await?.ok_or("no log")?;
    documents::reach(&writer.handle, log, all).await?;
    writer.admit(dir, DeviceKind::Phone, writer.address()).await?;
    let started = Instant::now();
    let newcomer = Node::open(dir).await?;
    newcomer.belong().await?;
    documents::reach(&newcomer.handle, log, all).await?;
    let took = started.elapsed();
    let there = note(&newcomer)?.get().await?.ok_or("the note did not arrive")?;
    if there.data["body"] != text { Err("the texts differ".into()) } else { Ok((took, newcomer)) }
}

/// What automerge needs for the same, in memory.
struct Plain {
    text: String,
    typed: Duration,
    merged: Duration,
    saved: Vec<u8>,
}

impl Plain {
    fn of(edits: &[Splice]) -> Outcome<Self> {
        let begun = Instant::now();
        let mut doc = AutoCommit::new();
        let at = doc.put_object(ROOT, "text", ObjType::Text)?;
        let mut changes: Vec<Change> = Vec::new();
        for tick in edits.chunks(TICK) {
            for Splice { at: place, delete, insert } in tick {
                doc.splice_text(&at, *place, isize::try_from(*delete)?, insert)?;
            }
            doc.commit();
            changes.extend(doc.get_last_local_change());
        }
        let typed = begun.elapsed();
        let begun = Instant::now();
        AutoCommit::new().apply_changes(changes)?;
        let merged = begun.elapsed();
        Ok(Self { text: doc.text(&at)?, typed, merged, saved: doc.save() })
    }

    fn loaded(&self) -> Outcome<Duration> {
        let begun = Instant::now();
        let doc = AutoCommit::load(&self.saved)?;
        let (_, at) = doc.get(ROOT, "text")?.ok_or("no text")?;
        let same = doc.text(at)? == self.text;
        if same { Ok(begun.elapsed()) } else { Err("automerge lost something".into()) }
    }
}

/// Edits as `{"txns":[{"patches":[[place, deleted, inserted], …]}, …]}`.
fn recorded(file: &[u8]) -> Outcome<Vec<Splice>> {
    let trace: Value = serde_json::from_slice(file)?;
    let wrong = "the file is not an editing trace";
    let mut edits = Vec::new();
    for change in trace["txns"].as_array().ok_or(wrong)? {
        for patch in change["patches"].as_array().ok_or(wrong)? {
            let number = |at: usize| patch[at].as_u64().and_then(|n| usize::try_from(n).ok());
            let (at, delete) = (number(0).ok_or(wrong)?, number(1).ok_or(wrong)?);
            let insert = patch[2].as_str().ok_or(wrong)?.to_owned();
            edits.push(Splice { at, delete, insert });
        }
    }
    Ok(edits)
}

/// Somebody types, takes back every fourth letter, and now and then goes on elsewhere.
fn made_up(many: u64) -> Vec<Splice> {
    let (mut at, mut length) = (0, 0_usize);
    let mut edits = Vec::new();
    for n in 0..many {
        let chance = n.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 33;
        if chance % 200 == 0 {
            at = (chance / 200) as usize % (length + 1);
        }
        if chance % 4 == 1 && at > 0 {
            at -= 1;
            length -= 1;
            edits.push(Splice { at, delete: 1, insert: String::new() });
        } else {
            let letter = char::from(b'a' + (chance % 25) as u8).to_string();
            edits.push(Splice { at, delete: 0, insert: letter });
            at += 1;
            length += 1;
        }
    }
    edits
}
