//! Plans and runs the sync of one folder between a disk and its versions.
