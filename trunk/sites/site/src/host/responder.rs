//! Handles the site requests of a tenant's devices.

use super::entry::{Entry, superseded};
use super::store::Store;
use super::{account, address, catalog, site};
use crate::manifest::{Manifest, Sizes, charge, merge};
use crate::protocol::{Action, Request, Response, from_frame, to_frame};
use crate::release::{Binding, Release};
use crate::{name, unverified};
use rhizome_api::{ApiError, Problem};
use rhizome_home::clock;
use rhizome_ipfs::unixfs::{self, Kind};
use rhizome_ipfs::{Cid, Codec, Error, Limits, Selection, Walk};
use rhizome_node::{Identity, Node, PeerStream};
use serde_bytes::ByteBuf;
use std::collections::BTreeSet;
use std::sync::OnceLock;

/// Serves one request.
pub(crate) async fn serve(node: Node, stream: PeerStream) {
    let PeerStream { identity, device, mut sender, mut receiver } = stream;
    let Ok(Some(frame)) = receiver.receive().await else { return };
    let response = async {
        rhizome_host::sponsoring::authorize(&node, &identity, device).await?;
        respond(&node, &identity, from_frame(&frame)?).await
    };
    let response = response.await.unwrap_or_else(|error| {
        tracing::debug!(?error, "refused a site request");
        Response::Refused { problem: error.id, message: error.message }
    });
    if sender.send(&to_frame(&response)).await.is_ok() {
        let _ = sender.finish().await;
    }
}

async fn respond(node: &Node, tenant: &Identity, request: Request) -> Result<Response, ApiError> {
    let Request::Site(name, action) = request else {
        let own = account::sites(node, &tenant.id())?;
        let sites = own.iter().map(|(name, entry)| catalog::status(node, name, entry));
        return Ok(Response::Sites(sites.collect()));
    };
    name::check(&name)?;
    // The block may be on a mirror only.
    if let Action::Get(cid) = &action
        && let Some(site) = catalog::get(node, &name)
        && let Some(bytes) = site.block(node, cid).await
    {
        return Ok(Response::Block(bytes.into()));
    }
    if matches!(action, Action::Begin { .. }) {
        rhizome_host::signup::require_invited(node, &tenant.home, "sites")?;
    }
    let store = Store { node, name: &name };
    account::locked(node, &tenant.id(), || Change::open(store, tenant)?.perform(action))
}

/// A request for a name that is free or belongs to the tenant, under the tenant's lock.
struct Change<'a> {
    store: Store<'a>,
    tenant: &'a Identity,
    old: Option<Entry>,
    entry: Entry,
}

impl<'a> Change<'a> {
    fn open(store: Store<'a>, tenant: &'a Identity) -> Result<Self, ApiError> {
        let (old, id) = (store.entry()?, tenant.id().to_string());
        let mut entry = old.clone().unwrap_or(Entry { tenant: id.clone(), ..Entry::default() });
        if entry.tenant != id {
            let message = format!("the site name `{}` belongs to another tenant", store.name);
            return Err(ApiError::new(Problem::EXISTS, message));
        }
        rhizome_host::domains::ensure_loaded(store.node)?;
        // A served address changes only when the owner publishes, and sees the warning.
        if entry.releases.is_empty() || entry.domain.is_none() {
            entry.domain = address::domain(store.node, &tenant.home).or(entry.domain);
        }
        Ok(Self { store, tenant, old, entry })
    }

    fn perform(mut self, action: Action) -> Result<Response, ApiError> {
        let store = self.store;
        match action {
            // Devices ask hourly. This restores the charge if the tenant's folder was recreated.
            Action::Status => account::recount(store.node, &self.tenant.id())?,
            Action::Begin { manifest, keep, dry_run } => {
                return self.begin(&manifest, keep, dry_run).map(Response::Missing);
            }
            Action::Put(blocks) => return self.put(&blocks).map(|()| Response::Stored),
            Action::Get(cid) => {
                let bytes = store.get(&cid)?.ok_or_else(|| missing(&cid))?;
                return Ok(Response::Block(bytes.into()));
            }
            Action::Commit(release) => self.commit(*release)?,
            Action::Unpublish => {
                let old = self.old.take().ok_or_else(|| name::unknown(store.name))?;
                self.entry = account::clear(store, &old)?;
            }
        }
        let mut status = catalog::status(store.node, store.name, &self.entry);
        if let Some(old) = self.old.filter(|old| old.domain.is_some() && !old.releases.is_empty())
            && old.domain != self.entry.domain
        {
            let url = address::url(store.node, store.name, &old);
            status.reason = url.map(|url| format!("the site has moved, and {url} no longer works"));
        }
        Ok(Response::Status(status))
    }

    fn begin(
        &mut self,
        manifest: &Manifest,
        keep: Option<u32>,
        dry_run: bool,
    ) -> Result<Vec<Cid>, ApiError> {
        self.entry.check_writable()?;
        site::may_publish(self.store.node, &self.tenant.id())?;
        let (sizes, block) = (manifest.sizes()?, manifest.to_block());
        // Blocks can be reused only if their sizes were checked on arrival.
        let (mut checked, stored) = (self.store.inventory(&self.entry)?, self.store.cids()?);
        checked.retain(|cid, _| stored.contains(cid));
        let needed = sizes.keys().filter(|cid| !checked.contains_key(cid));
        let needed: Vec<Cid> = needed.copied().collect();
        merge(&mut checked, &sizes)?;

        self.entry.upload = None;
        self.entry.releases.truncate(keep.map_or(usize::MAX, |keep| keep.max(1) as usize));
        let mut retained = self.store.inventory(&self.entry)?;
        merge(&mut retained, &sizes)?;
        account::check(self.store, self.tenant, charge(&retained))?;
        self.store.check_space(charge(&needed.iter().map(|cid| (*cid, sizes[cid])).collect()))?;
        if !dry_run {
            self.store.remove_all(needed.iter().filter(|cid| stored.contains(cid)))?;
            self.store.put(&block.cid, &block.bytes)?;
            self.entry.upload = Some(block.cid);
            self.save()?;
        }
        Ok(needed)
    }

