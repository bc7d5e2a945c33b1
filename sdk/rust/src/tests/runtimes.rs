//! Opening a folder, and using it on another runtime than the one that it was opened on.

use super::*;
use futures_util::FutureExt;
use tokio::runtime::{Builder, Runtime};
use tokio::task::LocalSet;

/// All that reads on the caller's thread.
async fn read_and_write(rhizome: Rhizome) {
    let db = rhizome.connect(app()).unwrap();
    let todos = db.collection::<Todo>("todos").unwrap();
    let milk = todos.doc("milk").unwrap();
    milk.set(&todo("milk", 1)).await.unwrap();
    assert_eq!(milk.get().await.unwrap().unwrap().data.rank, 1);
    assert_eq!(milk.get_confirmed().await.unwrap().unwrap().data.rank, 1);
    assert_eq!((todos.get().await.unwrap().len(), todos.query().count().await.unwrap()), (1, 1));
    let mut watch = todos.query().watch().await.unwrap();
    watch.next().await.unwrap();
    let mut text = milk.text("text").await.unwrap();
    text.splice(0, 0, "oat ").await.unwrap();
    text.refresh().await.unwrap();
    assert_eq!(watch.next().await.unwrap().docs[0].data.text, "oat milk");
    let mut tags = milk.list::<String>("tags").await.unwrap();
    tags.push(&"work".to_owned()).await.unwrap();
    let before = milk.history(9).await.unwrap().pop().unwrap();
    milk.restore(&before).await.unwrap();
    assert!(milk.conflicts().await.unwrap().is_empty());
    let milk = &milk;
    let add = db.transaction(|transaction| async move {
        let rank = transaction.get(milk).await?.map_or(0, |todo| todo.data.rank);
        transaction.set(milk, &todo("milk", rank + 1))
    });
    add.await.unwrap();
    db.settled(TIMEOUT).await.unwrap();
}

fn opened() -> (tempfile::TempDir, Runtime, Rhizome) {
    let (dir, runtime) = (folder(), Runtime::new().unwrap());
    let rhizome = runtime.block_on(Rhizome::open(dir.path())).unwrap();
    (dir, runtime, rhizome)
}

#[test]
fn a_folder_is_used_on_a_runtime_of_one_thread() {
    let (_dir, runtime, rhizome) = opened();
    let one = Builder::new_current_thread().enable_all().build().unwrap();
    one.block_on(read_and_write(rhizome.clone()));
    runtime.block_on(rhizome.close());
}

#[test]
fn an_edit_goes_on_while_the_runtime_that_began_it_stands_still() {
    let (_dir, runtime, rhizome) = opened();
    let one = Builder::new_current_thread().enable_all().build().unwrap();
    let todos = rhizome.connect(app()).unwrap().collection::<Todo>("todos").unwrap();
    let text = async |name| {
        let doc = todos.doc(name).unwrap();
        doc.set(&todo(name, 1)).await.unwrap();
        doc.text("text").await.unwrap()
    };
    let (mut milk, mut tea) = (one.block_on(text("milk")), one.block_on(text("tea")));
    let mut begun = Box::pin(milk.splice(0, 0, "oat "));
    one.block_on(async { (&mut begun).now_or_never() });
    let next = async { tokio::time::timeout(TIMEOUT, tea.splice(0, 0, "green ")).await };
    runtime.block_on(next).unwrap().unwrap();
    runtime.block_on(rhizome.close());
}

#[test]
fn a_folder_is_used_by_tasks_that_stay_on_their_thread() {
    let (_dir, runtime, rhizome) = opened();
    let tasks = LocalSet::new();
    let task = tasks.run_until(async {
        tokio::task::spawn_local(read_and_write(rhizome.clone())).await.unwrap();
    });
    runtime.block_on(task);
    runtime.block_on(rhizome.close());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_folder_is_found_however_it_is_spelt() {
    let outer = folder();
    let name = "l".repeat(100);
    let long = outer.path().join(&name);
    let first = Rhizome::open(&long).await.unwrap();
    let link = outer.path().join("link");
    std::os::unix::fs::symlink(&long, &link).unwrap();
    for dir in [long.join(""), long.join("..").join(&name), link] {
        let opened = tokio::time::timeout(TIMEOUT, Rhizome::open(&dir)).await;
        assert!(opened.expect("it is found").unwrap().pod().is_none(), "{}", dir.display());
    }
    first.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[expect(clippy::disallowed_methods, reason = "test")]
async fn a_pod_that_never_answers_is_not_waited_for_long() {
    let dir = folder();
    std::fs::create_dir(dir.path().join("run")).unwrap();
    let lock = std::fs::File::create(dir.path().join("run/lock")).unwrap();
    lock.lock().unwrap();
    let opened = tokio::time::timeout(TIMEOUT, Rhizome::open(dir.path())).await;
    assert_eq!(opened.expect("it gives up").err().unwrap().code(), Code::Unavailable);
}

#[test]
fn a_folder_is_closed_though_the_runtime_that_opened_it_is_gone() {
    let (dir, first, rhizome) = opened();
    drop(first);
    Runtime::new().unwrap().block_on(async {
        rhizome.close().await;
        Rhizome::open(dir.path()).await.unwrap().close().await;
    });
}

#[test]
fn a_folder_that_was_taken_over_is_served_again_when_that_runtime_is_gone() {
    let (dir, runtime, first) = opened();
    let (second, db) = runtime.block_on(open(&dir));
    runtime.block_on(first.close());
    let milk = db.collection::<Todo>("todos").unwrap().doc("milk").unwrap();
    for rank in 0..3 {
        Runtime::new().unwrap().block_on(milk.set(&todo("milk", rank))).unwrap();
    }
    Builder::new_current_thread().enable_all().build().unwrap().block_on(second.close());
    runtime.block_on(async { open(&dir).await.0.close().await });
}
