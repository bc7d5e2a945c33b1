//! The recovery kit and what it brings back.

use crate::format::{clean_line, count, counted, moment, span};
use crate::look::{Look, Tone};
use crate::render::{device, done, short};
use crate::table::Table;
use rhizome_api::device::Device;
use rhizome_api::recovery::{
    ConfirmAnswer, KitAnswer, RestoreAnswer, RestoredFolder, TestAnswer, TestedAttachments,
    TestedPeer,
};

/// Words per line of the sheet.
const WORDS_PER_LINE: usize = 4;

/// The sheet to write down or to print.
pub(crate) fn kit(kit: &KitAnswer, look: &Look) -> String {
    let name = look.paint(Tone::Strong, clean_line(&kit.identity));
    let mut out = format!("Recovery kit {} for {name}\n\n", clean_line(&kit.key_id));
    let words: Vec<&str> = kit.words.expose().split_whitespace().collect();
    for (row, line) in words.chunks(WORDS_PER_LINE).enumerate() {
        let cells = line.iter().enumerate().map(|(column, word)| {
            format!("{:>4}. {:<12}", row * WORDS_PER_LINE + column + 1, clean_line(word))
        });
        out += &format!("{}\n", cells.collect::<String>().trim_end());
    }
    out += &format!(
        "\nRecovery code (equivalent to the words):\n  {}\n",
        clean_line(kit.code.expose())
    );
    out += &match kit.peers.is_empty() {
        false => format!("\nEncrypted copy at: {}\n", clean_line(&kit.peers.join(", "))),
        true => "
No cloud peer has an encrypted copy yet, and the kit alone cannot restore data. Run:
  rhizome peer add ADDRESS, or rhizome backup schedule FOLDER
"
        .to_owned(),
    };
    out += "
Anyone with this kit can read all your data. Write it down or print it, and keep it away
from this computer. It stays valid when you add or remove devices. To restore:
  rhizome recovery restore --peer ADDRESS   from a cloud peer
  rhizome recovery restore --file FILE      from a backup
";
    out
}

/// The kit was written down.
pub(crate) fn confirmed(answer: &ConfirmAnswer, look: &Look) -> String {
    let when = moment(answer.confirmed_ms);
    let out = done(&format!("Recovery kit {} confirmed, {when}.", answer.key_id), look);
    out + "  The kit was erased from this device. Keep your written copy safe.\n"
}

/// What a rehearsal showed.
pub(crate) fn tested(answer: &TestAnswer, look: &Look) -> String {
    let (came, here) = (count(answer.documents), count(answer.documents_here));
    let from = clean_line(&answer.from);
    let source = match answer.pin {
        Some(_) => "pin",
        None if std::path::Path::new(&answer.from).is_absolute() => "backup",
        None => "peer",
    };
    let took = span(answer.took_ms);
    let mut out = match answer.complete {
        true if answer.documents == 1 => {
            done(&format!("Test restored 1 document from {from} in {took}."), look)
        }
        true => done(&format!("Test restored all {came} documents from {from} in {took}."), look),
        false => {
            let cross = look.paint(Tone::Bad, "✘");
            format!("{cross} Test restored {came} of {here} documents from {from} in {took}.\n")
        }
    };
    if let Some(TestedAttachments { kept, asked, damaged, lacking }) = answer.attachments {
        let of = counted(kept + lacking, "attachment", "attachments");
        let cross = look.paint(Tone::Bad, "✘");
        if damaged > 0 {
            out += &format!("{cross} {} of {of} damaged on the {source}.\n", count(damaged));
        } else if asked > 0 {
            out += &done(&format!("Verified {} of {of}.", count(asked)), look);
        }
        if lacking > 0 {
            out += &format!("{cross} {} of {of} missing from the {source}.\n", count(lacking));
        }
    }
    if answer.lacking > 0 {
        let (cross, changes) =
            (look.paint(Tone::Bad, "✘"), counted(answer.lacking, "later change", "later changes"));
        out +=
            &format!("{cross} The {source} lacks {changes}, which a restore would not include.\n");
    } else if answer.newer_here > 0 {
        out +=
            "  There are changes after that checkpoint; a restore includes those the peer has.\n";
    }
    out += &super::backup::holdings(&answer.holdings, look);
    out + &answer.others.iter().map(|other| tested_too(other, look)).collect::<String>()
}

fn tested_too(peer: &TestedPeer, look: &Look) -> String {
    let from = clean_line(&peer.from);
    match &peer.untested {
        Some(why) => format!("• {from} was not tested: {}\n", clean_line(why)),
        None if peer.whole => done(&format!("Test restored everything from {from}."), look),
        None => {
            format!("{} The copy on {from} is also incomplete.\n", look.paint(Tone::Bad, "✘"))
        }
    }
}

/// What the peer has.
pub(crate) fn found(
    name: &str,
    devices: &[Device],
    last_change_ms: Option<u64>,
    look: &Look,
) -> String {
    // What came after the checkpoint says its time only to a device that was let in.
    let last = last_change_ms.map(|then| format!(", last changed {} or later", look.when(then)));
    let last = last.unwrap_or_default();
    let name = look.paint(Tone::Strong, clean_line(name));
    let number = counted(devices.len() as u64, "device", "devices");
    let mut table = Table::new(&["name", "type", "id"]);
    for one in devices {
        table.row(&[&one.name, device::sort(one), &short(&one.id)]);
    }
    format!("Found {name}{last}, {number}\n{}", table.text(look).trim_end())
}

