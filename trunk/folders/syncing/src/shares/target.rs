//! The folder that a share gets in its space. It is never found by name, so it is no member's.

use rhizome_api::ApiError;
use rhizome_files::{FileId, Folder, FolderId, FolderName, RelPath, derive_id};
use rhizome_handlers::files::{folders, save_folder, stored_folder};
use rhizome_handlers::outgoing::Anchor;
use rhizome_home::blocking::block_in_place;
use rhizome_node::Identity;

/// The label of the folder for all single files of one owner.
const SINGLE_FILES: &str = "Shared files";

/// What a folder is chosen for.
pub(super) struct Wanted<'a> {
    pub identity: &'a Identity,
    pub folder: FolderId,
    pub anchor: &'a Anchor,
    pub title: &'a str,
    /// The owner's name in the space.
    pub member: &'a str,
    /// The folders that other running shares of directories use.
    pub used: &'a [FolderId],
}

impl Wanted<'_> {
    /// The first folder with an id of this source that is neither deleted nor used. It is created
    /// if necessary.
    pub async fn open(&self, space: &Identity) -> Result<Folder, ApiError> {
        let mut number = 0;
        loop {
            let new = Folder::new(self.origin(space, number));
            match stored_folder(space, new.id())? {
                Some(old) if old.is_deleted() || self.used.contains(&old.id()) => number += 1,
                Some(old) => return Ok(old),
                None => {
                    let existing = block_in_place(|| folders(space))?;
                    let is_free = |name: &FolderName| existing.iter().all(|it| it.name != *name);
                    let new = Folder {
                        name: label(self.anchor, self.title, self.member, is_free),
                        ..new
                    };
                    return save_folder(space, &new).await.map(|()| new);
                }
            }
        }
    }

    /// The name that its id derives from. Members do not know the identity's id.
    fn origin(&self, space: &Identity, number: u32) -> FolderName {
        let Anchor { deletions, file, is_directory, .. } = self.anchor;
        let source = match file {
            _ if !is_directory => String::new(),
            Some((file, _)) => format!("{} {file}", self.folder),
            None => format!("{} {deletions}", self.folder),
        };
        let parts =
            [self.identity.id().to_string(), space.id().to_string(), source, number.to_string()];
        let id = derive_id("rhizome share folder v1", &parts.each_ref().map(String::as_bytes));
        FolderName::parse(&format!("share {}", FileId(id))).expect("hex is a valid name")
    }
}

/// The source's name. If that is taken, it gets a year, the member's name or a number.
fn label(
    anchor: &Anchor,
    title: &str,
    member: &str,
    is_free: impl Fn(&FolderName) -> bool,
) -> FolderName {
    let clean =
        |text: &str| text.replace(|it: char| it.is_control() || it == '/' || it == '\\', "_");
    let single = FolderName::parse(SINGLE_FILES).expect("it is a valid name");
    let name = FolderName::parse(&clean(title)).ok().filter(|_| anchor.is_directory);
    let name = name.unwrap_or(single);
    let parent = RelPath::parse(&anchor.path).ok().and_then(|path| path.parent());
    // A parent's name is private, unless it is as harmless as a year.
    let year = parent
        .map(|it| it.name().to_owned())
        .filter(|it| it.len() == 4 && it.parse::<u16>().is_ok());
    let suffixes = year.filter(|_| anchor.is_directory).into_iter().chain([clean(member)]);
    let suffixes = suffixes.chain((2_u32..).map(|number| number.to_string()));
    let mut names = [name.clone()].into_iter().chain(suffixes.map(|it| name.with_suffix(&it)));
    names.find(is_free).expect("a space has fewer folders than there are numbers")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_is_the_name_where_that_is_free() {
        let label = |path: &str, is_directory, taken: &[&str]| {
            let anchor = Anchor { path: path.to_owned(), is_directory, ..Anchor::new(0, None) };
            let title = path.rsplit('/').next().unwrap();
            label(&anchor, title, "Ana/B", |name| !taken.contains(&name.as_str())).to_string()
        };
        assert_eq!(label("2026/Tax", true, &[]), "Tax");
        assert_eq!(label("2026/Tax", true, &["Tax"]), "Tax (2026)");
        assert_eq!(label("Divorce/Tax", true, &["Tax"]), "Tax (Ana_B)");
        assert_eq!(label("Tax", true, &["Tax", "Tax (Ana_B)"]), "Tax (2)");
        assert_eq!(label("2026/a.txt", false, &["Shared files"]), "Shared files (Ana_B)");
    }
}
