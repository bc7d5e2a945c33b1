//! What people really typed, replayed across two devices, ends in the text that they had.

use crate::support::{Node, PATIENCE, World, agree, is_long, laptop_and_phone, shared, until};
use flate2::read::GzDecoder;
use rhizome_api::text::{EditRequest, Splice};
use rhizome_api::{Problem, TextEdit};
use serde::Deserialize;
use serde_json::json;
use std::fs::File;

const PATH: &str = "notes/trace";

/// Most keystrokes that are gathered into one edit.
const GATHERED_MAX: usize = 1_000;

/// A recording, in the format of <https://github.com/josephg/editing-traces>.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Trace {
    end_content: String,
    txns: Vec<Keystroke>,
}

/// What one writer did at one moment. Traces of one writer have nothing but patches.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Keystroke {
    /// Where, how much goes, and what comes.
    patches: Vec<(usize, usize, String)>,
    agent: usize,
    /// The last keystrokes that the writer had seen.
    parents: Vec<usize>,
    num_children: usize,
}

impl Trace {
    fn read(name: &str) -> Option<Self> {
        let file = File::open(shared(&format!("editing-traces/{name}.json.gz"))?).unwrap();
        Some(serde_json::from_str(&std::io::read_to_string(GzDecoder::new(file)).unwrap()).unwrap())
    }
}

async fn with_empty_text(world: &World) -> [Node; 2] {
    let (laptop, phone) = laptop_and_phone(world).await;
    laptop.set(PATH, json!({ "body": "" })).await;
    phone.hears(PATH).await;
    [laptop, phone]
}

/// Types into a version of the text once the device has it, and returns the version after that.
async fn edit(node: &Node, version: Option<String>, typed: &[Keystroke]) -> String {
    let patches = typed.iter().flat_map(|one| one.patches.clone());
    let splice = |(at, delete, insert)| Splice { at: at as u64, delete: delete as u64, insert };
    let (path, field, changes) = (PATH.into(), "body".into(), patches.map(splice).collect());
    let request = EditRequest { path, field, version, changes, ..EditRequest::default() };
    let edited = || async {
        match node.client.ask::<TextEdit>(&request).await {
            Err(error) if error.id == Problem::ABORTED.id => Err(error.to_string()),
            answer => Ok(answer.unwrap().version),
        }
    };
    until("the device has what its writer saw", PATIENCE, edited).await
}

/// The text that both end with.
async fn agreed_text([laptop, phone]: &[Node; 2]) -> String {
    agree(&[laptop, phone]).await;
    let fields = laptop.get(PATH).await.unwrap();
    assert_eq!(fields, phone.get(PATH).await.unwrap());
    fields["body"].as_str().unwrap().to_owned()
}

/// What keystrokes of one writer make of a plain string.
fn plain_text(typed: &[Keystroke]) -> String {
    let mut text = Vec::new();
    for (at, delete, insert) in typed.iter().flat_map(|one| &one.patches) {
        text.splice(*at..at + delete, insert.chars());
    }
    text.into_iter().collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paper_that_is_typed_on_two_devices_in_turn_ends_as_it_was_recorded() {
    let Some(Trace { mut end_content, mut txns }) = Trace::read("automerge-paper") else { return };
    if !is_long() {
        txns.truncate(10_000);
        end_content = plain_text(&txns);
    }
    let world = World::new();
    let (nodes, mut version) = (with_empty_text(&world).await, None);
    for (node, typed) in nodes.iter().cycle().zip(txns.chunks(GATHERED_MAX)) {
        version = Some(edit(node, version, typed).await);
    }
    assert_eq!(agreed_text(&nodes).await, end_content);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_two_people_typed_at_once_ends_as_it_was_recorded() {
    let Some(Trace { end_content, mut txns }) = Trace::read("friendsforever") else { return };
    if !is_long() {
        txns.truncate(1_500);
    }
    let world = World::new();
    let nodes = with_empty_text(&world).await;
    // One edit is what somebody typed while they saw nothing new, and nobody saw a part of it.
    let goes_on = |one: &Keystroke, next: &Keystroke| {
        let follows = matches!(next.parents[..], [parent] if std::ptr::eq(&txns[parent], one));
        follows && one.num_children == 1 && one.agent == next.agent
    };
    let mut versions: Vec<String> = Vec::new();
    for typed in txns.chunk_by(goes_on) {
        // A version is the sorted hashes of its last edits, with dots between.
        let mut seen: Vec<&str> = typed[0].parents.iter().map(|at| &*versions[*at]).collect();
        seen.sort_unstable();
        let seen = (!seen.is_empty()).then(|| seen.join("."));
        let version = edit(&nodes[typed[0].agent], seen, typed).await;
        versions.resize(versions.len() + typed.len(), version);
    }
    let text = agreed_text(&nodes).await;
    // Of the text in the middle of the trace, only the length is known.
    let patches = txns.iter().flat_map(|one| &one.patches);
    let length = patches.fold(0, |sum, (_, delete, insert)| sum + insert.chars().count() - delete);
    assert_eq!(text.chars().count(), length);
    if is_long() {
        assert_eq!(text, end_content);
    }
}
