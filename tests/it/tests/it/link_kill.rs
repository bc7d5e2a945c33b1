//! Linking is killed at every step that is on a disk, on either side: it ends linked or clean.
//!
//! A step is whatever changes in the folder of a pod: a note of the linking machine begun, written
//! or removed, a key file, a control record in the segments. A thread looks all the time and kills
//! the process as soon as there were so many.

use crate::support::folder::outline;
use crate::support::{
    Dice, Node, PATIENCE, World, agree, begin_join, is_long, lone_laptop, show_code, until,
};
use rhizome_api::data::SetRequest;
use rhizome_api::device::{JoinEvent, LinkConfirmRequest, LinkEvent};
use rhizome_api::{DataSet, DeviceKind, DeviceLinkCancel, DeviceLinkConfirm, Empty};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

/// When the people give up on a linking that was interrupted.
const GIVE_UP: Duration = Duration::from_secs(3);

/// What the people have seen on the two screens.
#[derive(Clone, Default)]
struct Screens {
    digits: Arc<Mutex<Option<String>>>,
}

impl Screens {
    fn digits(&self) -> Option<String> {
        self.digits.lock().unwrap().clone()
    }
}

/// How a linking ended.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum End {
    Linked,
    Clean,
}

/// Two people link a device; each step may fail, since processes die.
async fn people(laptop: &Node, phone: &Node, screens: &Screens) -> Option<()> {
    let (mut shown, code) = show_code(laptop).await.ok()?;
    let mut joining = begin_join(phone, code, DeviceKind::Phone).await.ok()?;
    let digits = loop {
        if let JoinEvent::Digits { digits } = joining.event().await.ok()? {
            break digits;
        }
    };
    *screens.digits.lock().unwrap() = Some(digits.clone());
    let session = loop {
        if let LinkEvent::Asking { session, .. } = shown.event().await.ok()? {
            break session;
        }
    };
    let confirm = LinkConfirmRequest { session, digits };
    laptop.client.ask::<DeviceLinkConfirm>(&confirm).await.ok()?;
    joining.finish(|_| {}).await.ok()?;
    shown.finish(|_| {}).await.ok()?;
    Some(())
}

/// Which side dies.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Side {
    Laptop,
    Phone,
}

/// When it dies.
#[derive(Clone, Copy, Debug)]
enum Moment {
    /// A while after people began.
    After(Duration),
    /// As soon as there were so many steps.
    Step(usize),
}

/// Looks for steps in the folder of a pod, on a thread of its own.
struct Steps {
    dir: PathBuf,
    /// Identities in which somebody writes all the time: that is no step.
    busy: Vec<PathBuf>,
    seen: BTreeMap<PathBuf, (u64, u64, i64)>,
    count: usize,
}

impl Steps {
    fn of(node: &Node) -> Self {
        let earlier = std::fs::read_dir(node.dir.join("identities")).into_iter().flatten();
        let earlier = earlier.map(|home| home.unwrap().path().join("store"));
        let busy = earlier.filter(|_| node.name != "laptop").collect();
        let mut steps = Self { dir: node.dir.clone(), busy, seen: BTreeMap::new(), count: 0 };
        steps.seen = steps.look();
        steps
    }

    fn look(&self) -> BTreeMap<PathBuf, (u64, u64, i64)> {
        let mut seen = outline(&self.dir);
        seen.retain(|path, _| !self.busy.iter().any(|busy| path.starts_with(busy)));
        seen
    }

    /// Counts until there are `end` of them, or until people are done; says whether there were.
    fn reach(&mut self, end: usize, done: &AtomicBool) -> bool {
        while self.count < end {
            let is_last = done.load(Ordering::SeqCst);
            let seen = self.look();
            self.count += usize::from(seen != self.seen);
            self.seen = seen;
            if is_last && self.count < end {
                return false;
            }
        }
        true
    }
}

/// How many steps each side takes when nobody dies.
async fn steps_of(laptop: &Node, phone: &Node) -> BTreeMap<Side, usize> {
    let done = Arc::new(AtomicBool::new(false));
    let counting = [(Side::Laptop, laptop), (Side::Phone, phone)].map(|(side, node)| {
        let (mut steps, done) = (Steps::of(node), Arc::clone(&done));
        tokio::task::spawn_blocking(move || {
            steps.reach(usize::MAX, &done);
            (side, steps.count)
        })
    });
    people(laptop, phone, &Screens::default()).await.expect("it works undisturbed");
    done.store(true, Ordering::SeqCst);
    let mut counts = BTreeMap::new();
    for counting in counting {
        counts.extend([counting.await.unwrap()]);
    }
    counts
}

