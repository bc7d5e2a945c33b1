//! The folder of one identity: its genesis, keys and `meta.json`, and notes of what is under way.
//!
//! The three files are small, and no other device can replace them. So each has a copy beside it
//! (`keys.copy`), which takes its place when it is damaged or gone.

use super::{CHANGING, HomeError, IdentityMeta, META, Unread, write};
use rhizome_identity::{DeviceId, Genesis, KeyFile, RecoveryKit};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::{fs, io};

/// Held while a file and its copy are written, or one is mended from the other: a file that is
/// being written for the first time looks like one that is gone.
static WRITING: Mutex<()> = Mutex::new(());

/// The folder of one identity.
#[derive(Clone, Debug)]
pub struct IdentityHome {
    pub(super) dir: PathBuf,
}

impl IdentityHome {
    /// The folder of the store.
    #[must_use]
    pub fn store_dir(&self) -> PathBuf {
        self.dir.join("store")
    }

    /// The folder itself.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// What the folder is called: the end of the identity's id.
    #[must_use]
    pub fn folder_name(&self) -> String {
        self.dir.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Whether an identity is here, or was: the genesis is written last, behind its copy. One that
    /// lost both has a store, and somebody has to hear of it.
    pub(super) fn is_begun(&self) -> bool {
        let signs = ["genesis".to_owned(), copy_of("genesis"), "store".to_owned()];
        signs.iter().any(|name| self.dir.join(name).exists())
    }

    /// Fails unless the small files without which it does not open can be read.
    pub fn check_files(&self) -> Result<(), HomeError> {
        self.genesis()?;
        self.keys()?;
        self.meta().map(drop)
    }

    /// When it was set aside, if it was.
    #[must_use]
    pub fn removed_ms(&self) -> Option<u64> {
        self.folder_name().rsplit_once('-')?.1.parse().ok()
    }

    /// Removes everything it has. What says whose it is goes last, so that an interrupted removal
    /// is found again; the store loses its name first, so that half of one is never opened.
    pub fn delete(&self) -> Result<(), HomeError> {
        let dropped = self.dir.join("store.dropped");
        // There may be none any more.
        let _ = rhizome_store::rename(self.store_dir(), &dropped);
        for path in [&dropped, &self.store_dir(), &self.dir] {
            match fs::remove_dir_all(path) {
                Err(source) if source.kind() != io::ErrorKind::NotFound => {
                    return Err(HomeError::File { path: path.clone(), source });
                }
                _ => {}
            }
        }
        Ok(())
    }

    pub(super) fn move_to(&self, other: Self) -> Result<Self, HomeError> {
        let moved = rhizome_store::rename(&self.dir, &other.dir);
        moved.map_err(|source| HomeError::File { path: self.dir.clone(), source })?;
        other.sync_name();
        Ok(other)
    }

    /// Makes the name of its folder durable, as far as the disk lets it.
    pub(super) fn sync_name(&self) {
        if let Err(error) = self.dir.parent().map_or(Ok(()), rhizome_store::sync_folder) {
            tracing::warn!(%error, "cannot fsync an identity's folder name");
        }
    }

    /// Reads and verifies the genesis.
    pub fn genesis(&self) -> Result<Genesis, HomeError> {
        self.read_whole("genesis", |bytes| {
            let genesis = Genesis::from_bytes(bytes)?;
            genesis.verify()?;
            Ok(genesis)
        })
    }

    /// Reads the keys.
    pub fn keys(&self) -> Result<KeyFile, HomeError> {
        Ok(self.read_whole("keys", keys_of)?.0)
    }

    /// Writes files of an earlier version anew. On a disk that takes nothing they stay as they are.
    pub fn bring_forward(&self) -> Result<(), HomeError> {
        let _changing = CHANGING.lock().unwrap_or_else(PoisonError::into_inner);
        let (keys, old) = self.read_whole("keys", keys_of)?;
        let mut written = if old { self.write_keys(&keys) } else { Ok(()) };
        let (meta, old) = self.read_whole(META, IdentityMeta::from_bytes)?;
        if old {
            written = written.and_then(|()| self.write_meta(&meta));
        }
        if let Err(error) = written {
            tracing::warn!(%error, "cannot upgrade a file to the current version");
        }
        Ok(())
    }

    /// Writes the keys.
    pub fn write_keys(&self, keys: &KeyFile) -> Result<(), HomeError> {
        self.write_twice("keys", &keys.to_bytes())
    }

    /// The kit, while its seed is here. Every seed has words: one that changed on the disk would
    /// show some that open nothing.
    pub fn kit(&self) -> Result<Option<RecoveryKit>, HomeError> {
        let Some(kit) = self.keys()?.kit.map(RecoveryKit::from_entropy) else { return Ok(None) };
        if kit.root().public() != self.genesis()?.root() {
            return Err(HomeError::Kit { path: self.dir.join("keys") });
        }
        Ok(Some(kit))
    }

    /// Reads what people call it.
    pub fn meta(&self) -> Result<IdentityMeta, HomeError> {
        Ok(self.read_whole(META, IdentityMeta::from_bytes)?.0)
    }

    /// Writes it.
    pub fn write_meta(&self, meta: &IdentityMeta) -> Result<(), HomeError> {
        self.write_twice(META, &meta.to_bytes())
    }

    /// Changes what people call it, one change after the other.
    pub fn change_meta(&self, change: impl FnOnce(&mut IdentityMeta)) -> Result<(), HomeError> {
        // What is guarded is a file, which is replaced whole: a panic cannot have torn it.
        let _changing = CHANGING.lock().unwrap_or_else(PoisonError::into_inner);
        let mut meta = self.meta()?;
        let before = meta.clone();
        change(&mut meta);
        if meta == before { Ok(()) } else { self.write_meta(&meta) }
    }

    /// Reads a file of the linking machine, if there is one.
    #[must_use]
    pub fn note(&self, name: &str) -> Option<Vec<u8>> {
        fs::read(self.dir.join(name)).ok()
    }

    /// Writes a file of the linking machine.
    pub fn write_note(&self, name: &str, bytes: &[u8]) -> Result<(), HomeError> {
        self.write(name, bytes)
    }

    /// Removes it.
    pub fn remove_note(&self, name: &str) {
        if let Err(error) = fs::remove_file(self.dir.join(name))
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::warn!(name, %error, "cannot remove a state file");
        }
    }

