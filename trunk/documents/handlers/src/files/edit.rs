//! Writing, moving and deleting files. None of these ends a version that its caller cannot have
//! seen without keeping that version's contents, in the new version or in the trash.

use super::content::{Blocks, Chunks, Sealed};
use super::folders::{Use, check_changeable, open};
use super::{Versions, Writer, device_name, entry, invalid, no_such_path, note_change, parse_path};
use crate::outgoing::copy::without_location;
use crate::write::Wait;
use crate::{Context, Platform};
use rhizome_api::files::{Changed, DeleteRequest, Entry, MoveRequest, PutRequest};
use rhizome_api::{ApiError, Durability, Problem};
use rhizome_files::{Digest, FileId, Kind, RelPath, UNTIL_MAX, Version, VersionId};

/// So many moves fit into one batch of a [`Writer`], even with the longest paths.
const ONE_BATCH_VERSIONS_MAX: usize = 80;

/// This device, at the time of one request.
pub(super) struct Author<'a> {
    replica: &'a dyn Platform,
    device: String,
    pub(super) now_ms: u64,
}

impl<'a> Author<'a> {
    pub(super) async fn of(replica: &'a dyn Platform) -> Result<Self, ApiError> {
        Ok(Self { replica, device: device_name(replica).await?, now_ms: replica.tick().now_ms })
    }

    /// The first version of a new, empty file.
    pub(super) fn create(&self, path: RelPath) -> Version {
        let entropy = self.replica.tick().entropy;
        Version {
            id: VersionId(std::array::from_fn(|at| entropy[at])),
            file: FileId(std::array::from_fn(|at| entropy[16 + at])),
            parents: Vec::new(),
            path,
            kind: Kind::File,
            content: None,
            size: 0,
            sha256: Digest::of(b""),
            mtime_ms: self.now_ms.cast_signed(),
            executable: false,
            private: false,
            device: self.device.clone(),
            from_ms: self.now_ms,
            until_ms: UNTIL_MAX,
        }
    }

    /// A child of `parent` with the same contents, at `path`.
    pub(super) fn child(&self, parent: &Version, path: RelPath) -> Version {
        let Version { file, kind, size, sha256, mtime_ms, executable, private, .. } = *parent;
        let (parents, content, new) = (vec![parent.id], parent.content.clone(), self.create(path));
        Version { file, parents, kind, content, size, sha256, mtime_ms, executable, private, ..new }
    }
}

pub(crate) async fn put(context: &dyn Context, request: PutRequest) -> Result<Entry, ApiError> {
    put_chunks(context, request, None).await
}

/// Like `files.put`, with contents that the platform streams.
///
/// # Errors
///
/// Fails outside the grant, if the path is taken, or if `chunks` fails.
pub async fn put_chunks(
    context: &dyn Context,
    request: PutRequest,
    chunks: Option<Chunks>,
) -> Result<Entry, ApiError> {
    let replica = &*context.replica()?;
    let versions = open(context, replica, &request.folder, Use::Write)?;
    let path = parse_path(&request.path)?;
    check_changeable(context, &path)?;
    let base = request.base.as_deref().map(|id| versions.named(id)).transpose()?;
    let has_contents = !request.parts.is_empty() || !request.data.is_empty() || chunks.is_some();
    if request.directory && (has_contents || base.is_some()) {
        return Err(invalid("a directory has neither contents nor a base"));
    }
    if base.as_ref().is_some_and(|base| base.path != path || base.kind == Kind::Directory) {
        return Err(invalid(format!("the base is not a version of the file `{path}`")));
    }
    let blocks = Blocks::of(context, replica)?;
    let mut sealed = None;
    if has_contents {
        let mut contents = blocks.seal(&request.parts, chunks, &request.data).await?;
        if request.without_location {
            contents = Box::pin(without_location(context, &blocks, &path, contents)).await?;
        }
        sealed = Some(contents);
    }

    let author = Author::of(replica).await?;
    let mut version = author.create(path.clone());
    version.kind = if request.directory { Kind::Directory } else { Kind::File };
    version.mtime_ms = request.mtime_ms.unwrap_or(version.mtime_ms);
    if let Some(Sealed { content, sha256, .. }) = &sealed {
        (version.size, version.sha256) = (content.bytes, *sha256);
        version.content = Some(content.clone());
    }
    let (mut writer, wait) =
        (Writer::new(versions, author.now_ms), Wait::of(request.wait, request.timeout_ms));
    let current = versions.live_at(&path, None)?;
    if let Some(same) = current.iter().find(|it| it.has_same_contents(&version)) {
        // A repeated request adds no version, but must still reach its durability level.
        if wait.level != Durability::Local {
            writer.push(std::slice::from_ref(same), &[]).await?;
        }
        return writer.finish(wait).await.map(|()| entry(same));
    }
    if let Some(base) = base {
        (version.file, version.parents) = (base.file, vec![base.id]);
        (version.executable, version.private) = (base.executable, base.private);
    } else if !current.is_empty() || (!request.directory && versions.has_children(&path, None)?) {
        return Err(taken(&path).hint("to replace a file, pass its version as `base`"));
    } else {
        versions.check_ancestors(&path)?;
    }
    if let Some(sealed) = sealed {
        blocks.pin(sealed.set).await?;
    }
    writer.push(std::slice::from_ref(&version), &version.parents).await?;
    writer.finish(wait).await.map(|()| entry(&version))
}

