//! A batch that splits, joins and replaces pages, stopped behind each of its writes.

use super::*;
use std::collections::BTreeMap;
use std::ops::Bound::Unbounded;
use std::ops::ControlFlow;

type Rows = BTreeMap<Vec<u8>, Option<Vec<u8>>>;

fn rows(numbers: impl IntoIterator<Item = u32>, value: Option<u8>) -> Rows {
    let row = |n: u32| (n.to_be_bytes().to_vec(), value.map(|byte| vec![byte; 100]));
    numbers.into_iter().map(row).collect()
}

fn before() -> Rows {
    rows((0..2_000).step_by(10), Some(1))
}

fn batch() -> Rows {
    let parts = [rows(200..700, None), rows(700..760, Some(2)), rows([15, 1_500, 1_900], Some(3))];
    parts.into_iter().flatten().collect()
}

fn after() -> Rows {
    let mut rows = before();
    rows.extend(batch());
    rows.retain(|_, value| value.is_some());
    rows
}

fn rewrite<'a>(pages: &Pages, rows: &'a Rows) -> Rewrite<'a> {
    let changes: Vec<_> = rows.iter().map(|(key, value)| (&key[..], value.as_deref())).collect();
    Rewrite::of(pages, &changes, &mut |_| {}).unwrap()
}

/// All rows, each once, and the same from both ends.
fn held(pages: &Pages, except: &Rows) -> Rows {
    let [up, down] = [Pages::ascend, Pages::descend].map(|walk| {
        let mut found = Rows::new();
        let visit = &mut |key: &[u8], value: &[u8]| {
            assert_eq!(found.insert(key.to_vec(), Some(value.to_vec())), None);
            ControlFlow::Continue(())
        };
        walk(pages, (Unbounded, Unbounded), visit).unwrap();
        found.retain(|key, _| !except.contains_key(key));
        found
    });
    assert_eq!(up, down);
    up
}

fn open(database: &sled::Db, pages: &Pages) -> Result<Intents, IndexError> {
    Intents::open(database.open_tree("intents").unwrap(), pages)
}

fn filled() -> (sled::Db, Pages, Intents) {
    let database = sled::Config::new().temporary(true).open().unwrap();
    let pages = Pages::open((*database).clone()).unwrap();
    let intents = open(&database, &pages).unwrap();
    intents.carry_out(&pages, rewrite(&pages, &before())).unwrap();
    (database, pages, intents)
}

#[test]
fn a_batch_that_is_cut_short_anywhere_hides_no_other_row_and_is_whole_after_opening_anew() {
    let batch = batch();
    let whole = rewrite(&filled().1, &batch);
    assert!(whole.physical.iter().filter(|(_, page)| page.is_none()).count() > 2);
    assert!(whole.replaced.len() > 2);
    for written in 0..=whole.len() {
        let (database, pages, intents) = filled();
        let untouched = held(&pages, &batch);
        let rewrite = rewrite(&pages, &batch);
        intents.remember(&rewrite).unwrap();
        pages.write_in_turn(rewrite.into_writes().take(written)).unwrap();
        assert_eq!(held(&pages, &batch), untouched, "after {written} writes");
        for (key, value) in &untouched {
            assert_eq!(pages.of(key).unwrap().get(key), value.as_deref());
        }
        assert!(open(&database, &pages).unwrap().tree.is_empty());
        assert_eq!(held(&pages, &Rows::new()), after(), "after {written} writes");
    }
}

#[test]
fn an_intent_without_its_first_chunk_changes_nothing() {
    let (database, pages, intents) = filled();
    intents.remember(&rewrite(&pages, &batch())).unwrap();
    intents.tree.remove(FIRST).unwrap();
    assert!(!intents.tree.is_empty());
    assert!(open(&database, &pages).unwrap().tree.is_empty());
    assert_eq!(held(&pages, &Rows::new()), before());
}

#[test]
fn an_intent_of_garbage_is_an_error_and_no_panic() {
    let (database, pages, intents) = filled();
    intents.tree.insert(FIRST, b"garbage").unwrap();
    assert!(open(&database, &pages).is_err());
}

#[test]
fn a_page_that_is_lost_is_an_error_and_no_absence_of_rows() {
    let (database, pages, _) = filled();
    database.pop_min().unwrap();
    database.pop_max().unwrap();
    assert!(pages.of(&[0; 4]).is_err() && pages.of(&[9; 4]).is_err());
}