    fn put(&self, blocks: &[(Cid, ByteBuf)]) -> Result<(), ApiError> {
        self.entry.check_writable()?;
        let sizes = self.store.manifest(&self.entry.upload.ok_or_else(superseded)?)?;
        // Other uploads may have used the space since this one began.
        self.store.check_space(blocks.iter().map(|(_, bytes)| bytes.len() as u64).sum())?;
        rhizome_host::records::each(self.store.node, blocks, |(cid, bytes)| match sizes.get(cid) {
            Some(size) if *size as usize == bytes.len() => self.store.put(cid, bytes),
            Some(_) => Err(unverified(format!("block {cid} has another size than declared"))),
            None => Err(superseded()),
        })
    }

    fn commit(&mut self, mut release: Release) -> Result<(), ApiError> {
        self.entry.check_writable()?;
        release.verify(&Binding::new(&self.entry.tenant, self.store.name))?;
        if release.expires_ms <= clock::now_ms() {
            return Err(unverified("its record has already expired; check this device's clock"));
        }
        if !self.entry.manifests().contains(&release.manifest) {
            return Err(superseded());
        }
        let (sizes, mut available) = (self.store.manifest(&release.manifest)?, self.store.cids()?);
        // Leaves of the current version may have been evicted to a mirror.
        if let Some(current) = self.entry.releases.first() {
            available.extend(self.store.manifest(&current.manifest)?.keys());
        }
        if let Some(cid) = sizes.keys().find(|cid| !available.contains(cid)) {
            return Err(missing(cid));
        }
        let failure = OnceLock::new();
        let read = |cid: &Cid| match self.store.get(cid) {
            Ok(found) => found.ok_or(Error::Missing { cid: *cid }),
            Err(error) => Err(Error::Source(failure.get_or_init(|| error).to_string())),
        };
        // A storage error does not mean that the site is invalid.
        check_dag(&read, release.root, &sizes)
            .map_err(|it| failure.get().cloned().unwrap_or(it))?;
        if self.entry.upload == Some(release.manifest) {
            let domain = address::domain(self.store.node, &self.tenant.home);
            self.entry.domain = domain.or(self.entry.domain.take());
        }
        release.bytes = sizes.values().copied().map(u64::from).sum();
        release.published_ms = clock::now_ms();
        self.entry.commit(release)?;
        self.save()?;
        address::want_certificate(self.store, &self.entry)
    }

    fn save(&mut self) -> Result<(), ApiError> {
        self.entry.stored_bytes = charge(&self.store.inventory(&self.entry)?);
        self.store.replace(self.old.as_ref(), &self.entry)?;
        account::recount(self.store.node, &self.tenant.id())?;
        let moved = self.old.as_ref().filter(|old| old.domain != self.entry.domain);
        moved.map_or(Ok(()), |old| address::drop_certificate(self.store, old))
    }
}

/// Checks that `root` is a folder of exactly these blocks, so that a site serves nothing unlisted.
fn check_dag(source: &impl rhizome_ipfs::Source, root: Cid, sizes: &Sizes) -> Result<(), ApiError> {
    if !matches!(unixfs::stat(source, root).map_err(unverified)?, Kind::Directory) {
        return Err(unverified("its root is not a folder"));
    }
    let (mut walk, mut reached) =
        (Walk::new(root, Selection::default(), Limits::default()), BTreeSet::new());
    while let Some(cid) = walk.wanted() {
        if reached.insert(cid) && cid.codec() != Codec::Raw {
            source.block(&cid).and_then(|bytes| walk.feed(&bytes)).map_err(unverified)?;
        } else {
            walk.skip();
        }
    }
    let is_exact = reached.iter().eq(sizes.keys());
    is_exact.then_some(()).ok_or_else(|| unverified("its blocks differ from its manifest"))
}

fn missing(cid: &Cid) -> ApiError {
    let message = format!("the host does not have block {cid}; publish the folder again");
    ApiError::new(Problem::PRECONDITION, message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn a_version_is_a_folder_with_exactly_the_blocks_of_its_manifest() {
        let (file, leaves) = unixfs::file(b"hello");
        let (folder, nodes) = unixfs::directory(&[("a".to_owned(), file)].into()).unwrap();
        let blocks: BTreeMap<_, _> =
            leaves.into_iter().chain(nodes).map(|block| (block.cid, block.bytes)).collect();
        let check = |root, cids: &[Cid]| {
            check_dag(&blocks, root, &cids.iter().map(|cid| (*cid, 1)).collect()).is_ok()
        };
        assert!(check(folder.cid, &[folder.cid, file.cid]));
        assert!(!check(folder.cid, &[folder.cid]));
        assert!(!check(folder.cid, &[folder.cid, file.cid, Cid::of(Codec::Raw, b"extra")]));
        assert!(!check(file.cid, &[file.cid]));
    }
}
