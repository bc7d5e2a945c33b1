//! The dispatch table: one line for each method that both the pod and the browser serve.

use crate::context::{Context, Events};
use crate::platform::Pending;
use crate::quarantine::review;
use crate::{conflict, data, deleted, edit, events, files, history, schema, search, undelete};
use rhizome_api::{self as api, Method};

/// The handler of a method with one response.
pub type Handler<Request, Answer> = for<'a> fn(&'a dyn Context, Request) -> Pending<'a, Answer>;

/// The handler of a method that sends events before its response.
pub type StreamHandler<Request, Event, Answer> =
    for<'a> fn(&'a dyn Context, Request, &'a dyn Events<Event>) -> Pending<'a, Answer>;

/// Connects handlers to a platform's transport, which decodes requests and encodes responses.
pub trait Registry {
    /// Serves `M` with `handler`.
    fn add<M>(&mut self, handler: Handler<M::Request, M::Answer>)
    where
        M: Method<Request: Send, Answer: Send> + 'static;

    /// Serves the streaming method `M` with `handler`.
    fn add_stream<M>(&mut self, handler: StreamHandler<M::Request, M::Event, M::Answer>)
    where
        M: Method<Request: Send, Event: Send, Answer: Send> + 'static;
}

macro_rules! handlers {
    ($($method:ident => $handler:path;)* [streams] $($stream:ident => $streamer:path;)*) => {
        /// Adds every handler of this crate to `registry`.
        pub fn register(registry: &mut impl Registry) {
            $(registry.add::<api::$method>(|context, request| {
                Box::pin($handler(context, request))
            });)*
            $(registry.add_stream::<api::$stream>(|context, request, events| {
                Box::pin($streamer(context, request, events))
            });)*
            crate::space::register(registry);
        }
    };
}

handlers! {
    DataGet => data::get;
    DataQuery => data::query;
    DataSet => data::set;
    DataUpdate => data::update;
    DataDelete => data::delete;
    DataBatch => data::batch;
    DataWait => data::wait;
    DataLs => data::ls;
    DataChanges => data::changes;
    DataSearchRanked => search::search;
    DataAggregate => data::aggregate;
    DataHash => data::hash;
    DataHistory => history::list;
    DataVersion => history::version;
    DataRestore => history::restore;
    DataDeleted => deleted::deleted;
    DataTrash => deleted::trash;
    DataSave => edit::save;
    TextRead => edit::read_text;
    TextEdit => edit::edit_text;
    ListRead => edit::read_list;
    ListEdit => edit::edit_list;
    ConflictList => conflict::list;
    ConflictResolve => conflict::resolve;
    SchemaAdd => schema::add;
    SchemaList => schema::list;
    StreamRead => events::read;
    CacheRead => events::read_cache;
    CacheWrite => events::write_cache;
    ReducerDecode => events::decode_states;
    QuarantineList => review::list;
    QuarantineShow => review::show;
    QuarantineAccept => review::accept;
    QuarantineDiscard => review::discard;
    FilesFolders => files::folders::list;
    FilesCreate => files::folders::create;
    FilesList => files::browse::list;
    FilesStat => files::browse::stat;
    FilesHistory => files::browse::history;
    FilesTrash => files::browse::trash;
    FilesRead => files::content::read;
    FilesOutgoing => crate::outgoing::preview;
    FilesCopy => crate::outgoing::copy::copy;
    FilesWithdraw => files::withdraw::withdraw;
    FilesUpload => files::content::upload;
    FilesPut => files::edit::put;
    FilesMove => files::edit::rename;
    FilesDelete => files::edit::delete;
    FilesRestore => files::restore::restore;

    [streams]
    DataUndelete => undelete::undelete;
}
