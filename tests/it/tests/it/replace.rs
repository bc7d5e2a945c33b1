//! Devices and hosts are replaced in one step, and nothing is lost without consent.

mod copies;
mod hosts;
mod losses;

use crate::spaces::{admit, attempt, empty, eventually, reads, refused, run, trip, write};
use crate::support::{
    Node, PATIENCE, World, add_peer, agree, household, laptop_and_phone, link, lone_laptop, until,
};
use rhizome_api::device::{LinkConfirmRequest, LinkEvent};
use rhizome_api::status::Finding;
use rhizome_api::{
    DeviceKind, DeviceLinkCancel, DeviceLinkConfirm, Durability, Empty, RecoveryKit,
};
use serde_json::{Value as Json, json};
use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdout, Stdio};
use tokio::task::block_in_place;

/// A command that prints events.
struct Running(Child, Lines<BufReader<ChildStdout>>);

impl Running {
    fn start(node: &Node, line: &str, input: &str) -> Self {
        let words: Vec<_> =
            ["--json", "--yes"].into_iter().chain(line.split_whitespace()).collect();
        let mut command = node.command(&words);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        Self(child, lines)
    }

    fn event(&mut self, name: &str) -> Json {
        block_in_place(|| {
            let lines = self.1.by_ref().map(|line| line.unwrap().parse::<Json>().unwrap());
            let mut lines = lines.inspect(|line| assert!(line["error"].is_null(), "{line}"));
            lines.find(|line| line["event"] == name).unwrap()
        })
    }

    /// The data of the last line.
    fn finish(mut self) -> Json {
        let last = block_in_place(|| self.1.by_ref().last()).unwrap().unwrap();
        assert!(self.0.wait().unwrap().success(), "{last}");
        last.parse::<Json>().unwrap()["data"].take()
    }
}

/// Runs `device link` and `device join` with further flags, and returns their results.
async fn link_with(admin: (&Node, &str), new: (&Node, &str)) -> (Json, Json) {
    let mut linking = Running::start(admin.0, &format!("device link {}", admin.1), "");
    let code = serde_json::from_value(linking.event("code")).unwrap();
    let LinkEvent::Code { qr_text, .. } = code else { unreachable!() };
    let line = format!("device join --code-file - --name {} {}", new.0.name, new.1);
    let mut joining = Running::start(new.0, &line, qr_text.expose());
    let digits = joining.event("digits")["digits"].as_str().unwrap().to_owned();
    linking.event("asking");
    admin.0.ask::<DeviceLinkConfirm>(&LinkConfirmRequest { digits, session: String::new() }).await;
    (linking.finish(), joining.finish())
}

async fn words_flag(world: &World, node: &Node) -> String {
    let path = world.dir().join("words");
    std::fs::write(&path, node.ask::<RecoveryKit>(&Empty {}).await.words.expose()).unwrap();
    format!("--words-file {}", path.display())
}

async fn names(node: &Node) -> Vec<String> {
    let mut names = Vec::from_iter(node.devices().await.into_iter().map(|it| it.name));
    names.sort_unstable();
    names
}

async fn warning(node: &Node, what: &str) -> Option<Finding> {
    node.status().await.warnings.into_iter().find(|it| it.what == what)
}

async fn until_warned(node: &Node, what: &str) -> Finding {
    let look = async || warning(node, what).await.ok_or("no warning".to_owned());
    until(&format!("{} has the warning `{what}`", node.name), PATIENCE, look).await
}