    fn read(&self, name: &str) -> Result<(PathBuf, Vec<u8>), HomeError> {
        let path = self.dir.join(name);
        match fs::read(&path) {
            Ok(bytes) => Ok((path, bytes)),
            Err(source) => Err(HomeError::File { path, source }),
        }
    }

    /// Reads a file that has a copy: if it is damaged or gone, the copy takes its place.
    pub(super) fn read_whole<T>(
        &self,
        name: &str,
        parse: impl Fn(&[u8]) -> Result<T, Unread>,
    ) -> Result<T, HomeError> {
        let read = || {
            let (path, bytes) = self.read(name)?;
            // A newer program would have written a newer copy first: then that is refused, too.
            parse(&bytes).map_err(|unread| unread.of(path))
        };
        if let Ok(whole) = read() {
            return Ok(whole);
        }
        let _writing = WRITING.lock().unwrap_or_else(PoisonError::into_inner);
        let unread = match read() {
            Ok(whole) => return Ok(whole),
            Err(unread) => unread,
        };
        let Ok((_, copy)) = self.read(&copy_of(name)) else { return Err(unread) };
        let Ok(whole) = parse(&copy) else { return Err(unread) };
        tracing::warn!(error = &unread as &dyn std::error::Error, "using the spare copy");
        if let Err(error) = self.write(name, &copy) {
            tracing::warn!(%error, "cannot repair a corrupt file from its spare copy");
        }
        Ok(whole)
    }

    /// Writes a file behind its copy: what is removed from both, such as the seed of a kit, is not
    /// said to be gone while the copy still has it.
    pub(super) fn write_twice(&self, name: &str, bytes: &[u8]) -> Result<(), HomeError> {
        let _writing = WRITING.lock().unwrap_or_else(PoisonError::into_inner);
        self.write(&copy_of(name), bytes)?;
        self.write(name, bytes)
    }

