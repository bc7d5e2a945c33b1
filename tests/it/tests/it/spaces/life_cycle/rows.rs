//! The kinds of data: how to plant and read each one, and what each event does to it.

use super::super::{attempt, eventually, refused, run};
use super::{Event, Scene};
use crate::groupware;

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Row {
    Document,
    Attachment,
    /// A contact with a photo, a calendar and an event, written through CardDAV and CalDAV.
    Groupware,
    DeletedDocument,
    OwnedSpace,
    SpaceAttachment,
    WriteRules,
    LocalSpace,
    JoinedSpace,
    BoundDocument,
    Site,
    /// A link to a note, with its address.
    Link,
    /// The documents of a Fediverse account. `trunk/fediverse/posting/test` covers its host and its
    /// key.
    SocialPost,
    File,
    SpaceFile,
    /// A file that exceeds the cache and is in no synced directory, so that only the host has it.
    EvictedFile,
    /// An album and a caption from a Takeout, whose photo is in the folder of [`Row::File`].
    Album,
    /// The same in a space, with the photo in the folder of [`Row::SpaceFile`].
    SpaceAlbum,
    /// The record that shares the folder of [`Row::File`] with a space.
    Share,
}

pub const ROWS: [Row; 19] = [
    Row::Document,
    Row::Attachment,
    Row::Groupware,
    Row::DeletedDocument,
    Row::OwnedSpace,
    Row::SpaceAttachment,
    Row::WriteRules,
    Row::LocalSpace,
    Row::JoinedSpace,
    Row::BoundDocument,
    Row::Site,
    Row::Link,
    Row::SocialPost,
    Row::File,
    Row::SpaceFile,
    Row::Album,
    Row::SpaceAlbum,
    Row::Share,
    Row::EvictedFile,
];

#[derive(Clone, Copy, Eq, PartialEq)]
pub enum Outcome {
    /// It can be read afterwards.
    Survives,
    /// A command named its holding as not covered.
    Reported,
    /// The copy holds only current documents, and must not revive a deleted one.
    StaysDeleted,
    /// The export's README states that it lacks them, like the members that they refer to.
    NotExported,
}

const SOCIAL: &str = "--app org.rhizome.social";
const PICTURE: [u8; 5_000] = [7; 5_000];
const SCAN: [u8; 5_000] = [8; 5_000];

impl Row {
    /// The kind and name of its holding.
    pub fn holding(self) -> (&'static str, &'static str) {
        match self {
            Self::Document | Self::Attachment | Self::Groupware | Self::DeletedDocument => {
                ("identity", "Ana")
            }
            Self::OwnedSpace | Self::WriteRules | Self::SpaceAttachment | Self::SpaceAlbum => {
                ("space", "Trip")
            }
            Self::LocalSpace => ("space", "Diary"),
            Self::JoinedSpace => ("space", "Club"),
            Self::BoundDocument => ("space", "Family"),
            Self::Site => ("site", "blog"),
            Self::Link => ("link", "Links"),
            Self::SocialPost => ("social", "(unpublished)"),
            Self::File => ("folder", "Papers"),
            Self::SpaceFile => ("folder", "Trip/Photos"),
            Self::EvictedFile => ("folder", "Archive"),
            Self::Share => ("folder", "Trip/Papers"),
            Self::Album => ("photos", "Albums"),
        }
    }

    /// A cell of the table. Data survives every event that is not listed for it.
    pub fn outcome(self, event: Event) -> Outcome {
        use Event::{
            BackupRestore, ExportImport, HostLost, KitRestore, LocalCopyMissing, PinRestore,
        };
        match (self, event) {
            (Self::DeletedDocument, BackupRestore | PinRestore | ExportImport) => {
                Outcome::StaysDeleted
            }
            (Self::LocalSpace, KitRestore | LocalCopyMissing)
            | (Self::JoinedSpace, BackupRestore | PinRestore)
            | (Self::EvictedFile, HostLost)
            | (Self::Link, ExportImport | HostLost)
            | (Self::Site, BackupRestore | PinRestore | ExportImport | HostLost) => {
                Outcome::Reported
            }
            (Self::WriteRules | Self::Share, ExportImport) => Outcome::NotExported,
            _ => Outcome::Survives,
        }
    }

