//! The stored data of every release still opens.
//!
//! `tests/spec/compat/README.md` describes the recordings. These tests allow additions and never
//! compare the wording of a message.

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
        test_each_release!(@ $test: $($first)? release_30379e53 release_250cd8e3 release_aaf5e505);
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

mod data;
mod features;
mod hosted;
pub mod http;
mod other_protocol;
mod recording;
mod reimport;
mod views;