    /// Whether a file has a copy, whole or not.
    pub(super) fn has_copy(&self, name: &str) -> bool {
        self.dir.join(copy_of(name)).exists()
    }

    /// Gives a file of an earlier version its copy.
    pub(super) fn copy_if_missing(&self, name: &str, bytes: &[u8]) -> Result<(), HomeError> {
        if self.has_copy(name) { Ok(()) } else { self.write(&copy_of(name), bytes) }
    }

    fn write(&self, name: &str, bytes: &[u8]) -> Result<(), HomeError> {
        write(&self.dir.join(name), bytes)
    }
}

fn copy_of(name: &str) -> String {
    format!("{name}.copy")
}

/// Reads a key file, and says whether it is of version 1.
fn keys_of(bytes: &[u8]) -> Result<(KeyFile, bool), Unread> {
    Ok(KeyFile::from_bytes(bytes)?)
}

/// A device's addresses as text, by the text of its id.
#[must_use]
pub fn addresses_of(meta: &IdentityMeta, device: &DeviceId) -> Vec<String> {
    meta.addresses.get(&device.to_string()).cloned().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::home::Home;
    use rhizome_identity::DeviceKeys;
    use rhizome_store::create_private_folder;

    /// Keys as version 1 was written.
    const FIRST_KEYS: &[u8] = include_bytes!("../../../../../root/identity/fixtures/keys-v1.cbor");

    #[test]
    fn of_changes_at_the_same_time_none_is_lost() {
        let dir = tempfile::tempdir().unwrap();
        let home = IdentityHome { dir: dir.path().to_owned() };
        home.write_meta(&IdentityMeta::default()).unwrap();
        std::thread::scope(|scope| {
            for writer in 0..8 {
                let home = &home;
                scope.spawn(move || {
                    for turn in 0..8 {
                        let change = |meta: &mut IdentityMeta| {
                            meta.heard_ms.insert(format!("{writer}-{turn}"), 1);
                        };
                        home.change_meta(change).unwrap();
                    }
                });
            }
        });
        assert_eq!(home.meta().unwrap().heard_ms.len(), 64);
    }

    #[test]
    fn who_reads_a_file_that_has_only_its_copy_yet_does_not_disturb_who_writes_it() {
        for _ in 0..20 {
            let dir = tempfile::tempdir().unwrap();
            let home = IdentityHome { dir: dir.path().to_owned() };
            std::thread::scope(|scope| {
                let writer = scope.spawn(|| home.write_meta(&IdentityMeta::default()));
                while !writer.is_finished() {
                    drop(home.meta());
                }
                writer.join().unwrap().unwrap();
            });
            home.read(META).unwrap();
        }
    }

    /// An identity in a folder, its kit and its keys.
    fn founded(dir: &Path) -> (IdentityHome, RecoveryKit, KeyFile) {
        let (kit, keys) = (RecoveryKit::from_entropy([7; 32]), DeviceKeys::from_bytes(&[9; 64]));
        let founding = rhizome_replica::Founding {
            kit: &kit,
            keys: &keys,
            kind: rhizome_identity::DeviceKind::Laptop,
            name: "laptop",
            entropy: [1; 32],
            now_ms: 1,
        };
        let genesis = rhizome_replica::found(&founding).unwrap();
        let file = KeyFile { device: keys, kit: Some([7; 32]) };
        let home = Home::open(dir).unwrap();
        (home.create(&genesis, &file, &IdentityMeta::default()).unwrap(), kit, file)
    }

    #[test]
    fn a_file_that_is_gone_comes_back_from_its_copy() {
        let dir = tempfile::tempdir().unwrap();
        let (home, node) = (founded(dir.path()).0, Home::open(dir.path()).unwrap());
        let transport = node.transport_key([3; 32]).unwrap();
        let key = IdentityHome { dir: dir.path().to_owned() };
        let files = [(&home, "genesis"), (&home, "keys"), (&home, META), (&key, "transport.key")];
        for (home, name) in files {
            let whole = home.read(name).unwrap().1;
            fs::remove_file(home.dir.join(name)).unwrap();
            let found = node.identities().unwrap();
            assert_eq!(found.len(), 1, "{name}");
            found[0].genesis().unwrap();
            found[0].bring_forward().unwrap();
            assert_eq!(node.transport_key([4; 32]).unwrap().secret(), transport.secret());
            assert_eq!(home.read(name).unwrap().1, whole);

            for name in [name.to_owned(), copy_of(name)] {
                home.write(&name, b"").unwrap();
            }
            let read = [found[0].genesis().err(), found[0].bring_forward().err()];
            let error = read.into_iter().flatten().next().or(node.transport_key([4; 32]).err());
            let told = rhizome_api::ApiError::from(error.expect("it is damaged"));
            assert!(told.hint.is_some_and(|hint| hint.contains("from a copy")), "{name}");
            home.write_twice(name, &whole).unwrap();
        }
    }

    #[test]
    fn words_are_shown_only_of_the_kit_that_founded_the_identity() {
        let dir = tempfile::tempdir().unwrap();
        let (home, kit, mut file) = founded(dir.path());
        assert_eq!(home.kit().unwrap().unwrap().words(), kit.words());
        for byte in 0..32 {
            file.kit.as_mut().unwrap()[byte] ^= 0x20;
            home.write_keys(&file).unwrap();
            let Err(error) = home.kit() else { panic!("words of another kit, byte {byte}") };
            assert!(error.to_string().contains("keys is corrupt"), "{error}");
            file.kit.as_mut().unwrap()[byte] ^= 0x20;
        }
    }

    #[test]
    fn a_damaged_file_is_named_with_what_helps_and_an_old_one_is_written_anew() {
        let dir = tempfile::tempdir().unwrap();
        let folder = dir.path().join("identities/NAME");
        create_private_folder(&folder).unwrap();
        let home = IdentityHome { dir: folder };
        let (keys, _) = KeyFile::from_bytes(FIRST_KEYS).unwrap();
        let meta = IdentityMeta { name: "Ana".to_owned(), ..IdentityMeta::default() };
        home.write("keys", FIRST_KEYS).unwrap();
        home.write(META, &serde_json::to_vec_pretty(&meta).unwrap()).unwrap();
        home.bring_forward().unwrap();
        assert_eq!(home.read("keys").unwrap().1, *keys.to_bytes());
        assert_eq!(home.read(META).unwrap().1, meta.to_bytes());

        let damage = |name: &str, at: usize| {
            let mut bytes = home.read(name).unwrap().1;
            bytes[at] ^= 4;
            home.write(name, &bytes).unwrap();
            home.bring_forward().expect("using the spare copy");
            assert_ne!(home.read(name).unwrap().1, bytes);
            home.write(name, &bytes).unwrap();
            home.write(&copy_of(name), &bytes).unwrap();
            let error = home.bring_forward().unwrap_err();
            let told = rhizome_api::ApiError::from(error);
            assert!(told.message.contains(&format!("{name} is corrupt")), "{told:?}");
            assert_eq!(told.exit, 8, "{told:?}");
            bytes[at] ^= 4;
            home.write_twice(name, &bytes).unwrap();
            told.hint.expect("something helps")
        };
        let keys_at = home.read("keys").unwrap().1.len() / 2;
        let hint = damage("keys", keys_at);
        assert!(hint.contains("NAME.damaged") && hint.contains("device join"), "{hint}");
        let text = String::from_utf8(home.read(META).unwrap().1).unwrap();
        assert!(damage(META, text.find("Ana").unwrap()).contains("remove its \"sum\" line"));
        home.bring_forward().unwrap();

        let newer = text.replace("\"version\": 2", "\"version\": 3");
        let unsummed = newer.lines().filter(|line| !line.contains("\"sum\"")).collect::<String>();
        home.write_twice(META, unsummed.as_bytes()).unwrap();
        let newer = home.bring_forward().unwrap_err();
        assert!(matches!(newer, HomeError::Version { version: 3, .. }), "{newer}");
        assert_eq!(rhizome_api::ApiError::from(newer).exit, 11);
    }
}
