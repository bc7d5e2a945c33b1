//! Every kind of user data against every event in the life of a pod.
//!
//! `rows.rs` plants and reads each kind, and states what each event does to it. `events.rs`
//! performs the events. Afterwards a new write must be confirmed, if necessary by the step that
//! `status` names.

mod events;
mod rows;

use super::{attempt, empty, person, run};
use crate::support::{Node, PATIENCE, World, add_peer, is_long, until};
use events::Event;
use rhizome_api::DeviceKind;
use rhizome_pod::Pod;
use rows::{Outcome, ROWS, Row};
use std::collections::BTreeSet;

/// Ana with her cloud peer, and Ben, whose laptop is the voter of the spaces that she joined.
struct Scene {
    ana: Node,
    cloud: Node,
    ben: Node,
    world: World,
}

impl Scene {
    async fn planted() -> Self {
        let world = World::new();
        let mut cloud = world.host("cloud").await;
        // Links need a web address.
        std::fs::create_dir_all(&cloud.dir).unwrap();
        std::fs::write(cloud.dir.join("config.toml"), "[pod]\nbrowsers = '127.0.0.1:0'").unwrap();
        let (ana, ben, ()) =
            tokio::join!(empty(&world, "laptop"), person(&world, "Ben"), cloud.start());
        ana.create("Ana", DeviceKind::Laptop).await;
        add_peer(&ana, &cloud).await;
        let scene = Self { ana, cloud, ben, world };
        std::fs::write(
            scene.path("words"),
            run(&scene.ana, "recovery kit")["words"].as_str().unwrap(),
        )
        .unwrap();
        ROWS.iter().for_each(|row| row.plant(&scene));
        rows::await_share(&scene).await;
        scene.ana.ordered_by(&["cloud"]).await;
        run(&scene.ana, "data settle");
        rows::evict(&scene).await;
        let archive = run(&scene.ana, "folder status Archive");
        assert_eq!(archive["folders"][0]["remote"]["files_with_one_copy"], 1, "{archive}");
        let listed = scene.ana.status().await.holdings;
        let listed: BTreeSet<_> = listed.iter().map(|it| (&*it.kind, &*it.name)).collect();
        assert_eq!(listed, ROWS.iter().map(|row| row.holding()).collect());
        scene
    }

    fn path(&self, name: &str) -> String {
        self.world.dir().join(name).display().to_string()
    }

    /// Performs the event, checks its column, and returns the rows that survived.
    async fn undergo(&mut self, event: Event, mut rows: Vec<Row>) -> Vec<Row> {
        let report = event.perform(self).await;
        for row in &rows {
            let cell = format!("{row:?} after {event:?}");
            match row.outcome(event) {
                Outcome::Survives => until(&cell, PATIENCE, async || row.read(self)).await,
                Outcome::Reported => assert!(report.contains(row.holding().1), "{cell}: {report}"),
                Outcome::NotExported => {
                    let readme = std::fs::read_to_string(self.path("out/README.md")).unwrap();
                    let named = if *row == Row::Share { "share them again" } else { "write rules" };
                    assert!(readme.contains(named), "{cell}: {readme}");
                }
                Outcome::StaysDeleted => rows::assert_deleted(self),
            }
        }
        if event.stops_ben() {
            self.ben.start().await;
        }
        rows.retain(|row| row.outcome(event) == Outcome::Survives);
        for row in &rows {
            self.confirm_write(*row).await;
        }
        rows
    }

    /// Writes to the row's holding, and runs at most one suggested step to have that confirmed.
    async fn confirm_write(&self, row: Row) {
        let Some(target) = row.new_document() else { return };
        let write = format!("data set {target} n=1 --wait committed --timeout 2s");
        let (started, mut taken) = (std::time::Instant::now(), None);
        while let Err(error) = attempt(&self.ana, &write) {
            let status = self.ana.status().await;
            let context = format!(
                "{row:?} after step {taken:?}: {error}: {:?} {:?}",
                status.state, status.warnings
            );
            assert!(started.elapsed() < PATIENCE, "{context}");
            let action = match row.holding() {
                ("identity", _) => status.state.action.filter(|_| status.state.reason.is_some()),
                (_, name) => status
                    .warnings
                    .into_iter()
                    .find(|it| it.detail.starts_with(name))
                    .and_then(|it| it.action),
            };
            let step = action.and_then(|action| Some(action.rsplit_once("rhizome ")?.1.to_owned()));
            if taken.is_none() {
                taken =
                    step.filter(|step| !step.contains("list") && attempt(&self.ana, step).is_ok());
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_registered_kind_has_a_row() {
    let world = World::new();
    let pod = Pod::start(world.node("laptop").await.options()).await.unwrap();
    let tested: BTreeSet<_> = ROWS.iter().map(|row| row.holding().0).collect();
    assert_eq!(BTreeSet::from_iter(pod.holding_kinds()), tested);
    pod.stop().await;
}

/// Checks one column. The long variant repeats it after each event that keeps the laptop and
/// changes what is stored.
async fn check(event: Event) {
    Scene::planted().await.undergo(event, ROWS.to_vec()).await;
    let earlier = [Event::HostLost, Event::HostRolledBack, Event::Prune];
    for first in earlier.into_iter().filter(|first| is_long() && *first != event) {
        let (mut scene, mut rows) = (Scene::planted().await, ROWS.to_vec());
        if first == Event::HostLost {
            // A lost file would make every later backup and export incomplete.
            let is_fetched = |it: &serde_json::Value| it["folders"][0]["remote"].is_null();
            run(&scene.ana, "folder cache all");
            super::eventually(&scene.ana, "folder status Archive", is_fetched).await;
            rows.retain(|row| *row != Row::EvictedFile);
        }
        let mut rows = scene.undergo(first, rows).await;
        rows::evict(&scene).await;
        // Reading it has restored it.
        rows.retain(|row| *row != Row::DeletedDocument);
        scene.undergo(event, rows).await;
    }
}

macro_rules! columns {
    ($($name:ident: $event:ident,)*) => {$(
        #[tokio::test(flavor = "multi_thread")]
        async fn $name() {
            check(Event::$event).await;
        }
    )*};
}

columns! {
    a_backup_restores_or_names_every_kind: BackupRestore,
    a_pin_restores_or_names_every_kind: PinRestore,
    the_kit_restores_or_names_every_kind: KitRestore,
    an_export_holds_or_names_every_kind: ExportImport,
    every_kind_survives_a_lost_device: DeviceLost,
    every_kind_survives_a_lost_host_or_is_named: HostLost,
    every_kind_survives_a_host_rollback: HostRolledBack,
    a_missing_local_copy_is_fetched_or_named: LocalCopyMissing,
    every_kind_survives_pruning: Prune,
    leaving_drops_nothing_without_confirmation: Leave,
}
