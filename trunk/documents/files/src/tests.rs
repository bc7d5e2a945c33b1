//! Paths, names, ids, and documents from other devices.

use crate::*;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use rhizome_block::{Cid, Codec};
use rhizome_schema::{Fields, Value};

fn path(text: &str) -> RelPath {
    RelPath::parse(text).unwrap()
}

fn version() -> Version {
    let (link, media_type) = (Cid::of(Codec::Raw, b"hi"), "application/octet-stream".to_owned());
    Version {
        id: VersionId([0xab; 16]),
        file: FileId([2; 16]),
        parents: vec![VersionId([3; 16]), VersionId([4; 16])],
        path: path("plans/café.txt"),
        kind: Kind::File,
        content: Some(BlobRef { link, key: [7; 32], bytes: 2, depth: 0, media_type, name: None }),
        size: 2,
        sha256: Digest::of(b"hi"),
        mtime_ms: -5,
        executable: true,
        private: false,
        device: "laptop".to_owned(),
        from_ms: 1_772_373_731_000,
        until_ms: UNTIL_MAX,
    }
}

fn document(version: &Version) -> Fields {
    let mut fields = version.to_fields();
    fields.insert("from".to_owned(), Value::Int(version.from_ms.cast_signed()));
    fields.insert("until".to_owned(), Value::Int(version.until_ms.cast_signed()));
    fields
}

/// Decodes the example version with one field replaced.
fn with(name: &str, value: impl Into<Value>) -> Result<Version, DecodeError> {
    let mut fields = document(&version());
    fields.insert(name.to_owned(), value.into());
    Version::from_fields(&version().id.to_string(), &fields)
}

/// The fields in a fixture, which must be how `fields` are written today.
fn stored(name: &str, fields: Fields) -> Fields {
    let bytes = rhizome_fixture::check(name, &rhizome_block::encode(&Value::Map(fields)).unwrap());
    let Value::Map(fields) = rhizome_block::decode(&bytes).unwrap() else { panic!("not a map") };
    fields
}

#[test]
fn expired_versions_of_version_1_are_read_and_a_partial_record_is_refused() {
    let records = vec![ExpiredVersion::of(&version())];
    let (_, fields) = ExpiredVersion::to_document(FolderId([1; 16]), &records);
    let mut fields = stored("expired-v1.cbor", fields);
    assert_eq!(ExpiredVersion::from_fields(&fields), Ok(records));
    fields.insert("versions".to_owned(), Value::Bytes(vec![0; 25]));
    assert_eq!(ExpiredVersion::from_fields(&fields), Err(DecodeError::Field("versions")));
}

#[test]
fn the_path_of_expired_versions_does_not_depend_on_their_contents() {
    let path =
        |it: Version| ExpiredVersion::to_document(FolderId([1; 16]), &[ExpiredVersion::of(&it)]).0;
    assert_eq!(path(version()), path(Version { sha256: Digest([0xee; 32]), ..version() }));
    assert_ne!(path(version()), path(Version { id: VersionId([0xee; 16]), ..version() }));
}

#[test]
fn a_private_version_is_read_and_written_unchanged() {
    let private = Version { private: true, ..version() };
    let fields = stored("private-version-v1.cbor", document(&private));
    assert_eq!(Version::from_fields(&"ab".repeat(16), &fields), Ok(private));
}

#[test]
fn documents_of_version_1_are_read_and_written_unchanged() {
    let fields = stored("version-v1.cbor", document(&version()));
    assert_eq!(Version::from_fields(&"ab".repeat(16), &fields), Ok(version()));
    let name = FolderName::parse("docs").unwrap();
    let folder = Folder { notes: true, keep_days: Some(90), ..Folder::new(name) };
    let fields = stored("folder-v1.cbor", folder.to_fields());
    assert_eq!(Folder::from_fields(&folder.id().to_string(), &fields), Ok(folder));
}

