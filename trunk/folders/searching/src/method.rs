//! `files.search`: one ranked query over the folders that the caller may read.

use crate::catalog::Counts;
use crate::excerpt::best_page;
use crate::folder::{self, FolderIndex, Folders, Slot};
use crate::format::has_pages;
use crate::segment::WithoutTexts;
use rhizome_api::file_search::{FileHit, FileSearchAnswer, FileSearchRequest, Unsearched};
use rhizome_api::{ApiError, Problem};
use rhizome_doc::DocumentError;
use rhizome_doc::search::{self, Hit, Results, SearchQuery, Source, SourceError, Visible};
use rhizome_files::{APP, Folder};
use rhizome_handlers::files::{Stored, Versions, all_folders};
use rhizome_handlers::space::{Freshness, Spaces};
use rhizome_handlers::{Context, Platform, Rows, utf16_ranges};
use rhizome_node::{Caller, Identity};
use rhizome_request::{api_error, search_limit};
use rhizome_service::PodContext;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::OwnedMutexGuard;

/// How long one request indexes new text before it answers.
const INDEXING_TIME: Duration = Duration::from_secs(2);

/// One folder to search.
struct Target {
    /// The caller, in the folder's space.
    context: PodContext,
    replica: Arc<Identity>,
    folder: Folder,
    index: OwnedMutexGuard<FolderIndex>,
}

/// The positions of a target, and of one of its segments.
type SegmentAt = (usize, usize);

pub(crate) async fn search(
    caller: &Caller,
    request: FileSearchRequest,
) -> Result<FileSearchAnswer, ApiError> {
    let query = SearchQuery::parse(&request.words).map_err(|error| api_error::invalid(&error))?;
    if request.limit == Some(0) {
        return Err(ApiError::new(Problem::INVALID, "a search needs a limit of at least 1"));
    }
    let start = usize::try_from(request.offset.unwrap_or(0)).unwrap_or(usize::MAX);
    let page = start..start.saturating_add(search_limit(request.limit) as usize);
    let mut answer = FileSearchAnswer::default();
    let mut slots = caller.node().state::<Folders>().0.lock().await;
    let spaces = spaces(caller, &mut answer.unavailable)?;
    let deadline = Instant::now() + INDEXING_TIME;
    let mut targets = targets_of(caller, &mut slots, deadline).await?;
    for (name, caller) in spaces {
        match targets_of(&caller, &mut slots, deadline).await {
            Ok(more) => targets.extend(more),
            Err(_) => answer.unavailable.push(name),
        }
    }
    let (results, segments) = rank(&mut targets, &query, &page).await?;
    // With a typo, long files would match almost any query.
    if !results.is_approximate {
        answer.found = results.total;
        let terms = request.words.split_whitespace().filter(|word| !word.starts_with('-')).count();
        for hit in &results.hits {
            let (target, segment) = segments[hit.source];
            answer.hits.extend(targets[target].describe(segment, hit, (&query, terms)).await?);
        }
    }
    let mut counts = Counts::new();
    targets.iter().for_each(|target| target.index.count_unsearched(&mut counts));
    let counts = counts.into_iter().filter(|(_, files)| *files > 0);
    answer.unsearched = counts.map(|(reason, files)| Unsearched { reason, files }).collect();
    Ok(answer)
}

/// The name of each space that the search covers besides its own replica, and the caller in it.
fn spaces(
    caller: &Caller,
    unavailable: &mut Vec<String>,
) -> Result<Vec<(String, Caller)>, ApiError> {
    let (person, mut found) = (caller.identity()?, Vec::new());
    if person.is_space() {
        return Ok(found);
    }
    let platform = rhizome_sharing::platform(caller.node(), &person);
    let entries = platform.entries(Freshness::Cached)?;
    let granted = Spaces::new(platform, caller.grant());
    for entry in entries.iter().filter(|entry| entry.is_listed()) {
        match granted.usable(entry.id()) {
            Err(error) if error.id == Problem::NOT_PERMITTED.id => continue,
            usable => usable?,
        };
        match rhizome_sharing::open_now(caller.node(), &person, entry.id()) {
            Ok(space) => found.push((entry.name.clone(), caller.clone().in_space(space))),
            Err(_) => unavailable.push(entry.name.clone()),
        }
    }
    Ok(found)
}

