//! Tests of sign-up links and of the limits on their tenants.

use super::{Responder, links, require_invited, spaces_max};
use crate::tenants;
use rhizome_api::Problem;
use rhizome_api::signup::CreateSignupRequest;
use rhizome_identity::{Acceptance, DeviceId, DeviceKind, Genesis};
use rhizome_node::identity::control::control_log;
use rhizome_node::{Identity, Node, PodOptions};
use rhizome_replica::Command;
use rhizome_signup::{Request, Response, account_name};
use std::sync::Arc;

const STRANGER: DeviceId = DeviceId([9; 32]);

/// An identity that sends each request on a new connection.
struct User {
    host: Node,
    identity: Arc<Identity>,
    genesis: Genesis,
    device: DeviceId,
    kit: DeviceId,
}

impl User {
    fn new(host: &Node, pod: &Node, name: &str) -> Self {
        let identity = pod.create_identity(name, "laptop", DeviceKind::Laptop).unwrap();
        let genesis = identity.home.genesis().unwrap();
        let (device, kit) = (identity.handle.device(), DeviceId(genesis.recovery_sign().0));
        Self { host: host.clone(), identity, genesis, device, kit }
    }

    async fn call(&self, caller: DeviceId, request: Request) -> Response {
        let name = account_name(&self.identity.id());
        let responder = Responder::new(&self.host, &name, caller, [127, 0, 0, 1].into());
        Response::from_bytes(&responder.respond(&request.to_bytes()).await).unwrap()
    }

    async fn sign_up(&self, caller: DeviceId, code: &str) -> Response {
        let (genesis, records) = control_log(&self.identity).await.unwrap();
        self.call(caller, Request::SignUp { code: code.into(), genesis, records }).await
    }

    async fn admit(&self, offer: &Response) {
        let &Response::Offer { device, signature } = offer else { panic!("{offer:?}") };
        let (root, kind) = (self.genesis.root(), DeviceKind::CloudPeer);
        let acceptance = Acceptance { root, signing: device, sealing: None, kind };
        let admit = Command::Admit { acceptance, signature, name: "cloud".into() };
        self.identity.handle.command(admit).await.unwrap();
    }

    async fn host(&self) -> Response {
        let (genesis, records) = control_log(&self.identity).await.unwrap();
        self.call(self.device, Request::Host { genesis, records }).await
    }
}

async fn start(dir: &tempfile::TempDir, host: bool) -> Node {
    let options = PodOptions { dir: dir.path().join(host.to_string()), host, ..Default::default() };
    Node::start(options, crate::register).await.unwrap()
}

fn link(host: &Node, count: u32) -> links::Link {
    let request = CreateSignupRequest { count: Some(count), ..Default::default() };
    links::create(&**host.records(), request).unwrap()
}

