//! Sends a reducer's requests to the identity or space of each stream.

use crate::{Error, Stream};
use futures_util::stream::{BoxStream, SelectAll};
use rhizome_api::{
    ApiError, CacheRead, CacheWrite, DataBatch, DataWatch, Method, Problem, StreamRead,
};
use rhizome_reduce::{Backend, Called};
use serde_json::{Value as Json, json};
use std::marker::PhantomData;

/// Yields whenever one of the streams may have changed.
pub(super) type Signals = SelectAll<BoxStream<'static, Result<Json, Error>>>;

pub(super) struct Sources(pub Vec<Stream>);

impl Backend for Sources {
    fn call(&self, source: usize, method: &'static str, request: Json) -> Called<'_> {
        let pod = &self.0[source].db.source().rhizome;
        Box::pin(async move {
            let result = match method {
                StreamRead::NAME => pod.call::<Untyped<StreamRead>>(&request).await,
                CacheRead::NAME => pod.call::<Untyped<CacheRead>>(&request).await,
                CacheWrite::NAME => pod.call::<Untyped<CacheWrite>>(&request).await,
                DataBatch::NAME => pod.call::<Untyped<DataBatch>>(&request).await,
                other => unreachable!("reducers do not call `{other}`"),
            };
            result.map_err(|error| ApiError {
                code: error.code(),
                hint: error.hint().map(str::to_owned),
                ..ApiError::from_error(Problem::INTERNAL, &error)
            })
        })
    }
}

pub(super) async fn signals(streams: &[Stream]) -> Result<Signals, Error> {
    let mut signals = Signals::new();
    for stream in streams {
        let pod = &stream.db.source().rhizome;
        signals.push(pod.events::<Untyped<DataWatch>>(&json!(stream.name)).await?);
    }
    Ok(signals)
}

/// The method `M` with plain JSON.
struct Untyped<M>(PhantomData<M>);

impl<M: Method> Method for Untyped<M> {
    const NAME: &'static str = M::NAME;
    const PURPOSE: &'static str = M::PURPOSE;
    const STREAMS: bool = M::STREAMS;
    const TYPES: (&'static str, &'static str, &'static str) = M::TYPES;
    const POLICY: rhizome_api::policy::Policy = M::POLICY;
    type Request = Json;
    type Answer = Json;
    type Event = Json;
}
