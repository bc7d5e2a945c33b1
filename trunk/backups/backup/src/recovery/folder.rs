//! The folder that a restore fills: a new one, or that of an earlier attempt if it can go on there.

use super::copies::Found;
use super::guided;
use rhizome_api::recovery::RestoreRequest;
use rhizome_api::{ApiError, Problem};
use rhizome_engine::Checkpoint;
use rhizome_home::clock;
use rhizome_home::{IdentityHome, IdentityMeta};
use rhizome_identity::{ControlRecord, DeviceId, DeviceKeys, KeyFile, RecoveryKit};
use rhizome_node::Node;
use rhizome_node::identity::Identity;
use rhizome_node::identity::control::take_copied_records;
use rhizome_node::identity::rebuild::rebuild_index;
use rhizome_node::names::spare_name;
use rhizome_replica::BaseLog;
use std::sync::Arc;

/// What an unfinished restore is noted with before it reads a checkpoint.
pub(super) const NO_CHECKPOINT: &str = "checkpoint";

/// Where a copy is restored that cannot be here.
const ELSEWHERE: &str = "rhizome --dir NEW recovery restore";

/// The device that an earlier attempt made of this machine.
pub(super) fn earlier_device(node: &Node, found: &Found) -> Option<DeviceId> {
    let home = node.home().identity(&found.control.genesis().identity_id());
    Some(home.keys().ok()?.device.signing.device_id())
}

/// Opens the identity. It is the one in use from now on, unless another one is, and whole.
pub(super) async fn prepare(
    node: &Node,
    kit: &RecoveryKit,
    found: &Found,
    name: &str,
    request: &RestoreRequest,
) -> Result<Arc<Identity>, ApiError> {
    let genesis = found.control.genesis();
    let home: IdentityHome = node.home().identity(&genesis.identity_id());
    let in_use = node.find_chosen().ok();
    if home.genesis().is_err() {
        let meta = IdentityMeta {
            name: spare_name(node, name)?,
            kit_key_id: kit.key_id().to_string(),
            kit_confirmed_ms: Some(clock::now_ms()),
            restoring: Some(NO_CHECKPOINT.to_owned()),
            ..IdentityMeta::default()
        };
        let keys = KeyFile { device: DeviceKeys::from_bytes(&clock::random()), kit: None };
        node.home().create(genesis, &keys, &meta)?;
    } else if home.meta().is_ok_and(|meta| meta.restoring.is_none())
        && !guided::resumes(&home, request)
        && !meets_again(node, &home, found).await
    {
        return Err(here_already(node, &home, found, in_use.as_ref()));
    }
    if in_use.is_none_or(|home| home.meta().is_ok_and(|meta| meta.restoring.is_some())) {
        node.choose(&genesis.identity_id())?;
    }
    node.admit(&home)?;
    let identity = node.open(&home)?;
    if let Some(checkpoint) = found.of_backup.as_ref().filter(|_| !found.is_backup_void()) {
        refuse_newer(&identity, checkpoint).await?;
    }
    take_copied_records(&identity, &found.records).await?;
    guided::begin(&identity, request)?;
    Ok(identity)
}

/// Why an identity is not restored into a pod that has it.
fn here_already(
    node: &Node,
    home: &IdentityHome,
    found: &Found,
    in_use: Option<&IdentityHome>,
) -> ApiError {
    if home.meta().is_ok_and(|meta| meta.hosted) {
        let message = "cannot join: this pod already hosts an encrypted copy of the identity";
        return ApiError::new(Problem::EXISTS, message).hint(ELSEWHERE);
    }
    if home.meta().is_ok_and(|meta| meta.adopted_by.is_some()) {
        let message =
            "cannot restore: this identity was merged into another when this device joined it";
        let hint = format!("rhizome identity list. To inspect this copy: {ELSEWHERE}");
        return ApiError::new(Problem::EXISTS, message).hint(hint);
    }
    let state = found.control.state();
    let known = earlier_device(node, found).and_then(|me| state.device(&me));
    let message = match known.is_some_and(|me| !me.is_live()) {
        true => "cannot restore: this identity already exists here, as a removed device",
        false => "cannot restore: this identity already exists here",
    };
    let look = match in_use.is_some_and(|in_use| in_use.folder_name() == home.folder_name()) {
        true => "rhizome status".to_owned(),
        false => format!("rhizome identity use {}", state.identity()),
    };
    let hint = format!("{look}. To inspect this copy: {ELSEWHERE}");
    ApiError::new(Problem::EXISTS, message).hint(hint)
}