/// Waits until `node` may show a linking code.
async fn until_admin(node: &Node) {
    let look = async || crate::support::show_code(node).await.map_err(|error| error.message);
    let _shown = until(&format!("{} is an admin", node.name), PATIENCE, look).await;
    node.ask::<DeviceLinkCancel>(&Empty {}).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replacement_gets_the_admin_role_and_the_spaces() {
    let world = World::new();
    let (ana, ben, _cloud) = trip(&world).await;
    admit(&ana, &ben);
    let (mut old, new) = (empty(&world, "old").await, empty(&world, "new").await);
    link(&ana, &old, DeviceKind::Laptop).await;
    reads(&old, "plan", "Rome").await;
    write(&old, "by", "train");
    old.stop().await;

    let (replaced, _) = link_with((&ana, "--replace old"), (&new, "--kind laptop")).await;
    assert_eq!([&replaced["done"], &replaced["unfinished"]], [&json!(true), &json!([])]);
    assert_eq!(names(&ana).await, ["Ana", "cloud", "new"]);
    until_admin(&new).await;
    reads(&new, "by", "train").await;
    write(&new, "day", "Monday");
    reads(&ben, "day", "Monday").await;
    eventually(&ben, "space show Trip", |space| space["members"][0]["devices"] == 2).await;
    new.commit("notes/after", json!({})).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_computer_replaces_a_running_one_that_has_a_hosted_space() {
    let world = World::new();
    let (ana, _ben, _cloud) = trip(&world).await;
    let new = empty(&world, "new").await;
    let flags = format!("--replace Ana {}", words_flag(&world, &ana).await);
    let (_, replaced) = link_with((&ana, ""), (&new, &flags)).await;
    assert_eq!(replaced["done"], true, "{replaced}");
    reads(&new, "plan", "Rome").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_computer_replaces_the_only_one_and_takes_over_its_space() {
    let world = World::new();
    let (mut laptop, new) = (lone_laptop(&world).await, empty(&world, "new").await);
    laptop.commit("notes/before", json!({})).await;
    run(&laptop, "space create Trip");
    write(&laptop, "plan", "Rome");
    refused(&laptop, "device link --replace laptop", 6, "device join --replace laptop");

    let flags = format!("--replace laptop {}", words_flag(&world, &laptop).await);
    let (_, replaced) = link_with((&laptop, ""), (&new, &flags)).await;
    assert_eq!([&replaced["committed"], &replaced["losses"]], [&json!(true), &json!([])]);
    laptop.stop().await;
    assert_eq!(names(&new).await, ["new"]);
    new.get("notes/before").await.unwrap();
    new.commit("notes/after", json!({})).await;
    reads(&new, "plan", "Rome").await;
    write(&new, "by", "train");
    until_admin(&new).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_phone_that_is_linked_again_replaces_its_namesake_with_consent() {
    let world = World::new();
    let (laptop, mut phone) = laptop_and_phone(&world).await;
    [&laptop.cable, &phone.cable].iter().for_each(|cable| cable.cut());
    phone.set("notes/unsent", json!({})).await;
    phone.stop().await;
    [&laptop.cable, &phone.cable].iter().for_each(|cable| cable.mend());
    // An unacknowledged write shows within seconds that the connection is dead.
    laptop.set("notes/later", json!({})).await;
    let absent = |list: &Json| list["devices"][1]["connected"] == false;
    let old = eventually(&laptop, "device list", absent).await["devices"][1]["id"].take();
    let mut again = empty(&world, "again").await;
    "phone".clone_into(&mut again.name);
    let (linked, _) = link_with((&laptop, ""), (&again, "--kind phone")).await;
    assert_eq!(linked["may_replace"][0]["id"], old);

    let line = format!("device replace phone --by {}", linked["device"]["id"].as_str().unwrap());
    let plan = run(&laptop, &format!("{line} --dry-run"));
    assert!(plan["risks"][0].as_str().unwrap().contains("has not sent"), "{plan}");
    let unasked = block_in_place(|| laptop.command(&Vec::from_iter(line.split(' '))).output());
    assert_eq!(unasked.unwrap().status.code(), Some(2));
    let request = serde_json::from_value(json!({ "device": old })).unwrap();
    let error = laptop.client.ask::<rhizome_api::DeviceReplace>(&request).await.unwrap_err();
    assert!(error.message.contains("unsent data"), "{error:?}");
    assert_eq!(names(&laptop).await, ["laptop", "phone", "phone"]);

    assert_eq!(run(&laptop, &line)["device"]["id"], old);
    assert_eq!(names(&laptop).await, ["laptop", "phone"]);
    agree(&[&laptop, &again]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_that_only_the_old_device_stores_stop_a_replacement() {
    let world = World::new();
    let (laptop, mut server) = (lone_laptop(&world).await, empty(&world, "server").await);
    let mut cloud = world.host("cloud").await;
    cloud.start().await;
    link(&laptop, &server, DeviceKind::HomeServer).await;
    add_peer(&laptop, &cloud).await;
    laptop.ordered_by(&["cloud", "laptop", "server"]).await;
    // With a cloud peer and no cache, the laptop fetches contents only on demand.
    run(&laptop, "folder cache 0");
    let photos = world.dir().join("Photos");
    std::fs::create_dir(&photos).unwrap();
    std::fs::write(photos.join("hosted.jpg"), vec![7; 300_000]).unwrap();
    run(&server, &format!("folder add {}", photos.display()));
    eventually(&laptop, "folder cache", |cache| cache["on_demand"] == true).await;
    cloud.stop().await;
    std::fs::write(photos.join("only.jpg"), vec![8; 300_000]).unwrap();
    let (plan, loss) = ("device replace server --dry-run", "only server is known to store");
    let is_named = |plan: &Json| plan["losses"].to_string().contains(loss);
    eventually(&laptop, plan, is_named).await;
    refused(&laptop, "device replace server", 6, loss);
    server.stop().await;
    refused(&laptop, "device link --replace server", 6, "--force");
    assert_eq!(names(&laptop).await, ["cloud", "laptop", "server"]);
    assert_eq!(run(&laptop, "device replace server --force")["done"], true);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_without_an_admin_warns_and_is_promoted_with_the_words() {
    let world = World::new();
    let (mut first, mut second, cloud) = household(&world).await;
    let (mut third, fourth) = (empty(&world, "third").await, empty(&world, "fourth").await);
    add_peer(&first, &cloud).await;
    link(&first, &second, DeviceKind::Phone).await;
    link(&second, &third, DeviceKind::Phone).await;
    third.ordered_by(&["cloud"]).await;
    let words = words_flag(&world, &first).await;
    first.stop().await;
    second.stop().await;
    assert_eq!(warning(&third, "admin").await, None);
    third.stop().await;
    third.set_timing("absent_admin_ms=1");
    third.start().await;

    let action = until_warned(&third, "admin").await.action.unwrap();
    assert!(action.contains("rhizome device promote"), "{action}");
    assert!(run(&third, "doctor").to_string().contains("no admin has been seen"));
    refused(&third, "device link", 4, "device promote");
    let stranger = crate::spaces::person(&world, "Eve").await;
    let wrong = world.dir().join("wrong");
    std::fs::write(&wrong, stranger.ask::<RecoveryKit>(&Empty {}).await.words.expose()).unwrap();
    let error = attempt(&third, &format!("device promote --words-file {}", wrong.display()));
    assert!(error.unwrap_err().to_string().contains("another identity"));
    run(&third, &format!("device promote {words}"));
    assert_eq!(warning(&third, "admin").await, None);

    link_with((&third, &format!("--replace laptop {words}")), (&fourth, "--kind phone")).await;
    assert_eq!(names(&third).await, ["cloud", "fourth", "phone", "third"]);
    until_admin(&fourth).await;
    third.settle(Durability::Committed).await;
}
