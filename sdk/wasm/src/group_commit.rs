//! Writes that are asked for at once share one append, its signatures, and one wait for the disk.
//!
//! Each stays an event of its own, which is checked and refused by itself. What a write is checked
//! against must be what those before it left, so a group ends before a document comes again.
//! Reading one document ends no group: it is answered at once, or behind the append that writes it.

use crate::device::{Device, Response};
use crate::dispatch::{envelope, parsed, refusal};
use crate::writing::Checked;
use rhizome_api::data::{BatchRequest, DeleteRequest, GetRequest, SetRequest, UpdateRequest};
use rhizome_api::{self as api, ApiError, Durability, Method};
use rhizome_doc::{Batch, Documents};
use rhizome_request::plain_batch;
use rhizome_schema::DocPath;
use std::collections::BTreeSet;

/// Most writes of a group: well within one run.
const WRITES_MAX: usize = 1024;

/// Of so many appends that were asked for at once listeners hear each; then what came of the rest.
/// All that they hear waits in memory, with the whole document each time.
const HEARD_MAX: usize = 32;

/// From how many bytes on a group takes no more: a disk that is nearly full refuses it whole, and
/// it has one signature, so it travels anew whenever a line breaks before its end.
pub const GROUP_BYTES_MAX: usize = 128 << 10;

/// A request that only writes: it has no read set, and waits for no other device.
struct BlindWrite {
    documents: Documents,
    batch: Batch,
}

impl BlindWrite {
    /// Nothing if the request is another.
    fn of(method: &str, request: &str) -> Result<Option<Self>, ApiError> {
        let (app, ops, wait) = match method {
            api::DataSet::NAME => {
                let asked: SetRequest = parsed(request)?;
                let set = rhizome_request::set(&asked.path, &asked.fields, &asked.merge)?;
                (asked.app, vec![set], asked.wait)
            }
            api::DataUpdate::NAME => {
                let asked: UpdateRequest = parsed(request)?;
                let update = rhizome_request::update(&asked.path, &asked.fields)?;
                (asked.app, vec![update], asked.wait)
            }
            api::DataDelete::NAME => {
                let asked: DeleteRequest = parsed(request)?;
                let delete = rhizome_request::delete(&asked.path)?;
                (asked.app, vec![delete], asked.wait)
            }
            api::DataBatch::NAME if let Some((app, ops)) = plain_batch(request) => {
                (Some(app), ops, None)
            }
            api::DataBatch::NAME => {
                let asked: BatchRequest = parsed(request)?;
                if asked.reads.is_some() {
                    return Ok(None);
                }
                let ops = asked.ops.iter().map(rhizome_request::mutation);
                (asked.app, ops.collect::<Result<_, _>>()?, asked.wait)
            }
            _ => return Ok(None),
        };
        // The handlers check writes to the files app.
        if wait > Some(Durability::Local) || app.as_deref() == Some(rhizome_handlers::files::APP) {
            return Ok(None);
        }
        let documents = Documents::new(&rhizome_request::app(app)?);
        if rhizome_handlers::scrub::applies(documents.app(), &ops) {
            return Ok(None);
        }
        Ok(Some(Self { documents, batch: Batch::new(ops) }))
    }

    fn paths(&self) -> impl Iterator<Item = &DocPath> {
        self.batch.ops.iter().map(|mutation| &mutation.path)
    }
}

/// Writes that were checked and wait for their append.
#[derive(Default)]
struct Group<'a> {
    writes: Vec<Checked>,
    /// For each, which of the answers is its own, and its method.
    askers: Vec<(usize, &'a str)>,
    /// Requests for documents that it writes, each with which of the answers is its own.
    readers: Vec<(usize, &'a str)>,
    /// Of whichever app: that two have a document of one name is too rare to tell them apart.
    paths: BTreeSet<DocPath>,
    bytes: usize,
}

impl<'a> Group<'a> {
    /// Whether it writes the document that a request of `data.get` asks for.
    fn changes(&self, request: &str) -> bool {
        let path = |asked: GetRequest| rhizome_request::document(&asked.path);
        let is_written = |path: DocPath| self.paths.contains(&path);
        !self.paths.is_empty() && parsed(request).and_then(path).is_ok_and(is_written)
    }

    fn takes(&self, write: &BlindWrite) -> bool {
        let has_room = self.writes.len() < WRITES_MAX && self.bytes < GROUP_BYTES_MAX;
        has_room && !write.paths().any(|path| self.paths.contains(path))
    }

    /// Paths are only compared with later requests, so those of the last one are not recorded.
    fn add(&mut self, write: Checked, asker: (usize, &'a str), is_last: bool) {
        if !is_last {
            self.paths.extend(write.paths.iter().cloned());
        }
        self.bytes += write.body.len();
        self.writes.push(write);
        self.askers.push(asker);
    }
}

impl Device {
    /// Responds to requests as if they ran one after the other. Listeners see the writes that share
    /// an append at once, and a disk that refuses the append refuses them all.
    pub(crate) fn ask_grouped(&self, requests: &[(String, String)]) -> Vec<Response> {
        let mut responses = Vec::from_iter(requests.iter().map(|_| Response::Ready(String::new())));
        let (mut group, mut appends) = (Group::default(), 0);
        for (at, (method, request)) in requests.iter().enumerate() {
            self.browser().lock().watches.is_paused = appends >= HEARD_MAX;
            match BlindWrite::of(method, request) {
                Ok(Some(write)) => {
                    if !group.takes(&write) {
                        self.commit(&mut group, &mut responses);
                        appends += 1;
                    }
                    let is_last = at + 1 == requests.len();
                    match self.browser().lock().check_asked(write.documents, &write.batch) {
                        Ok(checked) => group.add(checked, (at, method), is_last),
                        Err(error) => responses[at] = Response::Ready(refusal(method, error)),
                    }
                }
                Ok(None) if method == api::DataGet::NAME => match group.changes(request) {
                    true => group.readers.push((at, request)),
                    false => responses[at] = self.ask_one(method, request),
                },
                Ok(None) => {
                    self.commit(&mut group, &mut responses);
                    responses[at] = self.ask_one(method, request);
                    appends += 1;
                }
                Err(error) => responses[at] = Response::Ready(refusal(method, error)),
            }
        }
        self.commit(&mut group, &mut responses);
        self.browser().lock().resume_watches();
        responses
    }

    /// Writes a group, and empties it.
    fn commit(&self, group: &mut Group<'_>, responses: &mut [Response]) {
        let Group { writes, askers, readers, .. } = std::mem::take(group);
        let results = self.browser().with(|replica, clock| replica.write_all(clock, writes));
        let results = results.expect("a replica is open until its device is dropped");
        for ((at, method), result) in askers.into_iter().zip(results) {
            responses[at] = Response::Ready(envelope(method, result));
        }
        for (at, request) in readers {
            responses[at] = self.ask_one(api::DataGet::NAME, request);
        }
    }
}
