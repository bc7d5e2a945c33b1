//! The interfaces of every release still exist, and its stored data still opens.
//!
//! `tests/spec/compat/README.md` describes the recordings. These tests allow additions and never
//! compare the wording of a message.

/// The recorded releases, oldest first.
const RELEASES: [&str; 2] = ["d6b3d5f5", "30379e53"];

/// Declares one test per release for each `async fn(release: &str)`.
macro_rules! test_each_release {
    ($($test:ident),+ $(,)?) => {$(
        mod $test {
            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn release_d6b3d5f5() {
                super::$test("d6b3d5f5").await;
            }

            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn release_30379e53() {
                super::$test("30379e53").await;
            }
        }
    )+};
}

mod commands;
mod data;
mod features;
mod host_routes;
mod hosted;
pub mod http;
mod methods;
mod mixed;
mod recording;
mod reimport;
#[rustfmt::skip]
#[path = "../../../spec/compat/d6b3d5f5/rust_api.rs"]
mod rust_api_d6b3d5f5;
mod views;
