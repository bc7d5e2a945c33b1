//! Keeps memberships rescuable after this device has joined another identity.

use crate::replica::{Clock, Replica};
use rhizome_api::ApiError;
use rhizome_identity::{KeyFile, RecoveryKit};
use rhizome_replica::CommandError;
use rhizome_request::api_error;
use rhizome_space::keyring::entries;
use rhizome_space::{KEYRING_APP, Person, error};

impl Replica {
    /// Wraps rescue keys to this identity's kit, given the key file of the device's earlier one.
    pub(super) fn rewrap_rescue_keys(
        &mut self,
        clock: &mut Clock<'_>,
        key_file: &[u8],
    ) -> Result<(), ApiError> {
        let (file, _) = KeyFile::from_bytes(key_file).map_err(|it| api_error::invalid(&it))?;
        let Some(kit) = file.kit.map(RecoveryKit::from_entropy) else { return Ok(()) };
        for before in entries(&self.index)? {
            if let Some(key) = before.rescue_key(&kit) {
                let person =
                    Person::of(self.engine.replica().control().state(), &self.keys.signing);
                let person = person.ok_or_else(|| error::command(&CommandError::Removed))?;
                let mut entry = before.clone();
                entry.wrap_rescue(&person, &key, &clock().entropy);
                self.write_one(clock, KEYRING_APP, entry.save(Some(&before))?)?;
            }
        }
        Ok(())
    }
}
