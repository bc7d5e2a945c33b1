//! Reading everything again, and getting good copies of what is damaged.
//!
//! A check compares what lies whole in the segments with what the index vouches for. What is
//! missing is the replica's to get back ([`rhizome_replica::Repair`]); here it is decided whom to
//! wait for, and when nobody has it. A damaged read starts a check by itself. The blocks of synced
//! files are first rebuilt from their directories, which needs no peer.

use crate::file_cache::{repair_blocks, repairs};
use crate::identity::Identity;
use crate::identity::damaged_packs::DamagedPacks;
use crate::identity::facts::{Facts, Member};
use crate::identity::{damaged_packs, packs, scrub};
use rhizome_api::log::{Damage, RepairEvent, VerifyAnswer};
use rhizome_api::{ApiError, Problem};
use rhizome_block::{Cid, Codec, peek_kind};
use rhizome_home::clock;
use rhizome_home::disk_space::folder_bytes;
use rhizome_identity::DeviceId;
use rhizome_log::{BlockLocation, Gap, RunSignature, Spot, read_header};
use rhizome_replica::{
    Inventory, LOST_MAX, Lost, Mend, Missing, Outcome, Repair, Source, Traces, base_blocks,
    block_location,
};
use rhizome_store::{DamageKind, Mark, pack_name};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::block_in_place;

/// How long devices that may have good copies are given to connect.
const LINK_WAIT: Duration = Duration::from_secs(5);

/// The same for those that count as away for long.
const DORMANT_WAIT: Duration = Duration::from_secs(1);

/// How long a peer that is asked may say nothing before the next one is.
const SILENCE_MAX: Duration = Duration::from_secs(30);

/// How often copies are requested again after a connection changed during the request.
const RECONNECT_RETRIES: usize = 2;

/// How long nothing may arrive from devices that are there before they are taken to have no more.
const ARRIVAL_WAIT: Duration = Duration::from_secs(1);

/// How often it is looked how far a repair is.
const LOOK_PAUSE: Duration = Duration::from_millis(100);

/// How long after a check that left damage a damaged read starts no other one: reading everything
/// costs the disk some seconds, and what nobody had is rarely there a minute later.
pub const READ_PAUSE: Duration = Duration::from_secs(600);

/// The same at most for a device that connects, and may have what nobody had.
pub const LINK_PAUSE: Duration = Duration::from_secs(60);

/// Below that, the pause is so many times what reading took: a small pod need not wait a minute.
const RESTS_PER_READING: u32 = 20;

/// The same where a check left nothing: what it read itself is heard of a moment later.
const WHOLE_PAUSE: Duration = Duration::from_secs(1);

/// Noted as the time of a check that left damage: the next one is due, and a pod that starts knows.
pub const NEVER_WHOLE_MS: u64 = 0;

/// How often the journal is checked.
const SCRUB_EVERY_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// Whoever checks what nobody reads waits for its turn.
static SCRUBS: Semaphore = Semaphore::const_new(1);

/// Bytes read between two words about it.
const TOLD_BYTES: u64 = 16 << 20;

/// Who hears how a repair goes.
pub type Events = mpsc::Sender<RepairEvent>;

/// The last check.
#[derive(Clone, Copy, Debug)]
pub struct Checked {
    ended: Instant,
    reading_took: Duration,
}

impl Checked {
    /// How long after it a device that connects starts no other one.
    fn link_pause(self) -> Duration {
        (self.reading_took * RESTS_PER_READING).clamp(LINK_WAIT, LINK_PAUSE)
    }
}

/// What reading everything found.
pub struct Reading {
    answer: VerifyAnswer,
    /// Damage that no repair accounted for, with what is said of it.
    pub gaps: Vec<(Gap, String)>,
    /// Where segments were cut off behind a whole block.
    pub cut_off: Vec<Gap>,
    /// Damage that one did.
    mended: BTreeSet<Gap>,
    /// What the index vouches for and is not whole, and what sets lack.
    pub lost: Vec<Lost>,
    /// Damage that is older than the index, and took something that is not here again.
    pub missing: Vec<Gap>,
    /// Whether the index knows of something that the segments do not hold whole.
    pub needs_index: bool,
    /// Blocks that are whole and wrong all the same.
    wrong: Vec<Damage>,
}

