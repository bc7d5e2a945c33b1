//! The stored contacts, events and mail that an import must not duplicate or make older.

use super::ledger::{self, Ledger};
use super::{Job, importer, outline};
use rhizome_api::ApiError;
use rhizome_import::{Existing, Field, Importer, Revision};
use rhizome_request::DEFAULT_APP;
use rhizome_request::walk::Walk;

/// Reads them from the collections that `job` writes to.
pub fn read(job: &Job, ledger: &Ledger) -> Result<Existing, ApiError> {
    let mut existing = Existing::default();
    existing.events = ledger.events(job.collection.as_deref());
    existing.mail = ledger.mail(job.collection.as_deref());
    let formats = [Importer::Contacts, Importer::Calendar];
    for format in formats.into_iter().filter(|it| importer(job.kind).includes(*it)) {
        let collection = rhizome_request::collection(&job.collection_of(&format.collection("")))?;
        let walk = Walk::new(job.identity.handle.index(), DEFAULT_APP, Some(&collection), None);
        walk.each(|path, record| {
            let fields = record.value.unwrap_or_default();
            let uid = ledger::text(&fields, "uid");
            // An export also uses the id if another document has the same UID.
            existing.add_served(path.id(), &fields);
            if let Some(uid) = uid.filter(|_| ledger.contains(&path)) {
                existing
                    .imported_contacts
                    .extend((format == Importer::Contacts).then(|| uid.to_owned()));
                return true;
            }
            // DAV serves a document without a UID under its id.
            let uid = uid.unwrap_or(path.id());
            existing.add_served(uid, &fields);
            if format == Importer::Contacts {
                existing.other_contacts.insert(uid.trim().to_owned());
            } else {
                let mut event = outline(&fields);
                event.insert("uid".to_owned(), Field::text(uid));
                existing.other_events.push(Revision::of_event(&event));
            }
            true
        })?;
    }
    Ok(existing)
}
