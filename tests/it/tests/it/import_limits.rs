//! Import input over a limit in docs/guide/import.md is refused by its size, without being read.

use crate::support::{Node, World, lone_laptop, rhizome};
use rustix::process::{Pid, Resource, Rlimit, prlimit};
use serde_json::json;
use std::fs;

const MIB: u64 = 1 << 20;

/// Memory that the pod may add to what it uses when idle: half of the largest table.
const HEADROOM_BYTES: u64 = 128 * MIB;

/// Format, file name, the file's first bytes, and its size limit.
const CASES: &[(&str, &str, &str, u64)] = &[
    ("markdown", "big.md", "# Note\n", 16 * MIB),
    ("markdown", "big.png", "", 1024 * MIB),
    ("keep", "big.json", r#"{"isTrashed":false,"textContent":""#, 2 * MIB),
    ("csv", "big.csv", "a,b\n1,2\n", 256 * MIB),
    ("auto", "big.csv", "a,b\n1,2\n", 256 * MIB),
    ("auto", "big.xlsx", "PK\x03\x04", 64 * MIB),
    ("json", "big.json", r#"[{"a":1},"#, 256 * MIB),
    ("contacts", "big.vcf", "BEGIN:VCARD\n", 256 * MIB),
    ("calendar", "big.ics", "BEGIN:VCALENDAR\n", 256 * MIB),
    ("bookmarks", "big.html", "<!DOCTYPE NETSCAPE-Bookmark-file-1>\n", 256 * MIB),
];

/// One of the kernel's counters for the pod's process.
pub fn counter(pod: &Node, file: &str, name: &str) -> u64 {
    let text = fs::read_to_string(format!("/proc/{}/{file}", pod.pid())).unwrap();
    text.split_whitespace().skip_while(|word| *word != name).nth(1).unwrap().parse().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn oversized_input_is_refused_unread_under_a_memory_cap() {
    let world = World::new();
    let pod = lone_laptop(&world).await;
    let memory = |name| counter(&pod, "status", name) * 1024;
    let (cap, idle) = (Some(memory("VmData:") + HEADROOM_BYTES), memory("VmHWM:"));
    let pid = Pid::from_raw(pod.pid().cast_signed());
    prlimit(pid, Resource::Data, Rlimit { current: cap, maximum: cap }).unwrap();

    for (kind, name, start, limit) in CASES {
        let folder = world.dir().join(format!("{kind}-{limit}"));
        fs::create_dir(&folder).unwrap();
        if name.ends_with(".png") {
            fs::write(folder.join("note.md"), format!("![]({name})")).unwrap();
        }
        fs::write(folder.join(name), format!("{start:\n<16384}")).unwrap();
        let file = fs::File::options().write(true).open(folder.join(name)).unwrap();
        file.set_len(limit + 1).unwrap();

        let before = counter(&pod, "io", "rchar:");
        let output = rhizome(&pod.dir, &["import", kind, "--json"]).arg(&folder).output().unwrap();
        let report = String::from_utf8_lossy(&output.stdout);
        assert!(report.contains(name) && report.contains("larger than"), "{kind}: {output:?}");
        let read = counter(&pod, "io", "rchar:") - before;
        assert!(read < MIB, "{kind}: read {read} bytes for {name}");
    }
    // The cap alone would miss growth inside address space that the allocator reserved earlier.
    assert!(memory("VmHWM:") < idle + HEADROOM_BYTES);
    pod.commit("notes/after", json!({ "n": 1 })).await;
}
