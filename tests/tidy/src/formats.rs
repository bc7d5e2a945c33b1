//! Every format is drawn on a page and has its first version stored.

use crate::lexer::{block_end, shipped};
use crate::none;
use crate::tree::{Source, rust, top};

/// Kind, page below `docs/format`, stored bytes.
const FORMATS: &[(&str, &str, &str)] = &[
    ("ack", "order.md", "root/cluster/fixtures/ack-v1.cbor"),
    ("addresses", "conversations.md", "trunk/daemon/node/fixtures/addresses-v1.cbor"),
    ("admission", "conversations.md", "trunk/daemon/node/fixtures/admission-v1.cbor"),
    ("adopted-keys", "control-log.md", "root/replica/fixtures/adopted-keys-v1.cbor"),
    ("backup", "backup.md", "trunk/backups/backup/fixtures/backup-v2.car"),
    ("base", "base.md", "root/replica/fixtures/base-v1.cbor"),
    ("base-part", "base.md", "root/replica/fixtures/base-part-v1.cbor"),
    ("batch", "batch.md", "trunk/documents/doc/fixtures/batch-v1.cbor"),
    ("certificate", "order.md", "root/cluster/fixtures/certificate-v1.cbor"),
    ("channel", "channel.md", "root/channel/fixtures/channel-v2.cbor"),
    ("checkpoint", "checkpoint.md", "trunk/documents/engine/fixtures/checkpoint-v1.cbor"),
    ("control", "control-log.md", "root/identity/fixtures/control-add-device.v1.cbor"),
    ("device-certificate", "certificate.md", "root/identity/fixtures/certificate.v1.cbor"),
    ("discard", "pack.md", "root/replica/fixtures/discard-v1.cbor"),
    ("entry", "order.md", "root/cluster/fixtures/entry-range-v1.cbor"),
    ("event", "event.md", "root/log/fixtures/event-header-v1.cbor"),
    ("evidence", "evidence.md", "root/replica/fixtures/evidence-log-v1.cbor"),
    ("folder-state", "folder-state.md", "trunk/folders/folder/fixtures/folder-state-v1.bin"),
    ("folder-state", "folder-state.md", "trunk/folders/folder/fixtures/folder-state-v2.bin"),
    ("genesis", "genesis.md", "root/identity/fixtures/genesis.v1.cbor"),
    ("holdings", "backup.md", "trunk/backups/backup/fixtures/backup-holdings-v1.car"),
    ("host", "conversations.md", "trunk/daemon/node/fixtures/host-v1.cbor"),
    ("hosts", "car.md", "trunk/daemon/node/fixtures/hosts-v1.cbor"),
    ("joining", "conversations.md", "trunk/daemon/node/fixtures/joining-v1.cbor"),
    ("keys", "keys.md", "root/identity/fixtures/keys-v1.cbor"),
    ("lens", "schema.md", "trunk/documents/lens/fixtures/lens-v1.cbor"),
    ("lens", "schema.md", "trunk/documents/lens/fixtures/lens-v2.cbor"),
    ("link", "linking.md", "root/identity/fixtures/link-02-hello.v1.cbor"),
    ("link-admitter", "linking.md", "root/identity/fixtures/link-00-admitter.v1.cbor"),
    ("link-newcomer", "linking.md", "root/identity/fixtures/link-01-newcomer.v1.cbor"),
    ("link-relay", "linking.md", "trunk/documents/signup/fixtures/link-relay-v1.cbor"),
    ("account-call", "account.md", "trunk/documents/signup/fixtures/account-call-v1.cbor"),
    ("log-tail", "base.md", "root/replica/fixtures/log-tail-v1.cbor"),
    ("manifest", "manifest.md", "root/replica/fixtures/manifest-snapshot-v1.cbor"),
    ("manifest-node", "manifest.md", "root/replica/fixtures/manifest-node-v1.cbor"),
    ("mend", "mend.md", "root/replica/fixtures/mend-v1.cbor"),
    (
        "checkpoint-sync",
        "checkpoint-sync.md",
        "root/replica/fixtures/checkpoint-sync-request-offer-v1.cbor",
    ),
    ("message", "session.md", "root/replica/fixtures/message-hello-v1.cbor"),
    ("name", "car.md", "trunk/daemon/node/fixtures/name-v1.cbor"),
    ("packed", "pack.md", "root/replica/fixtures/packed-v1.cbor"),
    ("past-groups", "base.md", "root/replica/fixtures/past-groups-v1.cbor"),
    ("payload", "event.md", "root/log/fixtures/payload-v1.cbor"),
    ("pin", "pins.md", "trunk/backups/pinning/fixtures/pin-v1.cbor"),
    ("presence", "sharing.md", "trunk/documents/space/fixtures/presence-v1.cbor"),
    ("site-call", "site.md", "trunk/sites/site/fixtures/site-call-v1.cbor"),
    ("site-manifest", "site.md", "trunk/sites/site/fixtures/site-manifest-v1.cbor"),
    ("social-call", "social-pod.md", "trunk/fediverse/posting/fixtures/social-call-v2.cbor"),
    ("space-call", "sharing.md", "trunk/documents/space/fixtures/space-call-v1.cbor"),
    ("inbox", "sharing.md", "trunk/documents/space/fixtures/inbox-v1.cbor"),
    ("space-letter", "sharing.md", "trunk/documents/space/fixtures/space-letter-v1.cbor"),
    ("space-link", "sharing.md", "trunk/documents/space/fixtures/space-link-v1.txt"),
    ("prolly", "prolly.md", "root/block/fixtures/prolly-root-v1.cbor"),
    ("proposal", "proposal.md", "trunk/documents/space/fixtures/proposal-v1.cbor"),
    ("proposal-inbox", "proposal.md", "trunk/documents/space/fixtures/proposal-inbox-v1.cbor"),
    ("punch", "tunnel.md", "trunk/daemon/node/fixtures/punch-v1.cbor"),
    ("raft-base", "raft.md", "root/raft/fixtures/raft-base.1.cbor"),
    ("raft-commit", "raft.md", "root/raft/fixtures/raft-commit.1.cbor"),
    ("raft-entry", "raft.md", "root/raft/fixtures/raft-entry.1.cbor"),
    ("raft-purge", "raft.md", "root/raft/fixtures/raft-purge.1.cbor"),
    ("raft-reply", "raft.md", "root/raft/fixtures/raft-reply.voted.1.cbor"),
    ("raft-request", "raft.md", "root/raft/fixtures/raft-request.append.1.cbor"),
    ("raft-truncate", "raft.md", "root/raft/fixtures/raft-truncate.1.cbor"),
    ("raft-vote", "raft.md", "root/raft/fixtures/raft-vote.1.cbor"),
    ("part", "conversations.md", "trunk/daemon/node/fixtures/part-v1.cbor"),
    ("recover", "conversations.md", "trunk/daemon/node/fixtures/recover-v1.cbor"),
    ("release", "release.md", "root/replica/fixtures/release-v1.cbor"),
    ("run", "run.md", "root/log/fixtures/run-signature-v1.cbor"),
    ("seal", "seal.md", "root/replica/fixtures/seal-v1.cbor"),
    ("seal-call", "seal.md", "root/replica/fixtures/seal-call-v3.cbor"),
    ("schema", "schema.md", "trunk/documents/schema/fixtures/schema-v1.cbor"),
    ("space-request", "space.md", "root/replica/fixtures/space-request-v1.cbor"),
    ("vault-ledger", "vault.md", "trunk/folders/syncing/fixtures/vault-ledger-v1.bin"),
    ("tree", "tree.md", "root/block/fixtures/tree-node-v1.cbor"),
];

