//! Another device of the identity in the same program: tests of apps need several, and nobody who
//! types digits.

use crate::joining::{Joined, random};
use crate::replica::{Clock, Founded, Replica};
use rhizome_api::{ApiError, Problem};
use rhizome_engine::Work;
use rhizome_identity::{Acceptance, ControlRecord, DeviceKeys, DeviceKind, KeyFile};
use rhizome_replica::{Command, Input, Ticket};

impl Replica {
    /// Makes a device with keys of its own and lets it in. The host opens it on another disk, and
    /// has it take the records with [`Replica::admitted`].
    pub fn twin(&mut self, clock: &mut Clock<'_>, name: &str) -> Result<Joined, ApiError> {
        let keys = DeviceKeys::from_bytes(&random(clock));
        self.enroll(clock, keys, DeviceKind::Browser, name)
    }

    /// Admits the device with these keys.
    pub(crate) fn enroll(
        &mut self,
        clock: &mut Clock<'_>,
        keys: DeviceKeys,
        kind: DeviceKind,
        name: &str,
    ) -> Result<Joined, ApiError> {
        let root = self.engine.replica().control().state().root();
        let acceptance = Acceptance::of(&keys, root, kind);
        let signature = acceptance.sign(&keys.signing);
        let admit = Command::Admit { acceptance, signature, name: name.to_owned() };
        self.tickets += 1;
        self.work(clock, Work::Input(Input::Command(Ticket(self.tickets), admit)))?;
        let control = self.engine.replica().control();
        if !control.state().is_live(&keys.device_id()) {
            return Err(ApiError::new(
                Problem::PEER_REFUSED,
                "this device is not allowed to link other devices",
            ));
        }
        let genesis = control.genesis().to_bytes();
        let records = control.chain_from(1).into_iter().map(ControlRecord::to_bytes).collect();
        let keys = KeyFile { device: keys, kit: None }.to_bytes().to_vec();
        let device = self.engine.replica().device();
        let founded = Founded { genesis, keys };
        Ok(Joined { founded, records, name: name.to_owned(), device, others: Vec::new() })
    }
}
