//! Reducers by stream length, and queries through a lens against direct ones.

use crate::measure::{count, time};
use crate::read::{indexed, middle};
use crate::table::Table;
use crate::{Outcome, Run};
use rhizome_sdk::{App, Direction, Error, Event, Operator, Reducer, Rhizome};
use serde_json::{Value, json};
use std::time::Instant;

const BATCH: u64 = 500;

struct Total;

impl Reducer for Total {
    type State = i64;
    const NAME: &'static str = "total";
    const VERSION: u32 = 1;

    fn step(&self, sum: i64, event: Event<'_>) -> Result<i64, Error> {
        Ok(sum + event.data::<i64>()?)
    }
}

pub async fn run(run: &Run) -> Outcome<()> {
    let columns =
        ["events", "apply one event", "reopen", "first reopen after a restart", "full replay"];
    let mut table = Table::new("Reducers, medians", &columns);
    for events in [1_000, run.size(100_000, 5_000)] {
        table.row(reducer(run, events).await?);
    }
    table.print();
    lens(run).await
}

async fn reducer(run: &Run, events: u64) -> Outcome<Vec<String>> {
    let (folder, app) = (run.folder()?, || App::new("org.example.trip"));
    let rhizome = Rhizome::open(&folder).await?;
    let db = rhizome.connect(app())?;
    let costs = db.stream("costs")?;
    for _ in 0..events / BATCH {
        (0..BATCH).fold(db.batch(), |batch, _| batch.emit(&costs, "paid", &1)).commit().await?;
    }
    let begun = Instant::now();
    let mut total = rhizome.reduce(Total, &[&costs]).await?;
    let (replay, mut apply, mut reopen) = (begun.elapsed(), Vec::new(), Vec::new());
    for _ in 0..run.size(300, 50) {
        costs.emit("paid", &1).await?;
        let begun = Instant::now();
        total.refresh().await?;
        apply.push(begun.elapsed());
        let begun = Instant::now();
        rhizome.reduce(Total, &[&costs]).await?;
        reopen.push(begun.elapsed());
    }
    rhizome.close().await;
    drop((total, costs, db, rhizome));
    let mut restart = Vec::new();
    for _ in 0..5 {
        let rhizome = Rhizome::open(&folder).await?;
        let (costs, begun) = (rhizome.connect(app())?.stream("costs")?, Instant::now());
        let total = rhizome.reduce(Total, &[&costs]).await?;
        restart.push(begun.elapsed());
        assert_eq!((*total.state() as u64, total.applied()), (events + apply.len() as u64, 0));
        rhizome.close().await;
    }
    let times = [middle(apply), middle(reopen), middle(restart), replay].map(time);
    Ok([count(events as f64)].into_iter().chain(times).collect())
}

async fn lens(run: &Run) -> Outcome<()> {
    let folder = run.folder()?;
    let rhizome = Rhizome::open(&folder).await?;
    let db = rhizome.connect(App::new("org.example.todo"))?;
    let todos = db.collection::<Value>("todos")?;
    for first in (0..run.size(100_000, 2_000)).step_by(BATCH as usize) {
        let todo = |n| json!({ "text": format!("task {n}"), "done": n % 2 == 0, "at": n });
        (first..first + BATCH)
            .fold(db.batch(), |batch, n| batch.set(&todos.new_doc(), &todo(n)))
            .commit()
            .await?;
    }
    let schema = include_str!("../../../examples/kanban/web/schema.json").parse()?;
    let lens = include_str!("../../../examples/kanban/web/lens.json").parse()?;
    let kanban =
        rhizome.connect(App::new("org.example.kanban"))?.with_schema(schema, [lens]).await?;
    let cards = kanban.collection::<Value>("cards")?;
    let mut table = Table::new(
        "Indexed query through a lens, medians",
        &["results", "direct", "lens", "ratio"],
    );
    for limit in [1, 20, 500] {
        let direct = || {
            todos
                .query()
                .filter("done", Operator::Equal, false)
                .order_by("text", Direction::Ascending)
                .limit(limit)
        };
        let lensed = || {
            cards
                .query()
                .filter("status", Operator::Equal, "open")
                .order_by("title", Direction::Ascending)
                .limit(limit)
        };
        indexed(direct).await?;
        let mut times = [Vec::new(), Vec::new()];
        for _ in 0..run.size(500, 50) {
            for (query, times) in [direct(), lensed()].into_iter().zip(&mut times) {
                let begun = Instant::now();
                assert_eq!(query.get().await?.len(), limit);
                times.push(begun.elapsed());
            }
        }
        let [direct, lensed] = times.map(middle);
        table.row(vec![
            limit.to_string(),
            time(direct),
            time(lensed),
            count(lensed.div_duration_f64(direct)),
        ]);
    }
    table.print();
    rhizome.close().await;
    Ok(())
}
