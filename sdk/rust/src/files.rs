//! Files in synced folders. This reads and writes their versions, whether or not a disk has them.

use crate::{Code, Error, Rhizome};
use data_encoding::BASE64;
use rhizome_api::files::{
    CreateRequest, DeleteRequest, Entry, FolderInfo, ListRequest, MoveRequest, PART_BYTES, Page,
    PageRequest, PutRequest, ReadRequest, RestoreRequest, StatRequest, UploadRequest,
};
use rhizome_api::{self as api, Empty};

/// The folders of an identity or a space. `folder` is a name or an id, and paths are relative to
/// it and separated by `/`.
#[derive(Clone)]
pub struct Files {
    rhizome: Rhizome,
}

impl Rhizome {
    /// The synced folders of the current identity.
    ///
    /// ```no_run
    /// # async fn example(rhizome: rhizome_sdk::Rhizome) -> Result<(), rhizome_sdk::Error> {
    /// let files = rhizome.files();
    /// let entry = files.stat("docs", "todo.txt").await?;
    /// let mut text = files.read("docs", &entry).await?;
    /// text.extend(b"Buy milk\n");
    /// files.write("docs", "todo.txt", &text, Some(&entry)).await?;
    /// # Ok(())
    /// # }
    /// ```
    #[must_use]
    pub fn files(&self) -> Files {
        Files { rhizome: self.clone() }
    }
}

impl Files {
    /// All folders, by name.
    ///
    /// # Errors
    ///
    /// `unavailable` if the pod was closed.
    pub async fn folders(&self) -> Result<Vec<FolderInfo>, Error> {
        Ok(self.rhizome.call::<api::FilesFolders>(&Empty {}).await?.folders)
    }

    /// Creates a folder, unless it exists. Devices sync it after `rhizome folder add`.
    ///
    /// # Errors
    ///
    /// `invalid-argument` if the name is invalid.
    pub async fn create(&self, name: &str) -> Result<FolderInfo, Error> {
        self.rhizome.call::<api::FilesCreate>(&CreateRequest { name: name.to_owned() }).await
    }

    /// The direct children of a directory. An empty path is the top of the folder.
    ///
    /// # Errors
    ///
    /// `not-found` if the folder or the directory does not exist.
    pub async fn list(&self, folder: &str, path: &str) -> Result<Vec<Entry>, Error> {
        let (folder, path) = (folder.to_owned(), path.to_owned());
        let (mut request, mut all) = (ListRequest { folder, path, ..Default::default() }, vec![]);
        loop {
            request.after = append(&mut all, self.rhizome.call::<api::FilesList>(&request).await?);
            if request.after.is_none() {
                return Ok(all);
            }
        }
    }

    /// The current version of a path.
    ///
    /// # Errors
    ///
    /// `not-found` if there is none.
    pub async fn stat(&self, folder: &str, path: &str) -> Result<Entry, Error> {
        let (folder, path) = (folder.to_owned(), path.to_owned());
        let request = StatRequest { folder, path, ..StatRequest::default() };
        self.rhizome.call::<api::FilesStat>(&request).await
    }

    /// The contents of a current or earlier version.
    ///
    /// # Errors
    ///
    /// `unavailable` if neither this device nor a connected one has them.
    pub async fn read(&self, folder: &str, entry: &Entry) -> Result<Vec<u8>, Error> {
        let (folder, version) = (folder.to_owned(), entry.version.clone());
        let mut request = ReadRequest { folder, version, ..ReadRequest::default() };
        let mut contents = Vec::new();
        loop {
            let range = self.rhizome.call::<api::FilesRead>(&request).await?;
            contents.extend(BASE64.decode(range.data.as_bytes()).map_err(|error| {
                Error::caused(Code::Internal, "the pod's response is not valid base64", error)
            })?);
            let Some(next) = range.next else { return Ok(contents) };
            request.offset = next;
        }
    }

    /// Writes a new file, or replaces the version `base`. If the file has changed since `base`,
    /// both versions stay until a pod that syncs the folder merges them.
    ///
    /// # Errors
    ///
    /// `already-exists` if the path is taken and there is no `base`.
    pub async fn write(
        &self,
        folder: &str,
        path: &str,
        contents: &[u8],
        base: Option<&Entry>,
    ) -> Result<Entry, Error> {
        let ((chunks, rest), mut parts) = (contents.as_chunks::<PART_BYTES>(), Vec::new());
        let data = BASE64.encode(rest);
        for chunk in chunks {
            let request = UploadRequest { folder: folder.to_owned(), data: BASE64.encode(chunk) };
            parts.push(self.rhizome.call::<api::FilesUpload>(&request).await?.part);
        }
        let (folder, path) = (folder.to_owned(), path.to_owned());
        let base = base.map(|entry| entry.version.clone());
        let request = PutRequest { folder, path, base, parts, data, ..PutRequest::default() };
        self.rhizome.call::<api::FilesPut>(&request).await
    }

    /// Moves a file or a directory.
    ///
    /// # Errors
    ///
    /// `already-exists` if that would replace a file.
    pub async fn rename(&self, folder: &str, path: &str, to: &str) -> Result<(), Error> {
        let (folder, path, to) = (folder.to_owned(), path.to_owned(), to.to_owned());
        self.rhizome.call::<api::FilesMove>(&MoveRequest { folder, path, to }).await.map(drop)
    }

    /// Moves a file, or a directory with its contents, to the folder's trash.
    ///
    /// # Errors
    ///
    /// `not-found` if the path does not exist.
    pub async fn delete(&self, folder: &str, path: &str) -> Result<(), Error> {
        let (folder, path) = (folder.to_owned(), path.to_owned());
        let request = DeleteRequest { folder, path, base: None, recursive: true };
        self.rhizome.call::<api::FilesDelete>(&request).await.map(drop)
    }

    /// The versions of a file, also of a deleted one, newest first.
    ///
    /// # Errors
    ///
    /// `not-found` if no version ever had this path.
    pub async fn history(&self, folder: &str, path: &str) -> Result<Vec<Entry>, Error> {
        let (folder, path) = (folder.to_owned(), path.to_owned());
        let (mut request, mut all) = (PageRequest { folder, path, ..Default::default() }, vec![]);
        loop {
            let page = self.rhizome.call::<api::FilesHistory>(&request).await?;
            request.after = append(&mut all, page);
            if request.after.is_none() {
                return Ok(all);
            }
        }
    }

    /// Writes an earlier version again, at the path that it had.
    ///
    /// # Errors
    ///
    /// `not-found` if the folder has no such version.
    pub async fn restore(&self, folder: &str, entry: &Entry) -> Result<(), Error> {
        let (folder, version) = (folder.to_owned(), Some(entry.version.clone()));
        let request = RestoreRequest { folder, version, ..RestoreRequest::default() };
        self.rhizome.call::<api::FilesRestore>(&request).await.map(drop)
    }
}

/// Adds a page's entries, and returns the cursor of the next page.
fn append(all: &mut Vec<Entry>, page: Page) -> Option<String> {
    all.extend(page.entries);
    page.next
}
