//! Fetches a few evicted blocks from the cloud peers that acknowledged them.

use crate::file_cache::repairs;
use crate::identity::Identity;
use crate::identity::facts::Facts;
use crate::timing::Timing;
use crate::{api_error, snapshot};
use rhizome_api::ApiError;
use rhizome_block::Cid;
use rhizome_home::blocking::block_in_place;
use rhizome_home::clock;
use rhizome_identity::DeviceId;
use rhizome_replica::{Part, listed_file_sets};
use std::time::Instant;

/// The blocks that a host is asked for each day: at most 8 MiB.
const SAMPLE_BLOCKS: usize = 8;

/// A block that a host lacks counts as corrupt there. Status then reports its file, and a synced
/// directory that has the file restores the block.
pub(super) async fn sample(identity: &Identity) -> Result<(), ApiError> {
    // The connection that started the scrub may be only the first of several.
    identity.connections().settled().await;
    let facts = Facts::of(identity).await?;
    let hosts =
        Vec::from_iter(facts.others().filter(|it| !it.trusted && facts.is_connected(&it.id)));
    for host in hosts {
        for cid in block_in_place(|| choose(identity, &host.id))? {
            let (hosts, deadline) = ([host.id], Instant::now() + Timing::get().hello);
            let request = |peer| snapshot::count_held(identity, peer, vec![cid]);
            match identity.connections().ask_each(&hosts, deadline, request).await.pop() {
                Some(Ok(Ok(0))) => {
                    tracing::warn!(host = host.name, %cid, "a cloud peer lacks an evicted block");
                    repairs::note_request(identity, host.id, &[Part::Block { cid }]);
                }
                Some(Ok(Ok(_))) => {}
                _ => break,
            }
        }
    }
    Ok(())
}

/// One random block from each of a few random sets that are left to `host`.
fn choose(identity: &Identity, host: &DeviceId) -> Result<Vec<Cid>, ApiError> {
    let (mut chosen, mut seen) = (Vec::new(), 0);
    let below = |limit: usize| usize::from_le_bytes(clock::random()) % limit;
    let scanned = listed_file_sets(identity.handle.index(), &mut |_, set, holders| {
        if holders.contains(host) && !set.blocks.is_empty() {
            seen += 1;
            let block = set.blocks[below(set.blocks.len())];
            if chosen.len() < SAMPLE_BLOCKS {
                chosen.push(block);
            } else if let Some(replaced) = chosen.get_mut(below(seen)) {
                *replaced = block;
            }
        }
    });
    scanned.map(|()| chosen).map_err(|error| api_error::replica(&error))
}