/// The readable folders of the caller's replica, with their indexes updated.
async fn targets_of(
    caller: &Caller,
    slots: &mut Vec<Slot>,
    deadline: Instant,
) -> Result<Vec<Target>, ApiError> {
    let (replica, mut targets) = (caller.identity()?, Vec::new());
    for folder in all_folders(&*replica)? {
        let context = PodContext(caller.clone());
        if context.check_read(APP, &folder.id().versions()).is_err() {
            continue;
        }
        let mut index =
            folder::open(slots, caller.node(), &replica, folder.id()).lock_owned().await;
        if folder.is_deleted() {
            index.erase(&*replica).await?;
            continue;
        }
        index.update(&context, &replica, deadline).await?;
        targets.push(Target { context, replica: Arc::clone(&replica), folder, index });
    }
    Ok(targets)
}

/// Runs the query. A corrupt segment is removed, and its files count as not indexed yet.
async fn rank(
    targets: &mut [Target],
    query: &SearchQuery,
    page: &Range<usize>,
) -> Result<(Results, Vec<SegmentAt>), ApiError> {
    loop {
        let segments_of = |(at, target): (usize, &Target)| {
            let count = target.index.segments().len();
            (0..count).map(move |segment| (at, segment))
        };
        let segments = Vec::from_iter(targets.iter().enumerate().flat_map(segments_of));
        let results = match targets.first() {
            Some(first) => first.replica().blocking(|| run(targets, &segments, query, page)),
            None => search::search(&[], query, page.clone()),
        };
        match results {
            Ok(results) => return Ok((results, segments)),
            Err(SourceError { at, source: DocumentError::Damaged { .. } }) => {
                let (Target { replica, index, .. }, segment) =
                    (&mut targets[segments[at].0], segments[at].1);
                index.discard(&**replica, segment).await?;
            }
            Err(SourceError { source, .. }) => return Err(api_error::documents(&source)),
        }
    }
}

fn run(
    targets: &[Target],
    segments: &[SegmentAt],
    query: &SearchQuery,
    page: &Range<usize>,
) -> Result<Results, SourceError> {
    let rows = targets.iter().map(|it| WithoutTexts(it.replica().snapshot(Rows::Documents)));
    let (rows, visible) = (Vec::from_iter(rows), &Visible::Except(Vec::new()));
    let sources = segments.iter().map(|&(target, segment)| {
        let index = targets[target].index.segments()[segment].index();
        Source { rows: &rows[target], index, visible, scan: false }
    });
    search::search(&Vec::from_iter(sources), query, page.clone())
}

impl Target {
    fn replica(&self) -> &dyn Platform {
        &*self.replica
    }

    /// `None` if the file was replaced or deleted during the search.
    async fn describe(
        &self,
        segment: usize,
        hit: &Hit,
        (query, terms): (&SearchQuery, usize),
    ) -> Result<Option<FileHit>, ApiError> {
        let (replica, folder) = (self.replica(), self.folder.id());
        let member = self.index.segments()[segment].member(&hit.path);
        let Some(text) = member.and_then(|it| self.index.text(it)) else { return Ok(None) };
        let version = match Versions::new(replica, folder).get(text.version)? {
            Stored::Version(version) if version.is_current() => version,
            _ => return Ok(None),
        };
        let contents = self.index.reader(&self.context).text(text.location).await?;
        let (page, line) =
            replica.blocking(|| best_page(contents.as_deref().unwrap_or_default(), query, terms));
        Ok(Some(FileHit {
            space: replica.is_space().then(|| replica.id().to_string()),
            folder: folder.to_string(),
            folder_name: self.folder.name.to_string(),
            path: version.path.to_string(),
            version: version.id.to_string(),
            page: (contents.is_some() && has_pages(&version.path)).then_some(page),
            matches: utf16_ranges(&line),
            excerpt: line.text,
        }))
    }
}
