//! A list that several people change at once, as a program shows it.

use crate::app::Verb;
use crate::convert::{from_value, value_of};
use crate::database::Database;
use crate::error::Error;
use crate::reference::DocumentRef;
use crate::source::Place;
use crate::written::Written;
use rhizome_doc::{ListSplice, SharedVersion};
use rhizome_schema::Value;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::marker::PhantomData;

/// A list as somebody sees it: what they insert and remove merges with what others do meanwhile,
/// and [`List::refresh`] brings that in. An element does not change: put another one in its place.
pub struct List<E> {
    db: Database,
    place: Place,
    shown: Vec<Value>,
    version: SharedVersion,
    element: PhantomData<fn() -> E>,
}

impl<T> DocumentRef<T> {
    /// Opens a field of the document, which must exist, as a list: an array, or nothing yet.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), rhizome_sdk::Error> {
    /// # let folder = tempfile::tempdir().expect("a folder for the example");
    /// # let rhizome = rhizome_sdk::Rhizome::open(&folder).await?;
    /// # let db = rhizome.connect(rhizome_sdk::App::new("org.example.app"))?;
    /// # use serde::{Deserialize, Serialize};
    /// #[derive(Serialize, Deserialize)]
    /// struct Trip {
    ///     stops: Vec<String>,
    /// }
    ///
    /// let trip = db.collection::<Trip>("trips")?.doc("summer")?;
    /// trip.set(&Trip { stops: vec!["Vigo".into()] }).await?;
    /// let mut stops = trip.list::<String>("stops").await?;
    /// stops.push(&"Lisbon".to_owned()).await?;
    /// stops.splice(0, 1, &["Porto".to_owned()]).await?;
    /// assert_eq!(stops.values()?, ["Porto", "Lisbon"]);
    /// # rhizome.close().await;
    /// # Ok(())
    /// # }
    /// ```
    pub async fn list<E>(&self, field: &str) -> Result<List<E>, Error> {
        let (db, place) = (self.database().clone(), self.place(field)?);
        let (source, stored) = db.source().locate(&place)?;
        let read = source.list(&stored, None).await?;
        let (shown, version) = (read.values, read.version);
        Ok(List { db, place, shown, version, element: PhantomData })
    }
}

impl<E: Serialize + DeserializeOwned> List<E> {
    /// The elements as they are shown. `failed-precondition`: one of them has another form.
    pub fn values(&self) -> Result<Vec<E>, Error> {
        self.shown.iter().map(|value| from_value(&self.place.path, value)).collect()
    }

    /// How many there are.
    #[must_use]
    pub fn len(&self) -> usize {
        self.shown.len()
    }

    /// Whether there is none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.shown.is_empty()
    }

    /// Adds one at the end.
    pub async fn push(&mut self, element: &E) -> Result<Option<Written>, Error> {
        self.splice(self.len(), 0, std::slice::from_ref(element)).await
    }

    /// Replaces `delete` elements at a position; durable here once it resolves. Nothing is written
    /// if nothing changes.
    pub async fn splice(
        &mut self,
        at: usize,
        delete: usize,
        insert: &[E],
    ) -> Result<Option<Written>, Error> {
        self.db.check(&self.place.path.collection(), Verb::Write)?;
        let insert = insert.iter().map(value_of).collect::<Result<Vec<_>, _>>()?;
        self.db.source().check_edit(&self.place, &Value::Array(insert.clone()))?;
        let splices = [ListSplice { at, delete, insert }];
        let (source, stored) = self.db.source().locate(&self.place)?;
        let edited = source.edit_list(&stored, &self.version, &splices).await?;
        let Some((written, version)) = edited else { return Ok(None) };
        splices.iter().for_each(|splice| splice.apply(&mut self.shown));
        self.version = version;
        Ok(Some(written))
    }

    /// Brings in what others did since, and tells it: each change after the one before. Follow the
    /// document ([`DocumentRef::watch`]) to know when. `aborted`: somebody replaced the whole list;
    /// open it again.
    pub async fn refresh(&mut self) -> Result<Vec<ListSplice>, Error> {
        let (source, stored) = self.db.source().locate(&self.place)?;
        let read = source.list(&stored, Some(&self.version)).await?;
        (self.shown, self.version) = (read.values, read.version);
        Ok(read.changes)
    }
}
