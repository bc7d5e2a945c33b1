//! The library as an application uses it, over a real replica in a folder of its own.

mod alike;
mod compaction;
mod damaged_index;
mod endings;
mod files;
mod given_up;
mod joined;
mod listeners;
mod point_in_time;
mod runtimes;
mod views;

use super::*;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use rhizome_api::data::WatchRequest;
use rhizome_api::status::DoctorRequest;
use rhizome_api::{DataWatch, Doctor, Empty, PodPing};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// How long anything may take on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
struct Todo {
    text: String,
    done: bool,
    rank: i64,
    weight: f64,
    tags: Vec<String>,
    note: Option<String>,
}

fn todo(text: &str, rank: i64) -> Todo {
    let tags = vec!["home".to_owned()];
    Todo { text: text.to_owned(), done: false, rank, weight: 1.0, tags, note: None }
}

fn app() -> App {
    App::new("org.example.todo").read_write("todos").read("friends")
}

async fn open(dir: &tempfile::TempDir) -> (Rhizome, Database) {
    let rhizome = Rhizome::open(dir.path()).await.unwrap();
    let db = rhizome.connect(app()).unwrap();
    (rhizome, db)
}

/// What an app is promised holds for a replica in its own process, and where it asks the pod that
/// another program runs.
async fn here_and_there(test: impl AsyncFn(Rhizome)) {
    for asks in [false, true] {
        let dir = folder();
        let first = Rhizome::open(dir.path()).await.unwrap();
        let rhizome = if asks { Rhizome::open(dir.path()).await.unwrap() } else { first.clone() };
        assert_eq!(rhizome.pod().is_none(), asks);
        test(rhizome).await;
        first.close().await;
    }
}