/// Adds a file without replacing one. If other contents have the path, the name gets a number.
pub(crate) async fn add_beside(
    blocks: &Blocks<'_>,
    versions: Versions<'_>,
    wanted: &str,
    sealed: Sealed,
    mtime_ms: Option<i64>,
) -> Result<Entry, ApiError> {
    let author = Author::of(versions.replica()).await?;
    let mut version = author.create(parse_path(wanted)?);
    versions.check_ancestors(&version.path)?;
    (version.size, version.sha256) = (sealed.content.bytes, sealed.sha256);
    version.mtime_ms = mtime_ms.unwrap_or(version.mtime_ms);
    let dot = wanted.rfind('.').filter(|at| !wanted[*at..].contains('/'));
    let (stem, extension) = wanted.split_at(dot.unwrap_or(wanted.len()));
    for number in 2_u64.. {
        let current = versions.live_at(&version.path, None)?;
        if let Some(same) = current.iter().find(|it| it.has_same_contents(&version)) {
            return Ok(entry(same));
        }
        if current.is_empty() && !versions.has_children(&version.path, None)? {
            break;
        }
        version.path = parse_path(&format!("{stem} {number}{extension}"))?;
    }
    if version.size > 0 {
        blocks.pin(sealed.set).await?;
        version.content = Some(sealed.content);
    }
    let mut writer = Writer::new(versions, author.now_ms);
    writer.push(std::slice::from_ref(&version), &[]).await?;
    writer.finish(Wait::of(None, None)).await.map(|()| entry(&version))
}

/// Copies a version to a free path of its folder. The copy shares the stored contents.
///
/// # Errors
///
/// Fails outside the grant, or if the path is taken.
pub async fn copy(
    context: &dyn Context,
    folder: &str,
    version: &str,
    to: &str,
) -> Result<Entry, ApiError> {
    let replica = &*context.replica()?;
    let versions = open(context, replica, folder, Use::Write)?;
    let (source, to) = (versions.named(version)?, parse_path(to)?);
    check_changeable(context, &to)?;
    versions.check_ancestors(&to)?;
    if !versions.current_within(&to)?.is_empty() {
        return Err(taken(&to));
    }
    let author = Author::of(replica).await?;
    let Version { kind, content, size, sha256, mtime_ms, private, .. } = source;
    let copy = Version { kind, content, size, sha256, mtime_ms, private, ..author.create(to) };
    let mut writer = Writer::new(versions, author.now_ms);
    writer.push(std::slice::from_ref(&copy), &[]).await?;
    writer.finish(Wait::of(None, None)).await.map(|()| entry(&copy))
}

/// Gives a current version another modification time, as a child with the same contents.
///
/// # Errors
///
/// Fails outside the grant, or if the version has been replaced.
pub async fn set_modified(
    context: &dyn Context,
    folder: &str,
    version: &str,
    mtime_ms: i64,
) -> Result<Entry, ApiError> {
    let replica = &*context.replica()?;
    let versions = open(context, replica, folder, Use::Write)?;
    let old = versions.named(version)?;
    check_changeable(context, &old.path)?;
    if old.mtime_ms == mtime_ms {
        return Ok(entry(&old));
    }
    if !old.is_current() {
        let message = format!("cannot set the time of `{}`: the file has changed", old.path);
        return Err(ApiError::new(Problem::PRECONDITION, message));
    }
    let author = Author::of(replica).await?;
    let new = Version { mtime_ms, ..author.child(&old, old.path.clone()) };
    let mut writer = Writer::new(versions, author.now_ms);
    writer.push(std::slice::from_ref(&new), &new.parents).await?;
    writer.finish(Wait::of(None, None)).await.map(|()| entry(&new))
}

/// Checks that the caller may change a path and everything below it, and may put all that at `to`.
///
/// # Errors
///
/// Fails outside the grant, or if one of the paths is protected.
pub fn check_movable(
    context: &dyn Context,
    folder: &str,
    path: &str,
    to: Option<&RelPath>,
) -> Result<(), ApiError> {
    let (replica, path) = (&*context.replica()?, parse_path(path)?);
    let within = open(context, replica, folder, Use::Write)?.current_within(&path)?;
    check_changeable(context, &path)?;
    for version in within {
        check_changeable(context, &version.path)?;
        if let Some((to, rest)) = to.zip(version.path.below(&path)) {
            check_changeable(context, &parse_path(&format!("{to}/{rest}"))?)?;
        }
    }
    Ok(())
}

