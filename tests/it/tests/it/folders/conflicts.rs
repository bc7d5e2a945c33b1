//! Concurrent changes on devices that are never online together.
