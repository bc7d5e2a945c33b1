//! A build of the latest release edits contacts and events, alone and concurrently with this build.

use super::{Account, BOOK, CARD, SERIES, documents};
use crate::compat::mixed::VARIABLE;
use crate::spaces::run;
use crate::support::{Node, PATIENCE, World, link, skip, until};
use rhizome_api::DeviceKind;
use serde_json::Value as Json;
use std::path::PathBuf;

/// Replaces a text in a DAV resource, or assigns a field through the API.
#[derive(Clone, Copy, Debug)]
enum Edit {
    Dav(&'static str, &'static str),
    Api(&'static str, &'static str),
}

/// A kind of record, with the edits of each build. No two edits change the same property.
struct Kind {
    collection: &'static str,
    folder: &'static str,
    body: &'static str,
    released: [Edit; 2],
    current: [Edit; 3],
}

const KINDS: [Kind; 2] = [
    Kind {
        collection: "contacts",
        folder: BOOK,
        body: CARD,
        released: [Edit::Dav("+49 111", "+49 222"), Edit::Api("jobTitle", "Pilot")],
        current: [
            Edit::Dav("zoe@example", "club@example"),
            Edit::Dav("cat:Mia", "cat:Tom"),
            Edit::Api("note", "Coffee"),
        ],
    },
    Kind {
        collection: "events",
        folder: "/dav/calendars/default/",
        body: SERIES,
        released: [
            Edit::Dav("RRULE:", "EXDATE:20270118T180000Z\r\nRRULE:"),
            Edit::Api("location", "Hall"),
        ],
        current: [
            Edit::Dav("SUMMARY:Choir", "SUMMARY:Chorus"),
            Edit::Dav("alto", "tenor"),
            Edit::Api("description", "Scores"),
        ],
    },
];

/// The edited values without a field. The release assigns the lines as a whole, which can conflict.
const ONLY_IN_LINES: [&str; 3] = ["cat:Tom", "tenor", "EXDATE:20270118T180000Z"];

struct Case {
    kind: &'static Kind,
    uid: String,
    released: Edit,
    current: Option<Edit>,
}

impl Case {
    fn all(prefix: &str) -> Vec<Self> {
        let mut cases = Vec::new();
        for kind in &KINDS {
            for released in kind.released {
                for current in kind.current.map(Some).into_iter().chain([None]) {
                    let uid = format!("{prefix}-{}-0123456789abcdef", cases.len());
                    cases.push(Self { kind, uid, released, current });
                }
            }
        }
        cases
    }

    fn href(&self) -> String {
        format!("{}{}", self.kind.folder, self.uid)
    }

    fn create(&self, dav: &Account) {
        let body = ["zoe", "choir"].into_iter().fold(self.kind.body.to_owned(), |body, name| {
            body.replace(&format!("{name}-0123456789abcdef"), &self.uid)
        });
        dav.put(&self.href(), &body).is(201);
    }

    /// The path of the contact or of the series.
    fn path(&self, pod: &Node) -> String {
        let is_own =
            |it: &Json| it["fields"]["uid"] == *self.uid && it["fields"]["recurrenceId"].is_null();
        let found = documents(pod, self.kind.collection).into_iter().find(is_own).unwrap();
        found["path"].as_str().unwrap().to_owned()
    }

    fn apply(&self, edit: Edit, pod: &Node, dav: &Account) {
        match edit {
            Edit::Dav(from, to) => {
                let body = dav.get(&self.href()).is(200).has(from).body;
                dav.put(&self.href(), &body.replacen(from, to, 1)).is(204);
            }
            Edit::Api(field, value) => {
                run(pod, &format!("data update {} {field}={value}", self.path(pod)));
            }
        }
    }

    /// Describes each edit that is neither served nor listed as a permitted conflict.
    fn losses(&self, pod: &Node, dav: &Account) -> Vec<String> {
        let served = dav.get(&self.href()).is(200).body;
        let conflicts = run(pod, &format!("conflict list {}", self.path(pod)));
        let lost = conflicts["documents"][0]["lost"].to_string();
        let is_lost = |edit: &Edit| {
            let (Edit::Dav(_, text) | Edit::Api(_, text)) = edit;
            let text = text.lines().next().unwrap();
            let may_conflict = self.current.is_some() && ONLY_IN_LINES.contains(&text);
            !(served.contains(text) || may_conflict && lost.contains(text))
        };
        let edits = [Some(self.released), self.current].into_iter().flatten();
        let context = format!("{} on {}: {served:?} {lost}", self.uid, pod.name);
        edits.filter(is_lost).map(|edit| format!("{edit:?} of {context}")).collect()
    }
}

/// Unlike `agree`, this ignores conflicts: the release also lists those of derived fields.
async fn converge([one, other]: &[Node; 2]) {
    let look = async || match (one.hash().await, other.hash().await) {
        (Ok(one), Ok(other)) if one == other => Ok(one),
        hashes => Err(format!("{hashes:?}")),
    };
    assert!(until("both builds have the same documents", PATIENCE, look).await.indexes_ok);
}

async fn client(pod: &Node) -> Account {
    let account = Account::add(pod, "--contacts --calendars");
    account.receives(BOOK, &[]).await;
    account
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_release_syncs_its_edits_of_contacts_and_events() {
    let Some(release) = std::env::var_os(VARIABLE).map(PathBuf::from) else {
        return skip("run by `cargo verify mixed`");
    };
    let world = World::new();
    let mut pods = [world.node("current").await, world.node("released").await];
    pods[1].program = Some(release);
    for pod in &mut pods {
        pod.start().await;
    }
    pods[0].create("Ana", DeviceKind::Laptop).await;
    link(&pods[0], &pods[1], DeviceKind::Desktop).await;
    for (first, last) in [(0, 1), (1, 0)] {
        let mut cases = Vec::new();
        for creator in &pods {
            let created = Case::all(&format!("{}-last-by-{}", pods[last].name, creator.name));
            let dav = client(creator).await;
            created.iter().for_each(|case| case.create(&dav));
            cases.extend(created);
        }
        converge(&pods).await;

        pods[last].stop().await;
        edit_all(&cases, &pods[first]).await;
        pods[first].stop().await;
        pods[last].start().await;
        edit_all(&cases, &pods[last]).await;
        pods[first].start().await;
        converge(&pods).await;

        for pod in &pods {
            let dav = client(pod).await;
            let losses = Vec::from_iter(cases.iter().flat_map(|case| case.losses(pod, &dav)));
            assert!(losses.is_empty(), "{}", losses.join("\n"));
        }
    }
}

async fn edit_all(cases: &[Case], pod: &Node) {
    let dav = client(pod).await;
    for case in cases {
        let edit = if pod.program.is_some() { Some(case.released) } else { case.current };
        edit.into_iter().for_each(|edit| case.apply(edit, pod, &dav));
    }
}