impl Reading {
    /// Where copies belong. Also in damage that counts as mended, if the mend that named its copies
    /// went bad before the index knew it.
    fn gaps_to_fill(&self) -> Vec<Gap> {
        let parts = self.lost.iter().filter(|lost| matches!(lost, Lost::Part { .. }));
        let spots = parts.filter_map(Lost::spot);
        let again = self.mended.iter().filter(|gap| spots.clone().any(|spot| gap.held(spot)));
        let found = self.gaps.iter().map(|(gap, _)| gap).filter(|gap| !self.missing.contains(gap));
        found.chain(&self.cut_off).chain(again).copied().collect()
    }

    /// The lost blocks that have no index row.
    fn unreferenced(&self, identity: &Identity) -> BTreeSet<Cid> {
        let has_no_row =
            |cid: &Cid| matches!(block_location(identity.handle.index(), cid), Ok(None));
        self.lost.iter().filter_map(Lost::block).filter(has_no_row).collect()
    }

    /// Whether a gap counts as harmless only because nothing shows what it held.
    fn has_unexplained_gap(&self) -> bool {
        let spots = self.lost.iter().filter_map(Lost::spot);
        let is_indexed = |gap: &Gap| spots.clone().any(|spot| gap.held(spot));
        self.gaps.iter().any(|(gap, _)| !self.missing.contains(gap) && !is_indexed(gap))
    }

    fn needs_others(&self, rebuilt: &BTreeSet<Cid>) -> bool {
        let is_open = |lost: &Lost| matches!(lost, Lost::Part { .. }) && !is_among(lost, rebuilt);
        !self.missing.is_empty() || self.lost.iter().any(is_open)
    }
}

fn is_among(lost: &Lost, blocks: &BTreeSet<Cid>) -> bool {
    lost.block().is_some_and(|cid| blocks.contains(&cid))
}

/// Reads every segment again and checks every hash and signature. A corrupt synced file starts a
/// repair, whose requests tell the peers that this copy no longer counts.
pub async fn check(identity: &Arc<Identity>) -> Result<VerifyAnswer, ApiError> {
    let mut reading = read(identity, None).await?;
    let corrupt = BTreeSet::from_iter(reading.lost.iter().filter_map(Lost::block));
    if repairs::note_check(identity, &corrupt, &BTreeSet::new())? {
        heal(identity, Duration::ZERO);
    }
    let found = vec![None; reading.lost.len()];
    reading.answer.damage = damage(&reading, &found, &|_| String::new());
    Ok(reading.answer)
}

/// Checks the journal and some packs while a device is connected, which may have good copies: what
/// goes bad on a disk that nobody reads is found before the other copies are gone.
pub fn scrub(identity: &Arc<Identity>) {
    let is_due = is_journal_due(identity) || scrub::is_due(identity, clock::now_ms());
    if !is_due && !has_suspects(identity) {
        return;
    }
    let (tasks, identity) = (identity.tasks(), Arc::downgrade(identity));
    tasks.spawn(async move {
        // One at a time: many may be due when a host starts, and are over or gone meanwhile.
        let _turn = SCRUBS.acquire().await;
        let found = match scrub::finds_damage(&identity, clock::now_ms()).await {
            Ok(found) => found,
            Err(error) => {
                tracing::warn!(%error, "cannot check the packs");
                false
            }
        };
        let Some(identity) = identity.upgrade().filter(|it| !it.is_closed()) else { return };
        // A damaged tenant's journal is checked whenever a device connects.
        let checks_journal =
            is_journal_due(&identity) && !(identity.hosted && identity.is_damaged());
        if found {
            // New damage does not wait for the pause after an earlier check.
            drop(identity.checked.lock().await);
            heal_now(&identity, Duration::ZERO).await;
        } else if has_suspects(&identity) || checks_journal && journal_has_damage(&identity) {
            heal_now(&identity, LINK_PAUSE).await;
        }
    });
}

