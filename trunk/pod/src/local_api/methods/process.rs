//! The process itself.

use crate::pod::Pod;
use rhizome_api::pod::PingAnswer;
use rhizome_api::{ApiError, Empty, Problem};

/// The version of the pod.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Says that the pod is there.
pub async fn ping(pod: &Pod) -> Result<PingAnswer, ApiError> {
    Ok(PingAnswer {
        version: VERSION.to_owned(),
        pid: std::process::id(),
        dir: pod.dir().display().to_string(),
        started_ms: pod.inner.started_ms,
        moved: pod.is_moved(),
        replaced: pod.is_program_replaced(),
    })
}

/// Asks the pod to end; it does once this is answered.
pub async fn stop(pod: &Pod) -> Result<Empty, ApiError> {
    if pod.inner.options.embedded {
        let message = format!("this pod is part of a program, process {}", std::process::id());
        return Err(ApiError::new(Problem::PRECONDITION, message).hint("end that program"));
    }
    pod.ask_to_stop();
    Ok(Empty {})
}
