//! What an app may ask: questions about its own documents, within what it was granted.
//!
//! A request is read into its type, checked, and written again. So what is done is what was
//! checked, however oddly it was written.

use crate::methods::unknown;
use crate::request::request_of;
use bytes::Bytes;
use rhizome_api::app::Grant;
use rhizome_api::data::Write;
use rhizome_api::{
    ApiError, ConflictList, ConflictResolve, DataAggregate, DataBatch, DataChanges, DataDelete,
    DataGet, DataHistory, DataLs, DataQuery, DataRestore, DataSet, DataSettle, DataUpdate,
    DataWait, DataWatch, ListEdit, ListRead, METHOD_NAMES, Method, Problem, TextEdit, TextRead,
};
use rhizome_api::{PresenceSet, PresenceWatch};
use rhizome_schema::{CollectionPath, DocPath};

/// Methods whose handlers check the grant, because it depends on which app created the space.
const SPACE_METHODS: &[&str] = &[
    "space.bindings",
    "space.create",
    "space.invite",
    "space.join",
    "space.leave",
    "space.list",
    "space.remove",
    "space.rename",
    "space.role",
    "space.show",
    "space.uninvite",
];

/// Methods whose handlers check the grant, or call other methods as the same app.
const VIEW_METHODS: &[&str] = &[
    "schema.add",
    "stream.emit",
    "stream.read",
    "cache.read",
    "cache.write",
    "reducer.add",
    "reducer.get",
    "reducer.watch",
    "reducer.verify",
    "reducer.compact",
    "reducer.remove",
    "reducer.decode",
];

/// Methods that can touch any collection of one app.
const REVIEW_METHODS: &[&str] = &[
    "space.bind",
    "space.unbind",
    "proposal.create",
    "proposal.list",
    "proposal.show",
    "proposal.accept",
    "proposal.reject",
];

/// What a request touches.
enum Touch {
    Read(CollectionPath),
    Write(CollectionPath),
    /// Collections that it does not name.
    Everything,
}

/// Reads a request, puts the app's name in, and checks what it touches.
macro_rules! within {
    ($grant:ident, $body:ident, $marker:ident, |$request:ident| $touches:expr) => {{
        let mut $request = request_of::<$marker>($body)?;
        let touches: Vec<Result<Touch, ApiError>> = $touches;
        touches.into_iter().try_for_each(|touch| check($grant, &touch?))?;
        let named = $request.app.replace($grant.app.clone());
        if named.is_some_and(|named| named != $grant.app) {
            return Err(refused($grant, "access documents of other apps"));
        }
        Ok(Bytes::from(serde_json::to_vec(&$request).expect("requests have a JSON form")))
    }};
}

/// The request as it may be done, or why it may not.
pub fn confine(grant: &Grant, name: &str, body: &Bytes) -> Result<Bytes, ApiError> {
    if VIEW_METHODS.contains(&name) {
        return Ok(body.clone());
    }
    confine_to_app(super::foreign::grant_for(grant, body).as_ref().unwrap_or(grant), name, body)
}

