//! Finds the archives of a Takeout on the disk, and holds the names of its target folders.

use rhizome_api::import::ImportOptions;
use rhizome_api::{ApiError, Problem};
use rhizome_files::FolderName;
use rhizome_handlers::files::folder_name;
use rhizome_import::{Product, Source, SourceError, names_photos};
use rhizome_takeout::{PartName, Parts, missing_parts};
use std::io;
use std::path::Path;

/// Opens one path.
type Open<'a> = &'a dyn Fn(&Path) -> io::Result<Box<dyn Source>>;

/// Where a Takeout's files come from, and where they go.
pub struct Settings {
    photos: FolderName,
    drive: FolderName,
    archives: Vec<String>,
}

impl Settings {
    pub fn new(options: &ImportOptions) -> Result<Self, ApiError> {
        let photos = folder_name(options.photos_folder.as_deref().unwrap_or("Photos"))?;
        let drive = folder_name(options.drive_folder.as_deref().unwrap_or("Drive"))?;
        if photos == drive {
            let message = format!("cannot import both photos and Drive files into `{photos}`");
            return Err(ApiError::new(Problem::USAGE, message).hint("choose two folders"));
        }
        Ok(Self { photos, drive, archives: Vec::new() })
    }

    pub fn folder(&self, product: Product) -> &FolderName {
        match product {
            Product::Photos => &self.photos,
            Product::Drive => &self.drive,
        }
    }

    /// The names of the archives that [`Self::open`] found.
    pub fn archives(&self) -> &[String] {
        &self.archives
    }

    /// Opens an archive together with the others of its export, or a folder of only such archives.
    /// Any other path is opened by itself.
    pub fn open(&mut self, path: &Path, open: Open<'_>) -> io::Result<Box<dyn Source>> {
        let own = PartName::parse(&name_of(path)).filter(|_| path.is_file());
        let directory = match path.parent() {
            Some(parent) if own.is_some() => parent,
            _ if path.is_dir() => path,
            _ => return open(path),
        };
        let mut names = Vec::new();
        for entry in std::fs::read_dir(directory)? {
            let path = entry?.path();
            let name = name_of(&path);
            match (PartName::parse(&name).filter(|_| path.is_file()), &own) {
                (Some(part), Some(own)) if part.export != own.export => {}
                (Some(_), _) => names.push(name),
                (None, None) if !name.starts_with('.') => return open(directory),
                (None, _) => {}
            }
        }
        if names.is_empty() {
            return open(path);
        }
        names.sort();
        let open_part = |name: &String| {
            let named = |error: io::Error| {
                let cause = rhizome_home::error_chain::error_chain(&error);
                io::Error::other(format!("{name}: {cause}"))
            };
            open(&directory.join(name)).map_err(named)
        };
        let sources = names.iter().map(open_part).collect::<io::Result<_>>()?;
        self.archives = names;
        Ok(Box::new(Parts::merge(sources, "").map_err(io::Error::other)?))
    }

    /// Why photos or Drive files may be absent from `source`.
    pub fn gap(&self, source: &dyn Source, has_files: bool) -> Result<Option<String>, ApiError> {
        if has_files {
            let missing = Vec::from_iter(missing_parts(&self.archives).iter().map(u16::to_string));
            return Ok((!missing.is_empty()).then(|| {
                let numbers = missing.join(", ");
                format!(
                    "the Takeout lacks archive {numbers}; add it to the others and import again"
                )
            }));
        }
        let mut unread = None;
        let listed = source.entries(&mut |listed| {
            if PartName::parse(listed.path()).is_some() {
                unread.get_or_insert_with(|| listed.path().to_owned());
            }
        });
        listed.map_err(|error| ApiError::from_error(Problem::IMPORT_SOURCE, &error))?;
        Ok(unread.map(|name| format!("{name} was not opened; give its own path to import it")))
    }
}

/// If `path` is the Google Photos folder itself, puts that name back before its albums.
pub fn rooted(path: &Path, source: Box<dyn Source>) -> Result<Box<dyn Source>, SourceError> {
    let name = name_of(path).to_lowercase();
    let is_product = name.contains("google") && names_photos(&name) && path.is_dir();
    // A directory with such a name can also hold a whole Takeout.
    let mut has_root = false;
    if is_product {
        source.entries(&mut |listed| has_root |= listed.path().contains("Takeout/"))?;
    }
    if !is_product || has_root {
        return Ok(source);
    }
    Ok(Box::new(Parts::merge(vec![source], "Google Photos/")?))
}

fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
