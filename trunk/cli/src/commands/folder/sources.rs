//! Selects the files that `folder restore --to` and `pin extract` copy, and their new paths.

use rhizome_api::files::{Kind, RestoreRequest, StatRequest};
use rhizome_api::{self as api, ApiError, Problem};
use rhizome_export::folders::{Source, list};
use rhizome_pod::Client;
use std::collections::BTreeSet;
use std::path::Path;

/// The file or version that a request names, or everything below its directory.
pub(crate) async fn versions_at(
    client: &Client,
    request: &RestoreRequest,
) -> Result<Vec<Source>, ApiError> {
    let RestoreRequest { folder, path, version, at_ms, .. } = request.clone();
    if version.is_some() || !path.is_empty() {
        let stat = StatRequest { folder, path, version, at_ms };
        let (entry, _) = client.call::<api::FilesStat>(&stat).await?;
        if entry.kind != Kind::Directory || stat.version.is_some() {
            return Ok(vec![Source::of_entry(client, &stat.folder, entry).await?]);
        }
    }
    list(client, &request.folder, &request.path, at_ms).await
}

/// Makes the paths relative to `directory`. A file that is not below it keeps only its name.
pub(crate) fn make_relative(sources: &mut [Source], directory: Option<&str>) {
    let prefix = directory.map(|it| if it.is_empty() { String::new() } else { format!("{it}/") });
    for Source { entry, .. } in sources {
        let below = prefix.as_ref().and_then(|prefix| entry.path.strip_prefix(prefix));
        let path = below.unwrap_or_else(|| entry.path.rsplit('/').next().unwrap_or_default());
        entry.path = path.to_owned();
    }
}

/// Fails if `to` already has the first component of one of the paths.
pub(crate) fn check_free<'a>(
    to: &Path,
    paths: impl Iterator<Item = &'a str>,
) -> Result<(), ApiError> {
    let tops: BTreeSet<_> = paths.filter_map(|path| path.split('/').next()).collect();
    match tops.into_iter().map(|top| to.join(top)).find(|it| it.symlink_metadata().is_ok()) {
        Some(taken) => {
            let message = format!("cannot restore: {} already exists", taken.display());
            Err(ApiError::new(Problem::EXISTS, message).hint("… --to NEW_DIRECTORY"))
        }
        None => Ok(()),
    }
}
