//! A text that several people write at once, as a program shows it.

use crate::app::Verb;
use crate::database::Database;
use crate::error::Error;
use crate::reference::DocumentRef;
use crate::source::{Place, TextEdit};
use crate::written::Written;
use rhizome_doc::{Mark, MarkEnd, SharedVersion, Splice};

/// A text as somebody sees it: what they do to it merges with what others write meanwhile, and
/// [`Text::refresh`] brings that in. Positions count Unicode code points.
pub struct Text {
    db: Database,
    place: Place,
    shown: String,
    marks: Vec<Mark>,
    version: SharedVersion,
}

impl<T> DocumentRef<T> {
    /// Opens a field of the document, which must exist, as a text: a string, or nothing yet.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), rhizome_sdk::Error> {
    /// # let folder = tempfile::tempdir().expect("a folder for the example");
    /// # let rhizome = rhizome_sdk::Rhizome::open(&folder).await?;
    /// # let db = rhizome.connect(rhizome_sdk::App::new("org.example.app"))?;
    /// # use serde::{Deserialize, Serialize};
    /// #[derive(Serialize, Deserialize)]
    /// struct Note {
    ///     body: String,
    /// }
    ///
    /// let note = db.collection::<Note>("notes")?.doc("shopping")?;
    /// note.set(&Note { body: "eggs".into() }).await?;
    /// let mut body = note.text("body").await?;
    /// body.splice(0, 0, "oat milk, ").await?;
    /// for change in body.refresh().await? {
    ///     println!("somebody wrote {:?} at {}", change.insert, change.at);
    /// }
    /// assert_eq!(body.as_str(), "oat milk, eggs");
    /// # rhizome.close().await;
    /// # Ok(())
    /// # }
    /// ```
    pub async fn text(&self, field: &str) -> Result<Text, Error> {
        let (db, place) = (self.database().clone(), self.place(field)?);
        let (source, stored) = db.source().locate(&place)?;
        let read = source.text(&stored, None).await?;
        let (shown, marks, version) = (read.text, read.marks, read.version);
        Ok(Text { db, place, shown, marks, version })
    }
}

impl Text {
    /// The text as it is shown.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.shown
    }

    /// What was marked in it when it was opened or refreshed last: bold words, links, remarks.
    #[must_use]
    pub fn marks(&self) -> &[Mark] {
        &self.marks
    }

    /// Replaces `delete` characters at a position; durable here once it resolves. Nothing is
    /// written if nothing changes.
    pub async fn splice(
        &mut self,
        at: usize,
        delete: usize,
        insert: &str,
    ) -> Result<Option<Written>, Error> {
        self.edit(&[Splice { at, delete, insert: insert.to_owned() }]).await
    }

    /// Does several such things as one event, each after the one before. An editor gathers what is
    /// typed within some 50 ms: a keystroke alone costs as much as a sentence.
    pub async fn edit(&mut self, splices: &[Splice]) -> Result<Option<Written>, Error> {
        let written = self.write(TextEdit::Splices(splices.to_vec())).await?;
        if written.is_some() {
            splices.iter().for_each(|splice| splice.apply(&mut self.shown));
        }
        Ok(written)
    }

    /// Makes the text into another one: where it differs is edited.
    pub async fn rewrite(&mut self, new: &str) -> Result<Option<Written>, Error> {
        let written = self.write(TextEdit::Rewrite(new.to_owned())).await?;
        if written.is_some() {
            new.clone_into(&mut self.shown);
        }
        Ok(written)
    }

    /// Marks parts of the text, or with a value of null takes marks away. [`Text::marks`] tells it
    /// after the next [`Text::refresh`].
    pub async fn mark(&mut self, marks: &[Mark], end: MarkEnd) -> Result<Option<Written>, Error> {
        self.write(TextEdit::Marks(marks.to_vec(), end)).await
    }

    async fn write(&mut self, edit: TextEdit) -> Result<Option<Written>, Error> {
        self.db.check(&self.place.path.collection(), Verb::Write)?;
        let (source, stored) = self.db.source().locate(&self.place)?;
        self.db.source().check_edit(&self.place, &"".into())?;
        let edited = source.edit_text(&stored, &self.version, edit).await?;
        let Some((written, version)) = edited else { return Ok(None) };
        self.version = version;
        Ok(Some(written))
    }

    /// Brings in what others wrote since, and tells it: each change after the one before. Follow
    /// the document ([`DocumentRef::watch`]) to know when. `aborted`: somebody replaced the text;
    /// open it again.
    pub async fn refresh(&mut self) -> Result<Vec<Splice>, Error> {
        let (source, stored) = self.db.source().locate(&self.place)?;
        let read = source.text(&stored, Some(&self.version)).await?;
        (self.shown, self.marks, self.version) = (read.text, read.marks, read.version);
        Ok(read.changes)
    }
}
