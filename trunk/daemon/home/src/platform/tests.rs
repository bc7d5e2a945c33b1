//! Two programs that open one folder at about the same time.

use super::*;

/// How often the moment between a socket's file and its listener is looked for.
const ROUNDS: usize = 300;

#[tokio::test]
async fn whoever_sees_the_socket_can_connect() {
    let dir = tempfile::tempdir().unwrap();
    let path = socket_path(dir.path());
    for _ in 0..ROUNDS {
        let seen = path.clone();
        let knocks = std::thread::spawn(move || {
            loop {
                match std::os::unix::net::UnixStream::connect(&seen) {
                    Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                    answer => return answer.map(drop),
                }
            }
        });
        // Its thread is to knock already when the socket appears.
        tokio::time::sleep(Duration::from_micros(50)).await;
        let door = open_door(dir.path()).await.unwrap();
        knocks.join().unwrap().unwrap();
        drop(door);
    }
}

#[tokio::test]
async fn a_pod_that_still_opens_the_folder_is_waited_for() {
    let dir = tempfile::tempdir().unwrap();
    let left = socket_path(dir.path());
    rhizome_store::create_private_folder(left.parent().unwrap()).unwrap();
    drop(std::os::unix::net::UnixListener::bind(&left).unwrap());
    let first = claim(dir.path()).await.unwrap();

    let second = claim(dir.path());
    tokio::pin!(second);
    let early = tokio::time::timeout(CLOSING_PAUSE * 4, &mut second).await;
    assert!(early.is_err(), "the folder is neither free nor served");
    let door = open_door(dir.path()).await.unwrap();
    assert_eq!(second.await.err().unwrap().kind(), io::ErrorKind::AddrInUse);
    connect(&left, dir.path()).await.unwrap();
    drop((door, first));
}

#[tokio::test]
async fn a_folder_has_one_socket_however_it_is_spelt() {
    let outer = tempfile::tempdir().unwrap();
    let outer = outer.path().canonicalize().unwrap();
    let name = "l".repeat(100);
    let long = outer.join(&name);
    let link = outer.join("link");
    std::os::unix::fs::symlink(&long, &link).unwrap();
    let spelt = [long.join(""), outer.join("link/..").join(name), link];
    assert_eq!(real_folder(&spelt[0]), long, "it is not there yet");
    let _claim = claim(&spelt[0]).await.unwrap();
    let _door = open_door(&long).await.unwrap();
    for dir in &spelt {
        assert_eq!(real_folder(dir), long, "{}", dir.display());
        assert_eq!(claim(dir).await.err().unwrap().kind(), io::ErrorKind::AddrInUse);
    }
}

#[test]
fn a_pod_in_the_roaming_profile_is_found_unless_there_is_a_local_one() {
    let top = tempfile::tempdir().unwrap();
    let (local, roaming) = (top.path().join("Local"), top.path().join("Roaming"));
    for (created, expected) in
        [("Roaming", &local), ("Roaming/run", &roaming), ("Local", &roaming), ("Local/run", &local)]
    {
        std::fs::create_dir(top.path().join(created)).unwrap();
        assert_eq!(super::local_unless_roaming(&local, &roaming), expected, "{created}");
    }
}
