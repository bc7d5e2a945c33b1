//! File versions as documents: their fields, paths and names.
