//! The handlers that the pod's features register.

use crate::client::TestPod;
use rhizome_api::{AdminOpen, ConsoleOpen, Empty, Envelope, METHOD_NAMES, Method, Problem};

/// A second handler for a method would panic when the pod starts.
#[tokio::test(flavor = "multi_thread")]
async fn every_declared_method_has_exactly_one_handler() {
    let pod = TestPod::empty().await;
    for &name in METHOD_NAMES {
        let is_built = match name {
            AdminOpen::NAME => cfg!(feature = "admin"),
            ConsoleOpen::NAME => cfg!(feature = "console"),
            // The `rhizome` program registers these.
            _ if name.starts_with("dav.") || name.starts_with("calendar.") => false,
            _ if name.contains("social.") => cfg!(feature = "social"),
            _ => true,
        };
        // No request is a number, so a registered handler rejects this one without running.
        let response = pod.ask(name, "0").await.unwrap();
        let error = serde_json::from_str::<Envelope<Empty>>(&response).unwrap().error.unwrap();
        let expected = if is_built { Problem::USAGE } else { Problem::PRECONDITION };
        assert_eq!(error.id, expected.id, "{name}: {}", error.message);
    }
}
