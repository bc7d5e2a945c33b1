//! What people do with pods: create an identity, link a device, add a host, write, compare.

use super::barrier::{barrier, host_barrier};
use super::client::Events;
use super::world::{Node, PATIENCE, World, until};
use rhizome_api::admin::InviteRequest;
use rhizome_api::data::{
    ExportAnswer, ExportEvent, ExportRequest, GetRequest, HashAnswer, SetRequest, SettleRequest,
    WriteAnswer,
};
use rhizome_api::device::{
    Device, JoinAnswer, JoinEvent, JoinRequest, LinkConfirmRequest, LinkEvent, LinkRequest,
    ListAnswer,
};
use rhizome_api::identity::{CreateAnswer, CreateRequest};
use rhizome_api::log::VerifyAnswer;
use rhizome_api::peer::{AddAnswer, AddRequest};
use rhizome_api::quarantine::{AcceptRequest, ListRequest};
use rhizome_api::snapshot::PruneRequest;
use rhizome_api::status::StatusAnswer;
use rhizome_api::{
    ApiError, ConflictList, DataExport, DataGet, DataHash, DataSet, DataSettle, DeviceJoin,
    DeviceKind, DeviceLink, DeviceLinkConfirm, DeviceList, Durability, Empty, IdentityCreate,
    InviteCreate, LogRepair, PeerAdd, QuarantineAccept, QuarantineList, SnapshotPrune, Status,
    conflict,
};
use serde_json::Value as Json;
use std::collections::{BTreeMap, BTreeSet};

impl Node {
    /// Creates an identity with this device as its first.
    pub async fn create(&self, name: &str, kind: DeviceKind) -> CreateAnswer {
        let device_name = Some(self.name.clone());
        let request = CreateRequest { name: name.to_owned(), device_name, kind: Some(kind) };
        self.ask::<IdentityCreate>(&request).await
    }

    /// Writes a document of the usual app.
    #[track_caller]
    pub fn set(&self, path: &str, fields: Json) -> impl Future<Output = WriteAnswer> {
        let request = SetRequest { path: path.to_owned(), fields, ..SetRequest::default() };
        let from = std::panic::Location::caller();
        async move {
            let answer = self.client.ask::<DataSet>(&request).await;
            answer.unwrap_or_else(|error| panic!("{from}: {}: {error:?}", self.name))
        }
    }

    /// Writes a document and waits until its place in the order is certified.
    pub async fn commit(&self, path: &str, fields: Json) {
        let (wait, timeout_ms) = (Some(Durability::Committed), Some(PATIENCE.as_millis() as u64));
        let path = path.to_owned();
        let request = SetRequest { path, fields, wait, timeout_ms, ..SetRequest::default() };
        let answer = self.ask::<DataSet>(&request).await;
        assert!(answer.durability >= Durability::Committed, "{answer:?}");
    }

    /// Reads a document of the usual app.
    pub async fn get(&self, path: &str) -> Result<Json, ApiError> {
        let request = GetRequest { path: path.to_owned(), ..GetRequest::default() };
        Ok(self.client.ask::<DataGet>(&request).await?.document.fields)
    }

    /// Waits until a document is here.
    pub async fn hears(&self, path: &str) -> Json {
        let what = format!("{} hears of {path}", self.name);
        let look = || async { self.get(path).await.map_err(|error| error.to_string()) };
        until(&what, PATIENCE, look).await
    }

    /// Waits until everything here has travelled that far.
    pub async fn settle(&self, level: Durability) {
        let timeout_ms = Some(PATIENCE.as_millis() as u64);
        self.ask::<DataSettle>(&SettleRequest { app: None, own: false, level, timeout_ms }).await;
    }

    /// Waits until the devices of those names order, which are given in alphabetical order, and
    /// everything here has its place. Adding a steadier device hands the order over a little later,
    /// and what only this one has confirmed until then is on this one only.
    pub async fn ordered_by(&self, names: &[&str]) {
        let what = format!("{names:?} order for {}", self.name);
        let look = || async {
            let mut order = self.status().await.order;
            order.voters.sort_unstable();
            let settled = order.committed_all && order.applied == order.index;
            if settled && order.voters == names { Ok(()) } else { Err(format!("{order:?}")) }
        };
        until(&what, PATIENCE, look).await;
    }

    /// How it is.
    pub async fn status(&self) -> StatusAnswer {
        self.ask::<Status>(&Empty {}).await
    }