/// Whether a tenant that is not known to be damaged has packs whose repair has not finished.
fn has_suspects(identity: &Identity) -> bool {
    identity.hosted
        && !identity.is_damaged()
        && damaged_packs::suspect(identity, BTreeSet::new()).has_suspects()
}

/// Reads the journal, unless another check is running, and notes the time if it is intact.
#[tracing::instrument(level = "error", name = "repair", parent = &identity.handle.span, skip_all)]
fn journal_has_damage(identity: &Identity) -> bool {
    let Ok(_checking) = identity.checked.try_lock() else { return false };
    match read_segments(identity, None, &|_| false) {
        Ok(it)
            if it.gaps.is_empty()
                && it.lost.is_empty()
                && it.wrong.is_empty()
                && !identity.is_damaged() =>
        {
            tracing::info!(blocks = it.answer.blocks, "segments are intact");
            note_check(identity, clock::now_ms());
            false
        }
        _ => true,
    }
}

/// Whether the last check was long ago, or by a clock far ahead. What was never checked is new.
fn is_journal_due(identity: &Identity) -> bool {
    let now_ms = clock::now_ms();
    match identity.home.meta().map_or(Some(now_ms), |meta| meta.checked_ms) {
        Some(at) => now_ms.abs_diff(at) >= SCRUB_EVERY_MS,
        None => {
            note_check(identity, now_ms);
            false
        }
    }
}

/// Marks the store as damaged until a repair succeeds, also across restarts.
pub(super) fn note_damage(identity: &Identity) {
    identity.set_damaged(true);
    note_check(identity, NEVER_WHOLE_MS);
}

fn note_check(identity: &Identity, now_ms: u64) {
    if let Err(error) = identity.home.change_meta(|meta| meta.checked_ms = Some(now_ms)) {
        tracing::warn!(%error, "cannot save the time of the integrity check");
    }
}

/// Checks and repairs by itself: something that is damaged was read, or a device connected that may
/// have good copies. Not again within `pause` if that left damage.
pub fn heal(identity: &Arc<Identity>, pause: Duration) {
    let identity = Arc::clone(identity);
    identity.tasks().spawn(async move { heal_now(&identity, pause).await });
}

/// The same for a device that connected. If it is too early, it is done later: the device may stay
/// for days, and nothing else would have it asked. And once more, since what it sends unasked may
/// come just after a check.
pub fn heal_on_link(identity: &Arc<Identity>) {
    if identity.hosted {
        // Its repair reads only the packs that are known to be damaged.
        scrub(identity);
    }
    let (tasks, identity) = (identity.tasks(), Arc::downgrade(identity));
    let damaged = move || identity.upgrade().filter(|identity| identity.is_damaged());
    tasks.spawn(async move {
        for _ in 0..2 {
            let last = *damaged()?.checked.lock().await;
            let pause = last.map_or(LINK_WAIT, Checked::link_pause);
            if let Some(last) = last {
                tokio::time::sleep(pause.saturating_sub(last.ended.elapsed())).await;
            }
            heal_now(&*damaged()?, pause).await;
        }
        Some(())
    });
}

#[tracing::instrument(level = "error", name = "repair", parent = &identity.handle.span, skip_all)]
async fn heal_now(identity: &Identity, pause: Duration) {
    let Ok(mut checked) = identity.checked.try_lock() else { return };
    let pause = if identity.is_damaged() { pause } else { WHOLE_PAUSE };
    let mut is_due = checked.is_none_or(|last| last.ended.elapsed() >= pause);
    if !identity.hosted {
        if is_due {
            log_result(mend(identity, &mut checked, None).await);
        }
        return;
    }
    // A read may fail in another pack during the repair or the pause.
    let mut known = DamagedPacks::load(&identity.home);
    loop {
        let listed = damaged_packs::suspect(identity, BTreeSet::new());
        if !std::mem::take(&mut is_due) && !listed.has_more_than(&known) {
            return;
        }
        let selected = |pack| listed.contains(pack);
        log_result(Box::pin(mend_selected(identity, &mut checked, None, &selected)).await);
        known = listed;
    }
}

