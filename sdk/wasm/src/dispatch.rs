//! Decodes a request, runs its handler and encodes the response.

use crate::browser::Browser;
use crate::context::BrowserContext;
use crate::safety::safety;
use crate::{account, spaces};
use futures_util::FutureExt;
use rhizome_api::{self as api, ApiError, Envelope, Method, Problem, policy, schema_name};
use rhizome_handlers::{BoxFuture, Context, Events, Handler, Registry, StreamHandler};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value as Json;
use std::sync::{Arc, Mutex, PoisonError};

/// The envelope that responds to `method`, whose request is the JSON text `request`.
pub(crate) async fn dispatch(browser: Arc<Browser>, method: String, request: String) -> String {
    let context = BrowserContext(browser);
    let mut call = Call { context: &context, method: &method, request: &request, response: None };
    rhizome_handlers::register(&mut call);
    spaces::register(&mut call);
    let response = match call.response {
        Some(Ok(response)) => Ok(response.await),
        Some(Err(error)) => Err(error),
        None => browser_method(&context.0, &method, &request).await,
    };
    response.unwrap_or_else(|error| refusal(&method, error))
}

/// Starts the handler of one method while the table is traversed.
struct Call<'a> {
    context: &'a dyn Context,
    method: &'a str,
    request: &'a str,
    response: Option<Result<BoxFuture<'a, String>, ApiError>>,
}

impl Call<'_> {
    /// Generic over the types, not the method, so methods with equal types share its code.
    fn start<R, A>(&mut self, handler: Handler<R, A>)
    where
        R: DeserializeOwned,
        A: Serialize + 'static,
    {
        let Self { context, method, .. } = *self;
        let run = |request| handler(context, request).map(|it| envelope(method, it)).boxed();
        self.response = Some(parsed(self.request).map(run));
    }
}

impl Registry for Call<'_> {
    fn add<M>(&mut self, handler: Handler<M::Request, M::Answer>)
    where
        M: Method<Request: Send, Answer: Send> + 'static,
    {
        if self.method == M::NAME {
            self.start(handler);
        }
    }

    /// The events arrive with the response, in the envelope's `events`.
    fn add_stream<M>(&mut self, handler: StreamHandler<M::Request, M::Event, M::Answer>)
    where
        M: Method<Request: Send, Event: Send, Answer: Send> + 'static,
    {
        let context = self.context;
        let run = |request| async move {
            let events = Collected::default();
            let envelope = envelope(M::NAME, handler(context, request, &events).await);
            let events = events.0.into_inner().unwrap_or_else(PoisonError::into_inner);
            format!(r#"{{"events":[{}],{}"#, events.join(","), &envelope[1..])
        };
        if self.method == M::NAME {
            self.response = Some(parsed(self.request).map(|request| run(request).boxed()));
        }
    }
}

/// The events of a stream, as JSON.
#[derive(Default)]
struct Collected(Mutex<Vec<String>>);

impl<E: Serialize> Events<E> for Collected {
    fn send(&self, event: E) -> BoxFuture<'_, ()> {
        self.try_send(event);
        Box::pin(std::future::ready(()))
    }

    fn try_send(&self, event: E) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(json_text(&event));
    }
}

/// The declared methods that are served without a handler.
const OWN_METHODS: &[&str] =
    &[api::DataWatch::NAME, api::SnapshotPrune::NAME, api::PresenceWatch::NAME];

/// Collects the names in the dispatch table.
pub(crate) struct Names(pub Vec<&'static str>);

impl Registry for Names {
    fn add<M: Method>(&mut self, _: Handler<M::Request, M::Answer>) {
        self.0.push(M::NAME);
    }

    fn add_stream<M: Method>(&mut self, _: StreamHandler<M::Request, M::Event, M::Answer>) {
        self.0.push(M::NAME);
    }
}

/// The data of `replica.methods`: the policy of each declared method that a browser serves.
fn served() -> String {
    let mut names = Names(OWN_METHODS.to_vec());
    rhizome_handlers::register(&mut names);
    spaces::register(&mut names);
    let member = |name: &&str| format!(r#""{name}":{}"#, json_text(&policy::of(name)));
    format!("{{{}}}", Vec::from_iter(names.0.iter().map(member)).join(","))
}

/// The methods without a shared handler. Except for pruning, they are outside the local API: only
/// `sdk/js` and the phone app call them.
async fn browser_method(
    browser: &Browser,
    method: &str,
    request: &str,
) -> Result<String, ApiError> {
    if let Some(outcome) = spaces::private_method(browser, method, request).await {
        return Ok(success(method, outcome?.to_string()));
    }
    if let Some(verb) = method.strip_prefix("account.") {
        return Ok(success(method, account::method(browser, verb, request).await?.to_string()));
    }
    if method == "replica.rejected" {
        let request: Json = parsed(request)?;
        return Ok(success(method, crate::rejected::list(browser, request["app"].as_str()).await?));
    }
    let data = browser.with(|replica, clock| {
        Ok(match method {
            api::SnapshotPrune::NAME => {
                json_text(&replica.forget_history(clock, &parsed(request)?)?)
            }
            "attachment.read" => replica.read_attachment(&parsed(request)?)?.to_string(),
            "attachment.write" => replica.write_attachment(clock, &parsed(request)?)?.to_string(),
            "attachment.pending" => replica.pending_attachments()?.to_string(),
            "replica.methods" => served(),
            "replica.overview" => overview(&replica.overview(), &parsed(request)?),
            "replica.timeline" => replica.timeline(&parsed(request)?).to_string(),
            method => {
                let message = format!("the WebAssembly replica does not support `{method}`");
                return Err(ApiError::new(Problem::INVALID, message));
            }
        })
    })??;
    Ok(success(method, data))
}

/// The data of `replica.overview`. A request with `sync` gets the safety verdict instead.
fn overview(overview: &Json, request: &Json) -> String {
    match request.get("sync") {
        Some(sync) => format!(r#"{{"safety":{}}}"#, json_text(&safety(overview, sync))),
        None => overview.to_string(),
    }
}

/// Decodes a request.
pub(crate) fn parsed<T: DeserializeOwned>(request: &str) -> Result<T, ApiError> {
    serde_json::from_str(request).map_err(|error| ApiError::from_error(Problem::USAGE, &error))
}

/// Encodes the result of a method.
pub(crate) fn envelope<A: Serialize>(method: &str, result: Result<A, ApiError>) -> String {
    match result {
        Ok(answer) => success(method, json_text(&answer)),
        Err(error) => refusal(method, error),
    }
}

/// Wraps encoded data. Serializing an [`Envelope`] would add code for each type of response.
fn success(method: &str, mut data: String) -> String {
    data.insert_str(0, &format!(r#"{{"schema":"{}","ok":true,"data":"#, schema_name(method)));
    data + r#","warnings":[]}"#
}

/// Encodes an error.
pub(crate) fn refusal(method: &str, error: ApiError) -> String {
    json_text(&Envelope::<Json>::refusal(method, error))
}

pub(crate) fn json_text(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("API types serialize to JSON")
}