    /// Hashes of what is here.
    pub async fn hash(&self) -> Result<HashAnswer, ApiError> {
        self.client.ask::<DataHash>(&Empty {}).await
    }

    /// Drops the history below the newest checkpoint, once it may; says how many bytes that freed.
    pub async fn prune(&self, forget: bool) -> u64 {
        let pruned = async || {
            let answer = self.ask::<SnapshotPrune>(&PruneRequest { forget }).await;
            answer.needed.map_or(Ok(answer.freed_bytes), Err)
        };
        until("history may be dropped", PATIENCE, pruned).await
    }

    /// Reads everything again and gets good copies of what is damaged.
    pub async fn repair(&self) -> VerifyAnswer {
        self.stream::<LogRepair>(&Empty {}).await.finish(|_| {}).await.unwrap()
    }

    /// Waits until exactly so many changes are set aside, and brings them back.
    pub async fn accepts(&self, changes: u64) {
        let set_aside = async || {
            let entries = self.ask::<QuarantineList>(&ListRequest::default()).await.entries;
            let waiting: u64 = entries.iter().map(|entry| entry.waiting).sum();
            if waiting == changes { Ok(entries) } else { Err(format!("{waiting} changes wait")) }
        };
        for entry in until("all of them wait for a decision", PATIENCE, set_aside).await {
            self.ask::<QuarantineAccept>(&AcceptRequest { id: entry.id, ..Default::default() })
                .await;
        }
    }

    /// The devices it knows.
    pub async fn devices(&self) -> Vec<Device> {
        let ListAnswer { devices } = self.ask::<DeviceList>(&Empty {}).await;
        devices
    }

    /// Waits until a device of that name has acknowledged everything, attachments included.
    pub async fn is_copied_to(&self, name: &str) {
        let what = format!("{name} holds all that {} does", self.name);
        let look = || async {
            let devices = self.devices().await;
            let holds_all = devices.iter().any(|device| device.name == name && device.holds_all);
            if holds_all { Ok(()) } else { Err(format!("{devices:?}")) }
        };
        until(&what, PATIENCE, look).await;
    }

    /// Waits until it is connected to a device of that name.
    pub async fn meets(&self, name: &str) {
        let what = format!("{} is connected to {name}", self.name);
        let look = || async {
            let devices = self.devices().await;
            let met = devices.iter().any(|device| device.name == name && device.connected);
            if met { Ok(()) } else { Err(format!("{devices:?}")) }
        };
        until(&what, PATIENCE, look).await;
    }
}

/// Ana's laptop, which runs and has no other device.
pub async fn lone_laptop(world: &World) -> Node {
    let mut laptop = world.node("laptop").await;
    laptop.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    laptop
}

/// A laptop with an identity, a phone without one, and a host.
pub async fn household(world: &World) -> (Node, Node, Node) {
    let (mut laptop, mut phone) = (world.node("laptop").await, world.node("phone").await);
    let mut cloud = world.host("cloud").await;
    laptop.start().await;
    phone.start().await;
    cloud.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    (laptop, phone, cloud)
}

/// Ana's laptop and phone, which run and are linked.
pub async fn laptop_and_phone(world: &World) -> (Node, Node) {
    let (mut laptop, mut phone) = (world.node("laptop").await, world.node("phone").await);
    laptop.start().await;
    phone.start().await;
    laptop.create("Ana", DeviceKind::Laptop).await;
    link(&laptop, &phone, DeviceKind::Phone).await;
    (laptop, phone)
}

/// Ana's laptop, her desktop and a host, which decide together.
pub async fn three_that_order(world: &World) -> (Node, Node, Node) {
    let (mut laptop, mut desk) = (world.node("laptop").await, world.node("desk").await);
    let mut cloud = world.host("cloud").await;
    for node in [&mut laptop, &mut desk, &mut cloud] {
        node.start().await;
    }
    laptop.create("Ana", DeviceKind::Laptop).await;
    link(&laptop, &desk, DeviceKind::Desktop).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud", "desk", "laptop"]).await;
    barrier(&[&laptop, &desk]).await;
    (laptop, desk, cloud)
}

/// Links `newcomer` to the identity of `trusted`, as two people with two screens would.
/// Ends with a [`barrier`].
pub async fn link(trusted: &Node, newcomer: &Node, kind: DeviceKind) -> JoinAnswer {
    let joined = try_link(trusted, newcomer, kind).await.unwrap();
    barrier(&[trusted, newcomer]).await;
    joined
}