fn folder() -> tempfile::TempDir {
    tempfile::tempdir().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn what_was_written_is_read_typed_also_after_opening_again() {
    let dir = folder();
    let (rhizome, db) = open(&dir).await;
    let todos = db.collection::<Todo>("todos").unwrap();
    let milk = todos.doc("milk").unwrap();
    let written = milk.set(&todo("buy milk", 1)).await.unwrap();
    written.committed(TIMEOUT).await.unwrap();
    let (bread, _) = todos.add(&todo("buy bread", 2)).await.unwrap();
    assert_eq!(bread.id().len(), 20);
    rhizome.close().await;
    let gone = milk.set(&todo("too late", 0)).await.err().unwrap();
    assert_eq!(gone.code(), Code::Unavailable);
    assert_eq!(milk.get().await.unwrap_err().code(), Code::Unavailable);

    let (rhizome, db) = open(&dir).await;
    let todos = db.collection::<Todo>("todos").unwrap();
    let milk = todos.doc("milk").unwrap().get().await.unwrap().unwrap();
    assert_eq!((milk.data, milk.path.as_str()), (todo("buy milk", 1), "todos/milk"));
    assert_eq!(todos.get().await.unwrap().len(), 2);
    rhizome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn fields_change_by_operations_and_batches_apply_whole_or_not_at_all() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let todos = db.collection::<Todo>("todos").unwrap();
        let (a, b) = (todos.doc("a").unwrap(), todos.doc("b").unwrap());
        a.create(&todo("a", 1)).await.unwrap();
        let update = Update::new()
            .set("note", "soon")
            .increment("rank", 4)
            .maximum("weight", 2.5)
            .array_union("tags", ["work"])
            .array_remove("tags", ["home"]);
        let twice = a.update(update).await.err().unwrap();
        assert_eq!(twice.code(), Code::InvalidArgument, "one field, two operations");
        let update = Update::new().set("note", "soon").increment("rank", 4).maximum("weight", 2.5);
        a.update(update.array_union("tags", ["work"])).await.unwrap();
        let seen = a.get().await.unwrap().unwrap().data;
        assert_eq!((seen.rank, seen.weight, seen.note.as_deref()), (5, 2.5, Some("soon")));
        assert_eq!(seen.tags, ["home", "work"]);

        let missing = db.batch().delete(&a).update(&b, Update::new().set("done", true));
        assert_eq!(missing.commit().await.err().unwrap().code(), Code::NotFound);
        assert!(a.get().await.unwrap().is_some(), "the other half was not applied");
        db.batch().delete(&a).set(&b, &todo("b", 2)).commit().await.unwrap();
        assert!(a.get().await.unwrap().is_none());
        b.merge(&serde_json::json!({ "done": true })).await.unwrap();
        assert!(b.get().await.unwrap().unwrap().data.done);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn fields_that_are_named_and_missing_go_and_one_document_ends_no_stream() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let todos = db.collection::<Todo>("todos").unwrap();
        let milk = todos.doc("milk").unwrap();
        milk.set(&todo("milk", 1)).await.unwrap();
        let mut stream = Box::pin(todos.query().watch().await.unwrap().into_stream());
        assert_eq!(stream.next().await.unwrap().unwrap().docs.len(), 1);
        let fields = ["text", "weight", "deep.down"];
        milk.merge_fields(&serde_json::json!({ "text": "oat" }), &fields).await.unwrap();
        let plain = db.collection::<serde_json::Value>("todos").unwrap().doc("milk").unwrap();
        let data = plain.get().await.unwrap().unwrap().data;
        let meant = serde_json::json!({
            "text": "oat", "done": false, "rank": 1, "tags": ["home"], "note": null
        });
        assert_eq!(data, meant);
        // It has no weight any more, until somebody mends it.
        assert_eq!(stream.next().await.unwrap().unwrap_err().code(), Code::FailedPrecondition);
        milk.update(Update::new().set("weight", f64::INFINITY)).await.unwrap();
        let docs = stream.next().await.unwrap().unwrap().docs;
        assert_eq!(docs[0].data.weight, f64::INFINITY);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn queries_filter_order_and_limit() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let todos = db.collection::<Todo>("todos").unwrap();
        for rank in 0..10 {
            let id = format!("t{rank}");
            todos.doc(&id).unwrap().set(&todo(&id, rank)).await.unwrap();
        }
        todos.doc("t7").unwrap().update(Update::new().set("done", true)).await.unwrap();
        let open = || todos.query().filter("done", Operator::Equal, false);
        let few =
            open().filter("rank", Operator::Greater, 5).order_by("rank", Direction::Descending);
        let ids =
            |found: Vec<Document<Todo>>| found.into_iter().map(|doc| doc.id).collect::<Vec<_>>();
        assert_eq!(ids(few.limit(2).get().await.unwrap()), ["t9", "t8"]);
        assert_eq!(open().get().await.unwrap().len(), 9);
        let wrong = open().limit(0).get().await.unwrap_err();
        assert_eq!(wrong.code(), Code::InvalidArgument);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watch_tells_the_result_and_then_each_change_of_it() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let todos = db.collection::<Todo>("todos").unwrap();
        let first = todos.doc("first").unwrap();
        first.set(&todo("first", 1)).await.unwrap().committed(TIMEOUT).await.unwrap();
        let query = todos.query().order_by("rank", Direction::Ascending);
        let mut all = Box::pin(query.watch().await.unwrap().into_stream());
        let mut one = first.watch().await.unwrap();
        let before = all.next().await.unwrap().unwrap().docs;
        assert_eq!(before.len(), 1);
        assert_eq!(one.next().await.unwrap().unwrap().data.rank, 1);

        todos.doc("second").unwrap().set(&todo("second", 0)).await.unwrap();
        let told = all.next().await.unwrap().unwrap();
        assert_eq!(
            told.docs.iter().map(|doc| doc.id.as_str()).collect::<Vec<_>>(),
            ["second", "first"]
        );
        assert_eq!((told.changes[0].kind, told.changes[0].new_index), (Kind::Added, Some(0)));
        assert!(std::sync::Arc::ptr_eq(&before[0], &told.docs[1]), "what is the same is shared");

        first.delete().await.unwrap();
        assert!(one.next().await.unwrap().is_none());
        assert_eq!(all.next().await.unwrap().unwrap().changes[0].kind, Kind::Removed);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_the_app_did_not_ask_for_is_denied() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let denied = |error: Error| assert_eq!(error.code(), Code::PermissionDenied);
        denied(db.collection::<Todo>("secrets").err().unwrap());
        denied(db.collection::<Todo>("todosandmore").err().unwrap());
        let friends = db.collection::<Todo>("friends").unwrap();
        assert_eq!(friends.get().await.unwrap(), Vec::new());
        denied(friends.add(&todo("ana", 1)).await.err().unwrap());
        let milk = db.collection::<Todo>("todos").unwrap().doc("milk").unwrap();
        let below = milk.collection::<Todo>("comments").unwrap();
        below.add(&todo("fine", 1)).await.unwrap();
        assert_eq!(rhizome.connect(App::new("")).err().unwrap().code(), Code::InvalidArgument);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_document_of_another_form_is_an_error_and_no_panic() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let odd = db.collection::<serde_json::Value>("todos").unwrap().doc("odd").unwrap();
        odd.set(&serde_json::json!({ "text": 7 })).await.unwrap();
        let typed = db.collection::<Todo>("todos").unwrap();
        let error = typed.doc("odd").unwrap().get().await.unwrap_err();
        assert_eq!(error.code(), Code::FailedPrecondition);
        let huge = serde_json::json!({ "n": u64::MAX });
        assert_eq!(odd.set(&huge).await.err().unwrap().code(), Code::InvalidArgument);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_error_says_what_is_wrong_in_the_same_words_here_and_there() {
    let told = std::sync::Mutex::new(Vec::new());
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let accounts = db.collection::<Account>("todos").unwrap();
        let (there, nobody) = (accounts.doc("there").unwrap(), accounts.doc("nobody").unwrap());
        there.set(&Account { balance: 1 }).await.unwrap();
        there.update(Update::new().set("list", [1, 2])).await.unwrap();
        let twice = Update::new().set("a", 1).set("a.b", 2);
        let near = accounts.query().filter("a", Operator::In, Vec::<i64>::new()).get();
        let errors = [
            nobody.update(Update::new().set("balance", 2)).await.err(),
            nobody.update(Update::new()).await.err(),
            there.update(Update::new()).await.err(),
            there.create(&Account { balance: 3 }).await.err(),
            there.update(twice).await.err(),
            there.text("list").await.err(),
            there.list::<i64>("balance").await.err(),
            nobody.text("body").await.err(),
            nobody.history(5).await.err(),
            near.await.err(),
            accounts.doc("a/b").err(),
            there.update(Update::new().set("pairs", [(1, 2)])).await.err(),
        ];
        let text = |error: Option<Error>| match error {
            Some(error) => format!("{:?}: {error}", error.code()),
            None => "none".to_owned(),
        };
        told.lock().unwrap().push(errors.map(text));
    })
    .await;
    let told = told.into_inner().unwrap();
    assert_eq!(told[0], told[1]);
    assert_eq!(
        told[0][0],
        "NotFound: cannot update todos/nobody: the document does not exist; create it with set"
    );
    assert!(told[0][11].contains("array"), "{}", told[0][11]);
}

