//! Texts and lists of a replica in this process.

use super::Embedded;
use crate::error::Error;
use crate::source::{Edited, ListRead, Place, TextEdit, TextRead};
use rhizome_doc::{ListSplice, Record, SharedEdit, SharedVersion};
use rhizome_runtime::block_in_place;
use rhizome_schema::{Code, DocPath};
use std::sync::Arc;

impl Embedded {
    pub(crate) async fn text(
        &self,
        place: &Place,
        since: Option<&SharedVersion>,
    ) -> Result<TextRead, Error> {
        block_in_place(|| {
            let mut text = self.record(&place.path)?.text(&place.field)?;
            let changes = since.map(|version| text.since(version)).transpose()?;
            let (shown, marks, version) = (text.value(), text.marks(), text.version());
            text.keep();
            Ok(TextRead { text: shown, marks, version, changes: changes.unwrap_or_default() })
        })
    }

    pub(crate) async fn list(
        &self,
        place: &Place,
        since: Option<&SharedVersion>,
    ) -> Result<ListRead, Error> {
        block_in_place(|| {
            let mut list = self.record(&place.path)?.list(&place.field)?;
            let changes = since.map(|version| list.since(version)).transpose()?;
            let (values, version) = (list.values(), list.version());
            list.keep();
            Ok(ListRead { values, version, changes: changes.unwrap_or_default() })
        })
    }

    pub(crate) async fn edit_text(
        self: &Arc<Self>,
        place: &Place,
        version: &SharedVersion,
        edit: TextEdit,
    ) -> Result<Edited, Error> {
        let (field, version) = (place.field.clone(), version.clone());
        let edit = move |record: &Record, actor| {
            let (mut text, version) = (record.text(&field)?, Some(&version));
            let edit = match &edit {
                TextEdit::Splices(splices) => text.edit(actor, version, splices),
                TextEdit::Rewrite(new) => text.rewrite(actor, version, new),
                TextEdit::Marks(marks, end) => text.mark(actor, version, marks, *end),
            }?;
            text.keep();
            Ok(edit)
        };
        self.handle.unattended(Arc::clone(self).edit(place.clone(), edit)).await?
    }

    pub(crate) async fn edit_list(
        self: &Arc<Self>,
        place: &Place,
        version: &SharedVersion,
        splices: &[ListSplice],
    ) -> Result<Edited, Error> {
        let (field, version, splices) = (place.field.clone(), version.clone(), splices.to_vec());
        let edit = move |record: &Record, actor| {
            let mut list = record.list(&field)?;
            let edit = list.edit(actor, Some(&version), &splices)?;
            list.keep();
            Ok(edit)
        };
        self.handle.unattended(Arc::clone(self).edit(place.clone(), edit)).await?
    }

    /// Writes what an editor makes of a document. Each edit is made to what the one before left.
    async fn edit(
        self: Arc<Self>,
        place: Place,
        edit: impl FnOnce(&Record, [u8; 16]) -> Result<Option<SharedEdit>, Error>,
    ) -> Result<Edited, Error> {
        let turn = self.handle.edit_shared().await?;
        let edit = block_in_place(|| {
            let (record, actor) = (self.record(&place.path)?, turn.actor());
            let mutations = |edit| record.edit_mutations((&place.path, &place.field), actor, edit);
            Ok::<_, Error>(edit(&record, actor)?.map(mutations))
        })?;
        let Some((ops, version)) = edit else { return Ok(None) };
        Ok(Some((turn.write(self.write(ops)).await?, version)))
    }

    fn record(&self, path: &DocPath) -> Result<Record, Error> {
        let record = self.documents.record(self.handle.index(), path)?;
        let missing =
            || Error::new(Code::NotFound, format!("document `{}` does not exist", path.as_str()));
        record.filter(|record| record.value.is_some()).ok_or_else(missing)
    }
}
