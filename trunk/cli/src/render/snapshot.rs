//! Checkpoints.

use crate::format::{bytes, clean_line, counted};
use crate::look::{Look, Tone};
use crate::render::{done, short};
use crate::table::Table;
use rhizome_api::snapshot::{
    CreateAnswer, ExportAnswer, ListAnswer, PruneAnswer, RetentionAnswer, Snapshot, VerifyAnswer,
};

/// The answer to `snapshot create`.
pub(crate) fn created(answer: &CreateAnswer, look: &Look) -> String {
    let cut = &answer.snapshot;
    let size = format!("{} ({} new)", bytes(cut.bytes), bytes(cut.new_bytes));
    let records = counted(cut.documents, "record", "records");
    let mut out = done(&format!("Checkpoint {}: {records}, {size}.", short(&cut.id)), look);
    out += &format!("  {}\n", kept(cut));
    if !answer.waiting_for.is_empty() {
        out += &format!("  Waiting for {}.\n", clean_line(&answer.waiting_for.join(", ")));
    }
    if !answer.unsealed_by.is_empty() {
        let silent = clean_line(&answer.unsealed_by.join(", "));
        out += &format!("  Not yet attested by {silent}.\n");
    }
    out
}

fn kept(snapshot: &Snapshot) -> String {
    match snapshot.pinned_by.as_slice() {
        [] => "Not pinned by any peer yet.".to_owned(),
        holders => format!("Pinned by {}.", clean_line(&holders.join(", "))),
    }
}

/// The answer to `snapshot list`.
pub(crate) fn list(answer: &ListAnswer, look: &Look) -> String {
    let mut table =
        Table::new(&["checkpoint", "created", "records", "size", "attested", "pinned by"]);
    for snapshot in &answer.snapshots {
        let id = if look.plain { snapshot.id.clone() } else { short(&snapshot.id) };
        let sealed = if snapshot.sealed { "yes" } else { "not yet" };
        let holders = match snapshot.pinned_by.as_slice() {
            [] => "-".to_owned(),
            holders => holders.join(", "),
        };
        let age = look.when(snapshot.created_ms);
        let documents = look.count(snapshot.documents);
        // Its size is that of its blocks on this disk.
        let is_elsewhere = snapshot.bytes == 0 && snapshot.documents > 0;
        let size = if is_elsewhere { "not here".to_owned() } else { bytes(snapshot.bytes) };
        table.row(&[&id, &age, &documents, &size, sealed, &holders]);
    }
    table.text(look)
}

/// The answer to `snapshot verify`.
pub(crate) fn verified(answer: &VerifyAnswer, look: &Look) -> String {
    let id = short(&answer.snapshot.id);
    let blocks = counted(answer.blocks, "block", "blocks");
    let mut out = match (answer.root_matches, answer.missing.as_slice()) {
        (true, []) => done(&format!("{id}: verified {blocks}; the state hash matches."), look),
        (false, []) if answer.elsewhere > 0 => {
            format!("{id} is not stored on this device.\n")
        }
        (false, []) => {
            let cross = look.paint(Tone::Bad, "✘");
            format!("{cross} {id}: the documents do not match the checkpoint's state hash.\n")
        }
        _ => String::new(),
    };
    for block in &answer.missing {
        out += &format!("{} {} is missing or damaged\n", look.paint(Tone::Bad, "✘"), short(block));
    }
    for holder in &answer.holders {
        let (sign, tone) =
            if holder.had == holder.asked { ("✔", Tone::Good) } else { ("✘", Tone::Bad) };
        let name = clean_line(&holder.holder);
        let (had, asked) = (holder.had, holder.asked);
        out += &format!(
            "{} {name} returned {had} of {asked} sampled blocks\n",
            look.paint(tone, sign)
        );
    }
    for name in &answer.snapshot.pinned_by {
        if answer.holders.iter().all(|asked| asked.holder != *name) {
            out += &format!("  {} is unreachable and was not checked.\n", clean_line(name));
        }
    }
    out
}

/// The answer to `snapshot export`.
pub(crate) fn exported(answer: &ExportAnswer, look: &Look) -> String {
    let blocks = counted(answer.blocks, "block", "blocks");
    let size = bytes(answer.bytes);
    let out = done(&format!("{}: {blocks}, {size}, root {}", answer.path, answer.root), look);
    out + &super::backup::notes(answer, look)
}

/// The answer to `snapshot prune`.
pub(crate) fn pruned(answer: &PruneAnswer, look: &Look) -> String {
    let mut out = pruned_here(answer, look);
    if answer.released {
        out += "  Cloud peers and other devices free their copies after 14 days.\n";
        out += "  A cloud peer does so now if more than half of your quota is used.\n";
    }
    if let Some(why) = &answer.unreleased {
        out += &format!("  Attachments and hosted history were kept: {}.\n", clean_line(why));
    }
    out
}

fn pruned_here(answer: &PruneAnswer, look: &Look) -> String {
    let Some(why) = &answer.needed else {
        let (freed, left) = (bytes(answer.freed_bytes), bytes(answer.bytes));
        return done(&format!("Freed {freed}; history and documents now use {left}."), look);
    };
    let mut out = format!("Nothing was pruned: {}.\n", clean_line(why));
    if !answer.waiting_for.is_empty() {
        out += &format!("  Waiting for {}.\n", clean_line(&answer.waiting_for.join(", ")));
    }
    out
}

/// The answer to `snapshot retention`.
pub(crate) fn retention(answer: &RetentionAnswer, _: &Look) -> String {
    let subject = "Earlier versions of documents and deleted attachments are kept";
    let mut out = match answer.days {
        _ if answer.other_owners && !answer.may_change => {
            return format!("{subject} for as long as the space's owners choose.\n");
        }
        Some(days) => format!("{subject} for at least {days} days.\n"),
        None if answer.undecided => format!("{subject} until you choose a retention.\n"),
        None => format!("{subject} forever.\n"),
    };
    if answer.other_owners {
        out += "  If another owner has chosen a shorter retention, that one applies.\n";
    }
    if let Some(why) = &answer.waiting {
        out += &format!("  Older history stays for now: {}.\n", clean_line(why));
    }
    out
}