/// A host is waited for.
pub(crate) fn waiting(device: &str, changes: u64) -> String {
    let device = clean_line(device);
    match changes {
        0 => format!("Waiting for {device} to respond."),
        _ => format!("Waiting for {} from {device}.", counted(changes, "change", "changes")),
    }
}

/// What to know of a backup that is not as it was written.
fn damaged(answer: &RestoreAnswer, look: &Look) -> String {
    let (cross, mut lost) = (look.paint(Tone::Bad, "✘"), String::new());
    if answer.documents_missing > 0 {
        let documents = counted(answer.documents_missing, "document is", "documents are");
        lost += &format!("{cross} {documents} missing, because the copy is damaged.\n");
    }
    if answer.records_missing > 0 {
        let records = counted(answer.records_missing, "backup record is", "backup records are");
        lost += &format!("{cross} {records} unreadable; unconfirmed changes may be missing.\n");
    }
    if !answer.file_damaged || !lost.is_empty() {
        return lost;
    }
    let mark = look.paint(Tone::Attention, "warning:");
    let whole = "Its documents are intact.";
    let newer = "Create a new backup: rhizome backup create FILE";
    format!("{mark} The backup is truncated or damaged. {whole}\n  {newer}\n")
}

/// The attachments that are not in a copy, and what `that` means.
fn missing(answer: &RestoreAnswer, that: &str, look: &Look) -> String {
    if answer.attachments_missing == 0 {
        return String::new();
    }
    let lost = counted(answer.attachments_missing, "attachment", "attachments");
    format!("{} {lost} {that}.\n", look.paint(Tone::Bad, "✘"))
}

/// Where a folder was written, and which files it lacks.
fn folder(folder: &RestoredFolder, look: &Look) -> String {
    let (name, files) = (&folder.name, counted(folder.files, "file", "files"));
    let mut line = match &folder.dir {
        Some(dir) => format!("The folder {name} is in {dir} ({files})"),
        None => format!("The folder {name} was not written"),
    };
    if folder.read_only {
        line += "; changes there are not saved while its space is read-only";
    }
    let Some(problem) = &folder.problem else { return done(&format!("{line}."), look) };
    let line = clean_line(&format!("{line}: {problem}"));
    let mut out = format!("{} {line}.\n", look.paint(Tone::Bad, "✘"));
    for file in &folder.missing {
        out += &format!("  {}: {}\n", clean_line(&file.path), clean_line(&file.reason));
    }
    out.extend(folder.hint.iter().map(|hint| format!("  hint: {}\n", clean_line(hint))));
    out
}

/// Everything is back, or would be.
pub(crate) fn restored(answer: &RestoreAnswer, dry_run: bool, look: &Look) -> String {
    let name = &answer.identity.name;
    let documents = counted(answer.documents, "document", "documents");
    if dry_run {
        let mut out = done(
            &format!("The recovery kit can decrypt identity \"{name}\"; nothing was changed."),
            look,
        );
        if answer.bytes > 0 {
            out += &done(&format!("Verified {documents}."), look);
        }
        out += &super::backup::unconfirmed(answer.unconfirmed, look);
        out += &damaged(answer, look);
        out += &super::backup::holdings(&answer.holdings, look);
        return out + &missing(answer, "cannot be restored: missing or damaged in the file", look);
    }
    let mut out = done(
        &format!("Restored {documents} in {} (identity \"{name}\").", span(answer.took_ms)),
        look,
    );
    out += &super::backup::holdings(&answer.holdings, look);
    out.extend(answer.guided.iter().flat_map(|it| &it.folders).map(|it| folder(it, look)));
    if let Some(deleted) = answer.deleted {
        let mark = look.paint(Tone::Attention, "warning:");
        let documents = counted(deleted.documents, "document", "documents");
        out += &format!("{mark} Later changes deleted {documents} that this copy had.\n");
        out += &format!("  To bring them back: {}\n", deleted.command());
    } else if answer.documents + answer.documents_missing == 0 && answer.holdings.is_empty() {
        out += "  This copy has no documents: the lost device had not uploaded any yet.\n";
        out += "  Your other devices will sync their data when they are online.\n";
    }
    out += &damaged(answer, look);
    let why = "not restored: missing or damaged in the copy, or the connection was lost";
    out += &missing(answer, why, look);
    if answer.set_aside > 0 {
        let changes = counted(answer.set_aside, "change is", "changes are");
        out += &format!("  {changes} quarantined: rhizome quarantine list\n");
    }
    if let Some(newest) = answer.newest_ms {
        out += &format!("  Latest change: {}.\n", moment(newest));
    }
    if !answer.retired.is_empty() {
        out += &format!("  Removed: {}.\n", clean_line(&answer.retired.join(", ")));
    }
    if let Some(id) = &answer.in_use_before {
        let back = format!("rhizome identity use {}", clean_line(id));
        out += &format!("  Existing data was kept in a separate identity: {back}\n");
    }
    out
}
