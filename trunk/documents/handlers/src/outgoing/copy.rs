//! Stores cleaned copies, one chunk at a time: of a list's files in another place, and of uploads.

use super::{Approval, Catalog, Cleaning, Contents, Include, Item, Outgoing, Reader, approve};
use crate::Context;
use crate::files::content::{Blocks, Sealed, Sealing};
use crate::files::edit::add_beside;
use crate::files::folders::{Use, create_distinct, open};
use crate::files::{BlobRef, Versions};
use crate::space::Spaces;
use rhizome_api::files::PART_BYTES;
use rhizome_api::outgoing::{Copied, CopyAnswer, CopyItem, CopyRequest};
use rhizome_api::{ApiError, Problem};
use rhizome_files::{Digest, RelPath};
use rhizome_replica::PinSet;

/// Writes the copies of one request.
struct Copier<'a> {
    reader: Reader<'a>,
    blocks: Blocks<'a>,
    /// `None` for attachments.
    folder: Option<Versions<'a>>,
}

pub(crate) async fn copy(
    context: &dyn Context,
    request: CopyRequest,
) -> Result<CopyAnswer, ApiError> {
    let mut catalog = Catalog::default();
    let Approval { source, include } =
        approve(context, &request.source, &request.include, &mut catalog).await?;
    let outgoing = Outgoing::of(context, &source, &include, &mut catalog).await?;
    outgoing.check_digest(request.digest.as_deref())?;
    let to = match &request.to_space {
        Some(space) => Spaces::of(context)?.usable(space)?.when_opened().await?,
        None => context.spaces()?.identity(),
    };
    let (mut folder, mut created) = (request.to_folder, None);
    if let Some(name) = folder.as_mut().filter(|_| request.new_folder) {
        name.clone_from(&created.insert(create_distinct(&*to, name).await?).id);
    }
    let folder = folder.map(|it| open(context, &*to, &it, Use::Write));
    let (reader, blocks) = (Reader::new(context), Blocks::of(context, &*to)?);
    let (mut copier, mut copies) = (Copier { reader, blocks, folder: folder.transpose()? }, vec![]);
    let refused = |reason: String| Copied { refused: Some(reason), ..Copied::default() };
    for wanted in &request.items {
        let Some(item) = find(&outgoing.items, wanted) else {
            copies.push(refused("it is not among the approved files".to_owned()));
            continue;
        };
        copies.push(match copier.reader.clean(item, &include).await? {
            Ok(cleaning) if wanted.as_text => as_text(item, &cleaning)?,
            Ok(cleaning) => copier.store(item, &cleaning, wanted.to.as_deref()).await?,
            Err(refusal) => refused(refusal.to_string()),
        });
    }
    Ok(CopyAnswer { copies, folder: created })
}

/// Replaces an upload to the context's replica. Its own blocks are never pinned, so they do not
/// leave this device.
pub(crate) async fn without_location(
    context: &dyn Context,
    blocks: &Blocks<'_>,
    path: &RelPath,
    upload: Sealed,
) -> Result<Sealed, ApiError> {
    blocks.keep(upload.set).await?;
    let contents = Contents::stored(&context.replica()?, Some(upload.content));
    let item = Item::new(path.to_string(), String::new(), contents);
    let mut reader = Reader::new(context);
    let cleaning = reader.clean(&item, &[Include::Comments, Include::Properties]).await?;
    let cleaning = cleaning.map_err(|why| ApiError::new(Problem::PRECONDITION, why.to_string()))?;
    Ok(seal(&mut reader, blocks, &item, &cleaning).await?.finish(PinSet::files))
}

async fn seal<'a>(
    reader: &mut Reader<'_>,
    blocks: &'a Blocks<'_>,
    item: &Item,
    cleaning: &Cleaning,
) -> Result<Sealing<'a>, ApiError> {
    let (bytes, mut sealing) = (cleaning.bytes(item.contents.bytes()), blocks.sealing().await?);
    for offset in (0..bytes).step_by(PART_BYTES) {
        let length = (bytes - offset).min(PART_BYTES as u64) as usize;
        sealing.push(&reader.read_cleaned(&item.contents, cleaning, offset, length).await?).await?;
    }
    Ok(sealing)
}

fn as_text(item: &Item, cleaning: &Cleaning) -> Result<Copied, ApiError> {
    let stored = item.markdown().ok_or_else(|| {
        ApiError::new(Problem::INVALID, format!("`{}` is not the text of a note", item.path))
    })?;
    let text = if let Cleaning::Text(cleaned) = cleaning { cleaned } else { stored };
    Ok(Copied {
        bytes: text.len() as u64,
        sha256: Digest::of(text).to_string(),
        is_cleaned: !cleaning.is_unchanged(),
        text: Some(String::from_utf8_lossy(text).into_owned()),
        ..Copied::default()
    })
}

fn find<'a>(items: &'a [Item], wanted: &CopyItem) -> Option<&'a Item> {
    let sha256 = wanted.sha256.as_deref().and_then(|hash| hash.parse().ok());
    items.iter().find(|item| match &wanted.path {
        Some(path) => item.path == *path,
        None => item.origin.as_ref().is_some_and(|it| Some(it.version.sha256) == sha256),
    })
}

impl Copier<'_> {
    async fn store(
        &mut self,
        item: &Item,
        cleaning: &Cleaning,
        path: Option<&str>,
    ) -> Result<Copied, ApiError> {
        let sealing = seal(&mut self.reader, &self.blocks, item, cleaning).await?;
        let sealed =
            sealing.finish(if self.folder.is_some() { PinSet::files } else { PinSet::attachment });
        let (sha256, is_cleaned) = (sealed.sha256.to_string(), !cleaning.is_unchanged());
        let copied =
            Copied { bytes: sealed.content.bytes, sha256, is_cleaned, ..Copied::default() };
        if let Some(folder) = self.folder {
            let mtime_ms = item.origin.as_ref().map(|origin| origin.version.mtime_ms);
            let path = path.unwrap_or(&item.path);
            let entry = add_beside(&self.blocks, folder, path, sealed, mtime_ms).await?;
            return Ok(Copied { entry: Some(entry), ..copied });
        }
        let Sealed { mut content, set, .. } = sealed;
        content.name = Some(item.path.clone());
        if let Contents::Stored { blob: BlobRef { media_type, name, .. }, .. } = &item.contents {
            content.media_type.clone_from(media_type);
            content.name = name.clone().or(content.name);
        }
        self.blocks.pin(set).await?;
        Ok(Copied { reference: Some(rhizome_request::value_json(&content.to_value())), ..copied })
    }
}
