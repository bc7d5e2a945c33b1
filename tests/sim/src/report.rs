//! What a run did and found.

use std::fmt;
use std::ops::AddAssign;

/// What was done in a run.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Counts {
    /// Batches.
    pub steps: u64,
    /// Writes asked for.
    pub writes: u64,
    /// Writes acknowledged.
    pub acknowledged: u64,
    /// Messages between devices.
    pub messages: u64,
    /// Connections cut, or silenced one way.
    pub cuts: u64,
    /// Power cuts.
    pub crashes: u64,
    /// Power cuts that took the index along, in part or whole.
    pub index_losses: u64,
    /// Disk faults armed.
    pub disk_faults: u64,
    /// Appends that a disk refused.
    pub refused_appends: u64,
    /// Times that something went bad on a disk.
    pub rots: u64,
    /// Times that a device asked for good copies.
    pub repairs: u64,
    /// Devices that were put back to an earlier state.
    pub put_back: u64,
    /// Devices linked.
    pub links: u64,
    /// Earlier identities adopted.
    pub adoptions: u64,
    /// Devices removed.
    pub removals: u64,
    /// Times a group of voters was started or told anew.
    pub group_runs: u64,
    /// Times a majority of the voters vanished.
    pub losses: u64,
    /// Reforms that were signed.
    pub reforms: u64,
    /// Times a device folded its disk anew, because what was ordered did not count.
    pub rewinds: u64,
    /// Checkpoints that were cut.
    pub checkpoints: u64,
    /// Times a device dropped the history below one.
    pub prunes: u64,
    /// Times a device began at a checkpoint of somebody else.
    pub returns: u64,
    /// Releases signed.
    pub releases: u64,
    /// Copies of attachments, or of file blocks, deleted.
    pub collected: u64,
    /// Released attachments that were pinned again.
    pub rescues: u64,
    /// Files saved.
    pub files: u64,
    /// Referenced files whose only copy was on a host when it was rolled back or lost.
    pub lost_with_host: u64,
    /// Blocks evicted from file caches.
    pub evicted: u64,
    /// Blocks requested on demand.
    pub requested: u64,
    /// Entries in the order.
    pub entries: u64,
    /// Operations on registers that came to an end.
    pub operations: u64,
    /// Those of them that would have added, and met a register that somebody else had added to.
    pub refused_operations: u64,
    /// Times that a device was asked what it shows of another one's counting.
    pub looks: u64,
    /// Writes to ruled collections, and rule changes.
    pub ruled_writes: u64,
    /// Those that were denied before the space lost its voter.
    pub denials: u64,
}

impl Counts {
    /// How often something went wrong on purpose.
    #[must_use]
    pub const fn faults(&self) -> u64 {
        self.cuts + self.crashes + self.disk_faults + self.rots + self.removals + self.losses
    }
}

impl AddAssign for Counts {
    fn add_assign(&mut self, other: Self) {
        self.steps += other.steps;
        self.writes += other.writes;
        self.acknowledged += other.acknowledged;
        self.messages += other.messages;
        self.cuts += other.cuts;
        self.crashes += other.crashes;
        self.index_losses += other.index_losses;
        self.disk_faults += other.disk_faults;
        self.refused_appends += other.refused_appends;
        self.rots += other.rots;
        self.repairs += other.repairs;
        self.put_back += other.put_back;
        self.links += other.links;
        self.adoptions += other.adoptions;
        self.removals += other.removals;
        self.group_runs += other.group_runs;
        self.losses += other.losses;
        self.reforms += other.reforms;
        self.rewinds += other.rewinds;
        self.checkpoints += other.checkpoints;
        self.prunes += other.prunes;
        self.returns += other.returns;
        self.releases += other.releases;
        self.collected += other.collected;
        self.rescues += other.rescues;
        self.files += other.files;
        self.lost_with_host += other.lost_with_host;
        self.evicted += other.evicted;
        self.requested += other.requested;
        self.entries += other.entries;
        self.operations += other.operations;
        self.refused_operations += other.refused_operations;
        self.looks += other.looks;
        self.ruled_writes += other.ruled_writes;
        self.denials += other.denials;
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "steps           {:>10}", self.steps)?;
        writeln!(f, "writes          {:>10}  {} acknowledged", self.writes, self.acknowledged)?;
        writeln!(f, "messages        {:>10}", self.messages)?;
        writeln!(f, "entries ordered {:>10}", self.entries)?;
        if self.operations > 0 {
            let (refused, looks) = (self.refused_operations, self.looks);
            writeln!(
                f,
                "register ops    {:>10}  {refused} conflicts, {looks} read checks",
                self.operations
            )?;
        }
        writeln!(f, "voter groups    {:>10}", self.group_runs)?;
        let (removals, adoptions) = (self.removals, self.adoptions);
        write!(f, "devices linked  {:>10}  {removals} removed, ", self.links)?;
        writeln!(f, "{adoptions} identities adopted")?;
        let (reforms, rewinds) = (self.reforms, self.rewinds);
        writeln!(f, "quorums lost    {:>10}  {reforms} reforms, {rewinds} rewinds", self.losses)?;
        let (prunes, returns) = (self.prunes, self.returns);
        writeln!(
            f,
            "checkpoints     {:>10}  {prunes} prunes, {returns} bootstraps",
            self.checkpoints
        )?;
        if let Self { releases: releases @ 1.., collected, rescues, .. } = self {
            writeln!(f, "releases        {releases:>10}  {collected} deleted, {rescues} rescued")?;
        }
        if let Self { files: files @ 1.., lost_with_host, evicted, requested, .. } = self {
            writeln!(f, "files saved     {files:>10}  {lost_with_host} lost with a host")?;
            writeln!(f, "blocks evicted  {evicted:>10}  {requested} requested on demand")?;
        }
        if let Self { ruled_writes: writes @ 1.., denials, .. } = self {
            writeln!(f, "ruled writes    {writes:>10}  at least {denials} denied")?;
        }
        writeln!(f, "network faults  {:>10}", self.cuts)?;
        writeln!(f, "crashes         {:>10}  {} with index loss", self.crashes, self.index_losses)?;
        writeln!(
            f,
            "disk faults     {:>10}  {} failed appends",
            self.disk_faults, self.refused_appends
        )?;
        if self.put_back > 0 {
            writeln!(f, "rollbacks       {:>10}", self.put_back)?;
        }
        write!(f, "corruptions     {:>10}  {} repairs", self.rots, self.repairs)
    }
}
