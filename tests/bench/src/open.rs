//! Opening a pod.

use crate::child::Child;
use crate::library::Library;
use crate::measure::{count, size, time};
use crate::table::Table;
use crate::world::Node;
use crate::{Outcome, Run};
use rhizome_identity::DeviceKind;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

/// What a child said about opening.
pub struct Opened {
    opened: Duration,
    /// Until the first document was read.
    pub read: Duration,
    queried: Duration,
    /// Resident bytes.
    pub memory: f64,
}

/// Opens a pod in a new process.
pub fn open(dir: &Path) -> Outcome<Opened> {
    let child = Child::start("open", dir)?;
    let words: Vec<&str> = child.said().split(' ').collect();
    let [opened, read, queried, memory, ..] = words.as_slice() else {
        return Err(format!("unexpected output from the child process: `{}`", child.said()).into());
    };
    let us = |text: &str| text.parse().map(Duration::from_micros);
    Ok(Opened {
        opened: us(opened)?,
        read: us(read)?,
        queried: us(queried)?,
        memory: memory.parse()?,
    })
}

/// Opens an empty pod, the library, and the library without its index.
pub async fn run(run: &Run) -> Outcome<()> {
    let mut library = Library::of(run).await?;
    let made = library.as_mut().ok_or("the library was just made")?;
    let store = made.node().await?.pod.current()?.home.store_dir();
    made.close().await;
    let columns = ["pod", "opened", "first document", "20 documents", "memory"];
    let mut table = Table::new("Opening a pod in a new process", &columns);
    let mut add = |what: String, one: &Opened| {
        let times = [one.opened, one.read, one.queried].map(time);
        let [opened, read, queried] = times;
        table.row(vec![what, opened, read, queried, size(one.memory)]);
    };
    let empty = run.folder()?;
    Node::found(empty.path(), DeviceKind::Laptop).await?.pod.stop().await;
    add("empty".to_owned(), &open(empty.path())?);
    let many = count(made.documents as f64);
    let mut best = open(&made.dir)?;
    for _ in 0..4 {
        let again = open(&made.dir)?;
        if again.read < best.read {
            best = again;
        }
    }
    add(format!("{many} documents, best of 5"), &best);
    let copy = run.dir.join("without-index");
    let copied = Command::new("cp").arg("-r").arg(&made.dir).arg(&copy).status()?;
    if !copied.success() {
        return Err("the library could not be copied".into());
    }
    let within = store.strip_prefix(&made.dir)?;
    let index = find_index(&copy.join(within))?;
    std::fs::remove_dir_all(index)?;
    add(format!("{many} documents, rebuilding the index"), &open(&copy)?);
    table.print();
    Ok(())
}

fn find_index(store: &Path) -> Outcome<std::path::PathBuf> {
    Ok(rhizome_store::StoreFolder::open(store)?.index_path())
}
