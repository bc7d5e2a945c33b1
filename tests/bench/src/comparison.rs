//! A table that compares Rhizome with another database on the same workload.

use crate::measure::{Series, count, time};
use crate::table::Table;

/// Throughput and median latency of both, with Rhizome's ratio to the peer.
pub struct Comparison(Table);

impl Comparison {
    /// An empty table for the peer with this name.
    pub fn new(peer: &str) -> Self {
        let columns = ["writers", "per second", peer, "ratio", "p50", peer, "ratio"];
        Self(Table::new(&format!("Compared with {peer}"), &columns))
    }

    /// Adds one workload.
    pub fn row(&mut self, writers: u64, ours: &Series, theirs: &Series) {
        let medians = [ours, theirs].map(|series| series.percentile(0.5));
        self.0.row(vec![
            writers.to_string(),
            count(ours.rate()),
            count(theirs.rate()),
            count(ours.rate() / theirs.rate()),
            time(medians[0]),
            time(medians[1]),
            count(medians[0].div_duration_f64(medians[1])),
        ]);
    }

    /// Prints the table.
    pub fn print(&self) {
        self.0.print();
    }
}
