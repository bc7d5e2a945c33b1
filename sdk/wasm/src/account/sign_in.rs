//! Enrolls a new browser with the recovery kit.

use super::{check_founder, parse_kit};
use crate::joining::random;
use crate::replica::Clock;
use crate::spaces::{Outcome, hex, text};
use rhizome_api::{ApiError, Problem};
use rhizome_identity::link::{NewcomerError, name_is_fit};
use rhizome_identity::{
    ControlLog, ControlRecord, DeviceId, DeviceKeys, DeviceKind, Genesis, KeyFile,
};
use rhizome_replica::{CommandError, Tick, recovery_record};
use rhizome_request::api_error;
use serde_bytes::ByteBuf;
use serde_json::{Value as Json, json};

/// Verifies a host's control log, and returns what a new device stores. The last record enrolls it.
pub(super) fn enroll(
    clock: &mut Clock<'_>,
    (genesis, records): (&[u8], &[ByteBuf]),
    host: DeviceId,
    arguments: &Json,
) -> Outcome {
    let (kit, name) = (parse_kit(arguments)?, text(&arguments["name"])?);
    if !name_is_fit(name) {
        return Err(api_error::invalid(&NewcomerError::Name));
    }
    let control = replay(genesis, records).ok_or_else(|| {
        ApiError::new(Problem::PEER_VERSION, "the host's control log is invalid or too new")
    })?;
    if control.state().root() != kit.root().public() {
        return Err(api_error::command(&CommandError::OtherKit));
    }
    check_founder(control.genesis())?;
    if !control.state().is_live(&host) {
        return Err(ApiError::new(Problem::KIT_OTHER, "the account has moved to another host"));
    }
    let (device, Tick { now_ms, entropy }) = (DeviceKeys::from_bytes(&random(clock)), clock());
    let kind = (DeviceKind::Browser, None);
    let record = recovery_record(&control, &kit, &device, name, kind, (now_ms, entropy))
        .map_err(|error| ApiError::from_error(Problem::KIT_OTHER, &error))?;
    let records = records.iter().map(|record| hex(record)).chain([hex(&record.to_bytes())]);
    Ok(json!({
        "genesis": hex(genesis),
        "keys": hex(&KeyFile { device, kit: None }.to_bytes()),
        "records": records.collect::<Json>(),
        "device": host.to_string(),
    }))
}

fn replay(genesis: &[u8], records: &[ByteBuf]) -> Option<ControlLog> {
    let genesis = Genesis::from_bytes(genesis).ok()?;
    genesis.verify().ok()?;
    let mut control = ControlLog::new(genesis);
    for record in records {
        control.insert(ControlRecord::from_bytes(record).ok()?).ok()?;
    }
    Some(control)
}