    pub fn plant(self, scene: &Scene) {
        let name = self.holding().1;
        let import = |flags| {
            let vault =
                folder(scene, "vault", &[("map.md", b"![](map.png)"), ("map.png", &PICTURE)]);
            format!("import markdown {vault}{flags}")
        };
        let join = || {
            run(&scene.ben, &format!("space create {name} --local"));
            join_command(scene, name)
        };
        let sync = |name, flags| {
            let dir = folder(scene, name, &[("scan.png", &SCAN)]);
            format!("folder add {dir}{flags}\nfolder wait {name}")
        };
        let write = format!("data set plans/1 v=new --space {name}");
        let script = match self {
            Self::Document => "data set plans/1 v=new".to_owned(),
            Self::Attachment => import(""),
            Self::Groupware => return groupware::plant(&scene.ana),
            Self::DeletedDocument => "data set gone/1 v=new\ndata delete gone/1".to_owned(),
            Self::OwnedSpace => format!("space create {name}\n{write}"),
            Self::WriteRules => super::super::rules::set_command(&scene.world),
            Self::SpaceAttachment => import(" --space Trip"),
            Self::LocalSpace => format!("space create {name} --local\n{write}"),
            Self::JoinedSpace => format!("{}\n{write}", join()),
            Self::BoundDocument => format!(
                "{}\ndata set mine/1 v=old\nspace bind {name} mine\ndata set mine/1 v=new",
                join()
            ),
            Self::Site => {
                let site = folder(scene, name, &[("index.html", b"<p>Hello")]);
                format!("site publish {site}")
            }
            Self::Link => "data set menus/1 title=Menu\nlink create --note menus/1".to_owned(),
            Self::SocialPost => format!(
                "data set profile/me locked=true {SOCIAL}\ndata set posts/1 text=Hi v=new {SOCIAL}"
            ),
            Self::Share => "space share Trip Papers".to_owned(),
            Self::File => sync("Papers", ""),
            Self::Album => takeout(scene, "Papers", ""),
            Self::SpaceAlbum => takeout(scene, "Photos", " --space Trip"),
            Self::SpaceFile => sync("Photos", " --space Trip"),
            Self::EvictedFile => {
                let dir = folder(scene, name, &[("film", &film())]);
                format!("folder add {dir}\nfolder wait {name}\nfolder remove {name}")
            }
        };
        script.lines().for_each(|line| drop(run(&scene.ana, line)));
    }

    pub fn read(self, scene: &Scene) -> Result<(), String> {
        let command = |line: &str| attempt(&scene.ana, line).map_err(|error| error.to_string());
        let document = |path: &str| {
            let found = command(&format!("data get {path}"))?;
            (found["document"]["fields"]["v"] == "new").then_some(()).ok_or(found.to_string())
        };
        let attachment = |flags: &str| {
            let to = tempfile::tempdir_in(scene.world.dir()).unwrap();
            let saved = command(&format!("data files notes --to {}{flags}", to.path().display()))?;
            let files = crate::support::folder::files(to.path());
            files.values().any(|bytes| *bytes == PICTURE).then_some(()).ok_or(saved.to_string())
        };
        // From the pod, not from the synced directory.
        let file = |folder: &str, contents: &[u8]| {
            let to = tempfile::tempdir_in(scene.world.dir()).unwrap();
            let saved =
                command(&format!("folder restore {folder} --at 0s --to {}", to.path().display()))?;
            let files = crate::support::folder::files(to.path());
            files.values().any(|bytes| bytes == contents).then_some(()).ok_or(saved.to_string())
        };
        let album = |flags: &str| {
            for (collection, text) in [("albums", "1970/01/a.jpg"), ("details", "Tea")] {
                let found = command(&format!("data query photo-{collection}{flags}"))?.to_string();
                found.contains(text).then_some(()).ok_or(found)?;
            }
            Ok::<(), String>(())
        };
        match self {
            Self::File => file("Papers", &SCAN),
            Self::Album => album("").and_then(|()| file("Papers", b"photo")),
            Self::SpaceAlbum => {
                album(" --space Trip").and_then(|()| file("Photos --space Trip", b"photo"))
            }
            Self::EvictedFile => file("Archive", &film()),
            Self::SpaceFile => file("Photos --space Trip", &SCAN),
            Self::Document => document("plans/1"),
            Self::Attachment => attachment(""),
            Self::Groupware => groupware::read_planted(&scene.ana),
            Self::DeletedDocument => {
                command("data undelete gone --since 1h").and_then(|_| document("gone/1"))
            }
            Self::WriteRules => {
                let rules = command("space rules Trip")?;
                rules["rules"].get("posts").ok_or(rules.to_string())?;
                let denial = command("data set posts/1 uid=forged --space Trip").unwrap_err();
                denial.contains("RZ-0504").then_some(()).ok_or(denial)
            }
            Self::SpaceAttachment => attachment(" --space Trip"),
            Self::OwnedSpace | Self::LocalSpace | Self::JoinedSpace => {
                document(&format!("plans/1 --space {}", self.holding().1))
            }
            Self::SocialPost => document(&format!("posts/1 {SOCIAL}")),
            Self::BoundDocument => document("mine/1"),
            // After a restore without the host, its state is unknown, and the command exits with 9.
            Self::Link => {
                let listed = super::events::transcript(&scene.ana, "link list").1;
                let is_kept = listed.contains("active") || listed.contains("unknown");
                (is_kept && listed.contains("Menu") && listed.contains('#'))
                    .then_some(())
                    .ok_or(listed)
            }
            // It is stalled while the space is only a backup, and the command then exits with 9.
            Self::Share => {
                let listed = super::events::transcript(&scene.ana, "space shares").1;
                (listed.contains("Papers") && !listed.contains("ended")).then_some(()).ok_or(listed)
            }
            // Fails unless the host has a published version.
            Self::Site => command("site history blog").map(drop),
        }
    }

