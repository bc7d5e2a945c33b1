//! Closing hosted identities that nobody uses: their files and memory are free until a device
//! connects again.

use super::quota::Quota;
use crate::identity::Identity;
use crate::pod::Pod;
use std::sync::Arc;
use std::time::Duration;

/// How often it is looked. Whoever comes back a moment later mostly finds it open.
const LOOK_PAUSE: Duration = Duration::from_secs(45);

/// Looks until the pod ends.
pub async fn keep(pod: Pod) {
    loop {
        tokio::select! {
            () = tokio::time::sleep(LOOK_PAUSE) => close_unused(&pod).await,
            () = pod.asked_to_stop() => return,
        }
    }
}

/// Closes every hosted identity that nobody is connected to or looks at.
async fn close_unused(pod: &Pod) {
    for identity in pod.identities().into_iter().filter(|one| one.hosted) {
        let id = identity.id();
        let is_linked = !identity.links().is_empty();
        if is_linked || has_to_remember(identity).await {
            continue;
        }
        if let Err(error) = pod.close_if_unused(id) {
            tracing::warn!(error = error.message, "an idle identity is not closed");
        }
    }
}

/// Whether it knows something that it would forget by closing: that it is damaged, that something
/// did not fit its quota, or which devices it has heard since it doubts its disk.
async fn has_to_remember(identity: Arc<Identity>) -> bool {
    let doubts = identity.handle.look(|replica, _| !replica.tail_witnesses().is_empty());
    identity.is_damaged()
        || identity.quota.as_ref().is_some_and(Quota::is_full)
        || doubts.await.unwrap_or(false)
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
        close_unused(&pod).await;
        assert!(used.handle.look(|_, _| ()).await.is_ok());
        drop(used);
        // What it does when it opens may hold it for a moment.
        for _ in (0..500).take_while(|_| pod.identities().len() > 1) {
            close_unused(&pod).await;
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        assert_eq!(pod.identities().iter().map(|one| one.id()).collect::<Vec<_>>(), [own]);

        // Whoever comes at that very moment waits, and is not turned away.
        for _ in 0..50 {
            let (closing, coming) = (pod.clone(), (pod.clone(), home.clone()));
            let closed = tokio::spawn(async move { close_unused(&closing).await });
            let opened = tokio::spawn(async move { coming.0.open(&coming.1).unwrap() });
            let identity = opened.await.unwrap();
            closed.await.unwrap();
            assert!(identity.handle.look(|_, _| ()).await.is_ok());
        }
        pod.stop().await;
    }
}
