//! Real pods on loopback. The tests are in `tests`.
//!
//! Here, the examples of the pages become documentation tests.

/// Makes the Rust examples of a page into tests.
macro_rules! page {
    ($name:ident, $path:literal) => {
        #[cfg(doctest)]
        #[doc = include_str!($path)]
        pub struct $name;
    };
}

page!(Readme, "../../../README.md");
page!(Architecture, "../../../docs/architecture.md");
page!(Development, "../../../docs/development.md");
page!(QueryGuide, "../../../docs/guide/query.md");
