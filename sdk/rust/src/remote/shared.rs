//! Texts and lists of a pod that another process runs.

use super::Remote;
use crate::error::Error;
use crate::source::{Edited, ListRead, Place, TextEdit, TextRead};
use rhizome_api::text::{EditAnswer, EditRequest, ReadRequest};
use rhizome_api::{ListEdit, ListRead as AskList, TextEdit as AskEdit, TextRead as AskText, list};
use rhizome_doc::{ListSplice, MarkEnd, SharedVersion};
use rhizome_request::{list_splice, list_splice_json, mark, mark_json, splice, splice_json, value};
use std::sync::Arc;

impl Remote {
    pub(crate) async fn text(
        &self,
        place: &Place,
        since: Option<&SharedVersion>,
    ) -> Result<TextRead, Error> {
        let answer = self.look::<AskText>(self.question(place, since)).await?;
        let marks = answer.marks.into_iter().map(mark).collect::<Result<_, _>>()?;
        let changes = answer.changes.into_iter().map(splice).collect();
        Ok(TextRead { text: answer.text, marks, version: answer.version.parse()?, changes })
    }

    pub(crate) async fn list(
        &self,
        place: &Place,
        since: Option<&SharedVersion>,
    ) -> Result<ListRead, Error> {
        let answer = self.look::<AskList>(self.question(place, since)).await?;
        let changes = answer.changes.iter().map(list_splice).collect::<Result<_, _>>()?;
        let values = answer.values.iter().map(value).collect::<Result<_, _>>()?;
        Ok(ListRead { values, version: answer.version.parse()?, changes })
    }

    pub(crate) async fn edit_text(
        self: &Arc<Self>,
        place: &Place,
        version: &SharedVersion,
        edit: TextEdit,
    ) -> Result<Edited, Error> {
        let mut request = EditRequest {
            app: self.app(),
            path: place.path.as_str().to_owned(),
            field: place.field.to_string(),
            version: Some(version.to_string()),
            ..EditRequest::default()
        };
        match edit {
            TextEdit::Splices(splices) if splices.is_empty() => return Ok(None),
            TextEdit::Marks(marks, _) if marks.is_empty() => return Ok(None),
            TextEdit::Splices(splices) => {
                request.changes = splices.iter().map(splice_json).collect();
            }
            TextEdit::Rewrite(new) => request.text = Some(new),
            TextEdit::Marks(marks, end) => {
                request.marks = marks.iter().map(mark_json).collect();
                request.marks_stay = end == MarkEnd::Stays;
            }
        }
        self.edited(self.change::<AskEdit>(request).await?)
    }

    pub(crate) async fn edit_list(
        self: &Arc<Self>,
        place: &Place,
        version: &SharedVersion,
        splices: &[ListSplice],
    ) -> Result<Edited, Error> {
        let request = list::EditRequest {
            app: self.app(),
            path: place.path.as_str().to_owned(),
            field: place.field.to_string(),
            version: Some(version.to_string()),
            changes: splices.iter().map(list_splice_json).collect(),
            ..list::EditRequest::default()
        };
        self.edited(self.change::<ListEdit>(request).await?)
    }

    fn question(&self, place: &Place, since: Option<&SharedVersion>) -> ReadRequest {
        ReadRequest {
            app: self.app(),
            path: place.path.as_str().to_owned(),
            field: place.field.to_string(),
            since: since.map(ToString::to_string),
        }
    }

    fn edited(self: &Arc<Self>, answer: EditAnswer) -> Result<Edited, Error> {
        let Some(written) = answer.written else { return Ok(None) };
        Ok(Some((self.written(written)?, answer.version.parse()?)))
    }
}