/// Formats that are no block of ours, hence without a kind.
const OTHERS: &[(&str, &str)] = &[
    ("social.md", "trunk/fediverse/social/fixtures/social-directory-v1.json"),
    ("social.md", "trunk/fediverse/social/fixtures/social-log-v1.json"),
    ("social.md", "trunk/fediverse/social/fixtures/social-log-v2.json"),
    ("social.md", "trunk/fediverse/social/fixtures/social-failing-v1.json"),
    ("social-pod.md", "trunk/fediverse/posting/fixtures/social-items-v1.json"),
    ("social-pod.md", "trunk/fediverse/posting/fixtures/social-items-v2.json"),
    ("gateway.md", "trunk/sites/gateway/fixtures/gateway-v1.json"),
    ("write-rules.md", "trunk/documents/doc/fixtures/write-rules-v1.cbor"),
    ("ipfs.md", "root/ipfs/fixtures/kubo.ipns-record"),
    ("mirror.md", "trunk/sites/mirror/fixtures/mirror-state-v1.json"),
    ("apps.md", "trunk/daemon/service/fixtures/apps-v1.json"),
    ("backup.md", "trunk/backups/backup/fixtures/backups-v1.json"),
    ("dav.md", "trunk/interop/dav/fixtures/dav-v1.json"),
    ("dav.md", "trunk/interop/dav/fixtures/dav-properties-v1.json"),
    ("car.md", "root/block/fixtures/car-v1.car"),
    ("stream.md", "trunk/documents/reduce/fixtures/faults.wasm"),
    ("conversations.md", "trunk/daemon/host/fixtures/invitations-v1.json"),
    ("host-records.md", "trunk/daemon/host/fixtures/domains-v1.json"),
    ("host-records.md", "trunk/daemon/host/fixtures/certificate-v1.json"),
    ("host-records.md", "trunk/daemon/host/fixtures/certificate-v2.json"),
    ("host-records.md", "trunk/daemon/host/fixtures/certificate-allowance-v1.json"),
    ("host-records.md", "trunk/daemon/host/fixtures/site-traffic-v1.json"),
    ("account.md", "trunk/daemon/host/fixtures/signups-v1.json"),
    ("account.md", "trunk/daemon/host/fixtures/account-v1.json"),
    ("account.md", "trunk/daemon/host/fixtures/passkeys-v1.json"),
    ("batch.md", "trunk/documents/doc/fixtures/batch-fold-v2.bin"),
    ("derived.md", "trunk/documents/files/fixtures/derived-v1.cbor"),
    ("derived.md", "trunk/documents/files/fixtures/derived-summary-v1.cbor"),
    ("document.md", "trunk/documents/doc/fixtures/document-v2.bin"),
    ("envelope.md", "root/seal/fixtures/envelope-v1.bin"),
    ("event.md", "root/log/fixtures/event-body-v1.bin"),
    ("files.md", "trunk/documents/files/fixtures/expired-v1.cbor"),
    ("files.md", "trunk/documents/files/fixtures/folder-v1.cbor"),
    ("files.md", "trunk/documents/files/fixtures/version-v1.cbor"),
    ("folder-list.md", "trunk/daemon/node/fixtures/file-cache-v1.json"),
    ("folder-list.md", "trunk/folders/syncing/fixtures/folders-v1.json"),
    ("folder-list.md", "trunk/folders/syncing/fixtures/folders-v2.json"),
    ("folder-directory.md", "trunk/folders/directory/fixtures/id-v1.txt"),
    ("folder-directory.md", "trunk/folders/directory/fixtures/paths-v1.bin"),
    ("folder-directory.md", "trunk/folders/directory/fixtures/displaced-v1.txt"),
    ("folder-directory.md", "trunk/folders/directory/fixtures/displaced-v2.txt"),
    ("frame.md", "root/net/fixtures/frames-v1.bin"),
    ("photos.md", "trunk/interop/takeout/fixtures/photos-v1.jsonl"),
    ("host-backup.md", "trunk/hosting/admin/fixtures/host-backup-v1.json"),
    ("host-backup.md", "trunk/hosting/admin/fixtures/host-backup-v2.json"),
    ("host-backup.md", "trunk/hosting/admin/fixtures/catalog-v1.json"),
    ("host-backup.md", "trunk/daemon/host/fixtures/audit-v1.json"),
    ("import.md", "trunk/documents/import/fixtures/v1.json"),
    ("index-root.md", "root/store/fixtures/values-6.bin"),
    ("index-root.md", "root/store/fixtures/values-7.bin"),
    ("index.md", "trunk/documents/doc/fixtures/counters-v1.bin"),
    ("index.md", "trunk/documents/doc/fixtures/deferred-v1.bin"),
    ("index.md", "trunk/documents/doc/fixtures/index-v4.bin"),
    ("key-wrap.md", "root/seal/fixtures/key-wrap-v1.bin"),
    ("lan-hint.md", "root/seal/fixtures/lan-hint-v2.bin"),
    ("links.md", "trunk/sites/links/fixtures/integrity-v1.json"),
    ("links.md", "trunk/sites/links/fixtures/link-v1.json"),
    ("links.md", "trunk/sites/links/fixtures/records-v1.json"),
    ("links.md", "trunk/sites/links/fixtures/record-v2.json"),
    ("links.md", "trunk/sites/links/fixtures/requests-v2.json"),
    ("local-api.md", "trunk/documents/api/fixtures/v1.json"),
    ("order.md", "root/cluster/fixtures/chain-v1.bin"),
    ("pins.md", "trunk/backups/pinning/fixtures/pins-v2.json"),
    ("pins.md", "trunk/backups/pinning/fixtures/pin-v2.cbor"),
    ("pins.md", "root/pin/fixtures/pack-v1.car"),
    ("quarantine.md", "trunk/daemon/node/fixtures/quarantine-back-v1.cbor"),
    ("quarantine.md", "trunk/daemon/node/fixtures/quarantine-hidden-v1.cbor"),
    ("recovery-kit.md", "root/identity/fixtures/recovery-kit.v1.txt"),
    ("release.md", "root/replica/fixtures/release-v2.cbor"),
    ("release.md", "root/replica/fixtures/release-v3.cbor"),
    ("release.md", "trunk/daemon/node/fixtures/expiry-v1.json"),
    ("release.md", "trunk/daemon/node/fixtures/history-v1.json"),
    ("run.md", "root/log/fixtures/run-v1.cbor"),
    ("search.md", "trunk/documents/doc/fixtures/search-v1.txt"),
    ("sealed-block.md", "root/seal/fixtures/sealed-block-v1.bin"),
    ("shares.md", "trunk/folders/syncing/fixtures/shares-v1.json"),
    ("shares.md", "trunk/folders/syncing/fixtures/shares-v2.json"),
    ("pack.md", "root/store/fixtures/pack-1.car"),
    ("store-folder.md", "root/store/fixtures/FORMAT-3"),
    ("segment.md", "root/store/fixtures/segment-1.car"),
    ("store-folder.md", "root/store/fixtures/FORMAT-1"),
];