    /// The arguments that name a new document in its holding, for one row of each replica.
    pub fn new_document(self) -> Option<String> {
        match self {
            Self::Document => Some("later/1".to_owned()),
            Self::OwnedSpace | Self::LocalSpace | Self::JoinedSpace => {
                Some(format!("later/1 --space {}", self.holding().1))
            }
            Self::BoundDocument => Some("mine/later".to_owned()),
            Self::Attachment
            | Self::Groupware
            | Self::DeletedDocument
            | Self::SpaceAttachment
            | Self::WriteRules
            | Self::Site
            | Self::Link
            | Self::SocialPost
            | Self::File
            | Self::Album
            | Self::SpaceAlbum
            | Self::Share
            | Self::EvictedFile
            | Self::SpaceFile => None,
        }
    }
}

/// The commands that import an album into a synced folder.
fn takeout(scene: &Scene, name: &str, flags: &str) -> String {
    let sidecar = br#"{"description":"Tea","photoTakenTime":{"timestamp":"1"}}"#;
    let files: [(&str, &[u8]); 2] = [("a.jpg", b"photo"), ("a.jpg.json", sidecar)];
    folder(scene, "Takeout/Google Photos/Trip", &files);
    let takeout = scene.path("Takeout");
    format!("import takeout {takeout} --photos-folder {name}{flags}\nfolder wait {name}")
}

fn film() -> Vec<u8> {
    crate::folders::cache::noise(1, 200_000)
}

/// Waits until the space has the files of [`Row::Share`].
pub async fn await_share(scene: &Scene) {
    eventually(&scene.ana, "space shares", |it| it["shares"][0]["state"] == "active").await;
}

/// Waits until the cache has dropped [`Row::EvictedFile`].
pub async fn evict(scene: &Scene) {
    eventually(&scene.ana, "folder cache 100kB", |it| it["cached_bytes"].as_u64() < Some(100_000))
        .await;
}

pub fn assert_deleted(scene: &Scene) {
    refused(&scene.ana, "data get gone/1", 5, "gone/1");
}

/// The command that joins one of Ben's spaces.
pub fn join_command(scene: &Scene, space: &str) -> String {
    let invite = run(&scene.ben, &format!("space invite {space}"));
    format!("space join {}", invite["link"].as_str().unwrap())
}

fn folder(scene: &Scene, name: &str, files: &[(&str, &[u8])]) -> String {
    let folder = scene.path(name);
    std::fs::create_dir_all(&folder).unwrap();
    for (file, bytes) in files {
        std::fs::write(format!("{folder}/{file}"), bytes).unwrap();
    }
    folder
}
