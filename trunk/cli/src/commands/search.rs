//! `rhizome search`: ranked search over documents, spaces, and the names and text of files.

use super::data::say_more;
use crate::context::Context;
use crate::format::clean_line;
use crate::render;
use clap::Args;
use rhizome_api::file_search::{FileSearchAnswer, FileSearchRequest, UnsearchedReason};
use rhizome_api::search::{SearchAnswer, SearchRequest};
use rhizome_api::{ApiError, DataSearchRanked, Exit, FilesSearch, Method};
use rhizome_files::APP as FILES_APP;
use rhizome_pod::Client;
use serde::Serialize;
use std::collections::BTreeSet;

/// Requests without progress, after which the command shows incomplete results.
const STALLED_ATTEMPTS_MAX: u32 = 3;

pub(crate) const EXAMPLES: &str = "Examples:
  rhizome search oat milk
  rhizome search '\"version history\" tag:work -draft'
  rhizome search ana --in contacts --json
";

/// Flags of `search`.
#[derive(Args, Debug)]
pub(crate) struct SearchArgs {
    /// Words, "phrases" and tag:NAME, which must all match. To exclude with -WORD, quote the query.
    #[arg(required = true, value_name = "WORD")]
    terms: Vec<String>,
    /// Search only this collection; can be repeated.
    #[arg(long = "in", value_name = "COLLECTION")]
    collections: Vec<String>,
    /// Maximum number of results [default: 20].
    #[arg(long, value_name = "COUNT")]
    limit: Option<u64>,
    /// App that owns the documents [default: all apps].
    #[arg(long, value_name = "APP")]
    app: Option<String>,
}

/// The JSON output: the response of `data.search`, and that of `files.search` as `contents`.
#[derive(Serialize)]
struct Results<'a> {
    #[serde(flatten)]
    documents: &'a SearchAnswer,
    contents: &'a FileSearchAnswer,
}

pub(crate) async fn perform(args: SearchArgs, context: &Context) -> Result<Exit, ApiError> {
    let SearchArgs { terms, collections, limit, app } = args;
    let covers_files = collections.is_empty() && app.as_ref().is_none_or(|app| app == FILES_APP);
    let (words, client) = (terms.join(" "), context.client().await?);
    let inside = FileSearchRequest { words: words.clone(), limit, offset: None };
    let request =
        SearchRequest { app, words, limit, collections, ranked: true, ..SearchRequest::default() };
    let (answer, mut warnings) = client.call::<DataSearchRanked>(&request).await?;
    let mut contents = FileSearchAnswer::default();
    if covers_files {
        match search_contents(&client, &inside, context).await {
            Ok(found) => contents = found,
            // The pod may be part of an app without folders.
            Err(error) => warnings.push(format!("cannot search inside files: {}", error.message)),
        }
    }
    let text = render::search::results(&answer, &contents, &context.data);
    let results = Results { documents: &answer, contents: &contents };
    context.show_local(DataSearchRanked::NAME, &results, &warnings, &text);
    for space in BTreeSet::from_iter(answer.unavailable.iter().chain(&contents.unavailable)) {
        context.warn(&format!("cannot search space {}: it is unavailable", clean_line(space)));
    }
    if answer.found + contents.found == 0 {
        context.say("Nothing matches.");
    } else if answer.approximate && contents.found == 0 {
        context.say("Nothing matches exactly; these results have a similar word.");
    } else if answer.approximate {
        context.say("The results before those in files have only a similar word.");
    }
    let (found, shown) =
        (answer.found + contents.found, answer.documents.len() + contents.hits.len());
    say_more(found, shown as u64, limit, context);
    for unsearched in &contents.unsearched {
        context.say(&format!("Not searched inside: {unsearched}"));
    }
    Ok(Exit::Ok)
}

/// Repeats the request while the pod makes progress with its index.
async fn search_contents(
    client: &Client,
    request: &FileSearchRequest,
    context: &Context,
) -> Result<FileSearchAnswer, ApiError> {
    let (mut fewest, mut attempts) = (u64::MAX, 0);
    loop {
        let (answer, _) = client.call::<FilesSearch>(request).await?;
        let indexing = answer.unsearched.iter().find(|it| it.reason == UnsearchedReason::Indexing);
        let Some(left) = indexing.map(|it| it.files) else { return Ok(answer) };
        if fewest == u64::MAX {
            context.say(&format!("Indexing the text of files; {left} to go…"));
        }
        attempts = if left < fewest { 0 } else { attempts + 1 };
        fewest = fewest.min(left);
        if attempts == STALLED_ATTEMPTS_MAX {
            return Ok(answer);
        }
    }
}