/// Why a restore does not go on whose device was removed meanwhile: its key never counts again.
pub(super) fn removed_here() -> ApiError {
    let message = "this device was removed from the identity after its restore started";
    ApiError::new(Problem::NOT_PERMITTED, message).hint(ELSEWHERE)
}

/// Whether anything has taken effect here.
pub(super) async fn has_begun(identity: &Identity) -> Result<bool, ApiError> {
    Ok(identity.handle.look(|replica, _| replica.applied().i > 0).await?)
}

/// An attempt that has begun at one checkpoint reads no other, and a file does not have the changes
/// between two, nor may a host: what is newer in it would be left out.
async fn refuse_newer(identity: &Identity, checkpoint: &Checkpoint) -> Result<(), ApiError> {
    if !has_begun(identity).await? || !has_more(checkpoint, identity).await? {
        return Ok(());
    }
    let message = "cannot resume: this backup is newer than the copy that the restore started from";
    let hint = format!("{ELSEWHERE} --file FILE, or resume here with the earlier copy");
    Err(ApiError::new(Problem::PRECONDITION, message).hint(hint))
}

/// Whether a checkpoint stands for changes that are not here.
pub(super) async fn has_more(
    checkpoint: &Checkpoint,
    identity: &Identity,
) -> Result<bool, ApiError> {
    let here = identity.handle.look(|replica, _| replica.status().logs).await?;
    let is_newer = |theirs: &BaseLog| {
        let held = here.iter().find(|one| one.log == theirs.log).map_or(0, |one| one.held);
        theirs.head.is_some_and(|head| head.seq > held)
    };
    Ok(checkpoint.base.logs.iter().any(is_newer))
}

/// Notes which checkpoint is read. An earlier attempt may have brought documents of another one,
/// which would count as if they were of this one: they go first.
pub(super) fn without_others(
    node: &Node,
    mut identity: Arc<Identity>,
    this: String,
) -> Result<Arc<Identity>, ApiError> {
    let meta = identity.home.meta()?;
    let read = meta.restoring.filter(|read| read != NO_CHECKPOINT);
    if read.is_some_and(|read| read != this) {
        identity = rebuild_index(node, identity)?;
    }
    let noted = identity.home.change_meta(|meta| meta.restoring = Some(this));
    noted?;
    Ok(identity)
}

/// Whether this device went on without a host that it has met again since: the host was never told
/// of it, or what came meanwhile is under keys that only the words open. A host that does not know
/// even what was known when this device was let in is none.
async fn meets_again(node: &Node, home: &IdentityHome, found: &Found) -> bool {
    let is_own = home.meta().is_ok_and(|meta| !meta.hosted);
    let Some(identity) = node.open(home).ok().filter(|_| is_own && found.host.is_some()) else {
        return false;
    };
    let (me, theirs) = (identity.handle.device(), found.control.clone());
    let look = identity.handle.look(move |replica, _| {
        let control = replica.control();
        let here = control.state().device(&me);
        let let_in = here.and_then(|here| control.record(&here.admitted.record));
        let before = let_in.map(ControlRecord::prev);
        let knows = |cid| cid == theirs.genesis().identity_id().0 || theirs.record(&cid).is_some();
        let is_stranger = theirs.state().device(&me).is_none();
        replica.waits_for_words() || (is_stranger && before.is_some_and(knows))
    });
    look.await.unwrap_or(false)
}
