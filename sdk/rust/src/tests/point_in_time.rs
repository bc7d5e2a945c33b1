//! Queries that are asked once, while batches land.

use super::*;

const TODOS: i64 = 100;
const ROUNDS: i64 = 40;

#[tokio::test(flavor = "multi_thread")]
async fn a_query_sees_every_document_once_and_all_of_one_batch() {
    here_and_there(async |rhizome| {
        let db = rhizome.connect(app()).unwrap();
        let todos = db.collection::<Todo>("todos").unwrap();
        let all = todos.clone();
        // Each round moves every document to the other end of the index of ranks.
        let write = async move |round: i64| {
            let rank = |n: i64| if round % 2 == 0 { n + 1 } else { -n - 1 };
            let set = |batch: Batch, n: i64| {
                batch.set(&all.doc(&format!("t{n}")).unwrap(), &todo(&round.to_string(), rank(n)))
            };
            (0..TODOS).fold(db.batch(), set).commit().await.unwrap();
        };
        write(0).await;
        let writer = tokio::spawn(async move {
            for round in 1..ROUNDS {
                write(round).await;
            }
        });
        while !writer.is_finished() {
            let found = todos.query().order_by("rank", Direction::Ascending).get().await.unwrap();
            let alike = found.iter().filter(|one| one.data.text == found[0].data.text);
            assert_eq!(alike.count() as i64, TODOS);
            let positive =
                todos.query().filter("rank", Operator::Greater, 0).count().await.unwrap();
            assert_eq!(positive as i64 % TODOS, 0, "{positive} have a rank above zero");
        }
        writer.await.unwrap();
    })
    .await;
}
