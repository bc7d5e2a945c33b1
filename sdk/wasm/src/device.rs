//! The entry point for requests: lenses, then the group commit, then the dispatcher.

use crate::browser::{Browser, Environment};
use crate::context::BrowserContext;
use crate::dispatch::{dispatch, envelope, parsed, refusal};
use crate::replica::Replica;
use futures_util::FutureExt;
use rhizome_api::{self as api, Method};
use rhizome_handlers::{BoxFuture, data};
use rhizome_lens::{Call, Named};
use std::sync::Arc;
use std::task::Poll;

/// The owner of an open replica. Dropping it closes the replica and ends its tasks.
pub struct Device(Arc<Browser>);

/// The envelope of a request, or the future of one that has to wait.
pub(crate) enum Response {
    Ready(String),
    Pending(BoxFuture<'static, String>),
}

impl Device {
    /// Takes over an open replica.
    #[must_use]
    pub fn new(replica: Replica, environment: Box<dyn Environment>) -> Self {
        Self(Arc::new(Browser::new(replica, environment)))
    }

    /// The replica, which futures may hold.
    #[must_use]
    pub const fn browser(&self) -> &Arc<Browser> {
        &self.0
    }

    /// Responds to pairs of a method and its JSON request, in order, with envelopes. Consecutive
    /// writes share one append. A request that has to wait gets `{"awaits":ID}`, and its envelope
    /// later from [`Browser::poll`].
    #[must_use]
    pub fn ask_all(&self, requests: &[(String, String)]) -> Vec<String> {
        let has_schema = requests.iter().any(|(method, it)| Named::of(method, it).is_some());
        let responses =
            if has_schema { self.ask_translated(requests) } else { self.ask_grouped(requests) };
        let text = |response| match response {
            Response::Ready(envelope) => envelope,
            Response::Pending(future) => format!(r#"{{"awaits":{}}}"#, self.0.defer(future)),
        };
        responses.into_iter().map(text).collect()
    }

    /// Runs one request's handler until it ends or has to wait.
    pub(crate) fn ask_one(&self, method: &str, request: &str) -> Response {
        self.start(Box::pin(dispatch(Arc::clone(&self.0), method.to_owned(), request.to_owned())))
    }

    fn start(&self, mut future: BoxFuture<'static, String>) -> Response {
        match self.0.poll_once(&mut future) {
            Poll::Ready(envelope) => Response::Ready(envelope),
            Poll::Pending => Response::Pending(future),
        }
    }

    fn ask_translated(&self, requests: &[(String, String)]) -> Vec<Response> {
        let (mut responses, mut waiting) = (Vec::new(), Waiting::default());
        for (method, request) in requests {
            let mut call = self.0.lock().translate(method, request, &waiting.requests);
            if call.is_err() {
                waiting.flush(self, &mut responses);
                call = self.0.lock().translate(method, request, &[]);
            }
            match call {
                Ok(Some(call)) if call.plan().is_some() => {
                    waiting.flush(self, &mut responses);
                    let context = BrowserContext(Arc::clone(&self.0));
                    let query = async move {
                        let request = parsed(&call.request.to_string())?;
                        data::query_through(&context, request, call.plan()).await
                    };
                    let query = query.map(|found| envelope(api::DataQuery::NAME, found));
                    responses.push(self.start(query.boxed()));
                }
                Ok(call) => waiting.push(method, request, call),
                Err(error) => responses.push(Response::Ready(refusal(method, error))),
            }
        }
        waiting.flush(self, &mut responses);
        responses
    }
}

impl Drop for Device {
    fn drop(&mut self) {
        self.0.close();
    }
}

/// Translated requests that will share a group commit.
#[derive(Default)]
struct Waiting {
    requests: Vec<(String, String)>,
    /// The original method and the translation of each request that has one.
    calls: Vec<Option<(String, Call)>>,
}

impl Waiting {
    fn push(&mut self, method: &str, request: &str, call: Option<Call>) {
        self.requests.push(match &call {
            Some(call) => (call.method.clone(), call.request.to_string()),
            None => (method.to_owned(), request.to_owned()),
        });
        self.calls.push(call.map(|call| (method.to_owned(), call)));
    }

    fn flush(&mut self, device: &Device, responses: &mut Vec<Response>) {
        let Self { requests, calls } = std::mem::take(self);
        for (response, call) in device.ask_grouped(&requests).into_iter().zip(calls) {
            let translate = |stored: String| match call {
                Some((method, call)) => {
                    call.envelope(&method, &stored).unwrap_or_else(|error| refusal(&method, error))
                }
                None => stored,
            };
            responses.push(match response {
                Response::Ready(stored) => Response::Ready(translate(stored)),
                Response::Pending(stored) => Response::Pending(stored.map(translate).boxed()),
            });
        }
    }
}
