//! Lenses and reducers, embedded and through the pod of another process.

use super::*;
use crate::{Event, Reducer};
use serde_json::{Value as Json, json};

const KANBAN: &str = include_str!("../../../../examples/kanban/web/schema.json");
const LENS: &str = include_str!("../../../../examples/kanban/web/lens.json");

#[tokio::test(flavor = "multi_thread")]
async fn a_lens_translates_and_keeps_hidden_fields() {
    here_and_there(async |rhizome| {
        let todos = rhizome
            .connect(App::new("org.example.todo"))
            .unwrap()
            .collection::<Json>("todos")
            .unwrap();
        let db = rhizome.connect(App::new("org.example.kanban").read_write("cards")).unwrap();
        let db = db.with_schema(KANBAN.parse().unwrap(), [LENS.parse().unwrap()]).await.unwrap();
        let cards = db.collection::<Json>("cards").unwrap();
        let (todo, card) = (todos.doc("a").unwrap(), cards.doc("a").unwrap());
        todo.set(&json!({ "text": "Milk", "done": false, "at": 1 })).await.unwrap();
        let tea = json!({ "title": "Tea", "status": "open", "started": false });
        cards.doc("b").unwrap().set(&tea).await.unwrap();
        assert_eq!(todos.query().order_by("at", Direction::Ascending).count().await.unwrap(), 2);

        let waiting = || cards.query().filter("started", Operator::Equal, false);
        let mut watch = waiting().limit(1).watch().await.unwrap();
        assert_eq!(watch.next().await.unwrap().docs[0].data["title"], "Milk");
        card.set(&json!({ "title": "Milk", "status": "closed", "started": true })).await.unwrap();
        assert_eq!(watch.next().await.unwrap().docs[0].data, tea);
        assert_eq!(waiting().count().await.unwrap(), 1);
        card.text("title").await.unwrap().splice(4, 0, "!").await.unwrap();
        let stored = json!({ "text": "Milk!", "done": true, "at": 1, "started": true });
        assert_eq!(todo.get().await.unwrap().unwrap().data, stored);

        let first = card.history(9).await.unwrap().pop().unwrap();
        assert_eq!(first.fields, json!({ "title": "Milk", "status": "open" }));
        assert_eq!(card.restore(&first).await.unwrap_err().code(), Code::InvalidArgument);
        let error = card.update(Update::new().set("title", 1)).await.map(drop).unwrap_err();
        assert_eq!(
            error.to_string(),
            "cannot write cards/a: field `title` must have type text, got 1"
        );
    })
    .await;
}

struct Trace;

impl Reducer for Trace {
    type State = Vec<i64>;
    const NAME: &'static str = "trace";
    const VERSION: u32 = 1;

    fn step(&self, mut all: Vec<i64>, event: Event<'_>) -> Result<Vec<i64>, Error> {
        assert!(event.kind == "add", "a bug");
        all.push(event.data()?);
        Ok(all)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reducer_is_live_cached_and_stops_alone() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(App::new("org.example.trip")).unwrap();
        let stream = db.stream("s").unwrap();
        let mut trace = rhizome.reduce(Trace, &[&stream]).await.unwrap();
        let batch =
            db.batch().emit(&stream, "add", &1).emit(&stream, "add", &"x").emit(&stream, "add", &2);
        batch.commit().await.unwrap();
        trace.changed().await.unwrap();
        assert_eq!((trace.state(), trace.skipped().len()), (&vec![1, 2], 1));
        stream.with_key("k").emit("add", &3).await.unwrap();
        assert_eq!(trace.changed().await.unwrap(), ["k"]);

        let mut reopened = rhizome.reduce(Trace, &[&stream]).await.unwrap();
        assert_eq!((reopened.states(), reopened.applied()), (trace.states(), 0));
        let before = reopened.verify().await.unwrap();
        assert_eq!(trace.compact().await.unwrap(), 4);
        assert_eq!(reopened.verify().await.unwrap(), before);

        stream.emit("crash", &()).await.unwrap();
        assert!(trace.changed().await.unwrap_err().to_string().ends_with("it panicked: a bug"));
        stream.emit("add", &4).await.unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reducer_folds_streams_of_several_apps_and_spaces() {
    here_and_there(async |rhizome| {
        let space = rhizome.spaces().create("Trip").await.unwrap();
        let [a, b, c] = [
            rhizome.connect(App::new("a")),
            rhizome.connect(App::new("b")),
            space.connect(App::new("a")),
        ]
        .map(|db| db.unwrap().stream("s").unwrap());
        let mut trace = rhizome.reduce(Trace, &[&c, &a, &b]).await.unwrap();
        for (stream, n) in [(&b, 1), (&a, 2), (&c.with_key("shared"), 3)] {
            stream.emit("add", &n).await.unwrap();
            trace.changed().await.unwrap();
        }
        assert_eq!(json!(trace.states()), json!({ "": [1, 2], "shared": [3] }));
        assert_eq!(trace.compact().await.unwrap_err().code(), Code::FailedPrecondition);
    })
    .await;
}