#[test]
fn a_further_vault_is_read() {
    let folder = Folder { notes: true, separate_notes: true, ..renamed("docs", "docs") };
    let fields = stored("folder-v1-separate.cbor", folder.to_fields());
    assert_eq!(Folder::from_fields(&folder.id().to_string(), &fields), Ok(folder));
}

#[test]
fn a_former_vault_is_read_and_its_settings_do_not_turn_it_on() {
    let folder = Folder { separate_notes: true, notes_toggles: 1, ..renamed("docs", "docs") };
    let mut fields = stored("folder-v1-former-vault.cbor", folder.to_fields());
    fields.extend(Folder { notes: true, notes_toggles: 0, ..folder.clone() }.settings());
    assert_eq!(Folder::from_fields(&folder.id().to_string(), &fields), Ok(folder));
}

fn renamed(origin: &str, name: &str) -> Folder {
    let [origin, name] = [origin, name].map(|it| FolderName::parse(it).unwrap());
    Folder { name, ..Folder::new(origin) }
}

#[test]
fn a_renamed_and_purged_folder_is_read_under_its_first_id() {
    let folder = Folder { deletions: 2, purged: true, ..renamed("docs", "papers") };
    let mut fields = folder.to_fields();
    fields.extend([("deletions".into(), Value::Int(2)), ("purged".into(), Value::Bool(true))]);
    let fields = stored("folder-v1-deleted.cbor", fields);
    let read = Folder::from_fields("063d37f6476a361fb705001cfc6e2717", &fields).unwrap();
    assert!(read.is_deleted(), "purging wins over an undelete");
    assert_eq!(read, folder);
}

#[test]
fn existing_folders_with_one_name_stay_distinguishable() {
    let deleted = Folder { deletions: 1, ..renamed("e", "y") };
    let [docs, x, y] = [renamed("docs", "x"), renamed("x", "x"), renamed("b", "y")];
    let mut folders = [deleted, docs, x, y, renamed("c", "y")];
    distinguish(&mut folders);
    let last = format!("y ({})", &folders[4].id().to_string()[..8]);
    assert_eq!(folders.map(|it| it.name.to_string()), ["y", "x (063d37f6)", "x", "y", &last]);
    let long = FolderName::parse(&"a".repeat(NAME_BYTES_MAX)).unwrap();
    assert!(FolderName::parse(long.with_suffix("2").as_str()).is_ok());
}

/// Every release must derive the same ids. These were computed from `docs/format/files.md`.
#[test]
fn derived_ids_match_the_specification() {
    let Version { id, file, parents, path, sha256, .. } = version();
    assert_eq!(
        FolderId::of(&FolderName::parse("docs").unwrap()).to_string(),
        "063d37f6476a361fb705001cfc6e2717"
    );
    assert_eq!(FileId::split_from(id).to_string(), "9318ae8803191d5eb971c89be707b5dc");
    for parents in [[parents[0], parents[1]], [parents[1], parents[0]]] {
        let derived = VersionId::derived(file, &parents, &path, sha256);
        assert_eq!(derived.to_string(), "500a6fc743f9c4842c743d51d32b479f");
    }
}

#[test]
fn a_path_cannot_leave_the_folder() {
    for (text, error) in [
        ("/etc/passwd", PathError::Absolute),
        ("", PathError::Empty),
        ("a//b", PathError::Empty),
        ("a/", PathError::Empty),
        ("../a", PathError::Dots),
        ("a/./b", PathError::Dots),
        (".rhizome/id", PathError::Reserved),
        ("a/.RHIZOME", PathError::Reserved),
        ("a\0b", PathError::Nul),
        (&"a".repeat(PATH_BYTES_MAX + 1), PathError::Long),
    ] {
        assert_eq!(RelPath::parse(text), Err(error), "{text}");
    }
    for text in ["...", ".rhizomeignore", "a..b/ c", "a\\b", "line\nbreak"] {
        assert_eq!(path(text).as_str(), text);
    }
}