/// Kinds that a source declares, tests left out.
fn kinds(source: &Source) -> Vec<String> {
    let code = shipped(&source.text);
    let mut kinds = Vec::new();
    for (at, _) in code.match_indices("kind!") {
        let Some(open) = code[at..].find(['{', '(']).map(|open| at + open) else { continue };
        let end = match code[open..].strip_prefix('(') {
            Some(rest) => rest.find(')').map_or(code.len(), |end| open + 1 + end),
            None => block_end(&code, open),
        };
        // Code and source have the same columns, but text is blank in the code.
        let lines = |at: usize| code[..at].matches('\n').count();
        let (first, last) = (lines(open), lines(end));
        let body = source.text.lines().skip(first).take(last - first + 1);
        let named = body.filter(|line| !line.trim_start().starts_with("//"));
        let text: String = named.collect();
        kinds.extend(
            text.split_once("= \"")
                .and_then(|(_, rest)| rest.split_once('"'))
                .map(|(kind, _)| kind.to_owned()),
        );
    }
    kinds
}

/// What is missing of one format.
fn missing(page: &str, fixture: &str) -> Vec<String> {
    let page = format!("docs/format/{page}");
    let exists = |path: &&String| !top().join(path).is_file();
    [page, fixture.to_owned()].iter().filter(exists).map(|path| format!("no {path}")).collect()
}