fn log_result(result: Result<VerifyAnswer, ApiError>) {
    match result {
        Ok(answer) => {
            let open = answer.damage.iter().filter(|one| !one.repaired).count();
            match answer.damage.len() {
                0 => tracing::info!(blocks = answer.blocks, "segments are intact"),
                damages => tracing::warn!(damages, open, "found corrupt segments"),
            }
        }
        Err(error) => tracing::warn!(%error, "cannot repair corrupt segments"),
    }
}

/// Checks everything and gets good copies of what is damaged. One at a time: `checked` is the
/// last one.
pub async fn mend(
    identity: &Identity,
    checked: &mut Option<Checked>,
    events: Option<&Events>,
) -> Result<VerifyAnswer, ApiError> {
    mend_selected(identity, checked, events, &|_| true).await
}

/// Like [`mend`], for the journal and the `selected` packs.
async fn mend_selected(
    identity: &Identity,
    checked: &mut Option<Checked>,
    events: Option<&Events>,
    selected: &(dyn Fn(u32) -> bool + Sync),
) -> Result<VerifyAnswer, ApiError> {
    let since = Instant::now();
    // A block without a reference may be in any pack, but a repeated search finds nothing new.
    let is_repeated = checked.is_some() && identity.is_damaged();
    let searched = |pack| !is_repeated || selected(pack);
    let (mut repaired, mut corrupt, mut asked) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    let mut answer = loop {
        let mut reading = read_selected(identity, events, selected).await?;
        if packs::recover(identity, reading.unreferenced(identity), &searched).await? {
            reading = read_selected(identity, events, selected).await?;
        }
        if reading.gaps.is_empty() && reading.lost.is_empty() {
            reading.answer.damage = reading.wrong;
            break reading.answer;
        }
        let blocks = Vec::from_iter(reading.lost.iter().filter_map(Lost::block));
        let rebuilt = Box::pin(repair_blocks(identity, blocks)).await?;
        let Others { away, is_anybody_here } = match reading.needs_others(&rebuilt) {
            true => wait_for_others(identity, events).await?,
            false => Others::default(),
        };
        if !reading.missing.is_empty() && is_anybody_here {
            wait_for_arrivals(identity).await?;
            reading = read_selected(identity, events, selected).await?;
        }
        asked = identity.connections().ready_devices();
        if asked.is_empty() && reading.has_unexplained_gap() {
            // It may have held the last changes, which only a saved index still has.
            let marked = block_in_place(|| identity.integrity.before_salvage());
            marked.map_err(|error| ApiError::from_error(Problem::DISK, &error))?;
        }
        let from = request_copies(identity, &reading, &rebuilt, events).await?;
        let facts = Facts::of(identity).await?;
        let found = damage(&reading, &from, &|device| facts.name(device));
        let is_stuck = from.iter().all(Option::is_none);
        if reading.lost.len() < LOST_MAX || is_stuck {
            let unrepaired = reading.lost.iter().zip(&from).filter(|(_, from)| from.is_none());
            corrupt.extend(unrepaired.filter_map(|(lost, _)| lost.block()));
            reading.answer.damage = found;
            if from.contains(&None) || !reading.missing.is_empty() {
                reading.answer.away = away;
            }
            break reading.answer;
        }
        repaired.extend(found.into_iter().filter(|one| one.repaired));
    };
    let reading_took = Duration::from_millis(answer.took_ms);
    answer.damage.splice(0..0, repaired);
    answer.took_ms = u64::try_from(since.elapsed().as_millis()).unwrap_or(u64::MAX);
    let is_damaged = answer.damage.iter().any(|one| !one.repaired);
    identity.set_damaged(is_damaged);
    if identity.hosted {
        Box::pin(damaged_packs::after_repair(identity, selected, &corrupt)).await?;
    }
    if !is_damaged && let Err(error) = block_in_place(|| identity.integrity.after_repair()) {
        tracing::warn!(%error, "cannot delete the saved indexes");
    }
    repairs::note_check(identity, &corrupt, &asked)?;
    *checked = Some(Checked { ended: Instant::now(), reading_took });
    note_check(identity, if is_damaged { NEVER_WHOLE_MS } else { clock::now_ms() });
    Ok(answer)
}

