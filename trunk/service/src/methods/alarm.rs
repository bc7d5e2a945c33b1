//! Devices that lied: what proves it, for the person and for whoever is shown it.

use data_encoding::HEXLOWER;
use rhizome_api::alarm::{
    Alarm, CheckAnswer, CheckRequest, ExportAnswer, ExportRequest, LieKind, ListAnswer,
};
use rhizome_api::{ApiError, Problem};
use rhizome_home::atomic_file::Draft;
use rhizome_identity::DeviceId;
use rhizome_node::Caller;
use rhizome_node::identity::Identity;
use rhizome_node::identity::facts::Facts;
use rhizome_replica::{Evidence, Lie, MESSAGE_BYTES_MAX};
use std::io::{ErrorKind, Read, Write};
use std::path::Path;
use std::time::UNIX_EPOCH;

/// Characters of an id.
const ID_CHARS: usize = 16;

/// Longest file that is read: two runs or two stretches of an order, each of which fits a message.
const FILE_BYTES_MAX: u64 = 2 * MESSAGE_BYTES_MAX as u64;

/// Lists what was noticed here.
pub async fn list(caller: &Caller) -> Result<ListAnswer, ApiError> {
    let identity = caller.identity()?;
    let facts = Facts::of(&identity).await?;
    Ok(ListAnswer { alarms: alarms(&identity, &facts) })
}

/// The alarms with evidence, the newest first.
pub fn alarms(identity: &Identity, facts: &Facts) -> Vec<Alarm> {
    let is_removed = |id: &DeviceId| facts.members.get(id).is_none_or(|member| !member.live);
    let told = |(kept, evidence): (std::time::SystemTime, Evidence)| {
        let mut liars: Vec<DeviceId> = evidence.liars().into_iter().collect();
        // The first is the one to remove next.
        liars.sort_by_key(|id| (is_removed(id), *id == facts.me));
        let at_ms = kept.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
        Alarm {
            id: id(&evidence),
            at_ms: u64::try_from(at_ms).unwrap_or(u64::MAX),
            lie: kind(&evidence),
            removed: liars.iter().all(is_removed),
            devices: liars.iter().map(|id| facts.name(id)).collect(),
        }
    };
    identity.home.evidence().into_iter().map(told).collect()
}

/// Whether it is proven that a device confirmed two different orders of a generation.
pub fn confirmed_two_orders(identity: &Identity, generation: u64, device: &DeviceId) -> bool {
    let mut kept = identity.home.evidence().into_iter().map(|(_, evidence)| evidence);
    kept.any(|one| one.generation() == Some(generation) && one.liars().contains(device))
}

/// A proven fork of the order that only cloud peers signed, as after a host is rolled back.
pub struct HostFork {
    /// The id of its alarm.
    pub alarm: String,
    /// The names of the hosts.
    pub hosts: String,
    /// Whether a reform has ended it.
    pub is_reformed: bool,
}

/// The forks by hosts that are still members.
pub fn host_forks(identity: &Identity, facts: &Facts) -> Vec<HostFork> {
    let host = |id: &DeviceId| {
        let member = facts.members.get(id).filter(|one| one.live)?;
        (member.kind == rhizome_api::DeviceKind::CloudPeer).then(|| member.name.clone())
    };
    let fork = |(_, evidence): (_, Evidence)| {
        let is_reformed = evidence.generation()? < facts.reformed_generation;
        let hosts: Vec<String> = evidence.liars().iter().map(host).collect::<Option<_>>()?;
        let (alarm, hosts) = (id(&evidence), hosts.join(" and "));
        (!hosts.is_empty()).then_some(HostFork { alarm, hosts, is_reformed })
    };
    identity.home.evidence().into_iter().filter_map(fork).collect()
}

/// Whether an alarm is about two orders of a generation.
pub fn is_of_generation(identity: &Identity, alarm: &Alarm, generation: u64) -> bool {
    let mut kept = identity.home.evidence().into_iter().map(|(_, evidence)| evidence);
    kept.any(|one| one.generation() == Some(generation) && id(&one) == alarm.id)
}

/// Writes the evidence of one alarm to a file.
pub async fn export(caller: &Caller, request: ExportRequest) -> Result<ExportAnswer, ApiError> {
    let wanted = request.id.trim().to_lowercase();
    let kept = caller.identity()?.home.evidence().into_iter().map(|(_, evidence)| evidence);
    let mut found: Vec<Evidence> =
        kept.filter(|evidence| !wanted.is_empty() && id(evidence).starts_with(&wanted)).collect();
    let message = match found.len() {
        1 => {
            let bytes = found.remove(0).block().bytes;
            write_new(Path::new(&request.to), &bytes)?;
            return Ok(ExportAnswer { path: request.to, bytes: bytes.len() as u64 });
        }
        0 => format!("no alarm matches `{wanted}`"),
        several => format!("{several} alarms match `{wanted}`; use more of the id"),
    };
    Err(ApiError::new(Problem::UNKNOWN_NAME, message).hint("rhizome alarm list"))
}

fn write_new(to: &Path, bytes: &[u8]) -> Result<(), ApiError> {
    let written = Draft::begin(to.parent().unwrap_or(to)).and_then(|mut draft| {
        draft.write_all(bytes)?;
        draft.keep([to.to_owned()])
    });
    written.map(drop).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => {
            let message = format!("file {} already exists", to.display());
            ApiError::new(Problem::EXISTS, message).hint("choose another file name")
        }
        _ => {
            let message = format!("cannot write file {}", to.display());
            ApiError::new(Problem::LOCAL_FILE, message).caused_by(&error)
        }
    })
}

/// Says what the evidence in a file proves, whoever it is about.
pub async fn check(_caller: &Caller, request: CheckRequest) -> Result<CheckAnswer, ApiError> {
    let unread = |error: std::io::Error| {
        let message = format!("cannot read file {}", request.from);
        ApiError::new(Problem::LOCAL_FILE, message).caused_by(&error)
    };
    let file = rhizome_home::regular_file::open(&request.from).map_err(unread)?;
    let mut bytes = Vec::new();
    file.take(FILE_BYTES_MAX).read_to_end(&mut bytes).map_err(unread)?;
    let evidence = Evidence::read(&bytes).map_err(|error| {
        let message = format!("{} is not valid evidence: {error}", request.from);
        ApiError::new(Problem::LOCAL_FILE, message)
    })?;
    let devices = evidence.liars().iter().map(ToString::to_string).collect();
    Ok(CheckAnswer { lie: kind(&evidence), devices })
}

fn kind(evidence: &Evidence) -> LieKind {
    match evidence.lie {
        Lie::Order(_) => LieKind::Order,
        Lie::Log(_) => LieKind::Log,
    }
}

fn id(evidence: &Evidence) -> String {
    HEXLOWER.encode(evidence.block().cid.digest()).chars().take(ID_CHARS).collect()
}
