//! Hostile bytes for [`rhizome_fuzz::document`].
#![no_main]
#![expect(clippy::disallowed_methods, reason = "libFuzzer may write down what it was given")]

// libFuzzer's panic hook would abort before `rhizome-doc` can catch a panic in Automerge. An
// uncaught panic still aborts.
libfuzzer_sys::fuzz_target!(init: drop(std::panic::take_hook()), |bytes: &[u8]| {
    rhizome_fuzz::document::run(bytes);
});