/// The same without the barrier. Returns the newcomer's result.
pub async fn try_link(
    trusted: &Node,
    newcomer: &Node,
    kind: DeviceKind,
) -> Result<JoinAnswer, ApiError> {
    let (mut shown, code) = show_code(trusted).await.unwrap();
    let mut joining = begin_join(newcomer, code, kind).await.unwrap();
    let digits = loop {
        if let JoinEvent::Digits { digits } = joining.event().await.unwrap() {
            break digits;
        }
    };
    let session = loop {
        if let LinkEvent::Asking { session, .. } = shown.event().await.unwrap() {
            break session;
        }
    };
    trusted.ask::<DeviceLinkConfirm>(&LinkConfirmRequest { session, digits }).await;
    let joined = joining.finish(|_| {}).await;
    // For one that was let in and refuses to belong, the trusted device would wait for ever.
    if !joined.as_ref().is_err_and(|error| error.id == rhizome_api::Problem::EXISTS.id) {
        let finished = tokio::time::timeout(PATIENCE, shown.finish(|_| {})).await;
        finished.expect("the trusted device hears of the newcomer").unwrap();
    }
    joined
}

/// A code and where to bring it.
pub struct Shown {
    pub words: String,
    pub addresses: Vec<String>,
}

/// The trusted device shows a code.
pub async fn show_code(trusted: &Node) -> Result<(Events<DeviceLink>, Shown), ApiError> {
    let mut events = trusted.client.stream::<DeviceLink>(&LinkRequest {}).await?;
    loop {
        if let LinkEvent::Code { words, addresses, .. } = events.event().await? {
            return Ok((events, Shown { words: words.0, addresses }));
        }
    }
}

/// The newcomer takes it.
pub async fn begin_join(
    newcomer: &Node,
    Shown { words, addresses }: Shown,
    kind: DeviceKind,
) -> Result<Events<DeviceJoin>, ApiError> {
    let request = JoinRequest {
        code: rhizome_api::Secret(words),
        name: Some(newcomer.name.clone()),
        kind: Some(kind),
        at: addresses,
        ..JoinRequest::default()
    };
    newcomer.client.stream::<DeviceJoin>(&request).await
}

/// Makes `cloud` a cloud peer of the identity of `node`. Ends with a [`host_barrier`].
pub async fn add_peer(node: &Node, cloud: &Node) -> AddAnswer {
    let added = add_peer_unsettled(node, cloud).await;
    host_barrier(node, &added.peer.device.id).await;
    added
}

/// The same without the barrier, for a pod and a host that are not expected to agree.
pub async fn add_peer_unsettled(node: &Node, cloud: &Node) -> AddAnswer {
    let invite = cloud.ask::<InviteCreate>(&InviteRequest::default()).await;
    node.ask::<PeerAdd>(&AddRequest { address: invite.url }).await
}

/// Waits until all hold the same, pending changes included, and says what.
#[track_caller]
pub fn agree(nodes: &[&Node]) -> impl Future<Output = HashAnswer> {
    let from = std::panic::Location::caller();
    async move {
        let look = || async {
            let mut hashes = Vec::new();
            for node in nodes {
                hashes.push(node.hash().await.map_err(|error| format!("{error:?}"))?);
            }
            let same = hashes.windows(2).all(|pair| pair[0] == pair[1]);
            if same { Ok(hashes.swap_remove(0)) } else { Err(format!("{hashes:#?}")) }
        };
        let found = until(&format!("{from}: they agree"), PATIENCE, look).await;
        assert!(found.indexes_ok, "{from}: an index differs from a rebuilt one");
        // No hash covers batches that were refused, which people see among these.
        let mut lost = Vec::new();
        for node in nodes {
            let listed = node.ask::<ConflictList>(&conflict::ListRequest::default()).await;
            let ids = listed.documents.into_iter().flat_map(|one| one.lost).map(|lost| lost.id);
            lost.push(ids.collect::<BTreeSet<_>>());
        }
        assert!(lost.windows(2).all(|pair| pair[0] == pair[1]), "{from}: what lost: {lost:?}");
        found
    }
}

/// Everything a person would get out: documents by app and path, and the hash at the end.
pub async fn export(node: &Node) -> (BTreeMap<(String, String), Json>, ExportAnswer) {
    let mut documents = BTreeMap::new();
    let stream = node.stream::<DataExport>(&ExportRequest::default()).await;
    let answer = stream.finish(|event| {
        let ExportEvent::Document(one) = event;
        documents.insert((one.app, one.path), one.fields);
    });
    let answer = answer.await.unwrap();
    (documents, answer)
}
