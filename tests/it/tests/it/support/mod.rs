//! What the tests share: pods, their cables, their socket, and what people do with them.

mod barrier;
mod client;
mod delays;
mod dice;
pub mod folder;
pub mod minio;
mod people;
pub mod pin_blocks;
mod program;
mod small_disk;
mod world;

pub use client::Client;
pub use dice::Dice;
pub use people::{
    add_peer, add_peer_unsettled, agree, begin_join, export, household, laptop_and_phone, link,
    lone_laptop, show_code, three_that_order, try_link,
};
pub use program::binary;
pub use small_disk::SmallDisk;
pub use world::{Node, PATIENCE, World, is_long, rhizome, until};

/// A file or folder among the fixtures beside the repository. Says so if it is not there.
pub fn shared(fixture: &str) -> Option<std::path::PathBuf> {
    let top = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).unwrap();
    let path = top.join("../shared/fixtures").join(fixture);
    if !path.exists() {
        skip(&format!("there is no {}", path.display()));
        return None;
    }
    Some(path)
}

/// Says that a test cannot show here what it is for. `cargo verify` repeats it; what `println!`
/// says of a test that passes would be dropped.
pub fn skip(why: &str) {
    let test = std::thread::current().name().unwrap_or_default().to_owned();
    std::io::Write::write_all(&mut std::io::stderr(), format!("{test} # SKIP {why}\n").as_bytes())
        .unwrap();
}

/// Random bytes.
pub fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).unwrap();
    bytes
}

/// The sample at a share of the way through, in microseconds.
pub fn percentile(sorted: &[std::time::Duration], per_mille: usize) -> u128 {
    sorted[(sorted.len() * per_mille / 1000).min(sorted.len() - 1)].as_micros()
}
