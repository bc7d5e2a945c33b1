//! The removed devices that could read the keyring, and so know the keys of earlier links.

use super::record::Record;
use rhizome_api::ApiError;
use rhizome_handlers::removal::removed;
use rhizome_node::Identity;

/// Each device's id, and when it was removed.
pub(super) struct Removals(Vec<(String, u64)>);

impl Removals {
    /// Reads the control log, so that every pod knows of a removal as soon as it has the record.
    pub(super) async fn of(identity: &Identity) -> Result<Self, ApiError> {
        let look = identity.handle.look(|replica, _| {
            let control = replica.control();
            let devices = control.state().devices();
            let gone = devices.filter(|(_, device)| device.holds_keys() && !device.is_live());
            let at_ms = |id| removed(control, &id).map_or(u64::MAX, |it| it.at_ms);
            Vec::from_iter(gone.map(|(id, _)| (id.to_string(), at_ms(id))))
        });
        Ok(Self(look.await?))
    }

    /// The devices that were removed before this time.
    pub(super) fn before(&self, time_ms: u64) -> Vec<String> {
        self.0.iter().filter(|(_, at_ms)| *at_ms < time_ms).map(|(id, _)| id.clone()).collect()
    }

    pub(super) fn ids(&self) -> Vec<String> {
        self.0.iter().map(|(id, _)| id.clone()).collect()
    }

    /// Whether a removed device may know the keys of this link.
    pub(super) fn expose(&self, record: &Record) -> bool {
        match record.is_legacy() {
            true => self.has_others(&self.before(record.created_ms)),
            false => self.has_others(&record.approval.removed_devices),
        }
    }

    fn has_others(&self, known: &[String]) -> bool {
        self.0.iter().any(|(id, _)| !known.contains(id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_removal_after_its_creation_exposes_a_link() {
        let (v1, v2) = (include_str!("../../fixtures/records-v1.json"), Record::FIXTURE);
        let [v1, v2] = [v1, v2].map(|it| serde_json::from_str::<serde_json::Value>(it).unwrap());
        let [v1, v2] = [v1["keyring"].clone(), v2].map(|it| Record::from_json(it).unwrap());
        let exposes = |record, id: &str, at_ms| Removals(vec![(id.into(), at_ms)]).expose(record);
        assert!(!exposes(&v1, "phone", v1.created_ms - 1));
        assert!(exposes(&v1, "phone", v1.created_ms + 1));
        // Version 2 names the devices, and trusts no clock.
        assert!(!exposes(&v2, "phone", u64::MAX));
        assert!(exposes(&v2, "laptop", 0));
    }
}
