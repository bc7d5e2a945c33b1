//! Devices that lied: what proves it, for the person and for whoever is shown it.

use rhizome_api::alarm::{
    CheckAnswer, CheckRequest, DismissRequest, ExportAnswer, ExportRequest, ListAnswer,
};
use rhizome_api::{ApiError, Empty, Problem};
use rhizome_home::atomic_file::Draft;
use rhizome_identity::DeviceId;
use rhizome_node::Caller;
use rhizome_node::holdings::Holding;
use rhizome_node::identity::Identity;
use rhizome_node::identity::diagnosis::{self, alarm_id, alarms, lie_kind};
use rhizome_node::identity::facts::Facts;
use rhizome_replica::{Evidence, MESSAGE_BYTES_MAX};
use std::io::{ErrorKind, Read, Write};
use std::path::Path;
use std::sync::Arc;

/// Longest file that is read: two runs or two stretches of an order, each of which fits a message.
const FILE_BYTES_MAX: u64 = 2 * MESSAGE_BYTES_MAX as u64;

/// Lists the alarms of the named space, or of the identity and all its spaces.
pub async fn list(caller: &Caller) -> Result<ListAnswer, ApiError> {
    let mut all = Vec::new();
    for replica in replicas(caller).await? {
        if replica.is_space() {
            all.extend(rhizome_sharing::alarms(caller, &replica).await?);
        } else {
            let facts = Facts::of(&replica).await?;
            all.extend(alarms(&replica, &facts).into_iter().map(|(alarm, _)| alarm));
        }
    }
    all.sort_by_key(|alarm| std::cmp::Reverse(alarm.at_ms));
    Ok(ListAnswer { alarms: all })
}

/// Dismisses the notices about repaired forks.
pub async fn dismiss(caller: &Caller, request: DismissRequest) -> Result<Empty, ApiError> {
    let wanted = request.id.map(|id| id.trim().to_lowercase());
    let mut found = Vec::new();
    for replica in replicas(caller).await? {
        for (alarm, remedy) in alarms(&replica, &Facts::of(&replica).await?) {
            let is_named = |id: &String| !id.is_empty() && alarm.id.starts_with(id);
            if wanted.as_ref().map_or(alarm.repaired, is_named) {
                found.push((Arc::clone(&replica), remedy.is_some() && !alarm.repaired, alarm.id));
            }
        }
    }
    if let Some(wanted) = wanted.filter(|_| found.len() != 1) {
        let message = format!("{} alarms match `{wanted}`", found.len());
        return Err(ApiError::new(Problem::UNKNOWN_NAME, message).hint("rhizome alarm list"));
    }
    for (replica, is_open, id) in found {
        if is_open {
            let message = format!("cannot dismiss alarm {id}: the fork is not repaired");
            return Err(ApiError::new(Problem::PRECONDITION, message).hint("rhizome status"));
        }
        diagnosis::dismiss(&replica, id)?;
    }
    Ok(Empty {})
}

/// The replicas that a request covers. Status reports spaces that do not open.
pub(super) async fn replicas(caller: &Caller) -> Result<Vec<Arc<Identity>>, ApiError> {
    let mut all = vec![caller.identity()?];
    if !all[0].is_space() && caller.grant().is_none() {
        let holdings = caller.node().holdings(&all[0]).await;
        let replicas = holdings.iter().filter_map(Holding::replica);
        all.extend(replicas.filter(|replica| replica.is_space()).cloned());
    }
    Ok(all)
}

/// Whether it is proven that a device confirmed two different orders of a generation.
pub fn confirmed_two_orders(identity: &Identity, generation: u64, device: &DeviceId) -> bool {
    let mut kept = identity.home.evidence().into_iter().map(|(_, evidence)| evidence);
    kept.any(|one| one.generation() == Some(generation) && one.liars().contains(device))
}

/// Writes the evidence of one alarm to a file.
pub async fn export(caller: &Caller, request: ExportRequest) -> Result<ExportAnswer, ApiError> {
    let wanted = request.id.trim().to_lowercase();
    let replicas = replicas(caller).await?;
    let kept = replicas.iter().flat_map(|it| it.home.evidence()).map(|(_, evidence)| evidence);
    let mut found: Vec<Evidence> = kept
        .filter(|evidence| !wanted.is_empty() && alarm_id(evidence).starts_with(&wanted))
        .collect();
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
    Ok(CheckAnswer { lie: lie_kind(&evidence), devices })
}
