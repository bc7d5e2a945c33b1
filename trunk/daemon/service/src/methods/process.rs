//! The process itself.

use rhizome_api::pod::PingAnswer;
use rhizome_api::{ApiError, Empty, Problem};
use rhizome_node::Caller;

/// The version of the pod.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Says that the pod is there.
pub async fn ping(caller: &Caller) -> Result<PingAnswer, ApiError> {
    let node = caller.node();
    Ok(PingAnswer {
        version: VERSION.to_owned(),
        pid: std::process::id(),
        dir: node.dir().display().to_string(),
        started_ms: node.started_ms(),
        moved: node.is_moved(),
        replaced: node.is_program_replaced(),
    })
}

/// Asks the pod to end; it does once this is answered.
pub async fn stop(caller: &Caller) -> Result<Empty, ApiError> {
    let node = caller.node();
    if node.options().embedded {
        let message = format!(
            "cannot stop the pod: it is embedded in a program, process {}",
            std::process::id()
        );
        return Err(ApiError::new(Problem::PRECONDITION, message).hint("stop that program"));
    }
    node.ask_to_stop();
    Ok(Empty {})
}
