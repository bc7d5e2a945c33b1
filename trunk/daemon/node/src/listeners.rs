//! Listeners, for the local API and for a program that embeds a pod alike.
//!
//! The actor tests each change against the views that it may concern, notes its document there, and
//! wakes their listeners and no others. The first of them that looks updates the result, for
//! all. Nothing is queued: a slow listener skips states, and always gets the newest.
//!
//! In this folder:
//!
//! - `registry`: the views of one identity, and the actor's side of them
//! - `routes`: which views a document may belong to
//! - `view`: the result of one target, shared by all who listen to it
//! - `barrier`: keeps readers from seeing a part of a batch
//! - `subscription`: one listener: what changed since it looked last
//! - `result_set`: what a listener has told, and the steps that lead on from it
//! - `changes`: the changes of a collection, for a reader that keeps its own copy
//! - `echo`: writes that are shown before they are durable
//! - `durability`: how far the documents of a result have travelled

mod barrier;
pub mod changes;
pub mod durability;
pub mod echo;
pub mod registry;
pub mod result_set;
mod routes;
pub mod subscription;
#[cfg(test)]
mod tests;
mod view;

pub(crate) use barrier::Barrier;

use rhizome_home::blocking::lock;