#[tokio::test(flavor = "multi_thread")]
async fn queries_say_all_that_firestore_can() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let todos = db.collection::<Todo>("todos").unwrap();
        for rank in 0..8 {
            let one = todo(if rank % 2 == 0 { "even" } else { "odd" }, rank);
            todos.doc(&format!("t{rank}")).unwrap().set(&one).await.unwrap();
        }
        let ranks = |found: Vec<Document<Todo>>| -> Vec<i64> {
            found.iter().map(|one| one.data.rank).collect()
        };
        let high = where_field("rank", Operator::GreaterOrEqual, 6);
        let first = all([
            where_field("text", Operator::Equal, "odd"),
            where_field("rank", Operator::Less, 3),
        ]);
        let found = todos.query().and(any([high, first])).get().await.unwrap();
        assert_eq!(ranks(found), [1, 6, 7]);
        let not = todos.query().filter("rank", Operator::NotIn, [0, 1, 2, 3]).get().await.unwrap();
        assert_eq!(ranks(not), [4, 5, 6, 7]);
        let by_rank = || todos.query().order_by("rank", Direction::Ascending);
        let page = by_rank().start_after(2).end_before([6]).limit(2).get().await.unwrap();
        assert_eq!(ranks(page), [3, 4]);
        let last = by_rank().end_at(5).limit_to_last(2).get().await.unwrap();
        assert_eq!(ranks(last), [4, 5]);
        let named = todos.query().filter("__name__", Operator::In, ["t7", "t1", "none"]);
        assert_eq!(ranks(named.get().await.unwrap()), [1, 7]);
        let odd = || todos.query().filter("text", Operator::Equal, "odd");
        assert_eq!(odd().count().await.unwrap(), 4);
        assert_eq!(odd().sum("rank").await.unwrap(), Value::Int(16));
        assert_eq!(odd().average("rank").await.unwrap(), Value::Double(4.0));
        let refused = by_rank().filter("text", Operator::NotEqual, "x").filter(
            "done",
            Operator::NotEqual,
            true,
        );
        assert_eq!(refused.get().await.err().unwrap().code(), Code::InvalidArgument);

        let narrow = db.collection_group::<Todo>("todos").err().unwrap();
        assert_eq!(narrow.code(), Code::PermissionDenied);
        let whole = rhizome.connect(App::new("org.example.todo")).unwrap();
        let below = whole.collection::<Todo>("friends/ana/todos").unwrap();
        below.doc("t9").unwrap().set(&todo("below", 9)).await.unwrap();
        let everywhere = whole.collection_group::<Todo>("todos").unwrap();
        let found =
            everywhere.order_by("rank", Direction::Descending).limit(2).get().await.unwrap();
        assert_eq!(ranks(found), [9, 7]);
    })
    .await;
}

