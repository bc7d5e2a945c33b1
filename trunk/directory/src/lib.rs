//! A synced directory on disk: scanning, watching, ignore rules and safe writes.