/// The devices that may have good copies.
#[derive(Default)]
struct Others {
    /// The names of those that could not be asked.
    away: Vec<String>,
    is_anybody_here: bool,
}

/// Gives the other devices a moment to be there.
async fn wait_for_others(identity: &Identity, events: Option<&Events>) -> Result<Others, ApiError> {
    let since = Instant::now();
    identity.wake.notify_one();
    identity.connections().settled().await;
    let mut changes = identity.connections().watch();
    loop {
        let facts = Facts::of(identity).await?;
        let here = identity.connections().ready_devices();
        let absent = || facts.others().filter(|one| !here.contains(&one.id));
        // One that counts as away may just have come back. It is about to say hello, or to dial
        // again: two that dial at once close each other's link.
        let was_just_heard = |device| {
            let ago = facts.heard_ms(device).map(|then| clock::now_ms().abs_diff(then));
            ago.is_some_and(|ago| Duration::from_millis(ago) < LINK_WAIT)
        };
        let names = |of: &mut dyn Iterator<Item = &Member>| {
            of.map(|one| one.name.clone()).collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>()
        };
        let away = names(&mut absent());
        let awaited = names(&mut absent().filter(|one| !one.dormant || was_just_heard(&one.id)));
        let patience = if awaited.is_empty() { DORMANT_WAIT } else { LINK_WAIT };
        if away.is_empty() || since.elapsed() > patience {
            return Ok(Others { away, is_anybody_here: !here.is_empty() });
        }
        let report = async {
            if let Some(events) = events.filter(|_| !awaited.is_empty()) {
                let _ = events.send(RepairEvent::Waiting { devices: awaited }).await;
            }
            identity.handle.ask.closed().await;
        };
        tokio::select! {
            () = report => {}
            () = changes.changed() => {}
            () = tokio::time::sleep_until((since + patience).into()) => {}
        }
    }
}

/// Lets those who are there send what this device lacks, also if a link is made anew meanwhile.
async fn wait_for_arrivals(identity: &Identity) -> Result<(), ApiError> {
    let (mut last, mut seen) = ((0, Instant::now()), Instant::now());
    loop {
        let status = identity.handle.look(|replica, _| replica.status()).await?;
        let here = status.ready_peers();
        let is_over = match here.map(|peer| peer.ahead).reduce(u64::saturating_add) {
            None => seen.elapsed() > LINK_WAIT,
            Some(ahead) => {
                seen = Instant::now();
                if ahead != last.0 {
                    last = (ahead, seen);
                }
                last.1.elapsed() > if ahead == 0 { ARRIVAL_WAIT } else { SILENCE_MAX }
            }
        };
        if is_over {
            return Ok(());
        }
        tokio::time::sleep(LOOK_PAUSE).await;
    }
}

/// Requests the lost parts that were not `rebuilt`. The replica skips a peer whose connection is
/// replaced, as happens when both sides dial at once, so the rest is then requested again.
async fn request_copies(
    identity: &Identity,
    reading: &Reading,
    rebuilt: &BTreeSet<Cid>,
    events: Option<&Events>,
) -> Result<Vec<Option<Source>>, ApiError> {
    let found_here = reading.lost.iter().map(|it| is_among(it, rebuilt).then_some(Source::Here));
    let mut from = Vec::from_iter(found_here);
    for retries_left in (0..=RECONNECT_RETRIES).rev() {
        let before = identity.connections().ids_if_all_ready();
        let open = Vec::from_iter((0..from.len()).filter(|at| from[*at].is_none()));
        let lost = open.iter().map(|at| reading.lost[*at].clone()).collect();
        let found = ask(identity, Repair { lost, gaps: reading.gaps_to_fill() }, events).await?;
        open.into_iter().zip(found).for_each(|(at, source)| from[at] = source);
        let was_stable = before.is_some() && before == identity.connections().ids_if_all_ready();
        if retries_left == 0 || was_stable || !from.contains(&None) {
            break;
        }
        wait_for_others(identity, events).await?;
    }
    Ok(from)
}