#[derive(Debug, Deserialize, PartialEq, Serialize)]
struct Account {
    balance: i64,
}

/// Moves `amount` from one account to another, unless there is too little.
async fn transfer(db: &Database, from: &str, to: &str, amount: i64) -> Result<i64, Error> {
    let accounts = db.collection::<Account>("todos").unwrap();
    let (from, to) = (accounts.doc(from).unwrap(), accounts.doc(to).unwrap());
    db.transaction(|transaction| {
        let (from, to) = (from.clone(), to.clone());
        async move {
            let balance = async |account: &DocumentRef<Account>| {
                Ok::<_, Error>(transaction.get(account).await?.map_or(0, |one| one.data.balance))
            };
            let (left, right) = (balance(&from).await? - amount, balance(&to).await? + amount);
            if left < 0 {
                return Err(Error::new(Code::FailedPrecondition, "too little"));
            }
            transaction.set(&from, &Account { balance: left })?;
            transaction.set(&to, &Account { balance: right })?;
            Ok(left)
        }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn transactions_that_run_at_once_count_as_if_one_ran_after_the_other() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let accounts = db.collection::<Account>("todos").unwrap();
        for name in ["ana", "ben", "eve"] {
            accounts.doc(name).unwrap().set(&Account { balance: 100 }).await.unwrap();
        }
        let names = ["ana", "ben", "eve"];
        let movers = (0..6).map(|n| {
            let db = db.clone();
            tokio::spawn(async move {
                let mut tries = 0;
                for _ in 0..10 {
                    // Who is too slow five times tries again, as an application would.
                    while let Err(error) = transfer(&db, names[n % 3], names[(n + 1) % 3], 7).await
                    {
                        if error.code() != Code::Aborted {
                            assert_eq!(error.code(), Code::FailedPrecondition, "{error}");
                            break;
                        }
                        tries += 1;
                    }
                }
                tries
            })
        });
        for mover in movers.collect::<Vec<_>>() {
            mover.await.unwrap();
        }
        let found = accounts.get().await.unwrap();
        let balances: Vec<i64> = found.iter().map(|account| account.data.balance).collect();
        assert_eq!(balances.iter().sum::<i64>(), 300, "{balances:?}");
        assert!(balances.iter().all(|balance| *balance >= 0), "{balances:?}");
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn any_number_of_transactions_about_one_document_succeed() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let account = db.collection::<Account>("todos").unwrap().doc("ana").unwrap();
        account.set(&Account { balance: 0 }).await.unwrap();
        let added = (0..40).map(|_| {
            let (db, account) = (db.clone(), account.clone());
            tokio::spawn(async move {
                let add = db.transaction(|transaction| {
                    let account = account.clone();
                    async move {
                        let before = transaction.get(&account).await?.unwrap().data;
                        transaction.set(&account, &Account { balance: before.balance + 1 })
                    }
                });
                add.await
            })
        });
        for added in added.collect::<Vec<_>>() {
            added.await.unwrap().unwrap();
        }
        assert_eq!(account.get().await.unwrap().unwrap().data.balance, 40);
    })
    .await;
}

