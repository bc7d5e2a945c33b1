//! A site's working copy in the pod's folder. It follows the published site until it is edited.

use super::serve::failed;
use crate::context::Context;
use crate::progress::Progress;
use crate::{platform, prompt};
use rhizome_api::site::{SiteCloneRequest, SiteEvent, SitePublishRequest, SiteRequest};
use rhizome_api::{
    ApiError, Empty, IdentityCurrent, Method, Problem, SiteClone, SiteHistory, SiteList,
    SitePublish,
};
use rhizome_pod::{Client, Next};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

pub(super) struct Draft {
    pub(super) folder: PathBuf,
    /// Why the draft may differ from the published site.
    pub(super) warning: Option<String>,
    _lock: File,
}

impl Draft {
    pub(super) async fn open(
        context: &Context,
        name: &str,
        discard: bool,
    ) -> Result<Self, ApiError> {
        let is_valid = |it: u8| matches!(it, b'a'..=b'z' | b'0'..=b'9' | b'-');
        if name.is_empty() || !name.bytes().all(is_valid) {
            let message = format!("invalid site name `{name}`");
            let hint = "use lowercase letters, digits and hyphens";
            return Err(ApiError::new(Problem::USAGE, message).hint(hint));
        }
        let client = context.client().await?;
        let identity = client.call::<IdentityCurrent>(&Empty {}).await?.0.id;
        let home = context.dir.join("drafts").join(identity).join(name);
        let home = std::path::absolute(&home).map_err(failed("find", &home))?;
        let lock = platform::create_private_dir(&home).and_then(|()| File::open(&home));
        let lock = lock.map_err(failed("create", &home))?;
        if lock.try_lock().is_err() {
            return Err(ApiError::new(Problem::MOUNT, format!("{name} is already mounted")));
        }
        let site = Site { context, client, name, folder: home.join("files") };
        let is_empty = match site.folder.read_dir() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => true,
            entries => entries.map_err(failed("read", &site.folder))?.next().is_none(),
        };
        if discard && !is_empty {
            prompt::confirm(context, &format!("Delete the unpublished changes to {name}?")).await?;
        }
        let warning = match discard || is_empty {
            true => site.reset().await?,
            false => site.update().await?,
        };
        Ok(Self { folder: site.folder, warning, _lock: lock })
    }
}

struct Site<'a> {
    context: &'a Context,
    client: Client,
    name: &'a str,
    folder: PathBuf,
}

impl Site<'_> {
    /// Replaces the draft only if the site's history has exactly its contents.
    async fn update(&self) -> Result<Option<String>, ApiError> {
        match self.versions_behind().await {
            Ok(Some(0)) => Ok(None),
            Ok(Some(_)) => self.reset().await,
            Ok(None) => Ok(Some(
                "the draft has unpublished changes, so it was not updated; --discard drops them"
                    .to_owned(),
            )),
            Err(error) => Ok(Some(format!("the draft was not updated: {}", error.message))),
        }
    }

    async fn versions_behind(&self) -> Result<Option<usize>, ApiError> {
        let (name, folder) = (self.name.to_owned(), self.folder.display().to_string());
        let history = self.client.call::<SiteHistory>(&SiteRequest { name: name.clone() }).await?.0;
        let plan =
            SitePublishRequest { name, folder, hidden: true, dry_run: true, ..Default::default() };
        let root = self.stream::<SitePublish>("Comparing", &plan).await?.root;
        Ok(history.versions.iter().position(|version| version.root == root))
    }

    /// Replaces the draft with the published version, or with an empty folder for a new site.
    async fn reset(&self) -> Result<Option<String>, ApiError> {
        let list = self.client.call::<SiteList>(&Empty {}).await?.0;
        let is_published = list.sites.iter().any(|it| it.name == self.name && it.root.is_some());
        if let Some(peer) = list.unreachable.first().filter(|_| !is_published) {
            let message = format!("cannot download {}: {peer} is unreachable", self.name);
            return Err(ApiError::new(Problem::PEER_UNREACHABLE, message).hint("rhizome peer list"));
        }
        let [new, old] = ["new", "old"].map(|name| self.folder.with_file_name(name));
        // Left by an interrupted reset.
        let _ = [&new, &old].map(fs::remove_dir_all);
        fs::create_dir(&new).map_err(failed("create", &new))?;
        if is_published {
            let (source, folder) = (self.name.to_owned(), new.display().to_string());
            let request = SiteCloneRequest { source, folder, ..SiteCloneRequest::default() };
            self.stream::<SiteClone>("Downloading", &request).await?;
        }
        swap(&self.folder, &new, &old).map_err(failed("replace", &self.folder))?;
        Ok((!is_published).then(|| format!("{} is not published; the draft is empty", self.name)))
    }

    async fn stream<M: Method<Event = SiteEvent>>(
        &self,
        what: &'static str,
        request: &M::Request,
    ) -> Result<M::Answer, ApiError> {
        let progress = Progress::new(self.context, what);
        let mut events = self.client.stream::<M>(request).await?;
        loop {
            match events.next().await? {
                Next::Event(SiteEvent::Files { files, bytes }) => progress.set(files, None, bytes),
                Next::Event(_) => {}
                Next::Done(answer) => return Ok(answer),
            }
        }
    }
}

/// After a crash, `folder` is one whole version or absent, never a part that looks like an edit.
fn swap(folder: &Path, new: &Path, old: &Path) -> io::Result<()> {
    sync_tree(new)?;
    fs::create_dir_all(folder)?;
    fs::rename(folder, old)?;
    fs::rename(new, folder)?;
    // Up to the pod's folder, because all of these may be new.
    folder.ancestors().take(5).try_for_each(|parent| File::open(parent)?.sync_all())?;
    fs::remove_dir_all(old)
}

fn sync_tree(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        path.read_dir()?.try_for_each(|entry| sync_tree(&entry?.path()))?;
    }
    File::open(path)?.sync_all()
}
