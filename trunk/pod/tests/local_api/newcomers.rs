//! Whoever is let in is the one who was meant, and every device says that it came.

use crate::client::TestPod;
use crate::household::{ana, create, link, names, status, until};
use rhizome_api::device::{
    JoinEvent, JoinRequest, LinkConfirmRequest, LinkEvent, LinkRequest, LostRequest,
};
use rhizome_api::{DeviceJoin, DeviceKind, DeviceLink, DeviceLinkConfirm, DeviceLost, Problem};
use std::net::UdpSocket;

/// Who came lately, and through whom.
async fn lately(pod: &TestPod) -> Vec<String> {
    let linked = status(pod).await.linked.into_iter();
    linked.map(|one| format!("{} by {}", one.name, one.by.unwrap())).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_device_says_who_was_let_in_after_it() {
    let (laptop, phone, ..) = ana().await;
    let thief = TestPod::reachable(false).await;
    link(&laptop, &thief, "tablet", DeviceKind::Phone).await;
    until("the phone knows of it", || async { (names(&phone).await.len() == 4).then_some(()) })
        .await;
    assert_eq!(lately(&laptop).await, ["cloud by laptop", "phone by laptop", "tablet by laptop"]);
    assert_eq!(lately(&phone).await, ["tablet by laptop"]);
    assert_eq!(lately(&thief).await, [""; 0]);

    let (device, confirm) = ("tablet".to_owned(), Some("tablet".to_owned()));
    laptop
        .call::<DeviceLost>(&LostRequest { device, confirm, ..Default::default() })
        .await
        .unwrap();
    let last = status(&laptop).await.linked.pop().unwrap();
    assert_eq!((last.name.as_str(), last.removed), ("tablet", true), "to tidy up hides nothing");
}

#[tokio::test(flavor = "multi_thread")]
async fn digits_for_another_linking_are_refused_and_burn_no_code() {
    let (laptop, phone) = (TestPod::reachable(false).await, TestPod::reachable(false).await);
    create(&laptop, "laptop").await;
    let confirm = async |session: &str, digits: &str| {
        let request = LinkConfirmRequest { session: session.into(), digits: digits.into() };
        laptop.call::<DeviceLinkConfirm>(&request).await.map_err(|error| error.id)
    };
    let refused = Err(Problem::LINK_EXPIRED.id.to_owned());
    let mut shown = laptop.stream::<DeviceLink>(&LinkRequest {}).await;
    let LinkEvent::Code { words, addresses, .. } = shown.event().await else { panic!("no code") };
    assert_eq!(confirm("", "123456").await, refused, "nobody asks yet");

    let request = JoinRequest { code: words, at: addresses, ..JoinRequest::default() };
    let mut joining = phone.stream::<DeviceJoin>(&request).await;
    let JoinEvent::Digits { digits } = joining.event().await else { panic!("no digits") };
    let LinkEvent::Asking { session, .. } = shown.event().await else { panic!("nobody asks") };
    assert_eq!(confirm("0123456789abcdef", "123456").await, refused);
    confirm(&session, &digits).await.unwrap();
    joining.all().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn addresses_that_are_silent_keep_no_newcomer_from_the_one_that_answers() {
    let (laptop, phone) = (TestPod::reachable(false).await, TestPod::reachable(false).await);
    create(&laptop, "laptop").await;
    let mut shown = laptop.stream::<DeviceLink>(&LinkRequest {}).await;
    let LinkEvent::Code { words, addresses, .. } = shown.event().await else { panic!("no code") };
    // One after the other, these would take longer than the code lasts.
    let silent = [(); 4].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
    let at = silent.iter().map(|one| one.local_addr().unwrap().to_string()).chain(addresses);
    let request = JoinRequest { code: words, at: at.collect(), ..JoinRequest::default() };
    let mut joining = phone.stream::<DeviceJoin>(&request).await;
    assert!(matches!(joining.event().await, JoinEvent::Digits { .. }));
}
