//! Closing hosted identities that nobody uses: their files and memory are free until a device
//! connects again.

use crate::pod::Pod;
use std::time::Duration;

/// How often it is looked. Opening one again takes a few milliseconds.
const LOOK_PAUSE: Duration = Duration::from_secs(45);

/// Looks until the pod ends.
pub async fn keep(pod: Pod) {
    loop {
        tokio::select! {
            () = tokio::time::sleep(LOOK_PAUSE) => close_unused(&pod),
            () = pod.asked_to_stop() => return,
        }
    }
}

/// Closes every hosted identity that nobody is connected to or looks at. One that is damaged stays
/// open, so that whoever runs the host is told.
fn close_unused(pod: &Pod) {
    let hosted = pod.identities().into_iter().filter(|one| one.hosted && !one.is_damaged());
    for id in hosted.map(|one| one.id()).collect::<Vec<_>>() {
        if let Err(error) = pod.close_if_unused(id) {
            tracing::warn!(error = error.message, "an idle identity is not closed");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::close::close_and_wait;
    use crate::pod::PodOptions;
    use rhizome_identity::DeviceKind;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_hosted_identity_is_closed_once_nobody_uses_it_and_opens_for_the_next() {
        let dir = tempfile::tempdir().unwrap();
        let options = PodOptions { dir: dir.path().to_owned(), host: true, ..Default::default() };
        let pod = Pod::start(options).await.unwrap();
        let tenant = pod.create_identity("Ana", "laptop", DeviceKind::Laptop).unwrap();
        let home = tenant.home.clone();
        close_and_wait(&pod, &tenant).await.unwrap();
        drop(tenant);
        home.change_meta(|meta| meta.hosted = true).unwrap();
        let own = pod.create_identity("Bo", "server", DeviceKind::HomeServer).unwrap().id();

        let used = pod.open(&home).unwrap();
        close_unused(&pod);
        assert!(used.handle.look(|_, _| ()).await.is_ok());
        drop(used);
        close_unused(&pod);
        assert_eq!(pod.identities().iter().map(|one| one.id()).collect::<Vec<_>>(), [own]);

        // Whoever comes at that very moment waits, and is not turned away.
        for _ in 0..50 {
            let (closing, coming) = (pod.clone(), (pod.clone(), home.clone()));
            let closed = tokio::spawn(async move { close_unused(&closing) });
            let opened = tokio::spawn(async move { coming.0.open(&coming.1).unwrap() });
            let identity = opened.await.unwrap();
            closed.await.unwrap();
            assert!(identity.handle.look(|_, _| ()).await.is_ok());
        }
        pod.stop().await;
    }
}