/// Serves `files.move`.
///
/// # Errors
///
/// Fails outside the grant, or if the source is missing or the target is taken.
pub async fn rename(context: &dyn Context, request: MoveRequest) -> Result<Changed, ApiError> {
    let replica = &*context.replica()?;
    let versions = open(context, replica, &request.folder, Use::Write)?;
    let (from, to) = (parse_path(&request.path)?, parse_path(&request.to)?);
    if to.starts_with(&from) {
        return Err(invalid(format!("cannot move `{from}` to or into itself")));
    }
    let (sources, existing) = (versions.current_within(&from)?, versions.current_within(&to)?);
    if sources.is_empty() {
        return Err(no_such_path(from.as_str()));
    }
    versions.check_ancestors(&to)?;
    let mut targets = Vec::new();
    for source in &sources {
        let target = parse_path(&format!("{to}{}", &source.path.as_str()[from.as_str().len()..]))?;
        check_changeable(context, &source.path)?;
        check_changeable(context, &target)?;
        if collides(&existing, &target, source.kind) {
            return Err(taken(&target).hint("delete it first, or choose another name"));
        }
        targets.push(target);
    }
    let author = Author::of(replica).await?;
    let (mut writer, mut changed) = (Writer::new(versions, author.now_ms), Changed::default());
    let mut vacated = Vec::new();
    for (source, target) in sources.iter().zip(targets) {
        note_change(&mut changed, &target);
        // A directory that merges into another ends: its links must not publish the other's files.
        let is_merged = is_directory(&existing, &target);
        let mut added = Vec::from_iter((!is_merged).then(|| author.child(source, target)));
        // Between two batches, a pod would save a directory that has files and no version.
        if source.kind == Kind::Directory && sources.len() > ONE_BATCH_VERSIONS_MAX {
            let (kind, private) = (source.kind, source.private);
            let rest = Version { kind, private, ..author.create(source.path.clone()) };
            vacated.push(rest.id);
            added.push(rest);
        }
        writer.push(&added, &[source.id]).await?;
    }
    for id in vacated.into_iter().rev() {
        writer.push(&[], &[id]).await?;
    }
    writer.finish(Wait::of(None, None)).await.map(|()| changed)
}

/// Serves `files.delete`.
///
/// # Errors
///
/// Fails outside the grant, or if the path is missing or has changed.
pub async fn delete(context: &dyn Context, request: DeleteRequest) -> Result<Changed, ApiError> {
    let replica = &*context.replica()?;
    let versions = open(context, replica, &request.folder, Use::Write)?;
    let path = parse_path(&request.path)?;
    let mut doomed = versions.current_within(&path)?;
    let Some(last) = doomed.last() else { return Err(no_such_path(path.as_str())) };
    if last.path != path && !request.recursive {
        let message = format!("cannot delete `{path}`: the directory is not empty");
        return Err(ApiError::new(Problem::PRECONDITION, message).hint("pass `recursive`"));
    }
    if let Some(base) = &request.base {
        let Some(base) = at_path(&doomed, &path).iter().find(|it| base.parse() == Ok(it.id)) else {
            let message = format!("cannot delete `{path}`: it has changed since version {base}");
            return Err(ApiError::new(Problem::PRECONDITION, message));
        };
        let base = base.id;
        doomed.retain(|version| version.id == base || version.path != path);
    }
    doomed.iter().try_for_each(|version| check_changeable(context, &version.path))?;
    let mut writer = Writer::new(versions, replica.tick().now_ms);
    let mut changed = Changed::default();
    // Children first, so that an interruption leaves no file in a deleted directory.
    for version in doomed.iter().rev() {
        writer.push(&[], &[version.id]).await?;
    }
    doomed.iter().for_each(|version| note_change(&mut changed, &version.path));
    writer.finish(Wait::of(None, None)).await.map(|()| changed)
}

/// The versions with this path, among versions that are sorted by path.
pub(super) fn at_path<'v>(sorted: &'v [Version], path: &RelPath) -> &'v [Version] {
    let rest = &sorted[sorted.partition_point(|version| version.path < *path)..];
    &rest[..rest.partition_point(|version| version.path == *path)]
}

/// Whether something of this kind cannot be at `path` beside versions that are sorted by path.
fn collides(sorted: &[Version], path: &RelPath, kind: Kind) -> bool {
    let has_file =
        |path: &RelPath| at_path(sorted, path).iter().any(|it| it.kind != Kind::Directory);
    has_file(path)
        || path.ancestors().any(|ancestor| has_file(&ancestor))
        || (kind != Kind::Directory && is_directory(sorted, path))
}

/// Whether one of these versions, which are sorted by path, is at or below `path`.
fn is_directory(sorted: &[Version], path: &RelPath) -> bool {
    let prefix = format!("{path}/");
    let next = sorted.get(sorted.partition_point(|version| version.path.as_str() < &*prefix));
    !at_path(sorted, path).is_empty() || next.is_some_and(|it| it.path.starts_with(path))
}

fn taken(path: &RelPath) -> ApiError {
    ApiError::new(Problem::EXISTS, format!("`{path}` already exists"))
}
