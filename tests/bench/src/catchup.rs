//! A newcomer catches up on everything, and then follows further edits.

use crate::documents;
use crate::library::{Library, Made};
use crate::measure::{count, size, time};
use crate::table::Table;
use crate::world::{Node, options, until};
use crate::{Outcome, Run};
use rhizome_identity::DeviceKind;
use rhizome_log::LogId;
use rhizome_node::{checkpoint_sync, snapshot};
use rhizome_pod::PodOptions;
use std::time::{Duration, Instant};

/// Edits that follow.
const EDITS: u64 = 100;

/// Writes that are followed one by one, to see what a lone event costs on the wire.
const LONE: u64 = 200;

/// Edits of one large document, all at once.
const EDITS_OF_LARGE: u64 = 500;

/// What the newcomer took in.
struct Taken {
    events: u64,
    took: Duration,
    wire_bytes: u64,
}

impl Taken {
    fn row(&self, what: &str) -> Vec<String> {
        let (events, wire) = (self.events as f64, self.wire_bytes as f64);
        let rate = events / self.took.as_secs_f64();
        let cells = [time(self.took), count(rate), size(wire), size(wire / events)];
        [what.to_owned()].into_iter().chain(cells).collect()
    }
}

/// Catches up on the library, then follows.
pub async fn run(run: &Run) -> Outcome<()> {
    let mut library = Library::of(run).await?;
    let made = library.as_mut().ok_or("the library was just made")?;
    let all = made.documents;
    let dir = run.folder()?;
    let columns = ["measurement", "time", "per second", "traffic", "traffic per event"];
    let mut table =
        Table::new(&format!("Syncing {} documents to a new device", count(all as f64)), &columns);
    let (quick, backfill) = from_checkpoint(run, made).await?;
    let (newcomer, log, full) =
        join(made, PodOptions { keep_history: true, ..options(dir.path(), false) }).await?;
    table.row(quick.row("first sync, from a checkpoint"));
    table.row(full.row("first sync, replaying the history"));
    let founder = &made.node().await?.handle;

    let edits = documents::write(founder, EDITS, 0, EDITS, |n| documents::edit([n], -1));
    let taken = follow(&newcomer, log, EDITS, edits).await?;
    table.row(taken.row("100 edits, one event each"));

    let write = async |body| Outcome::Ok(founder.write(documents::APP, None, body).await?);
    let taken = follow(&newcomer, log, 1, write(documents::edit(0..EDITS, -2))).await?;
    table.row(taken.row("100 edits, one event"));

    let one_at_a_time = async {
        for n in 0..LONE {
            let done = write(documents::set(all + n)).await?;
            documents::reach(&newcomer.handle, log, done.seq).await?;
        }
        Ok(())
    };
    let taken = follow(&newcomer, log, LONE, one_at_a_time).await?;
    table.row(taken.row("new documents, one at a time"));

    follow(&newcomer, log, 1, write(documents::set_large())).await?;
    let edits = documents::write(founder, EDITS_OF_LARGE, 0, EDITS_OF_LARGE, documents::edit_large);
    let taken = follow(&newcomer, log, EDITS_OF_LARGE, edits).await?;
    table.row(taken.row("500 edits of one 300 kB document"));
    table.print();
    println!(
        "\nFrom a checkpoint: {} of the time and {} of the traffic. The history follows in {}.",
        count(quick.took.as_secs_f64() / full.took.as_secs_f64()),
        count(quick.wire_bytes as f64 / full.wire_bytes as f64),
        time(backfill)
    );
    newcomer.pod.stop().await;
    made.documents += LONE;
    Ok(())
}

/// Waits until so many more events, which `write` adds to the log, took effect at the newcomer.
async fn follow<T>(
    newcomer: &Node,
    log: LogId,
    events: u64,
    write: impl Future<Output = Outcome<T>>,
) -> Outcome<Taken> {
    let (_, seq) = documents::effective(&newcomer.handle).await?.ok_or("no log")?;
    let (before, started) = (newcomer.wire_bytes(), Instant::now());
    write.await?;
    documents::reach(&newcomer.handle, log, seq + events).await?;
    let took = started.elapsed();
    settle(newcomer).await;
    Ok(Taken { events, took, wire_bytes: newcomer.wire_bytes() - before })
}

/// Acknowledgements that follow belong to what they acknowledge.
async fn settle(newcomer: &Node) {
    let mut bytes = newcomer.wire_bytes();
    loop {
        tokio::time::sleep(Duration::from_millis(60)).await;
        let now = newcomer.wire_bytes();
        if now == bytes {
            return;
        }
        bytes = now;
    }
}

/// Starts a new device from a checkpoint. Also returns how much later its history is complete.
async fn from_checkpoint(run: &Run, made: &mut Made) -> Outcome<(Taken, Duration)> {
    snapshot::cut(&*made.node().await?.pod.current()?).await?;
    let dir = run.folder()?;
    let (newcomer, _, taken) = join(made, options(dir.path(), false)).await?;
    let (identity, started) = (newcomer.pod.current()?, Instant::now());
    until("the history is complete", async || Ok(checkpoint_sync::progress(&identity).is_none()))
        .await?;
    let backfill = started.elapsed();
    drop(identity);
    newcomer.pod.stop().await;
    Ok((taken, backfill))
}

/// Links a newcomer to the library; returns it with the log, once all of it took effect there.
async fn join(made: &mut Made, options: PodOptions) -> Outcome<(Node, LogId, Taken)> {
    let founder = made.node().await?;
    let (log, all) = documents::effective(&founder.handle).await?.ok_or("no log")?;
    founder.admit(&options.dir, DeviceKind::Phone, founder.address()).await?;
    let started = Instant::now();
    let newcomer = Node::open_with(options).await?;
    newcomer.belong().await?;
    documents::reach(&newcomer.handle, log, all).await?;
    let taken = Taken { events: all, took: started.elapsed(), wire_bytes: newcomer.wire_bytes() };
    let last = documents::path(all - 1);
    let there = newcomer.handle.documents(documents::APP).get(newcomer.handle.index(), &last)?;
    there.ok_or("the last document is missing")?;
    Ok((newcomer, log, taken))
}
