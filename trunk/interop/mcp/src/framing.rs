//! JSON-RPC batches and malformed messages, which the MCP library ignores. No IO.
//!
//! MCP revision 2025-03-26 requires batches. The library gets their messages one by one.

use rmcp::model::ClientJsonRpcMessage;
use serde::Deserialize;
use serde_json::{Value, json};

const PARSE_ERROR: i32 = -32_700;
const INVALID_REQUEST: i32 = -32_600;

/// The messages of a batch run concurrently, and each opens a connection to the pod.
const BATCH_MESSAGES_MAX: usize = 64;

/// The batches that still wait for responses.
#[derive(Default)]
pub(crate) struct Framing {
    batches: Vec<Batch>,
}

#[derive(Default)]
struct Batch {
    waiting: Vec<Value>,
    responses: Vec<Value>,
}

/// The messages to pass on.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Effects {
    pub(crate) to_server: Vec<Value>,
    pub(crate) to_client: Vec<Value>,
}

impl Framing {
    /// Handles a line from the client.
    pub(crate) fn receive(&mut self, line: &[u8]) -> Effects {
        let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line).trim_ascii();
        let mut effects = Effects::default();
        match serde_json::from_slice(line) {
            Err(_) if line.is_empty() => {}
            Err(cause) => {
                effects.to_client.push(error(
                    &Value::Null,
                    PARSE_ERROR,
                    &format!("invalid JSON: {cause}"),
                ));
            }
            Ok(Value::Array(all)) if (1..=BATCH_MESSAGES_MAX).contains(&all.len()) => {
                let mut batch = Batch::default();
                for message in all {
                    batch.responses.extend(accept(message, &mut effects.to_server));
                }
                let requests = effects.to_server.iter().filter(|it| it.get("method").is_some());
                batch.waiting.extend(requests.filter_map(|it| {
                    it.get("id").filter(|id| id.is_string() || id.is_i64()).cloned()
                }));
                self.batches.push(batch);
            }
            Ok(Value::Array(_)) => {
                effects
                    .to_client
                    .push(refusal(&format!("a batch has 1 to {BATCH_MESSAGES_MAX} messages")));
            }
            Ok(message) => effects.to_client.extend(accept(message, &mut effects.to_server)),
        }
        // A cancelled request gets no response.
        for message in
            effects.to_server.iter().filter(|it| it["method"] == "notifications/cancelled")
        {
            self.batch_of(&message["params"]["requestId"]);
        }
        effects.to_client.extend(self.finished());
        effects
    }

    /// Handles a message from the server, and returns those for the client.
    pub(crate) fn send(&mut self, message: Value) -> Vec<Value> {
        let id = message.get("id").filter(|_| message.get("method").is_none());
        let Some(batch) = id.and_then(|id| self.batch_of(id)) else { return vec![message] };
        batch.responses.push(message);
        self.finished()
    }

    /// Whether every batch is answered.
    pub(crate) fn is_idle(&self) -> bool {
        self.batches.is_empty()
    }

    /// The batch that waited for `id`. It no longer does.
    fn batch_of(&mut self, id: &Value) -> Option<&mut Batch> {
        let batch = self.batches.iter_mut().find(|it| it.waiting.contains(id))?;
        batch.waiting.retain(|it| it != id);
        Some(batch)
    }

    fn finished(&mut self) -> Vec<Value> {
        let finished = self.batches.extract_if(.., |it| it.waiting.is_empty());
        finished.filter(|it| !it.responses.is_empty()).map(|it| it.responses.into()).collect()
    }
}

/// The response to a line that is not a request.
pub(crate) fn refusal(message: &str) -> Value {
    error(&Value::Null, INVALID_REQUEST, message)
}

/// Adds a valid message to `accepted`. Returns the response to an invalid one.
fn accept(message: Value, accepted: &mut Vec<Value>) -> Option<Value> {
    if ClientJsonRpcMessage::deserialize(&message).is_ok() {
        accepted.push(message);
        return None;
    }
    let is_notification = message["method"].is_string() && message.get("id").is_none();
    let id = Some(&message["id"]).filter(|id| id.is_string() || id.is_number());
    let id = id.unwrap_or(&Value::Null);
    (!is_notification).then(|| error(id, INVALID_REQUEST, "not a valid JSON-RPC request"))
}

fn error(id: &Value, code: i32, message: &str) -> Value {
    json!({ "jsonrpc": "2.0", "id": id, "error": { "code": code, "message": message } })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ping(id: u8) -> Value {
        json!({ "jsonrpc": "2.0", "id": id, "method": "ping" })
    }

    fn pong(id: u8) -> Value {
        json!({ "jsonrpc": "2.0", "id": id, "result": {} })
    }

    #[test]
    fn malformed_lines_get_an_error_and_blank_ones_do_not() {
        let codes = |line: &[u8]| {
            let Effects { to_server, to_client } = Framing::default().receive(line);
            assert!(to_server.is_empty());
            Value::from_iter(to_client.iter().map(|it| json!([it["id"], it["error"]["code"]])))
        };
        assert_eq!(codes(b"{\"id\":1"), json!([[null, PARSE_ERROR]]));
        assert_eq!(codes(b"\xff"), json!([[null, PARSE_ERROR]]));
        assert_eq!(codes(b"[]"), json!([[null, INVALID_REQUEST]]));
        assert_eq!(codes(b"{\"id\":7}"), json!([[7, INVALID_REQUEST]]));
        assert_eq!(codes(b" \r\n"), json!([]));
    }

    #[test]
    fn a_batch_is_answered_once_without_its_cancelled_requests() {
        let mut framing = Framing::default();
        let effects = framing.receive(json!([ping(1), 5, ping(2)]).to_string().as_bytes());
        assert_eq!(effects, Effects { to_server: vec![ping(1), ping(2)], to_client: vec![] });
        assert_eq!([pong(2), pong(9)].map(|it| framing.send(it)), [vec![], vec![pong(9)]]);
        let (method, params) = ("notifications/cancelled", json!({ "requestId": 1 }));
        let cancel = json!({ "jsonrpc": "2.0", "method": method, "params": params });
        let effects = framing.receive(json!([cancel]).to_string().as_bytes());
        assert_eq!(effects.to_client, [json!([refusal("not a valid JSON-RPC request"), pong(2)])]);
    }
}
