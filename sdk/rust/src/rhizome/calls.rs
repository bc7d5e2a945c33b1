//! Local API calls that work alike for an embedded pod and one in another process.

use super::{Rhizome, Root};
use crate::error::Error;
use futures_util::stream::{BoxStream, StreamExt, try_unfold};
use rhizome_api::{Envelope, Method, StreamLine};
use rhizome_runtime::Next;
use rhizome_schema::Code;
use serde_json::json;
use std::sync::Arc;

impl Rhizome {
    /// The same folder, with databases and presence in a space.
    pub(crate) fn in_space(&self, id: &str) -> Self {
        let root = match self.root.clone() {
            Root::Remote(client, successor) => Root::Remote(client.in_space(id), successor),
            embedded @ Root::Embedded(_) => embedded,
        };
        Self { root, turns: Arc::default(), space: Some(id.to_owned()) }
    }

    pub(crate) async fn call<M: Method>(&self, request: &M::Request) -> Result<M::Answer, Error> {
        match &self.root {
            Root::Remote(client, successor) => {
                successor.check()?;
                Ok(client.call::<M>(request).await?.0)
            }
            Root::Embedded(opened) => {
                let reply = opened.pod.respond(M::NAME, self.body::<M>(request)).next().await;
                open::<M>(&reply.unwrap_or_default())
            }
        }
    }

    /// The events of a stream that ends only with an error.
    pub(crate) async fn events<M: Method<Event: Send, Answer: Send> + 'static>(
        &self,
        request: &M::Request,
    ) -> Result<BoxStream<'static, Result<M::Event, Error>>, Error> {
        Ok(match &self.root {
            Root::Remote(client, successor) => {
                let events = try_unfold(client.stream::<M>(request).await?, async |mut events| {
                    Ok(match events.next().await? {
                        Next::Event(event) => Some((event, events)),
                        Next::Done(_) => None,
                    })
                });
                let successor = Arc::clone(successor);
                events.take_until(async move { successor.closed().await }).boxed()
            }
            Root::Embedded(opened) => {
                let lines = opened.pod.respond(M::NAME, self.body::<M>(request));
                lines.map(|line| event::<M>(&line)).boxed()
            }
        })
    }

    fn body<M: Method>(&self, request: &M::Request) -> Vec<u8> {
        let mut body = json!(request);
        if rhizome_api::space::is_routed(M::NAME) {
            body["space"] = json!(self.space);
        }
        body.to_string().into_bytes()
    }
}

fn open<M: Method>(envelope: &[u8]) -> Result<M::Answer, Error> {
    match serde_json::from_slice::<Envelope<M::Answer>>(envelope) {
        Ok(Envelope { data: Some(answer), .. }) => Ok(answer),
        Ok(Envelope { error: Some(error), .. }) => Err(error.into()),
        _ => Err(closed()),
    }
}

fn event<M: Method>(line: &[u8]) -> Result<M::Event, Error> {
    match StreamLine::<M>::from_text(&String::from_utf8_lossy(line)) {
        Ok(Some(StreamLine::Event(event))) => Ok(event),
        Ok(Some(StreamLine::Failed(error))) => Err(error.into()),
        // A stream that is refused is a single envelope.
        _ => Err(open::<M>(line).err().unwrap_or_else(closed)),
    }
}

fn closed() -> Error {
    Error::new(Code::Unavailable, "the pod was closed")
}
