//! A replica of this process and the pod of another one answer alike, also what is seldom asked.

use super::*;
use rhizome_api::import::ApplyRequest;
use rhizome_api::{ApiError, ImportApply, Problem};
use rhizome_runtime::{Client, DEFAULT_APP, Next, PodOptions, PodServer};

#[tokio::test(flavor = "multi_thread")]
async fn whoever_follows_hears_that_this_program_closed_the_folder() {
    here_and_there(async |rhizome| {
        let todos = rhizome.connect(app()).unwrap().collection::<Todo>("todos").unwrap();
        let mut watch = todos.query().watch().await.unwrap();
        assert!(watch.next().await.unwrap().docs.is_empty());
        rhizome.close().await;
        let heard = tokio::time::timeout(TIMEOUT, watch.next()).await.expect("it hears");
        assert_eq!(heard.unwrap_err().code(), Code::Unavailable);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cursor_may_be_named_before_the_order_that_it_means() {
    here_and_there(async |rhizome| {
        let todos = rhizome.connect(app()).unwrap().collection::<Todo>("todos").unwrap();
        for id in ["a", "b", "c"] {
            todos.doc(id).unwrap().set(&todo(id, 1)).await.unwrap();
        }
        let behind = todos.query().start_after((1, "b")).order_by("rank", Direction::Ascending);
        let found = behind.order_by("__name__", Direction::Ascending).get().await.unwrap();
        assert_eq!(found.iter().map(|todo| todo.id.as_str()).collect::<Vec<_>>(), ["c"]);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_largest_numbers_mean_no_limit() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let todos = db.collection::<Todo>("todos").unwrap();
        let (milk, written) = todos.add(&todo("milk", 1)).await.unwrap();
        assert_eq!(milk.history(u64::MAX).await.unwrap().len(), 1);
        written.committed(Duration::MAX).await.unwrap();
        db.settled(Duration::MAX).await.unwrap();
        assert_eq!(todos.query().limit(usize::MAX).get().await.unwrap().len(), 1);
        assert_eq!(todos.query().limit(usize::MAX).count().await.unwrap(), 1);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn of_those_who_create_one_document_at_once_all_but_one_hear_that_it_exists() {
    here_and_there(async |rhizome| {
        let todos = rhizome.connect(app()).unwrap().collection::<Todo>("todos").unwrap();
        for round in 0..10 {
            let created = (0..8).map(|rank| {
                let doc = todos.doc(&format!("t{round}")).unwrap();
                tokio::spawn(async move { doc.create(&todo("mine", rank)).await.map(drop) })
            });
            let mut first = 0;
            for created in created.collect::<Vec<_>>() {
                match created.await.unwrap() {
                    Ok(()) => first += 1,
                    Err(error) => assert_eq!(error.code(), Code::AlreadyExists, "{error}"),
                }
            }
            assert_eq!(first, 1);
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_document_of_another_form_is_named_and_hides_no_other() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let todos = db.collection::<Todo>("todos").unwrap();
        todos.doc("good").unwrap().set(&todo("milk", 1)).await.unwrap();
        let odd = todos.doc("odd").unwrap();
        odd.merge(&serde_json::json!({ "text": "milk", "done": false })).await.unwrap();
        let error = odd.get().await.unwrap_err().to_string();
        assert!(error.contains("`todos/odd`") && error.contains("missing field `rank`"), "{error}");
        assert_eq!(todos.get().await.unwrap_err().code(), Code::FailedPrecondition);
        let each = todos.query().get_each().await.unwrap();
        let ids: Vec<_> = each.into_iter().map(|one| one.map(|todo| todo.id).ok()).collect();
        assert_eq!(ids, [Some("good".to_owned()), None]);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_without_an_identity_gets_one_also_from_whoever_asks_its_pod() {
    let dir = folder();
    let options = PodOptions { dir: dir.path().to_owned(), ..PodOptions::default() };
    let server = PodServer::start(options).await.unwrap();
    let pod = server.pod().clone();
    let serving = tokio::spawn(server.serve());
    let (first, second) = tokio::join!(open(&dir), open(&dir));
    assert!(first.0.pod().is_none());
    let milk = first.1.collection::<Todo>("todos").unwrap().doc("milk").unwrap();
    milk.set(&todo("milk", 1)).await.unwrap();
    let found = second.1.collection::<Todo>("todos").unwrap().get().await.unwrap();
    assert_eq!(found.len(), 1, "both have the same identity");
    pod.ask_to_stop();
    serving.await.unwrap().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_error_of_a_pod_brings_the_command_that_helps() {
    let error = Error::from(ApiError::new(Problem::ALONE, "too few").hint("rhizome status"));
    assert_eq!((error.hint(), error.to_string().as_str()), (Some("rhizome status"), "too few"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_query_explains_that_it_scans_until_its_index_is_built() {
    here_and_there(async |rhizome| {
        let todos = rhizome.connect(app()).unwrap().collection::<Todo>("todos").unwrap();
        for rank in 0..3 {
            todos.add(&todo("milk", rank)).await.unwrap();
        }
        let query = || todos.query().filter("rank", Operator::Equal, 1);
        let first = query().explain().await.unwrap();
        assert_eq!((first.index, first.scanned, first.matched), (None, 3, 1));
        let built = async { while query().explain().await.unwrap().index.is_none() {} };
        tokio::time::timeout(TIMEOUT, built).await.unwrap();
        assert_eq!(query().explain().await.unwrap().scanned, 1);
        assert_eq!(query().limit(0).explain().await.unwrap_err().code(), Code::InvalidArgument);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn batches_and_transactions_create_and_merge_fields() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let todos = db.collection::<Todo>("todos").unwrap();
        let (a, b) = (&todos.doc("a").unwrap(), &todos.doc("b").unwrap());
        let batch = || db.batch().create(a, &todo("a", 1)).merge_fields(a, &todo("", 2), &["rank"]);
        batch().commit().await.unwrap();
        assert_eq!(batch().commit().await.err().unwrap().code(), Code::AlreadyExists);
        let body = |transaction: Transaction| async move {
            transaction.create(b, &todo("b", 1))?;
            transaction.merge_fields(a, &todo("oat", 3), &["text"])
        };
        db.transaction(body).await.unwrap();
        assert_eq!(db.transaction(body).await.unwrap_err().code(), Code::AlreadyExists);
        assert_eq!(a.get().await.unwrap().unwrap().data, todo("oat", 2));

        b.delete().await.unwrap();
        let overtaken = db.transaction(|transaction| async move {
            if transaction.get(b).await?.is_none() {
                b.set(&todo("faster", 1)).await?;
                transaction.create(b, &todo("slower", 1))?;
            }
            Ok(())
        });
        overtaken.await.expect("it is tried again");
        assert_eq!(b.get().await.unwrap().unwrap().data.text, "faster");
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_field_to_be_merged_goes_if_a_number_stands_where_its_map_would() {
    use serde_json::{Value, json};
    here_and_there(async |rhizome| {
        let all = rhizome.connect(app()).unwrap().collection::<Value>("todos").unwrap();
        let one = all.doc("one").unwrap();
        one.set(&json!({ "size": { "wide": 1, "high": 2 } })).await.unwrap();
        one.merge_fields(&json!({ "size": 3 }), &["size.wide"]).await.unwrap();
        assert_eq!(one.get().await.unwrap().unwrap().data, json!({ "size": { "high": 2 } }));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn fields_are_merged_in_a_map_that_looks_like_a_tag() {
    here_and_there(async |rhizome| {
        let doc = rhizome.connect(app()).unwrap().collection("todos").unwrap().doc("a").unwrap();
        let price = serde_json::json!({ "price": { "$eur": 5 } });
        for fields in [&["price.`$eur`"][..], &["price.`$eur`", "price.old"]] {
            doc.set(&serde_json::json!({ "price": { "$eur": 1 } })).await.unwrap();
            doc.merge_fields(&price, fields).await.unwrap();
            assert_eq!(doc.get().await.unwrap().unwrap().data, price);
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn conditions_may_be_joined_two_by_two() {
    here_and_there(async |rhizome| {
        let todos = rhizome.connect(app()).unwrap().collection::<Todo>("todos").unwrap();
        todos.add(&todo("milk", 1)).await.unwrap();
        let ranks = (0..25).map(|rank| where_field("rank", Operator::Equal, rank));
        let one_of = ranks.reduce(|some, another| any([some, another])).unwrap();
        assert_eq!(todos.query().and(one_of).count().await.unwrap(), 1);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[expect(clippy::disallowed_methods, reason = "test")]
async fn a_document_with_an_attachment_can_be_moved() {
    let (dir, source) = (folder(), folder());
    std::fs::write(source.path().join("note.md"), "![](sea.png)").unwrap();
    std::fs::write(source.path().join("sea.png"), [7; 2_000]).unwrap();
    let (here, there) = (open(&dir).await.0, open(&dir).await.0);
    let path = source.path().to_string_lossy().into_owned();
    let import = ApplyRequest { path, ..ApplyRequest::default() };
    let mut events = Client::new(dir.path()).stream::<ImportApply>(&import).await.unwrap();
    while let Next::Event(_) = events.next().await.unwrap() {}
    for (rhizome, name) in [(here, "here"), (there, "there")] {
        let db = rhizome.connect(App::new(DEFAULT_APP).read_write("notes")).unwrap();
        let notes = db.collection::<serde_json::Value>("notes").unwrap();
        let note = notes.get().await.unwrap().remove(0);
        assert!(note.data.to_string().contains("image/png"), "{}", note.data);
        notes.doc(&note.id).unwrap().delete().await.unwrap();
        notes.doc(name).unwrap().set(&note.data).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reference_of_another_app_means_no_document_here() {
    let dir = folder();
    let (rhizome, db) = open(&dir).await;
    let other = rhizome.connect(App::new("org.example.other")).unwrap();
    let milk = |db: &Database| db.collection::<Todo>("todos").unwrap().doc("milk").unwrap();
    let (same, foreign) = (&milk(&rhizome.connect(app()).unwrap()), &milk(&other));
    db.batch().set(same, &todo("milk", 1)).commit().await.unwrap();
    let refused = [
        db.batch().delete(foreign).commit().await.err(),
        db.transaction(|it| async move { it.delete(foreign) }).await.err(),
        db.transaction(|it| async move { it.get(foreign).await }).await.err(),
    ];
    assert_eq!(refused.map(|one| one.map(|error| error.code())), [Some(Code::InvalidArgument); 3]);
    rhizome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_changes_feed_resumes_in_commit_order_and_includes_deletions() {
    here_and_there(async |rhizome| {
        let todos = rhizome.connect(app()).unwrap().collection::<Todo>("todos").unwrap();
        for id in ["c.1", "b", "a"] {
            todos.doc(id).unwrap().set(&todo(id, 1)).await.unwrap();
        }
        let first = todos.changes(None, 1).await.unwrap();
        assert_eq!((first.changes[0].path.as_str(), first.more), ("todos/c.1", true));
        todos.doc("b").unwrap().delete().await.unwrap();
        let rest = todos.changes(Some(&first.cursor), 9).await.unwrap();
        let found = rest.changes.iter().map(|one| (one.path.as_str(), one.doc.is_some()));
        assert_eq!(Vec::from_iter(found), [("todos/a", true), ("todos/b", false)]);
        assert!(!rest.more && !rest.reset);
        assert_eq!(todos.changes(Some("7"), 1).await.unwrap_err().code(), Code::InvalidArgument);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_may_have_ten_megabytes_and_no_more() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let todos = db.collection::<Todo>("todos").unwrap();
        let large = todo(&"x".repeat(1_048_000), 1);
        let batch = |count| (0..count).fold(db.batch(), |all, _| all.set(&todos.new_doc(), &large));
        assert_eq!(batch(11).commit().await.map(drop).unwrap_err().code(), Code::ResourceExhausted);
        batch(10).commit().await.unwrap();
        assert_eq!(todos.query().count().await.unwrap(), 10);
    })
    .await;
}
