//! Ranked search through the pod's socket, against SQLite FTS5 in this process.
//!
//! Both return the total and the best 20 notes, with a highlighted title and an excerpt.

use crate::measure::{Series, count, time};
use crate::socket::{Client, Served};
use crate::table::Table;
use crate::{Outcome, Run};
use rhizome_api::search::SearchRequest;
use rhizome_api::{DataBatch, DataSearchRanked};
use rusqlite::Connection;
use serde_json::json;
use std::time::{Duration, Instant};

const VOCABULARY: f64 = 30_000.0;
const BODY_WORDS: usize = 200;
const NOTES_PER_BATCH: usize = 100;

const TOTAL: &str = "SELECT count(*) FROM notes(?)";
const BEST: &str = "SELECT highlight(notes, 0, '[', ']') || snippet(notes, 1, '[', ']', '…', 20) \
                    FROM notes(?) WHERE rank MATCH 'bm25(3.0, 1.0)' ORDER BY rank LIMIT 20";

pub async fn run(run: &Run) -> Outcome<()> {
    let (dir, peer_dir, notes) = (run.folder()?, run.folder()?, notes(run.size(20_000, 200)));
    let served = Served::start(dir.path()).await?;
    let mut client = served.client().await?;
    for batch in notes.chunks(NOTES_PER_BATCH) {
        let ops = Vec::from_iter(batch.iter().map(|[path, title, body]| {
            json!({ "op": "set", "path": path, "fields": { "title": title, "body": body } })
        }));
        client.call::<DataBatch>(&serde_json::from_value(json!({ "ops": ops }))?).await?;
    }
    let title = format!("Search in {} notes (median)", count(notes.len() as f64));
    let mut table = Table::new(&title, &["query", "matches", "Rhizome", "SQLite FTS5", "ratio"]);
    let mut db = Connection::open(peer_dir.path().join("notes.db"))?;
    let built = [ours(&mut client, "build").await?.1, fill(&mut db, &notes)?];
    table.row(row("build the index", String::new(), built));
    for (name, words, suffix) in [
        ("common word", word(2), "*"),
        ("medium word", word(300), "*"),
        ("rare word", word(10_000), "*"),
        ("two words", format!("{} {}", word(40), word(300)), "*"),
        ("prefix", word(300)[..3].to_owned(), "*"),
        ("phrase", format!("\"{} {}\"", word(2), word(9)), ""),
    ] {
        let (mut times, mut matches) = ([Vec::new(), Vec::new()], 0);
        for _ in 0..run.size(50, 2) {
            let (found, our_time) = ours(&mut client, &words).await?;
            let (expected, their_time) = theirs(&db, &format!("{words}{suffix}"))?;
            if found != expected {
                return Err(format!("`{words}` has {found} matches, but {expected} in FTS5").into());
            }
            times[0].push(our_time);
            times[1].push(their_time);
            matches = found;
        }
        let medians = times.map(|each| Series::new(each, Duration::ZERO).percentile(0.5));
        table.row(row(name, matches.to_string(), medians));
    }
    table.print();
    Ok(())
}

fn row(name: &str, matches: String, [ours, theirs]: [Duration; 2]) -> Vec<String> {
    let ratio = format!("{:.2}", ours.div_duration_f64(theirs));
    vec![name.to_owned(), matches, time(ours), time(theirs), ratio]
}

/// The number of exact matches, and the latency.
async fn ours(client: &mut Client, words: &str) -> Outcome<(u64, Duration)> {
    let request = SearchRequest { words: words.into(), ranked: true, ..SearchRequest::default() };
    let started = Instant::now();
    let answer = client.call::<DataSearchRanked>(&request).await?;
    Ok((if answer.approximate { 0 } else { answer.found }, started.elapsed()))
}

fn theirs(db: &Connection, query: &str) -> Outcome<(u64, Duration)> {
    let (mut total, mut best) = (db.prepare(TOTAL)?, db.prepare(BEST)?);
    let started = Instant::now();
    let total: u32 = total.query_row([query], |row| row.get(0))?;
    best.query_map([query], |row| row.get::<_, String>(0))?.try_for_each(|it| it.map(drop))?;
    Ok((total.into(), started.elapsed()))
}

fn fill(db: &mut Connection, notes: &[[String; 3]]) -> Outcome<Duration> {
    let (started, transaction) = (Instant::now(), db.transaction()?);
    transaction.execute("CREATE VIRTUAL TABLE notes USING fts5(title, body)", [])?;
    let mut insert = transaction.prepare("INSERT INTO notes VALUES (?, ?)")?;
    notes.iter().try_for_each(|[_, title, body]| insert.execute([title, body]).map(drop))?;
    drop(insert);
    transaction.commit()?;
    Ok(started.elapsed())
}

/// Paths, titles and bodies. Word frequencies follow Zipf's law, from a fixed seed.
fn notes(count: u64) -> Vec<[String; 3]> {
    let mut state = 1_u64;
    let mut text = |words| {
        let next = |_| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            word(VOCABULARY.powf(state as f64 / u64::MAX as f64) as u64)
        };
        Vec::from_iter((0..words).map(next)).join(" ")
    };
    (0..count).map(|n| [format!("notes/{n:020}"), text(3), text(BODY_WORDS)]).collect()
}

/// The six-letter word with this frequency rank.
fn word(rank: u64) -> String {
    let scrambled = rank * 2_654_435_761;
    (0..6).map(|at| char::from(b'a' + (scrambled / 26_u64.pow(at) % 26) as u8)).collect()
}