/// Has the replica get good copies; one who is asked and says nothing is not waited for.
async fn ask(
    identity: &Identity,
    repair: Repair,
    events: Option<&Events>,
) -> Result<Vec<Option<Source>>, ApiError> {
    let count = repair.lost.len();
    let mut answer = std::pin::pin!(identity.handle.repair(repair));
    let mut last = (None, Instant::now());
    loop {
        tokio::select! {
            outcome = &mut answer => return Ok(match outcome? {
                Outcome::Repaired { from } => from,
                _ => vec![None; count],
            }),
            () = tokio::time::sleep(LOOK_PAUSE) => {}
        }
        let status = identity.handle.look(|replica, _| replica.repairing()).await?;
        if status != last.0 {
            last = (status, Instant::now());
            if let Some((status, device)) = status.and_then(|one| Some((one, one.asking?))) {
                let device = Facts::of(identity).await?.name(&device);
                let (found, lost) = (status.found as u64, status.lost as u64);
                tell(events, RepairEvent::Asking { device, found, lost });
            }
        } else if identity.inflow.silence(last.1) > SILENCE_MAX {
            if status.is_none() {
                // The replica was opened anew meanwhile and knows of no repair.
                return Ok(vec![None; count]);
            }
            identity.handle.end_repair().await?;
            last.1 = Instant::now();
        }
    }
}

fn tell(events: Option<&Events>, event: RepairEvent) {
    // Whoever reads slowly is told less.
    let _ = events.map(|events| events.try_send(event));
}

/// Reads everything, and finds what is not whole.
pub async fn read(identity: &Identity, events: Option<&Events>) -> Result<Reading, ApiError> {
    read_selected(identity, events, &|_| true).await
}

async fn read_selected(
    identity: &Identity,
    events: Option<&Events>,
    selected: &(dyn Fn(u32) -> bool + Sync),
) -> Result<Reading, ApiError> {
    let mut reading = read_segments(identity, events, selected)?;
    let is_vouched_for =
        |gap: &Gap| reading.lost.iter().filter_map(Lost::spot).any(|spot| gap.held(spot));
    let gaps = reading.gaps.iter().map(|(gap, _)| *gap);
    let gaps: Vec<Gap> = gaps.filter(|gap| !is_vouched_for(gap)).collect();
    if !gaps.is_empty() {
        let Missing { gaps, mut blocks } = missing(identity, gaps, &reading.mended).await?;
        // Those of the checkpoint at which the journal begins are asked for already.
        let asked: BTreeSet<Option<Cid>> = reading.lost.iter().map(Lost::block).collect();
        blocks.retain(|block| !asked.contains(&block.block()));
        reading.lost.extend(blocks);
        reading.missing = gaps;
    }
    Ok(reading)
}

/// What is missing by damage of which the index knows nothing. That is rare, and has all segments
/// read once more.
async fn missing(
    identity: &Identity,
    gaps: Vec<Gap>,
    mended: &BTreeSet<Gap>,
) -> Result<Missing, ApiError> {
    let (store, mut traces) = (&identity.handle.store, Traces::default());
    let holes = block_in_place(|| {
        let found = &mut |place, cid, bytes: &[u8]| traces.found(place, &cid, bytes);
        let mut holes = Vec::new();
        for damage in store.visit_from(Mark::default(), found)?.1.damages {
            let gap = damage.gap();
            // A power cut leaves the index, and its hole behind what that knows.
            let is_recent = identity.had_index && identity.report.damages.contains(&damage);
            let was_judged = mended.iter().any(|before| gap.held(before.at));
            if (is_recent || was_judged) && store.is_hole(&damage)? {
                holes.push(gap);
            }
        }
        Ok::<_, std::io::Error>(holes)
    });
    let holes = holes.map_err(|error| ApiError::from_error(Problem::DISK, &error))?;
    let missing = identity
        .handle
        .look(move |replica, access| replica.missing(access, &traces, &gaps, &holes));
    missing.await?.map_err(|error| crate::api_error::replica(&error))
}

