//! A check-up: what is wrong, and what to do about it.

use crate::methods::log;
use crate::methods::status::{counted, holdings, warnings};
use rhizome_api::log::VerifyAnswer;
use rhizome_api::status::{DoctorAnswer, DoctorRequest, Finding, FindingLevel};
use rhizome_api::{ApiError, Problem};
use rhizome_home::IdentityHome;
use rhizome_home::{disk_space, platform};
use rhizome_node::Caller;
use rhizome_node::Node;
use rhizome_node::api_error;
use rhizome_node::identity::Identity;
use rhizome_node::identity::facts::Facts;
use rhizome_node::identity::rebuild::rebuild_current;
use rhizome_store::STORE_VERSION;
use std::time::Instant;
use tokio::task::block_in_place;

/// Held while `doctor` runs.
#[derive(Default)]
pub struct DoctorLock(tokio::sync::Mutex<()>);

/// Checks everything; makes the index anew first if asked.
pub async fn doctor(caller: &Caller, request: DoctorRequest) -> Result<DoctorAnswer, ApiError> {
    let node = caller.node();
    let since = Instant::now();
    // Making an index anew closes the identity beneath whoever else looks at it.
    let _alone = node.state::<DoctorLock>().0.lock().await;
    if request.rebuild {
        rebuild_current(caller).await?;
    }
    let identity = match caller.identity().map_err(ApiError::from) {
        Ok(identity) => Some(identity),
        Err(error) if error.id == Problem::NO_IDENTITY.id && node.options().host => None,
        Err(error) => return Err(error),
    };
    let mut findings = vec![
        ok("format", format!("the folder uses the current format, version {STORE_VERSION}")),
        segments(log::verify(caller).await),
    ];
    findings.extend(unserved(node));
    if let Some(identity) = &identity {
        let facts = Facts::of(identity).await?;
        findings.push(indexes(identity, &facts)?);
        findings.extend(writing(identity));
        findings.extend(warnings::recovery(node, identity, &facts).await);
        let (holdings, found) = holdings::Report::of(node, identity, &facts).await.into_parts();
        findings.extend(found);
        if request.rebuild && holdings.iter().any(|it| it.kind == rhizome_api::holding::SPACE) {
            findings.push(ok("rebuild", "covers private data, not the indexes of spaces"));
        }
        findings.extend(super::status::clocks::warnings(identity, &facts).await);
    }
    findings.extend(permissions(node, identity.as_ref().map(|identity| &identity.home)));
    findings.push(disk(node));
    let took_ms = u64::try_from(since.elapsed().as_millis()).unwrap_or(u64::MAX);
    Ok(DoctorAnswer { findings, rebuilt: request.rebuild, took_ms })
}

fn ok(what: &str, detail: impl Into<String>) -> Finding {
    let (what, detail) = (what.to_owned(), detail.into());
    Finding { level: FindingLevel::Ok, what, detail, action: None }
}

fn bad(level: FindingLevel, what: &str, detail: impl Into<String>, action: &str) -> Finding {
    let (what, detail) = (what.to_owned(), detail.into());
    Finding { level, what, detail, action: Some(action.to_owned()) }
}

fn segments(checked: Result<VerifyAnswer, ApiError>) -> Finding {
    const WHAT: &str = "segments";
    const ACTION: &str = "rhizome log verify, which fetches intact copies from your other devices";
    match checked {
        Err(ApiError { message, hint, .. }) => {
            bad(FindingLevel::Problem, WHAT, message, hint.as_deref().unwrap_or("check the disk"))
        }
        Ok(answer) => match answer.damage.iter().filter(|one| !one.repaired).count() {
            0 => {
                let (blocks, files) = (answer.blocks, counted(answer.segments, "file"));
                ok(WHAT, format!("{blocks} blocks in {files} are intact"))
            }
            count => bad(FindingLevel::Problem, WHAT, format!("corrupt ranges: {count}"), ACTION),
        },
    }
}

/// No device brings back what keeps a tenant from being served.
fn unserved(node: &Node) -> Option<Finding> {
    let count = node.unserved().len() as u64;
    let detail = format!("{} cannot be served", counted(count, "tenant"));
    let finding = || bad(FindingLevel::Problem, "tenants", detail, "rhizome admin tenant list");
    (count > 0 && node.options().host).then(finding)
}

fn indexes(identity: &Identity, facts: &Facts) -> Result<Finding, ApiError> {
    const WHAT: &str = "index";
    let (mut right, mut wrong) = (0, 0);
    for app in facts.apps() {
        let documents = identity.handle.documents(&app);
        let check = block_in_place(|| documents.check_indexes(identity.handle.index()));
        let check = check.map_err(|error| api_error::documents(&error))?;
        right += check.right;
        wrong += check.missing + check.surplus;
    }
    Ok(match wrong {
        0 if right == 0 => ok(WHAT, "no query has needed one yet".to_owned()),
        0 => ok(WHAT, format!("{right} entries match the documents")),
        _ => bad(
            FindingLevel::Problem,
            WHAT,
            format!("{wrong} entries do not match the documents"),
            "rhizome doctor --rebuild",
        ),
    })
}

/// Files with keys are for their owner alone.
fn permissions(node: &Node, home: Option<&IdentityHome>) -> Vec<Finding> {
    const WHAT: &str = "key files";
    let mut files = vec![node.dir().join("transport.key")];
    files
        .extend(home.into_iter().flat_map(|home| [home.dir().join("keys"), home.dir().to_owned()]));
    let mut findings = Vec::new();
    for file in &files {
        let shown = file.display();
        match platform::is_open_to_others(file) {
            Ok(true) => findings.push(bad(
                FindingLevel::Problem,
                WHAT,
                format!("other users can read {shown}"),
                &restricting_command(file),
            )),
            Ok(_) => {}
            Err(error) => findings.push(bad(
                FindingLevel::Problem,
                WHAT,
                format!("{shown}: {error}"),
                "if it is permanently lost: rhizome --dir NEW recovery restore",
            )),
        }
    }
    if findings.is_empty() {
        findings.push(ok(WHAT, "readable only by their owner"));
    }
    findings
}

/// The command that closes a file to other users.
fn restricting_command(file: &std::path::Path) -> String {
    let shown = file.display();
    if !cfg!(windows) {
        return format!("chmod go-rwx \"{shown}\"");
    }
    let user = std::env::var("USERNAME").unwrap_or_default();
    let inheritance = if file.is_dir() { "(OI)(CI)" } else { "" };
    format!("icacls \"{shown}\" /inheritance:r /grant:r \"{user}:{inheritance}F\"")
}

/// A store that has failed looks whole, and takes nothing until it is opened again.
fn writing(identity: &Identity) -> Option<Finding> {
    let why = identity.handle.store().failed()?;
    Some(bad(FindingLevel::Problem, "writing", why.to_string(), "rhizome stop"))
}

fn disk(node: &Node) -> Finding {
    const WHAT: &str = "disk";
    match fs4::available_space(node.dir()) {
        Ok(free) if free < disk_space::FREE_BYTES_LOW => bad(
            FindingLevel::Warning,
            WHAT,
            format!("{} MiB free", free >> 20),
            "free up disk space",
        ),
        Ok(free) => ok(WHAT, format!("{} MiB free", free >> 20)),
        Err(error) => bad(FindingLevel::Warning, WHAT, error.to_string(), "check the disk"),
    }
}
