//! An index in a process that may open no more files. That limit binds all tests of a process, so
//! this one has its own.
#![cfg(unix)]
#![expect(clippy::disallowed_methods, reason = "the test owns its process and the clock")]

use rhizome_log::{Index, WriteBatch};
use rhizome_store::{SledConfig, SledIndex, is_short_of_descriptors};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::time::Duration;

#[test]
fn an_index_waits_until_it_may_open_a_file() {
    let folder = tempfile::tempdir().unwrap();
    let index = SledIndex::open(folder.path(), &SledConfig::default(), |_, _| None).unwrap();
    let usual = getrlimit(Resource::Nofile);
    assert!(!is_short_of_descriptors(8));
    setrlimit(Resource::Nofile, Rlimit { current: Some(0), ..usual }).unwrap();
    assert!(is_short_of_descriptors(8));
    std::thread::spawn(move || {
        std::thread::sleep(Duration::from_millis(300));
        setrlimit(Resource::Nofile, usual).unwrap();
    });
    // So long a value lies in a file of its own.
    let mut batch = WriteBatch::default();
    batch.put(vec![7], vec![7; 100_000]);
    index.write(batch).unwrap();
    assert_eq!(index.get(&[7]).unwrap(), Some(vec![7; 100_000]));
}
