//! Appends whose answers take longer than a heartbeat.
//!
//! openraft gives up on an append after one heartbeat and asks again. Over a line that takes longer
//! there and back it would never hear an answer, while its appends arrive and keep the others from
//! electing anybody else. So each call runs apart from whoever waits for it, and one that asks
//! again from the same place is given the answer to the call that is under way.

use crate::bounds::CALLS_UNDER_WAY_MAX;
use crate::client::{CallError, Sent};
use crate::wire::ReplyEnvelope;
use std::future::Future;
use tokio::task::JoinHandle;

/// The appends to one voter whose answers nobody has taken yet, the oldest first.
#[derive(Default)]
pub(crate) struct UnderWay(Vec<Call>);

struct Call {
    sent: Sent,
    reply: JoinHandle<Result<ReplyEnvelope, CallError>>,
}

impl Drop for Call {
    fn drop(&mut self) {
        self.reply.abort();
    }
}

impl UnderWay {
    /// The longest call with which `sent` begins. In one lead the entries behind a place stay the
    /// same, so its answer holds for as many of them as it has.
    pub(crate) fn like(&self, sent: &Sent) -> Option<usize> {
        let begins = |one: &Sent| one.ballot == sent.ballot && sent.places.starts_with(&one.places);
        let calls = self.0.iter().enumerate().filter(|(_, call)| begins(&call.sent));
        calls.max_by_key(|(_, call)| call.sent.places.len()).map(|(at, _)| at)
    }

    /// Begins a call, and says which it is.
    pub(crate) fn begin(
        &mut self,
        sent: Sent,
        call: impl Future<Output = Result<ReplyEnvelope, CallError>> + Send + 'static,
    ) -> usize {
        if self.0.len() == CALLS_UNDER_WAY_MAX {
            self.0.remove(0);
        }
        self.0.push(Call { sent, reply: tokio::spawn(call) });
        self.0.len() - 1
    }

    /// Waits for the answer to one, and says what was sent. If this is dropped, the call goes on.
    pub(crate) async fn answer(&mut self, at: usize) -> Result<(Sent, ReplyEnvelope), CallError> {
        let reply = (&mut self.0[at].reply).await;
        let sent = self.0[at].sent.clone();
        self.0.remove(at);
        Ok((sent, reply.map_err(|_| CallError::Deposed)??))
    }
}