#[track_caller]
fn assert_fails(response: &Response, problem: Problem) {
    assert!(matches!(response, Response::Failed { id, .. } if id == problem.id), "{response:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn every_step_can_be_repeated_and_a_deleted_account_never_gets_its_key_again() {
    let dir = tempfile::tempdir().unwrap();
    let (host, pod) = (start(&dir, true).await, start(&dir, false).await);
    let (ana, first) = (User::new(&host, &pod, "Ana"), link(&host, 1));
    assert_fails(&ana.sign_up(ana.device, "wrong").await, Problem::SIGNUP_ENDED);
    assert_fails(&ana.sign_up(STRANGER, &first.code).await, Problem::PEER_REFUSED);
    assert_fails(&ana.host().await, Problem::PEER_REFUSED);
    assert_eq!(host.records().list("").unwrap(), ["signups.json"]);

    let offer = ana.sign_up(ana.device, &first.code).await;
    assert_eq!(ana.sign_up(ana.device, &first.code).await, offer);
    assert_fails(&ana.host().await, Problem::PEER_REFUSED);
    ana.admit(&offer).await;
    links::revoke(&**host.records(), &first.id).unwrap();
    assert_fails(&ana.host().await, Problem::SIGNUP_ENDED);
    let second = link(&host, 5);
    for _ in 0..2 {
        assert_eq!(ana.sign_up(ana.device, &second.code).await, offer);
        assert_eq!(ana.host().await, Response::Done);
    }
    assert_eq!(links::all(&**host.records()).unwrap()[0].left, 4);

    let (id, find) = (ana.identity.id(), Request::Find { root: ana.genesis.root() });
    assert_eq!(ana.call(ana.kit, find.clone()).await, Response::Identity(id));
    assert_fails(&ana.call(STRANGER, find.clone()).await, Problem::KIT_OTHER);
    assert_fails(&ana.call(ana.device, Request::Recover).await, Problem::PEER_REFUSED);
    let home = host.home().identity(&id);
    assert_eq!(spaces_max(&host, &home).unwrap(), 16);
    tenants::remove(&host, &home.folder_name(), false).unwrap();
    assert!(ana.call(ana.kit, find).await.into_error().message.contains("was removed"));
    assert_fails(&ana.sign_up(ana.device, &second.code).await, Problem::PEER_REFUSED);
    tenants::remove(&host, &home.folder_name(), true).unwrap();
    require_invited(&host, &home, "sites").unwrap();
    let again = ana.sign_up(ana.device, &second.code).await;
    assert!(matches!(again, Response::Offer { .. }) && again != offer);
    drop(ana);
    tokio::join!(host.stop(), pod.stop());
}

#[tokio::test(flavor = "multi_thread")]
async fn passkeys_are_limited_private_and_deleted_with_the_tenant() {
    let dir = tempfile::tempdir().unwrap();
    let (host, pod) = (start(&dir, true).await, start(&dir, false).await);
    let [ana, ben] = ["Ana", "Ben"].map(|name| User::new(&host, &pod, name));
    for user in [&ana, &ben] {
        user.admit(&user.sign_up(user.device, &link(&host, 1).code).await).await;
        assert_eq!(user.host().await, Response::Done);
    }
    let (records, name) = (host.records(), ana.identity.home.folder_name());
    let (account, list) = (format!("accounts/{name}.json"), format!("passkeys/{name}.json"));
    records.delete(&account).unwrap();
    records.create(&account, include_bytes!("../../fixtures/account-v1.json")).unwrap();
    records.create(&list, include_bytes!("../../fixtures/passkeys-v1.json")).unwrap();
    let error = require_invited(&host, &ana.identity.home, "sites").unwrap_err();
    assert_eq!(error.id, Problem::NOT_PERMITTED.id);
    let listed = ana.call(ana.device, Request::ListPasskeys).await;
    assert!(matches!(listed, Response::Passkeys(all) if all[0].label.as_slice() == b"label"));

    let add = |n: u8, bytes: usize| Request::AddPasskey {
        id: [n; 32].into(),
        kit: vec![n; bytes].into(),
        label: Vec::new().into(),
    };
    assert_fails(&ana.call(ana.device, add(1, 1)).await, Problem::PEER_REFUSED);
    assert_fails(&ana.call(ana.kit, add(1, 513)).await, Problem::TOO_LARGE);
    for n in 1..=8 {
        assert_eq!(ana.call(ana.kit, add(n, 1)).await, Response::Done);
    }
    assert_fails(&ana.call(ana.kit, add(9, 1)).await, Problem::TOO_LARGE);
    let id = [1; 32].into();
    let (remove, fetch) = (Request::RemovePasskey { id }, Request::FetchKit { id });
    assert_fails(&ben.call(ben.kit, add(1, 2)).await, Problem::PEER_REFUSED);
    assert_fails(&ana.call(ben.kit, remove.clone()).await, Problem::PEER_REFUSED);
    assert_eq!(ben.call(ben.kit, remove.clone()).await, Response::Done);
    assert_eq!(ana.call(STRANGER, fetch.clone()).await, Response::Kit(vec![1].into()));
    assert_eq!(ana.call(ana.device, remove).await, Response::Done);
    assert_fails(&ana.call(STRANGER, fetch).await, Problem::PASSKEY_UNKNOWN);
    tenants::remove(&host, &name, true).unwrap();
    let left = records.list("").unwrap();
    assert!(!left.iter().any(|key| key.contains(&name) || key.starts_with("passkey-ids/")));
    drop((ana, ben));
    tokio::join!(host.stop(), pod.stop());
}

#[tokio::test(flavor = "multi_thread")]
async fn only_older_released_copies_beyond_the_quota_are_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let (host, pod) = (start(&dir, true).await, start(&dir, false).await);
    let mut homes = Vec::new();
    for name in ["sponsor", "unrelated", "older", "newer"] {
        let user = User::new(&host, &pod, name);
        user.admit(&user.sign_up(user.device, &link(&host, 1).code).await).await;
        assert_eq!(user.host().await, Response::Done);
        homes.push(host.home().identity(&user.identity.id()));
    }
    homes[2..].iter().for_each(|home| home.set_sponsor(&homes[0]).unwrap());
    for (home, removed_ms) in homes[1..].iter().zip(1..) {
        host.close_if(home.genesis().unwrap().identity_id(), |_| true).unwrap();
        host.home().set_aside(home, removed_ms).unwrap();
    }
    for (quota, kept) in [(100 << 20, vec![1, 2, 3]), (1, vec![1, 3])] {
        homes[0].change_meta(|it| it.tenancy.as_mut().unwrap().quota_bytes = Some(quota)).unwrap();
        super::trim_released_spaces(&host, &homes[0]).unwrap();
        let removed = tenants::removed(&host).unwrap();
        let mut times: Vec<u64> = removed.iter().map(|it| it.removed_ms().unwrap()).collect();
        times.sort_unstable();
        assert_eq!(times, kept);
    }
    tokio::join!(host.stop(), pod.stop());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_quota_that_is_set_while_its_tenant_opens_applies() {
    let dir = tempfile::tempdir().unwrap();
    let (host, pod) = (start(&dir, true).await, start(&dir, false).await);
    let user = User::new(&host, &pod, "Ana");
    user.admit(&user.sign_up(user.device, &link(&host, 1).code).await).await;
    assert_eq!(user.host().await, Response::Done);
    let home = host.home().identity(&user.identity.id());
    for quota in (2..22).map(|mebibytes| mebibytes << 20) {
        host.close_if(user.identity.id(), |_| true).unwrap();
        let (node, tenant) = (host.clone(), home.clone());
        let opening = tokio::spawn(async move { drop(node.open(&tenant)) });
        tenants::limit(&host, &home.folder_name(), Some(quota)).unwrap();
        opening.await.unwrap();
        assert_eq!(host.open(&home).unwrap().quota.as_ref().unwrap().bytes(), quota);
    }
    tokio::join!(host.stop(), pod.stop());
}
