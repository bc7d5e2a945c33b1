//! Plans the import of a Google Takeout's photos, albums and Drive files into synced folders.
//!
//! [`Parts`] joins the archives of an export, [`scan()`] reads and dates their files, and
//! [`Contents::place`] decides where each one goes. [`documents`] builds the albums and captions.
//! `rhizome-importing` opens the archives and writes the result. See `docs/format/photos.md`.

pub mod documents;
mod metadata;
mod parts;
mod photos;
mod place;
mod scan;
mod sidecar;
#[cfg(test)]
mod tests;

pub use metadata::Details;
pub use parts::{PartName, Parts, missing_parts};
pub use place::{Contents, Step};
pub use scan::{Album, FILE_BYTES_MAX, Item, Report, Scan, ScanError, describe, scan};
