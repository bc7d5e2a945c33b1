//! What devices add to a counter while they are apart all counts.

use crate::support::{Node, World, agree, laptop_and_phone};
use rhizome_pod::DEFAULT_APP;
use rhizome_sdk::{App, Code, Counter, Rhizome};
use serde_json::{Value as Json, json};

async fn counter(node: &Node, id: &str, field: &str) -> Counter {
    let db = Rhizome::open(&node.dir).await.unwrap().connect(App::new(DEFAULT_APP)).unwrap();
    db.collection::<Json>("posts").unwrap().doc(id).unwrap().counter(field).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_two_devices_add_while_they_are_apart_all_counts() {
    let world = World::new();
    let (mut laptop, mut phone) = laptop_and_phone(&world).await;
    laptop.set("posts/1", json!({ "rating": 4.5 })).await;
    phone.hears("posts/1").await;
    let add = async |node: &Node, amounts: [i64; 2]| {
        let likes = counter(node, "1", "votes.likes").await;
        assert_eq!(likes.value().await.unwrap(), 0);
        for amount in amounts {
            likes.add(amount).await.unwrap();
        }
        likes.value().await.unwrap()
    };
    laptop.stop().await;
    assert_eq!(add(&phone, [40, -10]).await, 30);
    phone.stop().await;
    laptop.start().await;
    assert_eq!(add(&laptop, [1, 1]).await, 2);
    phone.start().await;
    agree(&[&laptop, &phone]).await;
    for node in [&laptop, &phone] {
        assert_eq!(counter(node, "1", "votes.likes").await.value().await.unwrap(), 32);
    }

    let (double, missing) = (counter(&phone, "1", "rating").await, counter(&phone, "2", "n").await);
    assert_eq!(double.value().await.unwrap_err().code(), Code::FailedPrecondition);
    assert_eq!(missing.value().await.unwrap_err().code(), Code::NotFound);
    assert_eq!(missing.add(1).await.err().map(|error| error.code()), Some(Code::NotFound));
}