/// Whether the segments have corruption that no repair covers. It blocks its thread.
pub(super) fn has_journal_gaps(identity: &Identity) -> Result<bool, ApiError> {
    let scanned = super::integrity::has_journal_gaps(&identity.handle.store);
    scanned.map_err(|error| ApiError::from_error(Problem::DISK, &error))
}

/// Guards a backup, which would otherwise pass for complete.
///
/// # Errors
///
/// Fails if corruption hides documents, or the store cannot be read.
pub async fn refuse_hidden_documents(identity: &Identity) -> Result<(), ApiError> {
    if !identity.is_damaged() {
        return Ok(());
    }
    let reading = read(identity, None).await?;
    if reading.missing.is_empty() && !reading.lost.iter().any(Lost::is_unread) {
        return Ok(());
    }
    let message = "cannot back up: segments are corrupt, so documents would be missing";
    let hint = "rhizome log verify; to save the readable documents now: rhizome export FOLDER";
    Err(ApiError::new(Problem::DAMAGED, message).hint(hint))
}

/// Reads the index, then every segment and the `selected` packs.
fn read_segments(
    identity: &Identity,
    events: Option<&Events>,
    selected: &dyn Fn(u32) -> bool,
) -> Result<Reading, ApiError> {
    let since = Instant::now();
    let index = identity.handle.index();
    let total = folder_bytes(&identity.home.store_dir().join("segments"));
    block_in_place(|| {
        let unread = |error| crate::api_error::replica(&error);
        let mut inventory = Inventory::of(index).map_err(unread)?;
        let mut scan = Scan::default();
        let visited =
            identity.handle.store.visit_from(Mark::default(), &mut |place, cid, bytes| {
                inventory.found(place, &cid);
                scan.take(place, &cid, bytes);
                if scan.bytes - scan.told > TOLD_BYTES {
                    scan.told = scan.bytes;
                    tell(events, RepairEvent::Reading { bytes: scan.bytes, total });
                }
            });
        let unread = |error| ApiError::from_error(Problem::DISK, &error);
        let (_, report) = visited.map_err(unread)?;
        let Scan { mut answer, segments, wrong, mended, .. } = scan;
        let mut gaps = Vec::new();
        for damage in &report.damages {
            let gap = damage.gap();
            if !mended.contains(&gap) {
                gaps.push((gap, said_of(damage)));
            }
        }
        let unread = |error| crate::api_error::replica(&error);
        let mut lost = inventory.lost(index).map_err(unread)?;
        (answer.blocks, answer.bytes) = (report.sections, report.bytes);
        answer.segments = segments.len() as u64;
        lost.extend(packs::lost(identity, selected, &mut |_| {}, &mut |blocks, bytes| {
            (answer.blocks, answer.bytes) = (answer.blocks + blocks, answer.bytes + bytes);
            tell(events, RepairEvent::Reading { bytes: answer.bytes, total });
        })?);
        answer.mended = (report.damages.len() - gaps.len()) as u64;
        answer.took_ms = u64::try_from(since.elapsed().as_millis()).unwrap_or(u64::MAX);
        // Of the packs, a rebuild reads only the checkpoint at which the journal starts.
        let base = base_blocks(index).map_err(unread)?;
        let is_replayed = |one: &&Lost| {
            one.spot().is_none_or(|spot| spot.pack().is_none())
                || one.block().is_some_and(|cid| base.contains(&cid))
        };
        let needs_index = !lost.iter().filter(is_replayed).all(Lost::is_unread);
        let found: Vec<Gap> = gaps.iter().map(|(gap, _)| *gap).collect();
        let cut_off = inventory.cut_off(&lost, &found);
        Ok(Reading { answer, gaps, cut_off, mended, lost, missing: Vec::new(), needs_index, wrong })
    })
}

fn said_of(damage: &rhizome_store::Damage) -> String {
    match damage.kind {
        DamageKind::Missing => "segment is missing or truncated".to_owned(),
        _ => format!("{} bytes are corrupt", damage.bytes),
    }
}

