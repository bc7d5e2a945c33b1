//! Shared spaces: latency and traffic of an edit by number of members, and idle memory.

use crate::child::Child;
use crate::measure::{Process, Series, size};
use crate::table::Table;
use crate::world::{Node, options, until};
use crate::{Outcome, Run, documents};
use rhizome_api::{Empty, SpaceList};
use rhizome_identity::DeviceKind;
use rhizome_pod::{Client, Identity, Pod, PodOptions};
use rhizome_sdk::{Code, Rhizome, Role};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Lets acknowledgements finish, so that each edit starts from an idle group.
const PAUSE: Duration = Duration::from_millis(50);

/// Time for the allocator to return the memory that startup used.
const SETTLE: Duration = Duration::from_secs(15);

const MEMBERS_MAX: usize = 32;

/// Runs the benchmark.
pub async fn run(run: &Run) -> Outcome<()> {
    let folder = run.folder()?;
    let dir = |name: &str| folder.path().join(name);
    let pod = unreachable_pod(&dir("ana")).await?;
    let handle = pod.create_identity("Ana", "laptop", DeviceKind::Laptop)?.handle.clone();
    let ana = Node { pod, handle };
    let id = ana.admit(&dir("host"), DeviceKind::CloudPeer, BTreeMap::new()).await?;
    let host = Pod::start(options(&dir("host"), true)).await?;
    let address = host.listening().to_string();
    ana.meet(&id, address.clone())?;
    ana.admit(&dir("phone"), DeviceKind::Phone, [(id.to_string(), vec![address])].into()).await?;
    ana.handle.until(move |it| it.control().committed_state().voters() == [id]).await?;
    let phone = unreachable_pod(&dir("phone")).await?;
    let records =
        ana.handle.look(|it, _| Vec::from_iter(it.control().chain_from(1).into_iter().cloned()));
    for record in records.await? {
        phone.current()?.handle.command(rhizome_replica::Command::Take(record.into())).await?;
    }

    let columns = ["group", "median", "p99", "traffic per edit", "per device"];
    let mut table = Table::new("An edit reaches all other devices through a host", &columns);
    table.row(edits(run, "one person, 2 devices", &[ana.pod.current()?, phone.current()?]).await?);
    phone.stop().await;
    members(run, &ana.pod, &mut table).await?;
    table.print();
    ana.pod.stop().await;
    drop(ana);
    idle(run, &dir("ana")).await?;
    host.stop().await;
    Ok(())
}

/// A pod that advertises a socket that never answers, so that its traffic goes through the host.
async fn unreachable_pod(dir: &Path) -> Outcome<Pod> {
    static SILENT: std::sync::OnceLock<std::net::UdpSocket> = std::sync::OnceLock::new();
    let socket = std::net::UdpSocket::bind("127.0.0.1:0")?;
    let advertise = vec![SILENT.get_or_init(|| socket).local_addr()?.to_string()];
    Ok(Pod::start(PodOptions { advertise, ..options(dir, false) }).await?)
}

async fn members(run: &Run, owner: &Pod, table: &mut Table) -> Outcome<()> {
    let space = Rhizome::over(owner.clone())?.spaces().create("bench").await?;
    let link = space.invite_with(Role::Writer, 32, Duration::from_secs(3600)).await?;
    let (folder, mut pods) = (run.folder()?, vec![owner.clone()]);
    for count in 2..=run.size(MEMBERS_MAX as u64 + 1, 4) as usize {
        pods.push(unreachable_pod(&folder.path().join(count.to_string())).await?);
        let joined = Rhizome::over(pods[count - 1].clone())?.spaces().join(&link).await;
        if count > MEMBERS_MAX {
            assert_eq!(joined.err().map(|error| error.code()), Some(Code::ResourceExhausted));
        } else if joined.map(|_| count.is_power_of_two())? {
            let replicas =
                pods.iter().map(|pod| pod.space("bench")).collect::<Result<Vec<_>, _>>()?;
            table.row(edits(run, &format!("space, {count} members"), &replicas).await?);
        }
    }
    for pod in &pods[1..] {
        pod.stop().await;
    }
    Ok(())
}

async fn edits(run: &Run, group: &str, devices: &[Arc<Identity>]) -> Outcome<Vec<String>> {
    let edit = async |n| -> Outcome<Duration> {
        let since = Instant::now();
        let done = devices[0].handle.write(documents::APP, None, documents::set(n)).await?;
        for device in &devices[1..] {
            documents::hold(&device.handle, done.log, done.seq).await?;
        }
        let took = since.elapsed();
        tokio::time::sleep(PAUSE).await;
        Ok(took)
    };
    let traffic = || -> u64 {
        let links = devices.iter().flat_map(|device| device.pod_links());
        links.map(|link| link.sent_bytes() + link.received_bytes()).sum()
    };
    edit(0).await?;
    tokio::time::sleep(20 * PAUSE).await;
    let (before, since, mut each) = (traffic(), Instant::now(), Vec::new());
    for n in 0..run.size(100, 20) {
        each.push(edit(n).await?);
    }
    let bytes = traffic().saturating_sub(before) as f64 / each.len() as f64;
    let [median, p99] = Series::new(each, since.elapsed()).cells();
    Ok(vec![group.to_owned(), median, p99, size(bytes), size(bytes / devices.len() as f64)])
}

async fn idle(run: &Run, dir: &Path) -> Outcome<()> {
    let mut table =
        Table::new("A pod with idle, connected spaces", &["spaces", "memory", "threads"]);
    for count in [1, run.size(150, 10)] {
        let rhizome = Rhizome::open(dir).await?;
        for n in 1..count {
            rhizome.spaces().create(&n.to_string()).await?;
        }
        rhizome.close().await;
        drop(rhizome);
        let (child, client) = (Child::start("serve", dir)?, Client::new(dir));
        until("all spaces connect", async || {
            tokio::time::sleep(10 * PAUSE).await;
            let listed = client.call::<SpaceList>(&Empty {}).await;
            Ok(listed.is_ok_and(|(list, _)| list.spaces.iter().all(|space| space.connected)))
        })
        .await?;
        tokio::time::sleep(if run.quick { PAUSE } else { SETTLE }).await;
        let process = Process::of(child.id())?;
        table.row(vec![count.to_string(), size(process.rss as f64), process.threads().to_string()]);
    }
    table.print();
    Ok(())
}