fn confine_to_app(grant: &Grant, name: &str, body: &Bytes) -> Result<Bytes, ApiError> {
    match name {
        DataLs::NAME => within!(grant, body, DataLs, |request| match &request.collection {
            Some(collection) => vec![reads_in(collection)],
            None => vec![Ok(Touch::Everything)],
        }),
        DataChanges::NAME => {
            within!(grant, body, DataChanges, |request| vec![reads_in(&request.collection)])
        }
        DataGet::NAME => within!(grant, body, DataGet, |request| vec![reads(&request.path)]),
        DataSet::NAME => within!(grant, body, DataSet, |request| vec![changes(&request.path)]),
        DataUpdate::NAME => {
            within!(grant, body, DataUpdate, |request| vec![changes(&request.path)])
        }
        DataDelete::NAME => {
            within!(grant, body, DataDelete, |request| vec![changes(&request.path)])
        }
        DataRestore::NAME => {
            within!(grant, body, DataRestore, |request| vec![changes(&request.path)])
        }
        DataBatch::NAME => within!(grant, body, DataBatch, |request| {
            let read = request.reads.iter().flatten().map(|read| reads(&read.path));
            let written = request.ops.iter().map(|op| match op {
                Write::Set { path, .. }
                | Write::Create { path, .. }
                | Write::Update { path, .. }
                | Write::Delete { path } => changes(path),
            });
            read.chain(written).collect()
        }),
        DataQuery::NAME => within!(grant, body, DataQuery, |request| {
            vec![selects(&request.collection, request.selection.group)]
        }),
        DataAggregate::NAME => within!(grant, body, DataAggregate, |request| {
            vec![selects(&request.collection, request.selection.group)]
        }),
        DataWatch::NAME => within!(grant, body, DataWatch, |request| {
            vec![reads_at(&request.path, request.selection.group)]
        }),
        DataHistory::NAME => {
            within!(grant, body, DataHistory, |request| vec![reads(&request.path)])
        }
        ConflictList::NAME => within!(grant, body, ConflictList, |request| match &request.path {
            Some(path) => vec![reads_at(path, false)],
            None => vec![Ok(Touch::Everything)],
        }),
        ConflictResolve::NAME => {
            within!(grant, body, ConflictResolve, |request| vec![changes(&request.path)])
        }
        TextRead::NAME => within!(grant, body, TextRead, |request| vec![reads(&request.path)]),
        TextEdit::NAME => within!(grant, body, TextEdit, |request| vec![changes(&request.path)]),
        ListRead::NAME => within!(grant, body, ListRead, |request| vec![reads(&request.path)]),
        ListEdit::NAME => within!(grant, body, ListEdit, |request| vec![changes(&request.path)]),
        DataWait::NAME => within!(grant, body, DataWait, |request| Vec::new()),
        DataSettle::NAME => within!(grant, body, DataSettle, |request| Vec::new()),
        PresenceSet::NAME => within!(grant, body, PresenceSet, |request| topic(&request.path)),
        PresenceWatch::NAME => within!(grant, body, PresenceWatch, |request| topic(&request.path)),
        name if REVIEW_METHODS.contains(&name) && !grant.spaces.is_empty() => {
            whole_app(grant, body)
        }
        name if SPACE_METHODS.contains(&name) && !grant.spaces.is_empty() => Ok(body.clone()),
        name if METHOD_NAMES.contains(&name) => Err(refused(grant, &format!("call `{name}`"))),
        name => Err(unknown(name)),
    }
}

/// Confines a request that needs access to all of the app's collections.
fn whole_app(grant: &Grant, body: &[u8]) -> Result<Bytes, ApiError> {
    check(grant, &Touch::Everything)?;
    let mut request: serde_json::Map<_, _> = crate::request::read_json(body)?;
    let named = request.insert("app".to_owned(), grant.app.clone().into());
    if named.is_some_and(|named| !named.is_null() && named != grant.app) {
        return Err(refused(grant, "access documents of other apps"));
    }
    Ok(serde_json::Value::Object(request).to_string().into())
}

fn check(grant: &Grant, touch: &Touch) -> Result<(), ApiError> {
    let (allowed, what) = match touch {
        Touch::Read(path) => {
            (grant.access.allows(path, false), format!("read `{}`", path.as_str()))
        }
        Touch::Write(path) => {
            (grant.access.allows(path, true), format!("write `{}`", path.as_str()))
        }
        Touch::Everything => (grant.access.is_all(), "read across all collections".into()),
    };
    if allowed { Ok(()) } else { Err(refused(grant, &what)) }
}

fn refused(grant: &Grant, what: &str) -> ApiError {
    let message = format!("app {} does not have permission to {what}", grant.app);
    ApiError::new(Problem::NOT_PERMITTED, message).hint("rhizome app grant --help")
}

fn reads(path: &str) -> Result<Touch, ApiError> {
    Ok(Touch::Read(rhizome_request::document(path)?.collection()))
}

fn changes(path: &str) -> Result<Touch, ApiError> {
    Ok(Touch::Write(rhizome_request::document(path)?.collection()))
}

fn reads_in(collection: &str) -> Result<Touch, ApiError> {
    Ok(Touch::Read(rhizome_request::collection(collection)?))
}

/// A document, or the documents of a collection or a group.
fn reads_at(path: &str, group: bool) -> Result<Touch, ApiError> {
    match DocPath::parse(path) {
        Ok(path) => Ok(Touch::Read(path.collection())),
        Err(_) => selects(path, group),
    }
}

/// Presence needs read access, so that readers can show their cursors.
fn topic(path: &str) -> Vec<Result<Touch, ApiError>> {
    vec![reads_at(path, false).or(Ok(Touch::Everything))]
}