type Pair = [DocumentRef<Account>; 2];

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_reads_before_it_writes_and_updates_only_what_is_there() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let accounts = db.collection::<Account>("todos").unwrap();
        let (ana, ben) = (accounts.doc("ana").unwrap(), accounts.doc("ben").unwrap());
        let code = |result: Result<(), Error>| result.unwrap_err().code();
        type Steps = for<'a> fn(&'a Transaction, &'a Pair) -> BoxFuture<'a, Result<(), Error>>;
        let run = async |steps: Steps| {
            let docs = [ana.clone(), ben.clone()];
            db.transaction(|transaction| {
                let docs = docs.clone();
                async move { steps(&transaction, &docs).await }
            })
            .await
        };
        let add = || Update::new().increment("balance", 1);
        let late = run(|transaction, [ana, ben]| {
            Box::pin(async move {
                transaction.set(ana, &Account { balance: 1 })?;
                transaction.get(ben).await.map(drop)
            })
        });
        assert_eq!(code(late.await), Code::InvalidArgument);
        let read = run(|transaction, [ana, _]| {
            Box::pin(async move {
                assert!(transaction.get(ana).await?.is_none());
                transaction.update(ana, Update::new().increment("balance", 1))
            })
        });
        assert_eq!(code(read.await), Code::InvalidArgument);
        let unread = run(|transaction, [ana, _]| {
            Box::pin(async { transaction.update(ana, Update::new().increment("balance", 1)) })
        });
        assert_eq!(code(unread.await), Code::NotFound);
        assert!(ana.get().await.unwrap().is_none(), "nothing was written");
        let made = run(|transaction, [ana, _]| {
            Box::pin(async move {
                assert!(transaction.get(ana).await?.is_none());
                transaction.set(ana, &Account { balance: 0 })?;
                transaction.update(ana, Update::new().increment("balance", 1))
            })
        });
        made.await.unwrap();
        let read =
            run(|transaction, [ana, _]| Box::pin(async { transaction.get(ana).await.map(drop) }));
        read.await.unwrap();
        ana.update(add()).await.unwrap();
        assert_eq!(ana.get().await.unwrap().unwrap().data.balance, 2);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_that_was_busy_gets_the_newest_state_and_the_steps_to_it() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let todos = db.collection::<Account>("todos").unwrap();
        for name in ["gone", "kept"] {
            todos.doc(name).unwrap().set(&Account { balance: 0 }).await.unwrap();
        }
        let mut watch = todos.query().watch().await.unwrap();
        let mut other = todos.query().watch().await.unwrap();
        assert_eq!(watch.next().await.unwrap().docs.len(), 2);
        let kept = todos.doc("kept").unwrap();
        for balance in 1..=30 {
            kept.set(&Account { balance }).await.unwrap();
        }
        todos.doc("gone").unwrap().delete().await.unwrap();
        todos.doc("new").unwrap().set(&Account { balance: 7 }).await.unwrap();
        // However slow the machine is: once another listener knows, this one hears within moments.
        while other.next().await.unwrap().docs.iter().all(|doc| doc.data.balance != 7) {}
        tokio::time::sleep(Duration::from_millis(500)).await;
        let now = watch.next().await.unwrap();
        let balances: Vec<i64> = now.docs.iter().map(|doc| doc.data.balance).collect();
        assert_eq!(balances, [30, 7]);
        let step = |change: &Change<Account>| (change.kind, change.document.id.clone());
        let steps: Vec<_> = now.changes.iter().map(step).collect();
        let expected = [(Kind::Removed, "gone"), (Kind::Added, "new"), (Kind::Modified, "kept")];
        assert_eq!(steps, expected.map(|(kind, id)| (kind, id.to_owned())));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn steps_after_a_document_of_another_form_lead_on_from_what_was_told() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let accounts = db.collection::<Account>("todos").unwrap();
        let texts = db.collection::<String>("todos").unwrap();
        let one = accounts.doc("one").unwrap();
        one.set(&Account { balance: 1 }).await.unwrap();
        let (mut all, mut alone) =
            (accounts.query().watch().await.unwrap(), one.watch().await.unwrap());
        assert_eq!(all.next().await.unwrap().docs.len(), 1);
        assert!(alone.next().await.unwrap().is_some());

        let other = texts.doc("one").unwrap();
        other.merge(&serde_json::json!({ "balance": "none" })).await.unwrap();
        assert!(all.next().await.unwrap_err().is_of_form());
        assert!(alone.next().await.unwrap_err().is_of_form());
        accounts.doc("two").unwrap().set(&Account { balance: 2 }).await.unwrap();
        assert!(all.next().await.unwrap_err().is_of_form());

        one.delete().await.unwrap();
        assert!(alone.next().await.unwrap().is_none());
        let now = all.next().await.unwrap();
        let step = |change: &Change<Account>| (change.kind, change.document.data.balance);
        assert_eq!(
            now.changes.iter().map(step).collect::<Vec<_>>(),
            [(Kind::Removed, 1), (Kind::Added, 2)]
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn whoever_asked_another_program_goes_on_without_it() {
    let dir = folder();
    let first = Rhizome::open(dir.path()).await.unwrap();
    let (second, third) = (open(&dir).await, open(&dir).await);
    let doc = |db: &Database, id: &str| db.collection("todos").unwrap().doc(id).unwrap();
    doc(&second.1, "a").set(&Account { balance: 1 }).await.unwrap();
    first.close().await;
    doc(&second.1, "b").set(&Account { balance: 2 }).await.unwrap();
    assert_eq!(doc(&third.1, "b").get().await.unwrap().unwrap().data, Account { balance: 2 });
    let mut watch = third.1.collection::<Account>("todos").unwrap().query().watch().await.unwrap();
    assert_eq!(watch.next().await.unwrap().docs.len(), 2);

    second.0.close().await;
    assert_eq!(watch.next().await.unwrap_err().code(), Code::Unavailable);
    doc(&third.1, "c").set(&Account { balance: 3 }).await.unwrap();
    assert_eq!(third.1.collection::<Account>("todos").unwrap().get().await.unwrap().len(), 3);
    let gone = doc(&second.1, "d").set(&Account { balance: 4 }).await.err().unwrap();
    assert_eq!(gone.code(), Code::Unavailable, "it was closed, though others go on");
    third.0.close().await;
}

#[tokio::test]
async fn a_runtime_of_one_thread_is_an_error_and_no_panic() {
    let error = Rhizome::open(folder().path()).await.err().unwrap();
    assert_eq!(error.code(), Code::FailedPrecondition);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_index_is_built_anew_under_an_app_and_under_a_reader_that_does_not_read() {
    let dir = folder();
    let (rhizome, db) = open(&dir).await;
    let todos = db.collection::<Todo>("todos").unwrap();
    let mut unpolled = todos.query().watch().await.unwrap();
    let client = rhizome_runtime::Client::new(dir.path());
    let listens = async {
        while client.call::<PodPing>(&Empty {}).await.is_err() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, listens).await.expect("it listens a moment after it opened");
    let (app, path) = (Some(db.app().to_owned()), "todos".to_owned());
    let request = WatchRequest { app, path, ..WatchRequest::default() };
    let _unread = client.stream::<DataWatch>(&request).await.unwrap();
    for rank in 0..20 {
        todos.doc("long").unwrap().set(&todo(&"x".repeat(200_000), rank)).await.unwrap();
    }
    let (done, _) = client.call::<Doctor>(&DoctorRequest { rebuild: true }).await.unwrap();
    assert!(done.rebuilt);
    assert_eq!(todos.doc("long").unwrap().get().await.unwrap().unwrap().data.rank, 19);
    todos.doc("later").unwrap().set(&todo("milk", 20)).await.unwrap();
    while unpolled.next().await.unwrap().docs.len() < 2 {}
    rhizome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn whoever_follows_hears_that_the_replica_ended() {
    let dir = folder();
    let first = Rhizome::open(dir.path()).await.unwrap();
    let second = Rhizome::open(dir.path()).await.unwrap();
    let mut watches = Vec::new();
    for rhizome in [&first, &second] {
        let todos = rhizome.connect(app()).unwrap().collection::<Todo>("todos").unwrap();
        let mut watch = todos.query().watch().await.unwrap();
        assert!(watch.next().await.unwrap().docs.is_empty());
        watches.push(watch);
    }
    first.close().await;
    for mut watch in watches {
        assert_eq!(watch.next().await.unwrap_err().code(), Code::Unavailable);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn two_programs_write_one_text() {
    let dir = folder();
    let first = Rhizome::open(dir.path()).await.unwrap();
    let second = Rhizome::open(dir.path()).await.unwrap();
    let text = async |rhizome: &Rhizome| {
        let todos = rhizome.connect(app()).unwrap().collection::<Todo>("todos").unwrap();
        todos.doc("milk").unwrap().text("text").await
    };
    assert_eq!(text(&second).await.err().unwrap().code(), Code::NotFound);
    let db = first.connect(app()).unwrap();
    let milk = db.collection::<Todo>("todos").unwrap().doc("milk").unwrap();
    milk.set(&todo("buy milk", 1)).await.unwrap().committed(TIMEOUT).await.unwrap();
    let (mut here, mut there) = (text(&first).await.unwrap(), text(&second).await.unwrap());
    here.splice(4, 0, "oat ").await.unwrap().unwrap();
    let written = there.rewrite("buy milk, bread").await.unwrap().unwrap();
    written.committed(TIMEOUT).await.unwrap();
    assert!(there.splice(3, 0, "").await.unwrap().is_none(), "nothing changes");
    assert_eq!(here.refresh().await.unwrap().len(), 1);
    there.refresh().await.unwrap();
    assert_eq!((here.as_str(), there.as_str()), ("buy oat milk, bread", "buy oat milk, bread"));
    first.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_programs_mark_one_text_and_change_one_list() {
    let dir = folder();
    let first = Rhizome::open(dir.path()).await.unwrap();
    let second = Rhizome::open(dir.path()).await.unwrap();
    let trip = |rhizome: &Rhizome| {
        let db = rhizome.connect(app()).unwrap();
        db.collection::<serde_json::Value>("todos").unwrap().doc("trip").unwrap()
    };
    let (ours, theirs) = (trip(&first), trip(&second));
    ours.set(&serde_json::json!({ "text": "by train", "stops": ["Porto"] })).await.unwrap();
    let mut watch = theirs.watch().await.unwrap();
    watch.next().await.unwrap();

    let (mut here, mut there) =
        (ours.text("text").await.unwrap(), theirs.text("text").await.unwrap());
    let bold = Mark { at: 3, length: 5, name: "bold".into(), value: Value::Bool(true) };
    here.mark(std::slice::from_ref(&bold), MarkEnd::Grows).await.unwrap().unwrap();
    watch.next().await.unwrap();
    there.splice(0, 0, "there ").await.unwrap().unwrap();
    there.refresh().await.unwrap();
    assert_eq!(there.marks(), [Mark { at: 9, ..bold }]);

    let mut here = ours.list::<String>("stops").await.unwrap();
    let mut there = theirs.list::<String>("stops").await.unwrap();
    here.push(&"Lisbon".to_owned()).await.unwrap().unwrap();
    there.splice(0, 0, &["Vigo".to_owned()]).await.unwrap().unwrap();
    assert_eq!(there.refresh().await.unwrap().len(), 1);
    here.refresh().await.unwrap();
    assert_eq!(there.values().unwrap(), ["Vigo", "Porto", "Lisbon"]);
    assert_eq!((here.len(), here.values().unwrap()), (3, there.values().unwrap()));
    assert!(ours.list::<String>("text").await.is_err(), "a text is no list");
    first.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_document_goes_back_to_any_state_it_was_in() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let milk = db.collection::<Todo>("todos").unwrap().doc("milk").unwrap();
        milk.set(&todo("milk", 1)).await.unwrap();
        milk.update(Update::new().set("text", "oat milk").increment("rank", 2)).await.unwrap();
        milk.delete().await.unwrap();
        let history = milk.history(10).await.unwrap();
        let kinds: Vec<&str> = history.iter().map(|change| change.kind.as_str()).collect();
        assert_eq!(kinds, ["delete", "update", "set"]);
        assert_eq!(history[1].fields["text"], "oat milk");

        milk.restore(&history[1]).await.unwrap();
        let back = milk.get().await.unwrap().unwrap().data;
        assert_eq!((back.text.as_str(), back.rank), ("oat milk", 3));
        assert_eq!(milk.history(1).await.unwrap()[0].kind, "set");
        assert!(milk.conflicts().await.unwrap().is_empty());
        assert_eq!(milk.resolve(None).await.unwrap_err().code(), Code::NotFound);

        let friend = db.collection::<Todo>("friends").unwrap().doc("ana").unwrap();
        let denied = friend.restore(&history[1]).await.unwrap_err();
        assert_eq!(denied.code(), Code::PermissionDenied);
    })
    .await;
}
