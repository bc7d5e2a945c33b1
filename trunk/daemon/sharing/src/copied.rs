//! Gives a pod that was copied from another computer its own key in each space.

use crate::membership::Membership;
use rhizome_api::ApiError;
use rhizome_handlers::space::person;
use rhizome_home::clock;
use rhizome_identity::DeviceKeys;
use rhizome_node::identity::copied::CopyRecord;
use rhizome_space::Device;

impl Membership {
    /// Enrolls new keys if the space's key belongs to the original. This must precede any
    /// reconciliation, which would register that key as this device's.
    pub(crate) async fn replace_copied_key(
        &self,
        candidate: &mut Option<DeviceKeys>,
    ) -> Result<(), ApiError> {
        let me = self.identity.handle.device();
        let Some(original) = CopyRecord::of(&self.identity.home).original().filter(|it| *it != me)
        else {
            return Ok(());
        };
        let Some(entry) = self.find_entry()?.filter(|entry| !entry.left) else { return Ok(()) };
        let Some(key) = self.replica()?.map(|space| space.handle.device()) else { return Ok(()) };
        if !entry.devices_of(&[original].into()).contains(&key) {
            return Ok(());
        }
        let kind = person(&*self.identity).await?.kind;
        let keys =
            candidate.get_or_insert_with(|| DeviceKeys::from_bytes(&clock::random())).clone();
        self.enroll_candidate(&entry, Device { keys, kind }, candidate).await
    }
}