#[test]
fn every_kind_is_drawn_and_has_its_first_version_stored() {
    let mut said = Vec::new();
    for source in rust().iter().filter(|source| !source.is_test()) {
        for kind in kinds(source) {
            if !FORMATS.iter().any(|(known, ..)| *known == kind) {
                said.push(format!("{}: kind {kind} is not in the table", source.path));
            }
        }
    }
    let declared: Vec<String> =
        rust().iter().filter(|source| !source.is_test()).flat_map(kinds).collect();
    for (kind, page, fixture) in FORMATS {
        if !declared.iter().any(|one| one == kind) {
            said.push(format!("kind {kind} stands in the table and in no source"));
        }
        said.extend(missing(page, fixture));
    }
    OTHERS.iter().for_each(|(page, fixture)| said.extend(missing(page, fixture)));
    none(said);
}

#[test]
fn every_stored_version_is_named_by_a_page() {
    let pages: String = crate::tree::pages().into_iter().map(|page| page.text).collect();
    let mut said = Vec::new();
    for (_, fixture) in FORMATS
        .iter()
        .map(|(_, page, fixture)| (page, fixture))
        .chain(OTHERS.iter().map(|(page, fixture)| (page, fixture)))
    {
        let (folder, _) = fixture.rsplit_once('/').unwrap();
        let name = fixture.rsplit('/').next().unwrap();
        if !pages.contains(name) && !pages.contains(folder) && !pages.contains(stem(name)) {
            said.push(format!("no page names {fixture}"));
        }
    }
    none(said);
}

/// `control-add-device.v1.cbor` → `control-`, as pages say `control-<body>.v1.cbor`.
fn stem(name: &str) -> &str {
    name.find('-').map_or(name, |at| &name[..=at])
}

#[test]
fn a_kind_is_found_however_it_is_written() {
    let text = "kind! {\n    /// Of a b.\n    pub Name = \"one\"\n}\nrhizome_block::kind!(\n    \
        pub(crate) Other = \"two\"\n);\n#[cfg(test)]\nmod t { kind! { T = \"three\" } }";
    assert_eq!(kinds(&Source::sample("a.rs", text)), ["one", "two"]);
}
