//! Synced folders in a pod.