/// A group lies anywhere.
fn selects(collection: &str, group: bool) -> Result<Touch, ApiError> {
    if group { Ok(Touch::Everything) } else { reads_in(collection) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhizome_api::METHOD_NAMES;
    use rhizome_api::app::Access;

    fn grant() -> Grant {
        let access = Access { read: vec!["friends".into()], write: vec!["todos".into()] };
        Grant { app: "org.example.todo".into(), access, ..Grant::default() }
    }

    fn ask(name: &str, body: &str) -> Result<String, String> {
        match confine(&grant(), name, &Bytes::from(body.to_owned())) {
            Ok(body) => Ok(String::from_utf8(body.to_vec()).unwrap()),
            Err(error) => Err(error.id),
        }
    }

    #[test]
    fn requests_within_the_grant_get_the_name_of_the_app() {
        let asked = ask("data.get", r#"{"path":"todos/1"}"#).unwrap();
        assert!(asked.starts_with(r#"{"app":"org.example.todo","path":"todos/1""#), "{asked}");
        for (name, body) in [
            ("data.set", r#"{"path":"todos/1/comments/2","fields":{}}"#),
            ("data.query", r#"{"collection":"friends"}"#),
            ("data.watch", r#"{"path":"friends/ana"}"#),
            ("data.batch", r#"{"ops":[{"op":"delete","path":"todos/1"}],"reads":[]}"#),
            ("data.settle", r#"{"level":"committed"}"#),
            ("conflict.list", r#"{"path":"friends"}"#),
            ("conflict.resolve", r#"{"path":"todos/1"}"#),
        ] {
            assert!(ask(name, body).is_ok(), "{name}");
        }
    }

    #[test]
    fn what_lies_outside_is_refused_however_it_is_asked_for() {
        for (name, body) in [
            ("data.get", r#"{"path":"secrets/1"}"#),
            ("data.get", r#"{"app":"org.rhizome.pod","path":"todos/1"}"#),
            ("data.get", r#"{"app":"org.example.todo","app":"x","path":"todos/1"}"#),
            ("data.ls", "{}"),
            ("data.ls", r#"{"collection":"secrets"}"#),
            ("data.set", r#"{"path":"friends/ana","fields":{}}"#),
            ("data.update", r#"{"path":"friends/ana","fields":{}}"#),
            ("data.delete", r#"{"path":"friends/ana"}"#),
            ("data.restore", r#"{"path":"friends/ana","event":"abcdef"}"#),
            ("data.history", r#"{"path":"secrets/1"}"#),
            ("data.query", r#"{"collection":"todos","group":true}"#),
            ("data.query", r#"{"collection":"secrets"}"#),
            ("data.aggregate", r#"{"collection":"secrets","numbers":["count"]}"#),
            ("data.watch", r#"{"path":"secrets"}"#),
            ("data.watch", r#"{"path":"secrets/1"}"#),
            ("data.watch", r#"{"path":"todos","group":true}"#),
            ("data.batch", r#"{"ops":[{"op":"delete","path":"friends/a"}]}"#),
            ("data.batch", r#"{"ops":[],"reads":[{"path":"secrets/1"}]}"#),
            ("conflict.list", "{}"),
            ("conflict.list", r#"{"path":"secrets"}"#),
            ("conflict.list", r#"{"path":"secrets/1"}"#),
            ("conflict.resolve", r#"{"path":"friends/ana"}"#),
            ("text.read", r#"{"path":"secrets/1","field":"a"}"#),
            ("text.edit", r#"{"path":"friends/1","field":"a","text":""}"#),
            ("list.read", r#"{"path":"secrets/1","field":"a"}"#),
            ("list.edit", r#"{"path":"friends/1","field":"a","changes":[]}"#),
        ] {
            let id = ask(name, body).unwrap_err();
            assert!(id == "RZ-0102" || id == "RZ-0002", "{name} {body}: {id}");
        }
    }

    #[test]
    fn apps_ask_about_documents_and_nothing_else() {
        let open: Vec<&str> = METHOD_NAMES
            .iter()
            .copied()
            .filter(|name| ask(name, "{}") != Err("RZ-0102".to_owned()))
            .collect();
        let views = ["schema.add", "stream.", "cache.", "reducer."];
        let nouns = [&["data.", "text.", "list.", "conflict.", "presence."][..], &views].concat();
        assert!(open.iter().all(|name| nouns.iter().any(|noun| name.starts_with(noun))));
        assert!(!open.contains(&"data.export") && !open.contains(&"data.hash"), "{open:?}");
    }
}