/// What is gathered while segments are read.
#[derive(Default)]
struct Scan {
    answer: VerifyAnswer,
    segments: BTreeSet<u32>,
    wrong: Vec<Damage>,
    mended: BTreeSet<Gap>,
    bytes: u64,
    told: u64,
}

impl Scan {
    fn take(&mut self, place: BlockLocation, cid: &Cid, bytes: &[u8]) {
        self.segments.insert(place.segment);
        self.bytes += bytes.len() as u64;
        if cid.codec() == Codec::Raw {
            return;
        }
        let fault = match peek_kind(bytes) {
            Some("event") => {
                self.answer.events += 1;
                read_header(bytes).err().map(|error| format!("event: {error}"))
            }
            Some("run") => {
                self.answer.signatures += 1;
                let checked = RunSignature::read(bytes).and_then(|run| run.verify());
                checked.err().map(|error| format!("signature: {error}"))
            }
            Some("mend") => {
                self.mended.extend(Mend::read(bytes).into_iter().flat_map(|mend| mend.gaps));
                None
            }
            _ => None,
        };
        if let Some(what) = fault {
            self.wrong.push(damaged(place.into(), what));
        }
    }
}

fn damaged(at: Spot, what: String) -> Damage {
    let segment = at.pack().map_or_else(|| format!("{:08}.car", at.segment), pack_name);
    Damage { segment, offset: at.offset, what, ..Damage::default() }
}

/// What is damaged, and who had good copies of it: `from` goes with what was lost.
fn damage(
    reading: &Reading,
    from: &[Option<Source>],
    name: &dyn Fn(&DeviceId) -> String,
) -> Vec<Damage> {
    let both = || reading.lost.iter().zip(from);
    let report = |at: Spot, what: String, of: &mut dyn Iterator<Item = &Option<Source>>| {
        let mut damage = Damage { repaired: true, ..damaged(at, what) };
        let mut names = BTreeSet::new();
        for from in of {
            match from {
                None => damage.repaired = false,
                Some(Source::Here) => {}
                Some(Source::Peer(device)) => drop(names.insert(name(device))),
            }
        }
        damage.from = names.into_iter().collect();
        damage
    };
    let mut found = Vec::new();
    for (gap, what) in &reading.gaps {
        let inside = |lost: &Lost| lost.spot().is_some_and(|spot| gap.held(spot));
        let mut inside = both().filter(|(lost, _)| inside(lost)).map(|(_, from)| from);
        let damage = report(gap.at, what.clone(), &mut inside);
        let hides_changes = reading.missing.contains(gap);
        found.push(Damage { repaired: damage.repaired && !hides_changes, hides_changes, ..damage });
    }
    // What was cut off is followed by whole blocks, or by nothing: no bytes tell of it.
    let mut cut: BTreeMap<u32, Vec<(Spot, &Option<Source>)>> = BTreeMap::new();
    for (lost, from) in both().filter(|(lost, _)| !lost.is_unread()) {
        let spot = lost.spot().unwrap_or_default();
        if !reading.gaps.iter().any(|(gap, _)| gap.held(spot)) {
            cut.entry(spot.segment).or_default().push((spot, from));
        }
    }
    for lost in cut.into_values() {
        let first = lost.iter().map(|(spot, _)| *spot).min().unwrap_or_default();
        let what = match (first.pack(), lost.len()) {
            (Some(_), 1) => "1 block is corrupt or missing".to_owned(),
            (Some(_), count) => format!("{count} blocks are corrupt or missing"),
            (None, count) => format!("{count} blocks are missing from their recorded locations"),
        };
        found.push(report(first, what, &mut lost.iter().map(|(_, from)| *from)));
    }
    let unread: Vec<_> = both().filter(|(lost, _)| lost.is_unread()).collect();
    if !unread.is_empty() {
        let at = reading.gaps.first().map(|(gap, _)| gap.at).unwrap_or_default();
        let what = "the checkpoint that replaces pruned history is missing documents".to_owned();
        found.push(report(at, what, &mut unread.into_iter().map(|(_, from)| from)));
    }
    found.extend(reading.wrong.iter().cloned());
    found
}
