//! The test that every implementation of [`Records`] must pass.

use crate::Records;
use std::io;

/// Exercises the keys below `contract/`, and deletes them again.
///
/// # Panics
///
/// If the implementation fails or breaks the contract.
pub fn check_contract(records: &dyn Records) {
    check_conditions(records).and_then(|()| check_race(records)).expect("the store is available");
}

fn check_conditions(records: &dyn Records) -> io::Result<()> {
    let keys @ [key, sibling, nested] = ["contract/a", "contract/a.new", "contract/b/c"];
    assert_eq!(records.get(key)?, None);
    records.create(nested, b"")?;
    records.create(sibling, b"")?;
    let first = records.create(key, b"1")?.expect("the key is new");
    assert_eq!(records.create(key, b"2")?, None);
    let second = records.replace(key, &first, b"3")?.expect("the record is unchanged");
    assert_eq!(records.replace(key, &first, b"4")?, None);
    let stored = records.get(key)?.expect("the record exists");
    assert_eq!((&stored.bytes[..], &stored.version), (&b"3"[..], &second));
    assert_eq!(records.list("contract/")?, keys);
    assert_eq!(records.list("contract/b/")?, [nested]);
    [key, key, sibling, nested].iter().try_for_each(|key| records.delete(key))?;
    assert_eq!(records.replace(key, &second, b"5")?, None);
    assert!(records.list("contract/")?.is_empty());
    for invalid in ["", "contract//a", "contract/../a", "contract/A", "contract\\a"] {
        assert!(records.create(invalid, b"").is_err(), "{invalid}");
    }
    Ok(())
}

fn check_race(records: &dyn Records) -> io::Result<()> {
    let key = "contract/race";
    let version = &records.create(key, b"")?.expect("the key is new");
    let outcomes = std::thread::scope(|scope| {
        let writers =
            [1, 2, 3, 4].map(|n| scope.spawn(move || records.replace(key, version, &[n])));
        writers.map(|writer| writer.join().expect("writers do not panic"))
    });
    let outcomes = outcomes.into_iter().collect::<io::Result<Vec<_>>>()?;
    assert_eq!(outcomes.iter().flatten().count(), 1, "exactly one writer wins");
    records.delete(key)
}
