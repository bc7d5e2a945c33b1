//! Shared spaces between several people's pods, driven through the command line.

pub mod backups;
mod bindings;
mod contacts;
mod dated;
mod devices;
mod hosts;
mod isolation;
mod leaving;
mod life_cycle;
mod members;
mod pins;
mod proposals;
mod reducers;
mod rules;
mod sdk;
mod search;
mod status;
mod stranded;

use crate::support::{Node, PATIENCE, World, add_peer, until};
use rhizome_api::DeviceKind;
use serde_json::Value as Json;
use tokio::task::block_in_place;

/// Runs a command and returns its data, or its error with the exit code.
pub fn attempt(node: &Node, line: &str) -> Result<Json, Json> {
    let words: Vec<_> = ["--json", "--yes"].into_iter().chain(line.split(' ')).collect();
    let output = block_in_place(|| node.command(&words).output().unwrap());
    let printed = String::from_utf8_lossy(&output.stdout);
    let last = serde_json::from_str::<Json>(printed.lines().last().unwrap_or_default());
    let mut last = last.unwrap_or_else(|_| panic!("{line}: {output:?}"));
    if output.status.success() {
        return Ok(last["data"].take());
    }
    last["error"]["exit"] = output.status.code().into();
    Err(last["error"].take())
}

#[track_caller]
pub fn run(node: &Node, line: &str) -> Json {
    attempt(node, line).unwrap_or_else(|error| panic!("{}: {line}: {error}", node.name))
}

#[track_caller]
pub fn refused(node: &Node, line: &str, exit: u8, reason: &str) {
    let error = attempt(node, line).expect_err(line);
    assert!(error["exit"] == exit && error.to_string().contains(reason), "{line}: {error}");
}

/// Repeats a command until its data satisfies `holds`.
pub async fn eventually(node: &Node, line: &str, holds: impl Fn(&Json) -> bool) -> Json {
    let look = async || match attempt(node, line) {
        Ok(data) if holds(&data) => Ok(data),
        Ok(other) | Err(other) => {
            tokio::time::sleep(std::time::Duration::from_millis(200)).await;
            Err(other.to_string())
        }
    };
    until(&format!("{}: {line}", node.name), PATIENCE, look).await
}

#[track_caller]
pub fn write(node: &Node, id: &str, text: &str) {
    run(node, &format!("data set notes/{id} text={text} --space Trip --wait committed"));
}

pub async fn reads(node: &Node, id: &str, text: &str) {
    let line = format!("data get notes/{id} --space Trip");
    eventually(node, &line, |data| data["document"]["fields"]["text"] == text).await;
}

#[track_caller]
fn invite(owner: &Node, flags: &str) -> String {
    let answer = run(owner, format!("space invite Trip {flags}").trim());
    assert_eq!(answer["confirmed"], true);
    answer["link"].as_str().unwrap().to_owned()
}

/// Admits `newcomer` to Trip, and waits until both have the same members and documents.
#[track_caller]
pub fn admit(owner: &Node, newcomer: &Node) -> Json {
    let joined = run(newcomer, &format!("space join {}", invite(owner, "")));
    let line = format!("data hash --space {}", joined["id"].as_str().unwrap());
    let agree = async || {
        let [ours, theirs] = [owner, newcomer].map(|node| attempt(node, &line));
        (ours.is_ok() && ours == theirs).then_some(()).ok_or(format!("{ours:?}, {theirs:?}"))
    };
    let barrier = until("set-up has reached both members", PATIENCE, agree);
    block_in_place(|| tokio::runtime::Handle::current().block_on(barrier));
    joined
}

pub async fn empty(world: &World, name: &str) -> Node {
    let mut node = world.node(name).await;
    node.start().await;
    node
}

pub async fn person(world: &World, name: &str) -> Node {
    let node = empty(world, name).await;
    node.create(name, DeviceKind::Laptop).await;
    node
}

/// Ana, who owns the hosted space Trip; Ben, who is not in it; and the host.
pub async fn trip(world: &World) -> (Node, Node, Node) {
    let mut cloud = world.host("cloud").await;
    let (ana, ben, ()) = tokio::join!(person(world, "Ana"), person(world, "Ben"), cloud.start());
    add_peer(&ana, &cloud).await;
    let space = run(&ana, "space create Trip");
    assert_eq!(space["hosted"], true, "{space}");
    write(&ana, "plan", "Rome");
    (ana, ben, cloud)
}
