//! The interfaces of every release still exist, and its stored data still opens.
//!
//! `tests/spec/compat/README.md` describes the recordings. These tests allow additions and never
//! compare the wording of a message.

/// The recorded releases, oldest first.
const RELEASES: [&str; 3] = ["d6b3d5f5", "30379e53", "250cd8e3"];

/// Declares one test per release for each `async fn(release: &str)`.
/// With `after_first:`, it omits the first release.
macro_rules! test_each_release {
    (after_first: $($test:ident),+ $(,)?) => {$(
        test_each_release!(@ $test);
    )+};
    ($($test:ident),+ $(,)?) => {$(
        test_each_release!(@ $test release_d6b3d5f5);
    )+};
    (@ $test:ident $($first:ident)?) => {
        test_each_release!(@ $test: $($first)? release_30379e53 release_250cd8e3);
    };
    (@ $test:ident: $($release:ident)+) => {
        mod $test {$(
            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn $release() {
                super::$test(stringify!($release).trim_start_matches("release_")).await;
            }
        )+}
    };
}

mod commands;
mod data;
mod features;
mod host_routes;
mod hosted;
pub mod http;
mod methods;
pub mod mixed;
mod recording;
mod reimport;
#[rustfmt::skip]
#[path = "../../../spec/compat/250cd8e3/rust_api.rs"]
mod rust_api_250cd8e3;
#[rustfmt::skip]
#[path = "../../../spec/compat/30379e53/rust_api.rs"]
mod rust_api_30379e53;
#[rustfmt::skip]
#[path = "../../../spec/compat/d6b3d5f5/rust_api.rs"]
mod rust_api_d6b3d5f5;
mod views;
