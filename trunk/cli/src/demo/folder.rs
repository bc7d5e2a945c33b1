//! A folder syncs between laptop and phone, and edits that both make offline are merged.

use super::figures::{Folder, ms};
use super::places::{LOOK_EVERY, Place, agree};
use super::{Stage, unusable};
use rhizome_api::folder::{AddRequest, FolderRequest, WaitRequest};
use rhizome_api::{ApiError, FolderAdd, FolderRemove, FolderWait, Problem};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const NAME: &str = "Documents";
const FILE: &str = "packing.txt";
const TEXT: &str = "passport\ntickets\ncharger\nsocks\nbook\n";
const LAPTOP_EDIT: (&str, &str) = ("passport", "passport and visa");
const PHONE_EDIT: (&str, &str) = ("book", "two books");
const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(60);

/// Runs the chapter.
pub(super) async fn show(stage: &mut Stage<'_>) -> Result<(), ApiError> {
    stage.story.chapter("A synced folder");
    let on_laptop = add(&stage.laptop, &stage.root).await?;
    agree(&stage.laptop, &stage.phone).await?;
    let on_phone = add(&stage.phone, &stage.root).await?;
    stage.story.fact(&format!("laptop and phone each sync a directory as the folder {NAME}"));

    let since = Instant::now();
    write(&on_laptop, TEXT)?;
    receives(&on_phone, TEXT).await?;
    let arrived = since.elapsed();
    stage.story.found(&format!("{FILE}, saved on the laptop, is on the phone's disk"), arrived);
    stage.story.note("a file is read after a second without changes, in case it is half written");

    let places = [&stage.laptop, &stage.phone, &stage.cloud];
    places.iter().for_each(|place| place.cable().cut());
    write(&on_laptop, &edited(TEXT, LAPTOP_EDIT))?;
    write(&on_phone, &edited(TEXT, PHONE_EDIT))?;
    tokio::try_join!(saved(&stage.laptop), saved(&stage.phone))?;
    stage.story.fact("offline, the laptop edited the first line and the phone the last");
    places.iter().for_each(|place| place.cable().mend());

    let since = Instant::now();
    let both = edited(&edited(TEXT, LAPTOP_EDIT), PHONE_EDIT);
    tokio::try_join!(receives(&on_laptop, &both), receives(&on_phone, &both))?;
    let merged = since.elapsed();
    stage.story.found("reconnected; both disks have both edits in one file", merged);
    stage.story.note(&both.lines().collect::<Vec<_>>().join(" / "));
    stage.figures.folder = Folder { arrived_ms: ms(arrived), merged_ms: ms(merged) };

    tokio::try_join!(saved(&stage.laptop), saved(&stage.phone))?;
    agree(&stage.laptop, &stage.phone).await?;
    // Later chapters compare exports, which a late write by a folder would change.
    for place in [&stage.laptop, &stage.phone] {
        place.call::<FolderRemove>(&FolderRequest { folder: NAME.to_owned() }).await?;
    }
    agree(&stage.laptop, &stage.phone).await.map(drop)
}

/// Adds the folder, and returns the path that the file will have on that device.
async fn add(place: &Place, root: &Path) -> Result<PathBuf, ApiError> {
    let dir = root.join(format!("{}-{NAME}", place.name));
    let (path, name) = (dir.display().to_string(), Some(NAME.to_owned()));
    place.call::<FolderAdd>(&AddRequest { dir: path, name, ..AddRequest::default() }).await?;
    saved(place).await?;
    Ok(dir.join(FILE))
}

/// Waits until the directory and the pod agree.
async fn saved(place: &Place) -> Result<(), ApiError> {
    let mut events = place.stream::<FolderWait>(&WaitRequest::default()).await?;
    place.done(&mut events).await.map(drop)
}

fn edited(text: &str, (old, new): (&str, &str)) -> String {
    text.replacen(old, new, 1)
}

fn write(path: &Path, text: &str) -> Result<(), ApiError> {
    std::fs::write(path, text).map_err(|error| unusable(path, &error))
}

async fn receives(path: &Path, text: &str) -> Result<(), ApiError> {
    let since = Instant::now();
    while since.elapsed() < ARRIVAL_TIMEOUT {
        if std::fs::read_to_string(path).is_ok_and(|found| found == text) {
            return Ok(());
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    let message = format!("{} did not sync within {} s", path.display(), since.elapsed().as_secs());
    Err(ApiError::new(Problem::NOT_CONFIRMED, message))
}
