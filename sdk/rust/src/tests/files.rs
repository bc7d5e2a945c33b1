//! Files in synced folders.

use super::*;
use rhizome_api::files::PART_BYTES;

#[tokio::test(flavor = "multi_thread")]
async fn a_file_is_written_moved_deleted_and_restored() {
    here_and_there(async |rhizome| {
        let files = rhizome.files();
        let docs = files.create("docs").await.unwrap();
        assert_eq!(files.folders().await.unwrap(), [docs]);
        let large: Vec<u8> = (0..PART_BYTES + 5).map(|at| (at % 251) as u8).collect();
        let first = files.write("docs", "a/b.bin", &large, None).await.unwrap();
        let refused = files.write("docs", "a/b.bin", b"new", None).await.unwrap_err();
        assert_eq!(refused.code(), Code::AlreadyExists);
        files.write("docs", "a/b.bin", b"new", Some(&first)).await.unwrap();

        files.rename("docs", "a", "c").await.unwrap();
        let moved = files.stat("docs", "c/b.bin").await.unwrap();
        assert_eq!(files.read("docs", &moved).await.unwrap(), b"new");
        files.delete("docs", "c").await.unwrap();
        assert_eq!(files.list("docs", "").await.unwrap(), []);

        let history = files.history("docs", "c/b.bin").await.unwrap();
        files.restore("docs", &history[2]).await.unwrap();
        let restored = &files.list("docs", "a").await.unwrap()[0];
        assert!(files.read("docs", restored).await.unwrap() == large);

        let db = rhizome.connect(App::new("org.rhizome.files").read_write("folders")).unwrap();
        let folder = async {
            let folders = db.collection::<serde_json::Value>("folders")?;
            folders.doc(&files.folders().await?[0].id)?.delete().await
        };
        assert_eq!(folder.await.err().unwrap().code(), Code::PermissionDenied);
    })
    .await;
}
