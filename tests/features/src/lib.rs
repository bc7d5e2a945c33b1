//! An empty package whose dependencies enable every Cargo feature that the workspace uses.
//!
//! Cargo unifies features over the selected packages, so each selection would compile its own copy
//! of most dependencies. Every selection that includes this package resolves as `--workspace` does.
