use rhizome_sdk::Files as _;
use rhizome_sdk::FileEntry as _;
use rhizome_sdk::FolderInfo as _;
use rhizome_sdk::FileKind as _;
use rhizome_sdk::Allow as _;
use rhizome_sdk::Rule as _;
use rhizome_sdk::Rules as _;

// rhizome_pod::Pod
const _: () = { fn f(a0: &rhizome_pod::Pod) { let _: std::vec::Vec<&'static str> = <rhizome_pod::Pod>::holding_kinds(a0); } };

// rhizome_pod::HostLimits
const _: () = { fn f() { let x = any::<rhizome_pod::HostLimits>();
    let _: u64 = x.tenant_bandwidth;
    let _: u64 = x.tenant_rate;
    let _: u64 = x.tenant_burst_s;
    let _: u64 = x.tenant_memory;
    let _: u64 = x.host_bandwidth;
    let _: std::option::Option<u64> = x.host_memory;
    let _: u64 = x.host_requests;
    let _: u64 = x.tenant_certificates;
    let _: u64 = x.site_certificates; } };

// rhizome_pod::Handle
const _: () = { fn f(a0: &rhizome_pod::Handle, a1: &str, a2: &rhizome_schema::DocPath) { let _: std::result::Result<std::option::Option<rhizome_doc::Record>, rhizome_api::ApiError> = <rhizome_pod::Handle>::current_record(a0, a1, a2); } };

// rhizome_pod::Identity
const _: () = { fn f(a0: &rhizome_pod::Identity) { let _: &_ = <rhizome_pod::Identity>::file_cache(a0); } };

// rhizome_pod::PodSettings
const _: () = { fn f() { let x = any::<rhizome_pod::PodSettings>();
    let _: std::option::Option<std::path::PathBuf> = x.tls_cert;
    let _: std::option::Option<std::path::PathBuf> = x.tls_key;
    let _: std::option::Option<std::net::SocketAddr> = x.http;
    let _: std::option::Option<std::string::String> = x.acme_directory;
    let _: std::option::Option<std::string::String> = x.acme_email;
    let _: std::option::Option<std::path::PathBuf> = x.acme_root;
    let _: std::option::Option<u32> = x.tick_interval_s;
    let _: std::option::Option<std::path::PathBuf> = x.tick_token_file;
    let _: std::vec::Vec<std::string::String> = x.trusted_proxies;
    let _: std::vec::Vec<std::string::String> = x.social_networks;
    let _: std::option::Option<std::string::String> = x.admin_domain;
    let _: std::option::Option<std::path::PathBuf> = x.storage_file;
    let _: std::option::Option<std::string::String> = x.node_address;
    let _: rhizome_pod::HostLimits = x.limits;
    let _: std::option::Option<std::path::PathBuf> = x.app_dir;
    let _: std::option::Option<std::string::String> = x.console_url; } };

// rhizome_sdk::Files
const _: () = { async fn f(a0: &rhizome_sdk::Files) { let _: std::result::Result<std::vec::Vec<rhizome_sdk::FolderInfo>, rhizome_sdk::Error> = send(<rhizome_sdk::Files>::folders(a0)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Files, a1: &str) { let _: std::result::Result<rhizome_sdk::FolderInfo, rhizome_sdk::Error> = send(<rhizome_sdk::Files>::create(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Files, a1: &str, a2: &str) { let _: std::result::Result<std::vec::Vec<rhizome_sdk::FileEntry>, rhizome_sdk::Error> = send(<rhizome_sdk::Files>::list(a0, a1, a2)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Files, a1: &str, a2: &str) { let _: std::result::Result<rhizome_sdk::FileEntry, rhizome_sdk::Error> = send(<rhizome_sdk::Files>::stat(a0, a1, a2)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Files, a1: &str, a2: &rhizome_sdk::FileEntry) { let _: std::result::Result<std::vec::Vec<u8>, rhizome_sdk::Error> = send(<rhizome_sdk::Files>::read(a0, a1, a2)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Files, a1: &str, a2: &str, a3: &[u8], a4: std::option::Option<&rhizome_sdk::FileEntry>) { let _: std::result::Result<rhizome_sdk::FileEntry, rhizome_sdk::Error> = send(<rhizome_sdk::Files>::write(a0, a1, a2, a3, a4)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Files, a1: &str, a2: &str, a3: &str) { let _: std::result::Result<(), rhizome_sdk::Error> = send(<rhizome_sdk::Files>::rename(a0, a1, a2, a3)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Files, a1: &str, a2: &str) { let _: std::result::Result<(), rhizome_sdk::Error> = send(<rhizome_sdk::Files>::delete(a0, a1, a2)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Files, a1: &str, a2: &str) { let _: std::result::Result<std::vec::Vec<rhizome_sdk::FileEntry>, rhizome_sdk::Error> = send(<rhizome_sdk::Files>::history(a0, a1, a2)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Files, a1: &str, a2: &rhizome_sdk::FileEntry) { let _: std::result::Result<(), rhizome_sdk::Error> = send(<rhizome_sdk::Files>::restore(a0, a1, a2)).await; } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone>(_: X) {} is(any::<rhizome_sdk::Files>()); } };

// rhizome_sdk::Rhizome
const _: () = { fn f(a0: &rhizome_sdk::Rhizome) { let _: rhizome_sdk::Files = <rhizome_sdk::Rhizome>::files(a0); } };

// rhizome_sdk::FileEntry
const _: () = { fn f() { let x = any::<rhizome_sdk::FileEntry>();
    let _: std::string::String = x.path;
    let _: rhizome_sdk::FileKind = x.kind;
    let _: std::string::String = x.version;
    let _: std::vec::Vec<std::string::String> = x.parents;
    let _: u64 = x.bytes;
    let _: std::string::String = x.sha256;
    let _: i64 = x.mtime_ms;
    let _: bool = x.executable;
    let _: std::string::String = x.device;
    let _: u64 = x.from_ms;
    let _: std::option::Option<u64> = x.until_ms;
    let rhizome_sdk::FileEntry { path: _, kind: _, version: _, parents: _, bytes: _, sha256: _, mtime_ms: _, executable: _, device: _, from_ms: _, until_ms: _ } = x; } };
const _: () = { fn f<'de>(_: rhizome_sdk::FileEntry) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::FileEntry>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::FileEntry>()); } };

// rhizome_sdk::FolderInfo
const _: () = { fn f() { let x = any::<rhizome_sdk::FolderInfo>();
    let _: std::string::String = x.id;
    let _: std::string::String = x.name;
    let _: bool = x.notes;
    let _: u32 = x.keep_days;
    let rhizome_sdk::FolderInfo { id: _, name: _, notes: _, keep_days: _ } = x; } };
const _: () = { fn f<'de>(_: rhizome_sdk::FolderInfo) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::FolderInfo>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::FolderInfo>()); } };

// rhizome_sdk::FileKind
const _: () = { fn f() { match &any::<rhizome_sdk::FileKind>() {
    rhizome_sdk::FileKind::File => { }
    rhizome_sdk::FileKind::Directory => { }
    rhizome_sdk::FileKind::Symlink => { } } } };
const _: () = { fn f<'de>(_: rhizome_sdk::FileKind) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::FileKind>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::FileKind>()); } };

// rhizome_sdk::Allow
const _: () = { fn f() { match &any::<rhizome_sdk::Allow>() {
    rhizome_sdk::Allow::Author => { }
    rhizome_sdk::Allow::Owners => { }
    rhizome_sdk::Allow::Writers => { }
    _ => {} } } };
const _: () = { fn f<'de>(_: rhizome_sdk::Allow) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::Allow>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::cmp::Eq + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::Allow>()); } };

// rhizome_sdk::Rule
const _: () = { fn f() { let x = any::<rhizome_sdk::Rule>();
    let _: std::option::Option<std::string::String> = x.author;
    let _: std::vec::Vec<rhizome_sdk::Allow> = x.create;
    let _: std::vec::Vec<rhizome_sdk::Allow> = x.update;
    let _: std::vec::Vec<rhizome_sdk::Allow> = x.delete; } };
const _: () = { fn f(a0: rhizome_sdk::Rule, a1: &str) { let _: rhizome_sdk::Rule = <rhizome_sdk::Rule>::author(a0, a1); } };
const _: () = { fn f(a0: rhizome_sdk::Rule, a1: &[rhizome_sdk::Allow]) { let _: rhizome_sdk::Rule = <rhizome_sdk::Rule>::create(a0, a1); } };
const _: () = { fn f(a0: rhizome_sdk::Rule, a1: &[rhizome_sdk::Allow]) { let _: rhizome_sdk::Rule = <rhizome_sdk::Rule>::update(a0, a1); } };
const _: () = { fn f(a0: rhizome_sdk::Rule, a1: &[rhizome_sdk::Allow]) { let _: rhizome_sdk::Rule = <rhizome_sdk::Rule>::delete(a0, a1); } };
const _: () = { fn f<'de>(_: rhizome_sdk::Rule) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::Rule>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::Rule>()); } };

// rhizome_sdk::Space
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &rhizome_sdk::App) { let _: std::result::Result<rhizome_sdk::Rules, rhizome_sdk::Error> = send(<rhizome_sdk::Space>::rules(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &rhizome_sdk::App, a2: &rhizome_sdk::Rules) { let _: std::result::Result<(), rhizome_sdk::Error> = send(<rhizome_sdk::Space>::set_rules(a0, a1, a2)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &rhizome_sdk::App, a2: &rhizome_sdk::Rules) { let _: std::result::Result<(), rhizome_sdk::Error> = send(<rhizome_sdk::Space>::force_rules(a0, a1, a2)).await; } };
const _: () = { fn f(a0: &rhizome_sdk::Space) { let _: rhizome_sdk::Files = <rhizome_sdk::Space>::files(a0); } };
macro_rules! meta_hearsay { () => { ({ fn part<T0, T1>(_: std::collections::BTreeMap<T0, T1>) -> T1 { any() } part })(of(&any::<rhizome_pod::IdentityMeta>().heard_of)) } }
macro_rules! meta_told { () => { ({ fn part<T0, T1>(_: std::collections::BTreeMap<T0, T1>) -> T1 { any() } part })(of(&any::<rhizome_pod::IdentityMeta>().quotas)) } }
macro_rules! meta_tenancy { () => { ({ fn part<T0>(_: std::option::Option<T0>) -> T0 { any() } part })(of(&any::<rhizome_pod::IdentityMeta>().tenancy)) } }

// rhizome_replica::CommandError
const _: () = { fn f() { match &any::<rhizome_replica::CommandError>() {
    rhizome_replica::CommandError::NoKeys => { }
    rhizome_replica::CommandError::ReadOnly => { }
    rhizome_replica::CommandError::NewerKeys => { }
    rhizome_replica::CommandError::Removed => { }
    rhizome_replica::CommandError::NotAdmitted => { }
    rhizome_replica::CommandError::Outdated => { }
    rhizome_replica::CommandError::Gaps => { }
    rhizome_replica::CommandError::Overrules => { }
    rhizome_replica::CommandError::RollbackPending => { }
    rhizome_replica::CommandError::NoAdmin => { }
    rhizome_replica::CommandError::OtherKit => { }
    rhizome_replica::CommandError::NotQuarantined => { }
    rhizome_replica::CommandError::OldFold => { }
    rhizome_replica::CommandError::OutdatedVoter => { }
    rhizome_replica::CommandError::Event { source: x0, .. } => { let _: &std::sync::Arc<rhizome_log::EventError> = x0; }
    rhizome_replica::CommandError::Control { source: x0, .. } => { let _: &std::sync::Arc<rhizome_identity::ControlError> = x0; }
    rhizome_replica::CommandError::Certificate { what: x0, .. } => { let _: &std::string::String = x0; }
    rhizome_replica::CommandError::Unreadable { what: x0, .. } => { let _: &std::string::String = x0; }
    rhizome_replica::CommandError::NotEmpty => { }
    rhizome_replica::CommandError::BlocksDropped => { }
    rhizome_replica::CommandError::TooManyBlocks { blocks: x0, .. } => { let _: &usize = x0; }
    _ => {} } } };

// rhizome_schema::DocPath
const _: () = { fn f(a0: &str) { let _: std::result::Result<rhizome_schema::DocPath, rhizome_schema::PathError> = <rhizome_schema::DocPath>::parse_stored(a0); } };
const _: () = { fn f() { let _: rhizome_schema::DocPath = <rhizome_schema::DocPath>::write_rules(); } };
const _: () = { fn f(a0: &rhizome_schema::DocPath) { let _: bool = <rhizome_schema::DocPath>::is_write_rules(a0); } };
macro_rules! edit_lock_editturn { () => { ({ fn part<T0, T1>(_: std::result::Result<T0, T1>) -> T0 { any() } part })(<rhizome_pod::Handle>::edit_shared(any()).await) } }

// rhizome_doc::Documents
const _: () = { fn f(a0: &rhizome_doc::Documents, a1: &(dyn rhizome_log::Index), a2: &mut (dyn std::ops::FnMut(&str, u64) -> ())) { let _: std::result::Result<(), rhizome_doc::DocumentError> = <rhizome_doc::Documents>::each_collection(a0, a1, a2); } };
const _: () = { fn f(a0: &rhizome_doc::Documents, a1: &(dyn rhizome_log::Index), a2: &(dyn std::ops::Fn(&str) -> bool)) { let _: std::result::Result<u64, rhizome_doc::DocumentError> = <rhizome_doc::Documents>::count_documents(a0, a1, a2); } };
const _: () = { fn f(a0: &rhizome_doc::Documents, a1: &(dyn rhizome_log::Index)) { let _: std::result::Result<u64, rhizome_doc::DocumentError> = <rhizome_doc::Documents>::count_records(a0, a1); } };
const _: () = { fn f(a0: &rhizome_doc::Documents, a1: &(dyn rhizome_log::Index), a2: std::option::Option<&rhizome_schema::CollectionPath>, a3: usize) { let _: std::result::Result<std::vec::Vec<rhizome_schema::DocPath>, rhizome_doc::DocumentError> = <rhizome_doc::Documents>::conflicted(a0, a1, a2, a3); } };
const _: () = { fn f(a0: &rhizome_doc::Documents, a1: &mut rhizome_log::Overlay<'_>, a2: &[rhizome_log::Delivery], a3: std::option::Option<rhizome_doc::Deferral>) { let _: std::result::Result<rhizome_doc::Delivered, rhizome_doc::DocumentError> = <rhizome_doc::Documents>::deliver_deferring(a0, a1, a2, a3); } };
const _: () = { fn f(a0: &rhizome_doc::Documents, a1: &(dyn rhizome_log::Index), a2: &[u8], a3: &mut rhizome_doc::VisitCommitted<'_>) { let _: std::result::Result<(), rhizome_doc::DocumentError> = <rhizome_doc::Documents>::export_committed_from(a0, a1, a2, a3); } };
const _: () = { fn f(a0: &rhizome_doc::Documents, a1: &(dyn rhizome_log::Index)) { let _: std::result::Result<rhizome_doc::WriteRules, rhizome_doc::DocumentError> = <rhizome_doc::Documents>::write_rules(a0, a1); } };

// rhizome_doc::Record
const _: () = { fn f(a0: &rhizome_doc::Record) { let _: bool = <rhizome_doc::Record>::is_deferred(a0); } };
const _: () = { fn f(a0: &rhizome_doc::Record, a1: &rhizome_schema::DocPath, a2: [u8; 16]) { let _: std::option::Option<std::vec::Vec<rhizome_doc::Mutation>> = <rhizome_doc::Record>::recreate_mutations(a0, a1, a2); } };
macro_rules! handle_pulse { () => { ({ fn part<T0>(_: tokio::sync::watch::Receiver<T0>) -> T0 { any() } part })(<rhizome_pod::Handle>::pulse(any())) } }
macro_rules! prune_pruneoutcome { () => { ({ fn part<T0, T1>(_: std::result::Result<T0, T1>) -> T0 { any() } part })(<rhizome_pod::Handle>::prune(any(), any()).await) } }

// rhizome_store::Moment
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone>(_: X) {} is(any::<rhizome_store::Moment>()); } };
macro_rules! connection_connection { () => { ({ fn part<T0, T1>(_: std::collections::BTreeMap<T0, T1>) -> T1 { any() } part })(({ fn part<T0>(_: std::sync::Mutex<T0>) -> T0 { any() } part })(of(&any::<rhizome_pod::Identity>().links))).1 } }
macro_rules! last_seen_missed { () => { ({ fn part<T0, T1>(_: std::collections::BTreeMap<T0, T1>) -> T1 { any() } part })(({ fn part<T0>(_: std::sync::Mutex<T0>) -> T0 { any() } part })(of(&any::<rhizome_pod::Identity>().missed))) } }
macro_rules! quota_quota { () => { ({ fn part<T0>(_: std::option::Option<T0>) -> T0 { any() } part })(of(&any::<rhizome_pod::Identity>().quota)) } }
macro_rules! repair_checked { () => { ({ fn part<T0>(_: std::option::Option<T0>) -> T0 { any() } part })(({ fn part<T0>(_: tokio::sync::Mutex<T0>) -> T0 { any() } part })(of(&any::<rhizome_pod::Identity>().checked))) } }
macro_rules! journal_fence { () => { of(&any::<rhizome_pod::Identity>().fence) } }
macro_rules! order_slot { () => { of(&any::<rhizome_pod::Identity>().order) } }
macro_rules! facts_factscache { () => { of(&any::<rhizome_pod::Identity>().facts_cache) } }
macro_rules! linearizable_read_latest { () => { of(&any::<rhizome_pod::Identity>().latest) } }
macro_rules! patience_patience { () => { of(&any::<rhizome_pod::Identity>().patience) } }
macro_rules! inflow_inflow { () => { of(&any::<rhizome_pod::Identity>().inflow) } }

// rhizome_api::data::DeletedAnswer
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::convert::From<rhizome_api::data::TrashAnswer> + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_api::data::DeletedAnswer>()); } };
macro_rules! file_cache_filecache { () => { of(<rhizome_pod::Identity>::file_cache(any())) } }

// rhizome_node::file_cache::FileCache
const _: () = { async fn f(a0: &[rhizome_block::Cid]) { let _: _ = file_cache_filecache!().lease(a0); } };
const _: () = { async fn f(a0: rhizome_block::Cid) { let _: _ = file_cache_filecache!().lease_file(a0); } };
const _: () = { async fn f() { let _: _ = file_cache_filecache!().lease_all(); } };
const _: () = { async fn f() { let _: _ = file_cache_filecache!().select(); } };
const _: () = { async fn f() { let _: tokio::sync::watch::Receiver<u64> = file_cache_filecache!().losses(); } };
const _: () = { async fn f(a0: u64) { let _: () = file_cache_filecache!().note_stored(a0); } };
const _: () = { async fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::default::Default>(_: X) {} is(file_cache_filecache!()); } };

// rhizome_net::Link
const _: () = { fn f(a0: &rhizome_net::Link) { let _: std::option::Option<u64> = <rhizome_net::Link>::close_code(a0); } };
const _: () = { async fn f(a0: &rhizome_net::Link) { let _: () = send(<rhizome_net::Link>::probe_outages(a0)).await; } };
macro_rules! open_openidentityerror { () => { (match &any::<rhizome_pod::PodError>() { rhizome_pod::PodError::Identity(x0) => of(x0), _ => any() }) } }

// rhizome_doc::Delivered
const _: () = { fn f() { let x = any::<rhizome_doc::Delivered>();
    let _: std::vec::Vec<rhizome_doc::Change> = x.changes;
    let _: usize = x.refolded;
    let _: bool = x.is_deferred; } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::fmt::Debug + std::default::Default>(_: X) {} is(any::<rhizome_doc::Delivered>()); } };

// rhizome_doc::Refusal
const _: () = { fn f() { match &any::<rhizome_doc::Refusal>() {
    rhizome_doc::Refusal::Missing { path: x0, .. } => { let _: &rhizome_schema::DocPath = x0; }
    rhizome_doc::Refusal::Exists { path: x0, .. } => { let _: &rhizome_schema::DocPath = x0; }
    rhizome_doc::Refusal::Changed { path: x0, .. } => { let _: &rhizome_schema::DocPath = x0; }
    rhizome_doc::Refusal::Late => { }
    rhizome_doc::Refusal::Large { path: x0, bytes: x1, max: x2, .. } => { let _: &rhizome_schema::DocPath = x0; let _: &usize = x1; let _: &usize = x2; }
    rhizome_doc::Refusal::Long { path: x0, items: x1, max: x2, .. } => { let _: &rhizome_schema::DocPath = x0; let _: &usize = x1; let _: &usize = x2; }
    rhizome_doc::Refusal::Deep { path: x0, levels: x1, max: x2, .. } => { let _: &rhizome_schema::DocPath = x0; let _: &usize = x1; let _: &usize = x2; }
    rhizome_doc::Refusal::Denied { path: x0, reason: x1, .. } => { let _: &rhizome_schema::DocPath = x0; let _: &std::string::String = x1; }
    _ => {} } } };

// rhizome_doc::Outcome
const _: () = { fn f(a0: &rhizome_doc::Outcome) { let _: bool = <rhizome_doc::Outcome>::is_denial(a0); } };

// rhizome_doc::WriteRules
const _: () = { fn f(a0: &mut rhizome_doc::WriteRules, a1: rhizome_doc::WriteRule<'_>) { let _: std::result::Result<(), &'static str> = <rhizome_doc::WriteRules>::push(a0, a1); } };
const _: () = { fn f(a0: &rhizome_doc::WriteRules) { let _: bool = <rhizome_doc::WriteRules>::is_empty(a0); } };
const _: () = { fn f(a0: &rhizome_doc::WriteRules) { let _: _ = <rhizome_doc::WriteRules>::iter(a0); } };
const _: () = { fn f(a0: &rhizome_doc::WriteRules) { let _: rhizome_doc::Mutation = <rhizome_doc::WriteRules>::to_mutation(a0); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::cmp::Eq + std::cmp::PartialEq + std::default::Default>(_: X) {} is(any::<rhizome_doc::WriteRules>()); } };

// rhizome_doc::BatchError
const _: () = { fn f() { match &any::<rhizome_doc::BatchError>() {
    rhizome_doc::BatchError::Form(x0) => { let _: &rhizome_block::CborError = x0; }
    rhizome_doc::BatchError::Version { version: x0, .. } => { let _: &u64 = x0; }
    rhizome_doc::BatchError::Large { bytes: x0, .. } => { let _: &usize = x0; }
    rhizome_doc::BatchError::Oversized { bytes: x0, .. } => { let _: &usize = x0; }
    rhizome_doc::BatchError::Empty => { }
    rhizome_doc::BatchError::WriteRules => { }
    rhizome_doc::BatchError::Reads { reads: x0, .. } => { let _: &usize = x0; }
    rhizome_doc::BatchError::Long { path: x0, ops: x1, .. } => { let _: &rhizome_schema::DocPath = x0; let _: &usize = x1; }
    rhizome_doc::BatchError::Twice { path: x0, field: x1, .. } => { let _: &rhizome_schema::DocPath = x0; let _: &rhizome_sdk::FieldPath = x1; }
    rhizome_doc::BatchError::DeleteInSet { path: x0, .. } => { let _: &rhizome_schema::DocPath = x0; }
    rhizome_doc::BatchError::Value { path: x0, source: x1, .. } => { let _: &rhizome_schema::DocPath = x0; let _: &rhizome_schema::ValueError = x1; }
    rhizome_doc::BatchError::Field { path: x0, source: x1, .. } => { let _: &rhizome_schema::DocPath = x0; let _: &rhizome_schema::PathError = x1; }
    _ => {} } } };

// rhizome_doc::Text
const _: () = { fn f(a0: &mut rhizome_doc::Text, a1: [u8; 16], a2: &rhizome_doc::SharedVersion, a3: &[rhizome_sdk::Splice]) { let _: std::result::Result<std::option::Option<rhizome_doc::SharedEdit>, rhizome_doc::SharedError> = <rhizome_doc::Text>::draft(a0, a1, a2, a3); } };
const _: () = { fn f(a0: &mut rhizome_doc::Text, a1: &rhizome_doc::SharedVersion) { let _: bool = <rhizome_doc::Text>::contains(a0, a1); } };
macro_rules! last_seen_instead { () => { of(&last_seen_missed!().instead) } }
macro_rules! quota_fit { () => { quota_quota!().fit(any(), any()) } }
macro_rules! journal_fenceguard { () => { journal_fence!().hold(any()) } }
macro_rules! lease_lease { () => { file_cache_filecache!().lease(any()) } }

// rhizome_node::file_cache::lease::Lease
const _: () = { async fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::ops::Drop>(_: X) {} is(lease_lease!()); } };

// rhizome_doc::WriteRule
const _: () = { fn f<'a>() { let x = any::<rhizome_doc::WriteRule<'a>>();
    let _: &'a str = x.pattern;
    let _: std::option::Option<&'a str> = x.author;
    let _: [u8; 3] = x.allowed; } };
const _: () = { fn f() { let _ = <rhizome_doc::WriteRule<'_>>::OPERATIONS; } };
const _: () = { fn f() { let _ = <rhizome_doc::WriteRule<'_>>::AUTHOR; } };
const _: () = { fn f() { let _ = <rhizome_doc::WriteRule<'_>>::OWNERS; } };
const _: () = { fn f() { let _ = <rhizome_doc::WriteRule<'_>>::WRITERS; } };
const _: () = { fn f<'a>() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::cmp::Eq + std::cmp::PartialEq>(_: X) {} is(any::<rhizome_doc::WriteRule<'a>>()); } };

// rhizome_store::Mark
const _: () = { fn f(a0: rhizome_store::Mark, a1: &(dyn rhizome_store::Disk)) { let _: std::io::Result<rhizome_store::Mark> = <rhizome_store::Mark>::or_previous_end(a0, a1); } };

// rhizome_log::Spot
const _: () = { fn f(a0: &rhizome_log::Spot) { let _: std::option::Option<u32> = <rhizome_log::Spot>::pack(a0); } };
