//! Evidence against a device: listed, handed over, checked by somebody who knows nobody of it.

use crate::client::TestPod;
use rhizome_api::alarm::{CheckRequest, ExportRequest, LieKind};
use rhizome_api::{AlarmCheck, AlarmExport, AlarmList, Empty};

const EVIDENCE: &[u8] = include_bytes!("../../../../root/replica/fixtures/evidence-log-v1.cbor");

#[tokio::test(flavor = "multi_thread")]
async fn what_proves_a_lie_is_listed_and_can_be_checked_by_strangers() {
    let pod = TestPod::new().await;
    assert_eq!(pod.call::<AlarmList>(&Empty {}).await.unwrap().alarms, []);
    let identities = pod.dir.path().join("identities");
    let home = std::fs::read_dir(identities).unwrap().next().unwrap().unwrap().path();
    std::fs::create_dir(home.join("evidence")).unwrap();
    std::fs::write(home.join("evidence/one.cbor"), EVIDENCE).unwrap();

    let alarms = pod.call::<AlarmList>(&Empty {}).await.unwrap().alarms;
    assert_eq!((alarms.len(), alarms[0].lie, alarms[0].devices.len()), (1, LieKind::Log, 1));
    let file = pod.dir.path().join("proof.cbor").to_str().unwrap().to_owned();
    let request = ExportRequest { id: alarms[0].id[..6].to_owned(), to: file.clone() };
    pod.call::<AlarmExport>(&request).await.unwrap();
    assert_eq!(std::fs::read(&file).unwrap(), EVIDENCE);
    let again = pod.call::<AlarmExport>(&request).await.unwrap_err();
    assert!(again.message.contains("already"), "{again:?}");
    let request = ExportRequest { id: "nosuch".into(), to: file.clone() };
    assert!(pod.call::<AlarmExport>(&request).await.is_err());

    let stranger = TestPod::empty().await;
    let request = CheckRequest { from: file.clone() };
    let proven = stranger.call::<AlarmCheck>(&request).await.unwrap();
    assert!(proven.devices[0].starts_with(&alarms[0].devices[0]), "{proven:?}");
    std::fs::write(&file, b"no evidence").unwrap();
    assert!(stranger.call::<AlarmCheck>(&request).await.is_err());
}