/// Somebody who writes on a pod all the time, whatever happens to it.
struct Writer {
    stop: Arc<AtomicBool>,
    written: JoinHandle<Vec<String>>,
}

impl Writer {
    fn on(node: &Node) -> Self {
        let (stop, name) = (Arc::new(AtomicBool::new(false)), node.name.clone());
        let (client, stopped) = (node.client.clone(), Arc::clone(&stop));
        let written = tokio::spawn(async move {
            let mut written = Vec::new();
            for n in 0.. {
                if stopped.load(Ordering::SeqCst) {
                    break;
                }
                let (path, fields) = (format!("notes/{name}-{n}"), json!({ "n": n }));
                let request = SetRequest { path, fields, ..SetRequest::default() };
                if client.ask::<DataSet>(&request).await.is_ok() {
                    written.push(request.path);
                }
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            written
        });
        Self { stop, written }
    }

    /// The documents that were acknowledged.
    async fn stop(self) -> Vec<String> {
        self.stop.store(true, Ordering::SeqCst);
        self.written.await.unwrap()
    }
}

/// Kills one side at a moment, starts it again, and lets people end what they began. Says whether
/// it came to that.
async fn trial(laptop: &mut Node, phone: &mut Node, side: Side, moment: Moment) -> (End, bool) {
    let screens = Screens::default();
    let earlier = phone.status().await.identity.map(|identity| identity.id);
    let is_killed = {
        let linking = people(laptop, phone, &screens);
        let victim = if side == Side::Laptop { &*laptop } else { &*phone };
        match moment {
            Moment::After(after) => {
                // Wherever it is by then, the people are interrupted along with it.
                let _ = tokio::time::timeout(after, linking).await;
                victim.killer()();
                true
            }
            Moment::Step(step) => killed_at(victim, step, linking).await,
        }
    };
    let victim = if side == Side::Laptop { &mut *laptop } else { &mut *phone };
    if is_killed {
        victim.start().await;
    }
    let what = format!("linking ends, the {side:?} died ({is_killed}) at {moment:?}");
    (end(laptop, phone, earlier.as_deref(), &screens, &what).await, is_killed)
}

/// Kills a pod after so many steps of linking, unless people are done before.
async fn killed_at(victim: &Node, step: usize, linking: impl Future<Output = Option<()>>) -> bool {
    let done = Arc::new(AtomicBool::new(false));
    let (killer, mut steps, is_done) = (victim.killer(), Steps::of(victim), Arc::clone(&done));
    let mut killing = tokio::task::spawn_blocking(move || {
        let reached = steps.reach(step, &is_done);
        if reached {
            killer();
        }
        reached
    });
    tokio::select! {
        killed = &mut killing => killed.unwrap(),
        linked = linking => {
            done.store(true, Ordering::SeqCst);
            let killed = killing.await.unwrap();
            assert!(killed || linked.is_some(), "people were interrupted and nobody died");
            killed
        }
    }
}

/// Lets people end what they began, one way or the other.
async fn end(
    laptop: &Node,
    phone: &Node,
    earlier: Option<&str>,
    screens: &Screens,
    what: &str,
) -> End {
    let since = Instant::now();
    let mut gave_up = false;
    loop {
        match state(laptop, phone, earlier).await {
            Ok(end) => return end,
            Err(why) => assert!(since.elapsed() < 2 * PATIENCE, "{what}: {why}"),
        }
        if let Some(digits) = screens.digits() {
            let confirm = LinkConfirmRequest { session: String::new(), digits };
            // There may be nothing to confirm (yet, or any more).
            let _ = laptop.client.ask::<DeviceLinkConfirm>(&confirm).await;
        }
        if since.elapsed() > GIVE_UP && !gave_up {
            gave_up = true;
            laptop.ask::<DeviceLinkCancel>(&Empty {}).await;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Linked: both know each other. Clean: neither knows of anything but what was there earlier.
/// Nothing else is an end.
async fn state(laptop: &Node, phone: &Node, earlier: Option<&str>) -> Result<End, String> {
    let ours = laptop.status().await.identity.expect("the laptop has one").id;
    let theirs = phone.status().await.identity.map(|identity| identity.id);
    let listed = laptop.devices().await.iter().any(|device| device.name == phone.name);
    let joining = phone.dir.join("joining").exists();
    let admitting = std::fs::read_dir(laptop.dir.join("identities")).unwrap().flatten();
    let admitting = admitting.map(|one| one.path().join("linking")).any(|note| note.exists());
    match (&theirs, listed, joining, admitting) {
        (Some(theirs), true, false, false) if *theirs == ours => Ok(End::Linked),
        (theirs, false, false, false) if theirs.as_deref() == earlier => Ok(End::Clean),
        _ => Err(format!("{theirs:?}, listed {listed}, joining {joining}, admitting {admitting}")),
    }
}

/// The steps of linking a phone that is empty, or has earlier data.
async fn counted(world: &World, laptop: &Node, has_earlier: bool) -> BTreeMap<Side, usize> {
    let mut phone = world.node(if has_earlier { "used-phone" } else { "new-phone" }).await;
    phone.start().await;
    if has_earlier {
        phone.create("Earlier", DeviceKind::Phone).await;
        phone.set("notes/earlier", json!({})).await;
    }
    let steps = steps_of(laptop, &phone).await;
    phone.stop().await;
    assert!(steps.values().all(|count| *count > 5), "hardly anything is on a disk: {steps:?}");
    steps
}

/// Whether the phone has earlier data, who dies, and when. Undisturbed it takes the `whole` time.
fn moments(steps: &[BTreeMap<Side, usize>; 2], whole: Duration) -> Vec<(bool, Side, Moment)> {
    let mut moments = Vec::new();
    for (has_earlier, steps) in [false, true].into_iter().zip(steps) {
        for (side, count) in steps {
            // Daily, some of them; with patience, each of them and a few that may come on top.
            let every = if is_long() { 1 } else { count / 3 };
            let steps = (1 + usize::from(has_earlier) * (every / 2)..=count + 4).step_by(every);
            moments.extend(steps.map(|step| (has_earlier, *side, Moment::Step(step))));
        }
    }
    let mut dice = Dice::new("linking");
    for n in 0..if is_long() { 60 } else { 4 } {
        let side = if dice.one_in(2) { Side::Laptop } else { Side::Phone };
        let after = whole.mul_f64(dice.below(1200) as f64 / 1000.0);
        moments.push((n % 2 == 1, side, Moment::After(after)));
    }
    moments
}

/// Linkings with one laptop: each makes the next one slower, for the identity grows.
const LINKINGS_OF_A_LAPTOP: usize = 24;

async fn laptop_with_a_note(world: &World) -> Node {
    let laptop = lone_laptop(world).await;
    laptop.set("notes/one", json!({ "text": "there before" })).await;
    laptop
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn linking_that_is_killed_at_any_step_ends_linked_or_clean() {
    let world = World::new();
    let mut laptop = laptop_with_a_note(&world).await;
    let since = Instant::now();
    let steps = [counted(&world, &laptop, false).await, counted(&world, &laptop, true).await];
    let whole = since.elapsed() / 2;
    laptop.stop().await;
    let moments = moments(&steps, whole);
    let (mut linked, mut kills) = (0, 0);
    for some in moments.chunks(LINKINGS_OF_A_LAPTOP) {
        let more = linkings(some).await;
        (linked, kills) = (linked + more.0, kills + more.1);
    }
    let all = moments.len();
    println!("{all} linkings of {steps:?} steps and {whole:?}, {kills} killed, {linked} linked");
    assert!(kills > all / 2, "hardly any linking was killed: {kills}");
}

/// Links a phone for each moment; says how many of them are linked, and how often somebody died.
async fn linkings(moments: &[(bool, Side, Moment)]) -> (usize, usize) {
    let world = World::new();
    let mut laptop = laptop_with_a_note(&world).await;
    let (mut linked, mut kills) = (0, 0);
    for (n, (has_earlier, side, moment)) in moments.iter().enumerate() {
        let mut phone = world.node(&format!("phone-{n}")).await;
        phone.start().await;
        let mut writer = None;
        if *has_earlier {
            phone.create("Earlier", DeviceKind::Phone).await;
            writer = Some(Writer::on(&phone));
        }
        let (end, is_killed) = trial(&mut laptop, &mut phone, *side, *moment).await;
        assert!(is_killed || end == End::Linked, "nobody died at {moment:?}, and it ends {end:?}");
        kills += usize::from(is_killed);
        let written = match writer {
            Some(writer) => writer.stop().await,
            None => Vec::new(),
        };
        for path in &written {
            phone.hears(path).await;
        }
        if end == End::Linked {
            phone.hears("notes/one").await;
            for path in &written {
                laptop.hears(path).await;
            }
            agree(&[&laptop, &phone]).await;
        }
        linked += usize::from(end == End::Linked);
        phone.stop().await;
    }
    let known = || async {
        let devices = laptop.devices().await.len();
        if devices == 1 + linked { Ok(()) } else { Err(format!("{devices} devices")) }
    };
    until("the laptop knows those that linked and no other", PATIENCE, known).await;
    (linked, kills)
}