#[test]
fn both_normalization_forms_name_one_path_and_one_folder() {
    assert_eq!(path("cafe\u{301}/x"), path("caf\u{e9}/x"));
    assert_eq!(FolderName::parse("cafe\u{301}"), FolderName::parse("caf\u{e9}"));
    for name in ["", ".", "..", "a/b", "a\\b", "a\nb", &"a".repeat(256)] {
        assert_eq!(FolderName::parse(name), Err(FolderNameError), "{name}");
    }
}

#[test]
fn containment_compares_whole_components() {
    assert!(path("a/b").starts_with(&path("a")) && path("a").starts_with(&path("a")));
    assert!(!path("ab").starts_with(&path("a")));
    assert_eq!(Vec::from_iter(path("a/b/c").ancestors()), [path("a/b"), path("a")]);
}

#[test]
fn a_conflict_name_keeps_the_directory_and_the_extension() {
    let name = |text, device| conflict_path(&path(text), device, version().id).to_string();
    assert_eq!(name("a/b.tar.gz", "desk"), "a/b.tar (conflict desk abababab).gz");
    assert_eq!(name(".profile", "desk"), ".profile (conflict desk abababab)");
    assert_eq!(name("a.d/b", "../x:\n"), "a.d/b (conflict .._x__ abababab)");
}

#[test]
fn a_hostile_version_is_rejected() {
    let field = |name| Err(DecodeError::Field(name));
    assert_eq!(with("path", "../a"), Err(DecodeError::Path(PathError::Dots)));
    assert_eq!(with("path", "cafe\u{301}"), field("path"));
    assert_eq!(with("v", 2), Err(DecodeError::Newer(2)));
    assert_eq!(with("kind", "device"), field("kind"));
    assert_eq!(with("kind", "directory"), field("content"));
    assert_eq!(with("size", 3), field("content"));
    assert_eq!(with("content", Value::Null), field("content"));
    assert_eq!(with("sha256", "00"), field("sha256"));
    assert_eq!(with("until", "never"), field("until"));
    let parents = vec![Value::from("03".repeat(16)); PARENTS_MAX + 1];
    assert_eq!(with("parents", Value::Array(parents)), field("parents"));
    assert_eq!(Version::from_fields("../x", &document(&version())), field("id"));
    // Ending a version that expired meanwhile leaves a document with this one field.
    let remnant = Fields::from([("until".to_owned(), Value::Int(5))]);
    assert_eq!(Version::from_fields(&"ab".repeat(16), &remnant), field("v"));
}

#[test]
fn unknown_fields_and_invalid_attributes_are_tolerated() {
    assert_eq!(with("later", true), Ok(version()));
    assert_eq!(with("mtime", "noon"), Ok(Version { mtime_ms: 0, ..version() }));
    assert_eq!(with("until", i64::MAX), Ok(version()));
    assert_eq!(with("device", "é".repeat(500)).unwrap().device.len(), 254);
}

#[test]
fn a_folder_document_cannot_claim_another_name() {
    let folder = |name| Folder::new(FolderName::parse(name).unwrap());
    let read = Folder::from_fields(&folder("a").id().to_string(), &folder("b").to_fields());
    assert_eq!(read, Err(DecodeError::Field("name")));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(80), ..Default::default() })]

    #[test]
    fn every_path_has_a_conflict_name_that_fits(
        directory_bytes in prop_oneof![1..20_usize, 3_700..4_090_usize],
        name in "[a.é日\u{301}\u{344}😀 ]{1,120}",
        device in "[a/\u{0}\u{301}日.]{0,40}",
    ) {
        if let Ok(path) = RelPath::parse(&format!("{}/{name}", "d".repeat(directory_bytes))) {
            let copy = conflict_path(&path, &device, VersionId([1; 16]));
            prop_assert!(copy != path && copy.name().len() <= NAME_BYTES_MAX);
            prop_assert!(copy.name().contains(" 01010101)"));
            prop_assert!(copy.parent() == path.parent() || directory_bytes > 4_000);
        }
    }
}
