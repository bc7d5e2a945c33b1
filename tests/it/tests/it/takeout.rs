//! A Takeout of several archives becomes synced folders and albums.

use crate::spaces::{attempt, run};
use crate::support::folder::files;
use crate::support::{World, lone_laptop};
use serde_json::json;
use std::io::Write;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

const SIDECAR: &[u8] =
    br#"{"title":"a.jpg","description":"Tea","photoTakenTime":{"timestamp":"1200000000"}}"#;

fn archive(dir: &Path, number: u8, entries: &[(&str, &[u8])]) -> String {
    let path = dir.join(format!("takeout-20250301T170035Z-00{number}.zip"));
    let mut zip = zip::ZipWriter::new(std::fs::File::create(&path).unwrap());
    for (name, bytes) in entries {
        zip.start_file(format!("Takeout/{name}"), zip::write::SimpleFileOptions::default())
            .unwrap();
        zip.write_all(bytes).unwrap();
    }
    zip.finish().unwrap();
    path.display().to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn photos_and_drive_files_are_imported_completed_and_undone() {
    let world = World::new();
    let (pod, dir) = (lone_laptop(&world).await, world.dir());
    let (photo, photos) = (crate::folders::cache::noise(1, 1_100_000), dir.join("Photos"));
    let year = "Google Photos/Photos from 2008/a.jpg";
    let first = archive(dir, 1, &[(year, &photo), ("Google Photos/Trip/a.jpg", &photo)]);
    let card = b"BEGIN:VCARD\r\nVERSION:3.0\r\nFN:Bob\r\nEND:VCARD\r\n";
    archive(
        dir,
        3,
        &[("Drive/a/plan.txt", b"plan"), ("Drive/empty", b""), ("Contacts/a.vcf", card)],
    );
    let import = |flags: &str| attempt(&pod, &format!("import auto {first} {flags}"));
    let synced = || {
        run(&pod, "folder wait Photos");
        let mut found = files(&photos);
        found.retain(|path, _| !path.starts_with(".rhizome"));
        assert!(found.values().all(|bytes| *bytes == photo));
        Vec::from_iter(found.keys().map(|path| path.display().to_string()))
    };

    let preview = import("--dry-run").unwrap();
    let expected = json!({
        "folder": "Photos", "found": 2, "stored": 1, "moved": 0, "unchanged": 0, "duplicates": 1,
        "metadata": 0, "skipped": 0, "failed": 0, "undated": 1, "albums": 1,
    });
    assert_eq!(preview["takeout"]["photos"], expected);
    assert!(preview["failed"][0]["reason"].as_str().unwrap().contains("lacks archive 2"));
    assert_eq!(run(&pod, "folder list")["folders"], json!([]));
    assert_eq!(import("--batch some").unwrap_err()["exit"], 9);
    run(&pod, &format!("folder add {}", photos.display()));
    assert_eq!(synced(), ["Undated/a.jpg"]);

    archive(dir, 2, &[(&format!("{year}.supplemental-metadata.json"), SIDECAR)]);
    let all = import("--batch all").unwrap();
    assert!(all["takeout"]["photos"]["moved"] == 1 && all["takeout"]["drive"]["unchanged"] == 2);
    assert_eq!(synced(), ["2008/01/a.jpg"]);
    let taken = UNIX_EPOCH + Duration::from_secs(1_200_000_000);
    assert_eq!(photos.join("2008/01/a.jpg").metadata().unwrap().modified().unwrap(), taken);
    assert!(run(&pod, "data query photo-albums").to_string().contains("2008/01/a.jpg"));
    let details = run(&pod, "data query photo-details").to_string();
    assert!(details.contains("Tea") && details.contains("2008-01-10T21:20:00Z"), "{details}");
    let exported = run(&pod, &format!("export {}", dir.join("out").display()));
    assert!(exported["excluded"].is_null(), "{exported}");
    assert!(std::fs::read_to_string(dir.join("out/documents.jsonl")).unwrap().contains("Trip"));
    let copy = dir.join("out/folders/Photos/2008/01/a.jpg").metadata().unwrap();
    assert_eq!(copy.modified().unwrap(), taken);
    let again = import("--batch again").unwrap();
    assert!(again["imported"] == 0 && again["updated"] == 0 && again["unchanged"] == 6, "{again}");

    let early = run(&pod, "import undo some --dry-run");
    assert!(early["kept"].to_string().contains("Photos/2008/01/a.jpg"), "{early}");
    run(&pod, "import undo all");
    assert_eq!(synced(), ["Undated/a.jpg"]);
    let undone = run(&pod, "import undo some");
    assert!(undone["files_removed"] == 3 && undone["removed"] == 2, "{undone}");
    assert_eq!(synced(), [""; 0]);
}
