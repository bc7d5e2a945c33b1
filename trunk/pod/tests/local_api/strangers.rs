//! What a web page that knows nothing of a linking code can do while one is shown.

use crate::client::{LIMIT, Lines, TestPod};
use futures_util::{SinkExt, StreamExt};
use rhizome_api::device::{LinkEvent, LinkRequest};
use rhizome_api::{DeviceLink, DeviceLinkCancel, Empty};
use rhizome_channel::{Channel, Dialling, LINK_NAME, LINK_STREAM};
use rhizome_identity::link::{Newcomer, NewcomerEffect, NewcomerInput, Refusal, refusal};
use rhizome_identity::{DeviceKeys, DeviceKind, SigningKeys};
use std::time::{Duration, Instant};
use tokio::net::TcpStream;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;

/// A pod that shows a code.
struct Showing {
    events: Lines<DeviceLink>,
    code: String,
    address: String,
}

impl Showing {
    async fn begin(pod: &TestPod) -> Self {
        let mut events = pod.stream::<DeviceLink>(&LinkRequest {}).await;
        let LinkEvent::Code { words, page, .. } = events.event().await else { panic!("no code") };
        Self { events, code: words.expose().to_owned(), address: page.unwrap() }
    }

    /// A code of the right form, with this number and words that are made up.
    fn guess(&self, number: usize) -> String {
        format!("{number}{}", "-able".repeat(self.code.matches('-').count()))
    }

    /// A page that was given the code uses it, until the person is asked.
    async fn is_used(&mut self) -> Page {
        let (mut page, (mut machine, hello)) = (Page::open(self).await, newcomer(&self.code));
        page.say(&hello).await;
        let confirm = machine.step(0, NewcomerInput::Received(page.hear().await));
        page.say(&first_sent(confirm)).await;
        assert!(matches!(self.events.event().await, LinkEvent::Asking { .. }));
        page
    }
}

/// A page of any site that has called as a newcomer.
struct Page {
    socket: WebSocketStream<TcpStream>,
    channel: Channel,
}

impl Page {
    async fn open(Showing { address, .. }: &Showing) -> Self {
        let mut request = format!("{address}/v1/device").into_client_request().unwrap();
        request.headers_mut().insert("origin", "https://stranger.example".parse().unwrap());
        let stream = TcpStream::connect(address.strip_prefix("ws://").unwrap()).await.unwrap();
        let (mut socket, _) = tokio_tungstenite::client_async(request, stream).await.unwrap();
        let (dialling, call) = Dialling::begin(LINK_NAME, None, &[1; 32]);
        socket.send(Message::binary(call)).await.unwrap();
        let answer = socket.next().await.unwrap().unwrap().into_data();
        let (channel, last) = dialling.finish(&answer, &SigningKeys::from_secret([2; 32])).unwrap();
        socket.send(Message::binary(last)).await.unwrap();
        Self { socket, channel }
    }

    async fn say(&mut self, bytes: &[u8]) {
        for message in self.channel.seal(LINK_STREAM, bytes).unwrap() {
            self.socket.send(Message::binary(message)).await.unwrap();
        }
    }

    async fn hear(&mut self) -> Vec<u8> {
        loop {
            let heard = tokio::time::timeout(LIMIT, self.socket.next()).await.expect("an answer");
            let heard = heard.unwrap().unwrap();
            if heard.is_ping() {
                continue;
            }
            let opened = self.channel.open(&heard.into_data());
            if let (LINK_STREAM, said) = opened.expect("a message of the channel").unwrap() {
                return said;
            }
        }
    }
}

/// A machine that uses a code, and its hello.
fn newcomer(code: &str) -> (Newcomer, Vec<u8>) {
    let (code, keys) = (code.parse().unwrap(), DeviceKeys::from_bytes(&[3; 64]));
    let mut machine = Newcomer::new(0, code, &keys, "page", DeviceKind::Browser, &[4; 64]).unwrap();
    let hello = first_sent(machine.step(0, NewcomerInput::Opened));
    (machine, hello)
}

fn first_sent(effects: Vec<NewcomerEffect>) -> Vec<u8> {
    let sent = effects.into_iter().find_map(|effect| match effect {
        NewcomerEffect::Send(bytes) => Some(bytes),
        _ => None,
    });
    sent.expect("it says something")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_that_tries_every_number_learns_nothing_and_leaves_the_code_usable() {
    let pod = TestPod::new().await;
    let mut showing = Showing::begin(&pod).await;
    let mut stranger = Page::open(&showing).await;
    for number in 1..=99 {
        stranger.say(&newcomer(&showing.guess(number)).1).await;
        assert!(stranger.hear().await == refusal(Refusal::NoSuchCode), "{number} is answered");
    }
    showing.is_used().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn strangers_together_get_one_try_in_two_milliseconds() {
    const ROUNDS: u32 = 50;
    const PAGES: u32 = 10;
    let pod = TestPod::new().await;
    let showing = Showing::begin(&pod).await;
    let (mut pages, hello) = (Vec::new(), newcomer(&showing.guess(1)).1);
    for _ in 0..PAGES {
        pages.push(Page::open(&showing).await);
    }
    let begun = Instant::now();
    for _ in 0..ROUNDS {
        for page in &mut pages {
            page.say(&hello).await;
        }
        for page in &mut pages {
            page.hear().await;
        }
    }
    let took = begun.elapsed();
    assert!(took >= Duration::from_millis(2) * (ROUNDS * PAGES - 1), "{took:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_meant_for_the_newcomer_does_not_go_to_a_stranger_who_spoke_last() {
    let pod = TestPod::new().await;
    let mut showing = Showing::begin(&pod).await;
    let (mut page, mut stranger) = (showing.is_used().await, Page::open(&showing).await);
    stranger.say(&newcomer(&showing.guess(1)).1).await;
    assert_eq!(stranger.hear().await, refusal(Refusal::NoSuchCode));
    pod.call::<DeviceLinkCancel>(&Empty {}).await.unwrap();
    assert_eq!(page.hear().await, refusal(Refusal::Declined));
}
