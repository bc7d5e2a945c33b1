//! The properties that clients store on a home collection or the address book, such as the user's
//! own card and default alarms. They are personal, so those for a space are in the identity too.

use super::calendar::Calendar;
use super::failure::Result;
use super::request::Update;
use super::target::{DEFAULT, Kind, Realm, Target};
use crate::Session;
use rhizome_api::ApiError;
use rhizome_doc::Batch;
use rhizome_handlers::write::{Wait, write_own};
use rhizome_request::DEFAULT_APP;
use rhizome_schema::DocPath;

/// A document with the fields of a calendar.
pub(super) struct Settings<'a> {
    session: &'a Session,
    path: DocPath,
}

impl<'a> Settings<'a> {
    /// `None` for a calendar, and for URLs that store no properties.
    pub fn of(session: &'a Session, target: &Target) -> Option<Self> {
        let is_kept = match target {
            Target::Collection(kind, id) => *kind == Kind::Contacts && id == DEFAULT,
            other => matches!(other, Target::Home(_)),
        };
        let href = is_kept.then(|| target.href(&Realm::of(session.identity())))?;
        let id = href.strip_prefix(crate::ROOT)?.trim_end_matches('/').replace('/', "-");
        Some(Self { session, path: DocPath::parse(&format!("davSettings/{id}")).ok()? })
    }

    pub fn read(&self) -> Result<Calendar> {
        let person = self.session.caller().person().map_err(ApiError::from)?;
        let record = person.handle.current_record(DEFAULT_APP, &self.path)?;
        Ok(Calendar::new(DEFAULT, record.and_then(|it| it.value), None))
    }

    /// Blocks its thread.
    pub fn update(&self, updates: &[Update]) -> Result<()> {
        let batch = Batch::new(vec![self.read()?.update_at(self.path.clone(), updates)?]);
        let person = self.session.caller().person().map_err(ApiError::from)?;
        let written = write_own(&*person, DEFAULT_APP, &batch, Wait::of(None, None));
        tokio::runtime::Handle::current().block_on(written)?;
        Ok(())
    }
}
