//! Devices that lied: what proves it, for the person and for whoever is shown it.

use rhizome_api::alarm::{CheckAnswer, CheckRequest, ExportAnswer, ExportRequest, ListAnswer};
use rhizome_api::{ApiError, Problem};
use rhizome_home::atomic_file::Draft;
use rhizome_identity::DeviceId;
use rhizome_node::Caller;
use rhizome_node::identity::Identity;
use rhizome_node::identity::diagnosis::{alarm_id, alarms, lie_kind};
use rhizome_node::identity::facts::Facts;
use rhizome_replica::{Evidence, MESSAGE_BYTES_MAX};
use std::io::{ErrorKind, Read, Write};
use std::path::Path;

/// Longest file that is read: two runs or two stretches of an order, each of which fits a message.
const FILE_BYTES_MAX: u64 = 2 * MESSAGE_BYTES_MAX as u64;

/// Lists what was noticed here.
pub async fn list(caller: &Caller) -> Result<ListAnswer, ApiError> {
    let identity = caller.identity()?;
    let facts = Facts::of(&identity).await?;
    Ok(ListAnswer { alarms: alarms(&identity, &facts).into_iter().map(|it| it.0).collect() })
}

/// Whether it is proven that a device confirmed two different orders of a generation.
pub fn confirmed_two_orders(identity: &Identity, generation: u64, device: &DeviceId) -> bool {
    let mut kept = identity.home.evidence().into_iter().map(|(_, evidence)| evidence);
    kept.any(|one| one.generation() == Some(generation) && one.liars().contains(device))
}

/// Writes the evidence of one alarm to a file.
pub async fn export(caller: &Caller, request: ExportRequest) -> Result<ExportAnswer, ApiError> {
    let wanted = request.id.trim().to_lowercase();
    let kept = caller.identity()?.home.evidence().into_iter().map(|(_, evidence)| evidence);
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
