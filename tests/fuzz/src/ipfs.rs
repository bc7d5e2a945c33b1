//! Published content: CIDs, paths, IPNS records, CARs, and UnixFS nodes under traversal.
//!
//! Every `dag-pb` link leads back to the input, which yields cycles that hashes would rule out.

use rhizome_ipfs::ipns::{Name, Record};
use rhizome_ipfs::{
    ByteRange, Cid, Codec, Limits, Path, Scope, Selection, Walk, car, links, unixfs,
};

const LIMITS: Limits = Limits { depth: 8, links: 256, bytes: 1 << 20, repeated_bytes: 1 << 16 };
/// The signer of `root/ipfs/fixtures/kubo.ipns-record`.
const NAME: &str = "k51qzi5uqu5dlynuggalvh5lqg69ok74phfrizhry8ugvxeaaeo8mf850ty7g2";

/// Returns how many decoders accept the input.
pub fn run(bytes: &[u8]) -> u32 {
    let accepted = [
        str::from_utf8(bytes).is_ok_and(text),
        Record::verify(&NAME.parse().expect("the name is valid"), bytes).is_ok(),
        car::read(bytes).is_ok(),
        links(&Cid::of(Codec::DagCbor, bytes), bytes).is_ok(),
        node(bytes),
    ];
    accepted.into_iter().map(u32::from).sum()
}

fn text(text: &str) -> bool {
    if let Ok(path) = text.parse::<Path>() {
        assert!(path.segments().iter().all(|name| name != ".."), "a path stays below its root");
    }
    if let Ok(range) = text.parse::<ByteRange>() {
        for size in [0, 1000, u64::MAX] {
            let range = range.within(size);
            assert!(range.start <= range.end && range.end <= size, "a range stays in its file");
        }
    }
    let cid = text.parse::<Cid>().inspect(|cid| assert_eq!(cid.to_string().parse(), Ok(*cid)));
    let name = text.parse::<Name>().inspect(|name| assert_eq!(name.peer_id().parse(), Ok(*name)));
    cid.is_ok() || name.is_ok()
}

fn node(bytes: &[u8]) -> bool {
    let root = Cid::of(Codec::DagPb, bytes);
    let content = |cid: &Cid| if cid.codec() == Codec::Raw { &b"x"[..] } else { bytes };
    let source = |cid: &Cid| Ok(content(cid).to_vec());
    let entries = unixfs::list(&source, root).unwrap_or_default();
    assert!(entries.keys().all(|name| name != ".." && !name.contains('/')), "names are segments");
    assert!(unixfs::read(&source, root, 1..4).unwrap_or_default().len() <= 3, "reads are bounded");
    let first = entries.keys().next().map_or("a", String::as_str);
    for (path, scope) in [("", Scope::All), ("", Scope::Entity), (first, Scope::Entity)] {
        let path = path.parse().expect("an entry name is a path");
        let selection = Selection { path, scope, bytes: "1:-2".parse().ok(), duplicates: true };
        let (mut walk, mut steps) = (Walk::new(root, selection, LIMITS), 0);
        while walk.wanted().is_some_and(|cid| walk.feed(content(&cid)).is_ok()) {
            steps += 1;
            assert!(steps <= LIMITS.links + 1, "a traversal is bounded");
        }
    }
    unixfs::stat(&source, root).is_ok()
}
