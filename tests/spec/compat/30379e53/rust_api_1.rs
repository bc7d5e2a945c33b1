use rhizome_pod::HostLimits as _;
use rhizome_pod::PodSettings as _;
use rhizome_pod::run_with as _;
use rhizome_sdk::ChangePage as _;
use rhizome_sdk::ChangedDocument as _;
use rhizome_sdk::Presence as _;
use rhizome_sdk::PresenceWatch as _;
use rhizome_sdk::Event as _;
use rhizome_sdk::Reducer as _;
use rhizome_sdk::Reduction as _;
use rhizome_sdk::TransferAnswer as _;
use rhizome_sdk::Friend as _;
use rhizome_sdk::InboxItem as _;
use rhizome_sdk::Present as _;
use rhizome_sdk::Prefer as _;
use rhizome_sdk::Proposal as _;
use rhizome_sdk::ProposalStatus as _;
use rhizome_sdk::ProposedChange as _;
use rhizome_sdk::ReducerVerified as _;
use rhizome_sdk::SkippedEvent as _;
use rhizome_sdk::Invite as _;
use rhizome_sdk::Member as _;
use rhizome_sdk::Role as _;
use rhizome_sdk::SpaceInfo as _;
use rhizome_sdk::SpaceState as _;
use rhizome_sdk::Space as _;
use rhizome_sdk::Spaces as _;
use rhizome_sdk::Stream as _;

// rhizome_pod::Pod
const _: () = { async fn f(a0: rhizome_pod::PodOptions, a1: rhizome_pod::PodSettings) { let _: std::result::Result<rhizome_pod::Pod, rhizome_pod::PodError> = send(<rhizome_pod::Pod>::start_with(a0, a1)).await; } };
const _: () = { fn f(a0: &rhizome_pod::Pod, a1: &str) { let _: std::result::Result<std::sync::Arc<rhizome_pod::Identity>, rhizome_api::ApiError> = <rhizome_pod::Pod>::space(a0, a1); } };

// rhizome_pod::Client
const _: () = { fn f(a0: rhizome_pod::Client, a1: &str) { let _: rhizome_pod::Client = <rhizome_pod::Client>::in_space(a0, a1); } };

// rhizome_pod::Home
const _: () = { fn f(a0: &rhizome_pod::Home, a1: &str, a2: std::option::Option<u64>) { let _: rhizome_pod::IdentityHome = <rhizome_pod::Home>::tenant(a0, a1, a2); } };
const _: () = { fn f(a0: &rhizome_pod::Home, a1: &rhizome_pod::IdentityHome, a2: &rhizome_pod::IdentityMeta, a3: &(dyn std::ops::Fn(&std::path::Path) -> std::io::Result<()>)) { let _: std::io::Result<()> = <rhizome_pod::Home>::install(a0, a1, a2, a3); } };
const _: () = { fn f(a0: &rhizome_pod::Home, a1: &[u8; 32]) { let _: std::result::Result<(), rhizome_pod::HomeError> = <rhizome_pod::Home>::set_transport_key(a0, a1); } };
const _: () = { fn f(a0: &rhizome_pod::Home, a1: &rhizome_identity::IdentityId) { let _: rhizome_pod::IdentityHome = <rhizome_pod::Home>::space(a0, a1); } };
const _: () = { fn f(a0: &rhizome_pod::Home) { let _: std::result::Result<std::vec::Vec<rhizome_pod::IdentityHome>, rhizome_pod::HomeError> = <rhizome_pod::Home>::spaces(a0); } };
const _: () = { fn f(a0: &rhizome_pod::Home) { let _: std::path::PathBuf = <rhizome_pod::Home>::spaces_index(a0); } };
const _: () = { fn f(a0: &rhizome_pod::Home, a1: &rhizome_identity::Genesis, a2: &rhizome_identity::KeyFile, a3: &rhizome_pod::IdentityMeta) { let _: std::result::Result<rhizome_pod::IdentityHome, rhizome_pod::HomeError> = <rhizome_pod::Home>::create_space(a0, a1, a2, a3); } };

// rhizome_pod::IdentityHome
const _: () = { fn f(a0: &rhizome_pod::IdentityHome) { let _: u64 = <rhizome_pod::IdentityHome>::stored_bytes(a0); } };
const _: () = { fn f(a0: &rhizome_pod::IdentityHome) { let _: bool = <rhizome_pod::IdentityHome>::is_space(a0); } };
const _: () = { fn f(a0: &rhizome_pod::IdentityHome, a1: &rhizome_pod::IdentityHome) { let _: std::result::Result<(), rhizome_pod::HomeError> = <rhizome_pod::IdentityHome>::set_sponsor(a0, a1); } };
const _: () = { fn f(a0: &rhizome_pod::IdentityHome) { let _: std::option::Option<rhizome_pod::IdentityHome> = <rhizome_pod::IdentityHome>::sponsor(a0); } };
const _: () = { fn f(a0: &rhizome_pod::IdentityHome, a1: &rhizome_pod::IdentityHome) { let _: bool = <rhizome_pod::IdentityHome>::is_sponsored_by(a0, a1); } };
const _: () = { fn f(a0: &rhizome_pod::IdentityHome, a1: &rhizome_pod::IdentityHome) { let _: bool = <rhizome_pod::IdentityHome>::has_sponsored(a0, a1); } };
const _: () = { fn f(a0: &rhizome_pod::IdentityHome) { let _: std::vec::Vec<rhizome_pod::IdentityHome> = <rhizome_pod::IdentityHome>::sponsored(a0); } };

// rhizome_pod::HostLimits
const _: () = { fn f() { let x = any::<rhizome_pod::HostLimits>();
    let _: u64 = x.tenant_bandwidth;
    let _: u64 = x.tenant_rate;
    let _: u64 = x.tenant_burst_s;
    let _: u64 = x.tenant_memory;
    let _: u64 = x.host_bandwidth;
    let _: std::option::Option<u64> = x.host_memory; } };
const _: () = { fn f() { let _ = <rhizome_pod::HostLimits>::TENANT_MEMORY_MIN; } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::cmp::Eq + std::cmp::PartialEq + std::default::Default>(_: X) {} is(any::<rhizome_pod::HostLimits>()); } };

// rhizome_pod::Identity
const _: () = { async fn f(a0: &rhizome_pod::Identity, a1: rhizome_api::changes::ChangesRequest) { let _: std::result::Result<rhizome_api::changes::ChangesAnswer, rhizome_api::ApiError> = send(<rhizome_pod::Identity>::changes(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_pod::Identity, a1: rhizome_api::data::VersionRequest) { let _: std::result::Result<rhizome_api::data::VersionAnswer, rhizome_api::ApiError> = send(<rhizome_pod::Identity>::version(a0, a1)).await; } };
const _: () = { fn f(a0: &rhizome_pod::Identity) { let _: bool = <rhizome_pod::Identity>::is_closed(a0); } };
const _: () = { fn f(a0: &rhizome_pod::Identity) { let _: bool = <rhizome_pod::Identity>::is_space(a0); } };

// rhizome_pod::PodError
const _: () = { fn f() { match &any::<rhizome_pod::PodError>() {
    rhizome_pod::PodError::Home(x0) => { let _: &rhizome_pod::HomeError = x0; }
    rhizome_pod::PodError::Bind(x0) => { let _: &rhizome_net::BindError = x0; }
    rhizome_pod::PodError::Identity(x0) => { let _: &_ = x0; }
    rhizome_pod::PodError::Metrics { address: x0, source: x1 } => { let _: &std::net::SocketAddr = x0; let _: &std::io::Error = x1; }
    rhizome_pod::PodError::Advertise { address: x0 } => { let _: &std::string::String = x0; }
    rhizome_pod::PodError::Setting { name: x0, reason: x1 } => { let _: &&'static str = x0; let _: &std::string::String = x1; }
    rhizome_pod::PodError::Browsers { address: x0, source: x1 } => { let _: &std::net::SocketAddr = x0; let _: &std::io::Error = x1; }
    rhizome_pod::PodError::Claim(x0) => { let _: &std::io::Error = x0; }
    rhizome_pod::PodError::Serve(x0) => { let _: &std::io::Error = x0; }
    rhizome_pod::PodError::Genesis(x0) => { let _: &rhizome_identity::GenesisError = x0; }
    rhizome_pod::PodError::Ask(x0) => { let _: &rhizome_pod::AskError = x0; }
    rhizome_pod::PodError::Closing => { }
    rhizome_pod::PodError::Crowded => { }
    rhizome_pod::PodError::Storage(x0) => { let _: &std::io::Error = x0; }
    rhizome_pod::PodError::OnOtherNode => { }
    rhizome_pod::PodError::NoIdentity => { }
    rhizome_pod::PodError::UnknownIdentity { name: x0 } => { let _: &std::string::String = x0; }
    _ => {} } } };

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
    let _: std::option::Option<std::string::String> = x.admin_domain;
    let _: std::option::Option<std::path::PathBuf> = x.storage_file;
    let _: std::option::Option<std::string::String> = x.node_address;
    let _: rhizome_pod::HostLimits = x.limits;
    let _: std::option::Option<std::path::PathBuf> = x.app_dir;
    let _: std::option::Option<std::string::String> = x.console_url; } };
const _: () = { fn f(a0: &rhizome_pod::PodSettings) { let _: std::option::Option<&std::path::PathBuf> = <rhizome_pod::PodSettings>::installed_app(a0); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default>(_: X) {} is(any::<rhizome_pod::PodSettings>()); } };

// rhizome_pod::run_with
const _: () = { async fn f(a0: rhizome_pod::PodOptions, a1: rhizome_pod::PodSettings, a2: (impl std::ops::FnOnce(&rhizome_pod::Pod) -> ())) { let _: std::result::Result<rhizome_pod::Claim, rhizome_api::ApiError> = rhizome_pod::run_with(a0, a1, a2).await; } };

// rhizome_sdk::Batch
const _: () = { fn f(a0: rhizome_sdk::Batch, a1: &rhizome_sdk::Stream, a2: &str, a3: &(impl serde::ser::Serialize)) { let _: rhizome_sdk::Batch = <rhizome_sdk::Batch>::emit(a0, a1, a2, a3); } };

// rhizome_sdk::ChangePage
const _: () = { fn f<T>() { let x = any::<rhizome_sdk::ChangePage<T>>();
    let _: std::vec::Vec<rhizome_sdk::ChangedDocument<T>> = x.changes;
    let _: std::string::String = x.cursor;
    let _: bool = x.more;
    let _: bool = x.reset; } };
const _: () = { fn f<T>(_: rhizome_sdk::ChangePage<T>) where T: std::marker::Send { fn is<'z, T, X: std::marker::Send>() where T: std::marker::Send {} is::<T, rhizome_sdk::ChangePage<T>>(); } };
const _: () = { fn f<T>(_: rhizome_sdk::ChangePage<T>) where T: std::marker::Sync { fn is<'z, T, X: std::marker::Sync>() where T: std::marker::Sync {} is::<T, rhizome_sdk::ChangePage<T>>(); } };
const _: () = { fn f<T>(_: rhizome_sdk::ChangePage<T>) where T: std::marker::Unpin { fn is<'z, T, X: std::marker::Unpin>() where T: std::marker::Unpin {} is::<T, rhizome_sdk::ChangePage<T>>(); } };
const _: () = { fn f<T: std::fmt::Debug>(_: rhizome_sdk::ChangePage<T>) { fn is<'z, T: std::fmt::Debug, X: std::fmt::Debug>() {} is::<T, rhizome_sdk::ChangePage<T>>(); } };

// rhizome_sdk::ChangedDocument
const _: () = { fn f<T>() { let x = any::<rhizome_sdk::ChangedDocument<T>>();
    let _: std::string::String = x.path;
    let _: std::option::Option<std::result::Result<rhizome_sdk::Document<T>, rhizome_sdk::Error>> = x.doc; } };
const _: () = { fn f<T>(_: rhizome_sdk::ChangedDocument<T>) where T: std::marker::Send { fn is<'z, T, X: std::marker::Send>() where T: std::marker::Send {} is::<T, rhizome_sdk::ChangedDocument<T>>(); } };
const _: () = { fn f<T>(_: rhizome_sdk::ChangedDocument<T>) where T: std::marker::Sync { fn is<'z, T, X: std::marker::Sync>() where T: std::marker::Sync {} is::<T, rhizome_sdk::ChangedDocument<T>>(); } };
const _: () = { fn f<T>(_: rhizome_sdk::ChangedDocument<T>) where T: std::marker::Unpin { fn is<'z, T, X: std::marker::Unpin>() where T: std::marker::Unpin {} is::<T, rhizome_sdk::ChangedDocument<T>>(); } };
const _: () = { fn f<T: std::fmt::Debug>(_: rhizome_sdk::ChangedDocument<T>) { fn is<'z, T: std::fmt::Debug, X: std::fmt::Debug>() {} is::<T, rhizome_sdk::ChangedDocument<T>>(); } };

// rhizome_sdk::Collection
const _: () = { async fn f<T: serde::de::DeserializeOwned>(a0: &rhizome_sdk::Collection<T>, a1: std::option::Option<&str>, a2: u32) { let _: std::result::Result<rhizome_sdk::ChangePage<T>, rhizome_sdk::Error> = <rhizome_sdk::Collection<T>>::changes(a0, a1, a2).await; } };

// rhizome_sdk::Database
const _: () = { fn f(a0: &rhizome_sdk::Database, a1: &str) { let _: std::result::Result<rhizome_sdk::Stream, rhizome_sdk::Error> = <rhizome_sdk::Database>::stream(a0, a1); } };
const _: () = { async fn f(a0: &rhizome_sdk::Database, a1: serde_json::Value, a2: (impl std::iter::IntoIterator<Item = serde_json::Value>)) { let _: std::result::Result<rhizome_sdk::Database, rhizome_sdk::Error> = <rhizome_sdk::Database>::with_schema(a0, a1, a2).await; } };

// rhizome_sdk::Presence
const _: () = { async fn f(a0: &rhizome_sdk::Presence, a1: &(impl serde::ser::Serialize)) { let _: std::result::Result<(), rhizome_sdk::Error> = <rhizome_sdk::Presence>::set(a0, a1).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Presence) { let _: std::result::Result<rhizome_sdk::PresenceWatch, rhizome_sdk::Error> = send(<rhizome_sdk::Presence>::watch(a0)).await; } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin>(_: X) {} is(any::<rhizome_sdk::Presence>()); } };

// rhizome_sdk::PresenceWatch
const _: () = { async fn f(a0: &mut rhizome_sdk::PresenceWatch) { let _: std::result::Result<std::vec::Vec<rhizome_sdk::Present>, rhizome_sdk::Error> = send(<rhizome_sdk::PresenceWatch>::next(a0)).await; } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Unpin>(_: X) {} is(any::<rhizome_sdk::PresenceWatch>()); } };

// rhizome_sdk::Event
const _: () = { fn f<'a>() { let x = any::<rhizome_sdk::Event<'a>>();
    let _: &'a str = x.app;
    let _: &'a str = x.stream;
    let _: &'a str = x.id;
    let _: &'a str = x.kind;
    let _: &'a str = x.key;
    let _: &'a str = x.author;
    let _: rhizome_sdk::Timestamp = x.time; } };
const _: () = { fn f<T: serde::de::DeserializeOwned>(a0: &rhizome_sdk::Event<'_>) { let _: std::result::Result<T, rhizome_sdk::Error> = <rhizome_sdk::Event<'_>>::data::<T>(a0); } };
const _: () = { fn f(a0: &rhizome_sdk::Event<'_>, a1: &str) { let _: rhizome_sdk::Error = <rhizome_sdk::Event<'_>>::reject(a0, a1); } };
const _: () = { fn f<'a>() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::marker::Copy + std::fmt::Debug>(_: X) {} is(any::<rhizome_sdk::Event<'a>>()); } };

// rhizome_sdk::Reducer
const _: () = { fn f<This: rhizome_sdk::Reducer>(a0: &This, a1: This::State, a2: rhizome_sdk::Event<'_>) { let _: std::result::Result<This::State, rhizome_sdk::Error> = This::step(a0, a1, a2); } };
const _: () = { fn f<This: rhizome_sdk::Reducer>(a0: &This, a1: serde_json::Value, a2: u32) { let _: std::option::Option<This::State> = This::migrate(a0, a1, a2); } };

// rhizome_sdk::Reduction
const _: () = { fn f<S: serde::de::DeserializeOwned>(a0: &rhizome_sdk::Reduction<S>) { let _: &S = <rhizome_sdk::Reduction<S>>::state(a0); } };
const _: () = { fn f<S: serde::de::DeserializeOwned>(a0: &rhizome_sdk::Reduction<S>) { let _: &std::collections::BTreeMap<std::string::String, S> = <rhizome_sdk::Reduction<S>>::states(a0); } };
const _: () = { fn f<S: serde::de::DeserializeOwned>(a0: &rhizome_sdk::Reduction<S>) { let _: u64 = <rhizome_sdk::Reduction<S>>::pending(a0); } };
const _: () = { fn f<S: serde::de::DeserializeOwned>(a0: &rhizome_sdk::Reduction<S>) { let _: u64 = <rhizome_sdk::Reduction<S>>::applied(a0); } };
const _: () = { fn f<S: serde::de::DeserializeOwned>(a0: &rhizome_sdk::Reduction<S>) { let _: std::vec::Vec<rhizome_sdk::SkippedEvent> = <rhizome_sdk::Reduction<S>>::skipped(a0); } };
const _: () = { async fn f<S: serde::de::DeserializeOwned>(a0: &mut rhizome_sdk::Reduction<S>) { let _: std::result::Result<std::vec::Vec<std::string::String>, rhizome_sdk::Error> = <rhizome_sdk::Reduction<S>>::refresh(a0).await; } };
const _: () = { async fn f<S: serde::de::DeserializeOwned>(a0: &mut rhizome_sdk::Reduction<S>) { let _: std::result::Result<std::vec::Vec<std::string::String>, rhizome_sdk::Error> = <rhizome_sdk::Reduction<S>>::changed(a0).await; } };
const _: () = { async fn f<S: serde::de::DeserializeOwned>(a0: &mut rhizome_sdk::Reduction<S>) { let _: std::result::Result<rhizome_sdk::ReducerVerified, rhizome_sdk::Error> = <rhizome_sdk::Reduction<S>>::verify(a0).await; } };
const _: () = { async fn f<S: serde::de::DeserializeOwned>(a0: &mut rhizome_sdk::Reduction<S>) { let _: std::result::Result<u64, rhizome_sdk::Error> = <rhizome_sdk::Reduction<S>>::compact(a0).await; } };
const _: () = { fn f<S>(_: rhizome_sdk::Reduction<S>) where S: std::marker::Send { fn is<'z, S, X: std::marker::Send>() where S: std::marker::Send {} is::<S, rhizome_sdk::Reduction<S>>(); } };
const _: () = { fn f<S>(_: rhizome_sdk::Reduction<S>) where S: std::marker::Unpin { fn is<'z, S, X: std::marker::Unpin>() where S: std::marker::Unpin {} is::<S, rhizome_sdk::Reduction<S>>(); } };

// rhizome_sdk::Rhizome
const _: () = { async fn f<R: rhizome_sdk::Reducer>(a0: &rhizome_sdk::Rhizome, a1: R, a2: &[&rhizome_sdk::Stream]) { let _: std::result::Result<rhizome_sdk::Reduction<R::State>, rhizome_sdk::Error> = <rhizome_sdk::Rhizome>::reduce::<R>(a0, a1, a2).await; } };
const _: () = { fn f(a0: &rhizome_sdk::Rhizome) { let _: rhizome_sdk::Spaces = <rhizome_sdk::Rhizome>::spaces(a0); } };

// rhizome_sdk::TransferAnswer
const _: () = { fn f() { let x = any::<rhizome_sdk::TransferAnswer>();
    let _: u64 = x.changed;
    let _: std::vec::Vec<std::string::String> = x.collisions;
    let rhizome_sdk::TransferAnswer { changed: _, collisions: _ } = x; } };
const _: () = { fn f<'de>(_: rhizome_sdk::TransferAnswer) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::TransferAnswer>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::TransferAnswer>()); } };

// rhizome_sdk::Friend
const _: () = { fn f() { let x = any::<rhizome_sdk::Friend>();
    let _: std::string::String = x.handle;
    let _: std::string::String = x.space;
    let _: bool = x.accepted;
    let rhizome_sdk::Friend { handle: _, space: _, accepted: _ } = x; } };
const _: () = { fn f<'de>(_: rhizome_sdk::Friend) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::Friend>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::Friend>()); } };

// rhizome_sdk::InboxItem
const _: () = { fn f() { let x = any::<rhizome_sdk::InboxItem>();
    let _: std::string::String = x.id;
    let _: std::option::Option<std::string::String> = x.from;
    let _: bool = x.verified;
    let _: std::string::String = x.name;
    let _: bool = x.friend;
    let _: u64 = x.received_ms;
    let rhizome_sdk::InboxItem { id: _, from: _, verified: _, name: _, friend: _, received_ms: _ } = x; } };
const _: () = { fn f<'de>(_: rhizome_sdk::InboxItem) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::InboxItem>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::InboxItem>()); } };

// rhizome_sdk::Present
const _: () = { fn f() { let x = any::<rhizome_sdk::Present>();
    let _: std::string::String = x.member;
    let _: std::string::String = x.name;
    let _: std::string::String = x.device;
    let _: std::string::String = x.session;
    let _: bool = x.local;
    let _: serde_json::Value = x.value;
    let rhizome_sdk::Present { member: _, name: _, device: _, session: _, local: _, value: _ } = x; } };
const _: () = { fn f<'de>(_: rhizome_sdk::Present) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::Present>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::Present>()); } };

// rhizome_sdk::Prefer
const _: () = { fn f() { match &any::<rhizome_sdk::Prefer>() {
    rhizome_sdk::Prefer::Current => { }
    rhizome_sdk::Prefer::Proposed => { } } } };
const _: () = { fn f<'de>(_: rhizome_sdk::Prefer) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::Prefer>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::Prefer>()); } };

// rhizome_sdk::Proposal
const _: () = { fn f() { let x = any::<rhizome_sdk::Proposal>();
    let _: std::string::String = x.id;
    let _: std::string::String = x.app;
    let _: std::string::String = x.title;
    let _: std::string::String = x.author;
    let _: u64 = x.created_ms;
    let _: rhizome_sdk::ProposalStatus = x.status;
    let _: std::option::Option<std::string::String> = x.decided_by;
    let _: std::vec::Vec<std::string::String> = x.paths;
    let _: std::vec::Vec<std::string::String> = x.accepted;
    let _: std::vec::Vec<rhizome_sdk::ProposedChange> = x.changes;
    let rhizome_sdk::Proposal { id: _, app: _, title: _, author: _, created_ms: _, status: _, decided_by: _, paths: _, accepted: _, changes: _ } = x; } };
const _: () = { fn f<'de>(_: rhizome_sdk::Proposal) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::Proposal>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::Proposal>()); } };

// rhizome_sdk::ProposalStatus
const _: () = { fn f() { match &any::<rhizome_sdk::ProposalStatus>() {
    rhizome_sdk::ProposalStatus::Open => { }
    rhizome_sdk::ProposalStatus::Accepted => { }
    rhizome_sdk::ProposalStatus::Rejected => { } } } };
const _: () = { fn f<'de>(_: rhizome_sdk::ProposalStatus) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::ProposalStatus>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::ProposalStatus>()); } };

// rhizome_sdk::ProposedChange
const _: () = { fn f() { let x = any::<rhizome_sdk::ProposedChange>();
    let _: std::string::String = x.path;
    let _: serde_json::Value = x.base;
    let _: serde_json::Value = x.proposed;
    let _: serde_json::Value = x.current;
    let _: std::vec::Vec<std::string::String> = x.collisions;
    let rhizome_sdk::ProposedChange { path: _, base: _, proposed: _, current: _, collisions: _ } = x; } };
const _: () = { fn f<'de>(_: rhizome_sdk::ProposedChange) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::ProposedChange>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::ProposedChange>()); } };

// rhizome_sdk::ReducerVerified
const _: () = { fn f() { let x = any::<rhizome_sdk::ReducerVerified>();
    let _: bool = x.ok;
    let _: std::string::String = x.hash;
    let rhizome_sdk::ReducerVerified { ok: _, hash: _ } = x; } };
const _: () = { fn f<'de>(_: rhizome_sdk::ReducerVerified) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::ReducerVerified>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::ReducerVerified>()); } };

// rhizome_sdk::SkippedEvent
const _: () = { fn f() { let x = any::<rhizome_sdk::SkippedEvent>();
    let _: std::string::String = x.stream;
    let _: std::string::String = x.id;
    let _: std::string::String = x.reason;
    let rhizome_sdk::SkippedEvent { stream: _, id: _, reason: _ } = x; } };
const _: () = { fn f<'de>(_: rhizome_sdk::SkippedEvent) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::SkippedEvent>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::SkippedEvent>()); } };

// rhizome_sdk::Invite
const _: () = { fn f() { let x = any::<rhizome_sdk::Invite>();
    let _: std::string::String = x.id;
    let _: rhizome_sdk::Role = x.role;
    let _: u32 = x.uses_left;
    let _: u64 = x.expires_ms;
    let rhizome_sdk::Invite { id: _, role: _, uses_left: _, expires_ms: _ } = x; } };
const _: () = { fn f<'de>(_: rhizome_sdk::Invite) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::Invite>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::Invite>()); } };

// rhizome_sdk::Member
const _: () = { fn f() { let x = any::<rhizome_sdk::Member>();
    let _: std::string::String = x.id;
    let _: std::string::String = x.name;
    let _: rhizome_sdk::Role = x.role;
    let _: u32 = x.devices;
    let _: bool = x.me;
    let rhizome_sdk::Member { id: _, name: _, role: _, devices: _, me: _ } = x; } };
const _: () = { fn f<'de>(_: rhizome_sdk::Member) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::Member>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::Member>()); } };

// rhizome_sdk::Role
const _: () = { fn f() { match &any::<rhizome_sdk::Role>() {
    rhizome_sdk::Role::Reader => { }
    rhizome_sdk::Role::Writer => { }
    rhizome_sdk::Role::Owner => { } } } };
const _: () = { fn f<'de>(_: rhizome_sdk::Role) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::Role>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::Role>()); } };

// rhizome_sdk::SpaceInfo
const _: () = { fn f() { let x = any::<rhizome_sdk::SpaceInfo>();
    let _: std::string::String = x.id;
    let _: std::string::String = x.name;
    let _: rhizome_sdk::SpaceState = x.state;
    let _: std::option::Option<rhizome_sdk::Role> = x.role;
    let _: std::string::String = x.member;
    let _: std::option::Option<std::string::String> = x.app;
    let _: std::vec::Vec<rhizome_sdk::Member> = x.members;
    let _: std::vec::Vec<rhizome_sdk::Invite> = x.invites;
    let _: bool = x.hosted;
    let _: bool = x.connected;
    let _: std::vec::Vec<std::string::String> = x.warnings;
    let rhizome_sdk::SpaceInfo { id: _, name: _, state: _, role: _, member: _, app: _, members: _, invites: _, hosted: _, connected: _, warnings: _ } = x; } };
const _: () = { fn f<'de>(_: rhizome_sdk::SpaceInfo) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::SpaceInfo>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::SpaceInfo>()); } };

// rhizome_sdk::SpaceState
const _: () = { fn f() { match &any::<rhizome_sdk::SpaceState>() {
    rhizome_sdk::SpaceState::Active => { }
    rhizome_sdk::SpaceState::Connecting => { }
    rhizome_sdk::SpaceState::Removed => { }
    rhizome_sdk::SpaceState::Unavailable => { } } } };
const _: () = { fn f<'de>(_: rhizome_sdk::SpaceState) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_sdk::SpaceState>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_sdk::SpaceState>()); } };

// rhizome_sdk::Aggregate
const _: () = { fn f(a0: &[rhizome_sdk::Aggregate], a1: &[std::sync::Arc<rhizome_doc::Doc>]) { let _: std::vec::Vec<rhizome_sdk::Value> = <rhizome_sdk::Aggregate>::over(a0, a1); } };

// rhizome_sdk::Space
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &str, a2: rhizome_sdk::Role) { let _: std::result::Result<(), rhizome_sdk::Error> = send(<rhizome_sdk::Space>::invite_handle(a0, a1, a2)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &str, a2: rhizome_sdk::Batch) { let _: std::result::Result<rhizome_sdk::Proposal, rhizome_sdk::Error> = send(<rhizome_sdk::Space>::propose(a0, a1, a2)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &rhizome_sdk::App) { let _: std::result::Result<std::vec::Vec<rhizome_sdk::Proposal>, rhizome_sdk::Error> = send(<rhizome_sdk::Space>::proposals(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &str) { let _: std::result::Result<rhizome_sdk::Proposal, rhizome_sdk::Error> = send(<rhizome_sdk::Space>::proposal(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &str) { let _: std::result::Result<rhizome_sdk::Proposal, rhizome_sdk::Error> = send(<rhizome_sdk::Space>::accept(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &str, a2: std::option::Option<&[&str]>, a3: std::option::Option<rhizome_sdk::Prefer>) { let _: std::result::Result<rhizome_sdk::Proposal, rhizome_sdk::Error> = send(<rhizome_sdk::Space>::accept_with(a0, a1, a2, a3)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &str) { let _: std::result::Result<rhizome_sdk::Proposal, rhizome_sdk::Error> = send(<rhizome_sdk::Space>::reject(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &rhizome_sdk::App, a2: &str) { let _: std::result::Result<rhizome_sdk::TransferAnswer, rhizome_sdk::Error> = send(<rhizome_sdk::Space>::bind(a0, a1, a2)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &rhizome_sdk::App, a2: &str) { let _: std::result::Result<rhizome_sdk::TransferAnswer, rhizome_sdk::Error> = send(<rhizome_sdk::Space>::unbind(a0, a1, a2)).await; } };
const _: () = { fn f(a0: &rhizome_sdk::Space) { let _: &str = <rhizome_sdk::Space>::id(a0); } };
const _: () = { fn f(a0: &rhizome_sdk::Space, a1: rhizome_sdk::App) { let _: std::result::Result<rhizome_sdk::Database, rhizome_sdk::Error> = <rhizome_sdk::Space>::connect(a0, a1); } };
const _: () = { fn f(a0: &rhizome_sdk::Space, a1: &rhizome_sdk::App, a2: &str) { let _: rhizome_sdk::Presence = <rhizome_sdk::Space>::presence(a0, a1, a2); } };
const _: () = { async fn f(a0: &rhizome_sdk::Space) { let _: std::result::Result<rhizome_sdk::SpaceInfo, rhizome_sdk::Error> = send(<rhizome_sdk::Space>::info(a0)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: rhizome_sdk::Role) { let _: std::result::Result<std::string::String, rhizome_sdk::Error> = send(<rhizome_sdk::Space>::invite(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: rhizome_sdk::Role, a2: u32, a3: std::time::Duration) { let _: std::result::Result<std::string::String, rhizome_sdk::Error> = send(<rhizome_sdk::Space>::invite_with(a0, a1, a2, a3)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &str) { let _: std::result::Result<(), rhizome_sdk::Error> = send(<rhizome_sdk::Space>::uninvite(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &str, a2: rhizome_sdk::Role) { let _: std::result::Result<(), rhizome_sdk::Error> = send(<rhizome_sdk::Space>::set_role(a0, a1, a2)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &str) { let _: std::result::Result<(), rhizome_sdk::Error> = send(<rhizome_sdk::Space>::remove(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space, a1: &str) { let _: std::result::Result<(), rhizome_sdk::Error> = send(<rhizome_sdk::Space>::rename(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Space) { let _: std::result::Result<(), rhizome_sdk::Error> = send(<rhizome_sdk::Space>::leave(a0)).await; } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone>(_: X) {} is(any::<rhizome_sdk::Space>()); } };

// rhizome_sdk::Spaces
const _: () = { async fn f(a0: &rhizome_sdk::Spaces) { let _: std::result::Result<std::vec::Vec<rhizome_sdk::InboxItem>, rhizome_sdk::Error> = send(<rhizome_sdk::Spaces>::inbox(a0)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Spaces, a1: &rhizome_sdk::InboxItem) { let _: std::result::Result<rhizome_sdk::Space, rhizome_sdk::Error> = send(<rhizome_sdk::Spaces>::accept(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Spaces, a1: &str) { let _: std::result::Result<rhizome_sdk::Space, rhizome_sdk::Error> = send(<rhizome_sdk::Spaces>::friend(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Spaces) { let _: std::result::Result<std::vec::Vec<rhizome_sdk::Friend>, rhizome_sdk::Error> = send(<rhizome_sdk::Spaces>::friends(a0)).await; } };
const _: () = { fn f(a0: rhizome_sdk::Spaces, a1: &str) { let _: rhizome_sdk::Spaces = <rhizome_sdk::Spaces>::as_member(a0, a1); } };
const _: () = { async fn f(a0: &rhizome_sdk::Spaces, a1: &str) { let _: std::result::Result<rhizome_sdk::Space, rhizome_sdk::Error> = send(<rhizome_sdk::Spaces>::create(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Spaces, a1: &str) { let _: std::result::Result<rhizome_sdk::Space, rhizome_sdk::Error> = send(<rhizome_sdk::Spaces>::join(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Spaces, a1: &str) { let _: std::result::Result<rhizome_sdk::Space, rhizome_sdk::Error> = send(<rhizome_sdk::Spaces>::open(a0, a1)).await; } };
const _: () = { async fn f(a0: &rhizome_sdk::Spaces) { let _: std::result::Result<std::vec::Vec<rhizome_sdk::SpaceInfo>, rhizome_sdk::Error> = send(<rhizome_sdk::Spaces>::list(a0)).await; } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone>(_: X) {} is(any::<rhizome_sdk::Spaces>()); } };

// rhizome_sdk::Stream
const _: () = { fn f(a0: &rhizome_sdk::Stream, a1: &str) { let _: rhizome_sdk::Stream = <rhizome_sdk::Stream>::with_key(a0, a1); } };
const _: () = { async fn f(a0: &rhizome_sdk::Stream, a1: &str, a2: &(impl serde::ser::Serialize)) { let _: std::result::Result<rhizome_sdk::Written, rhizome_sdk::Error> = <rhizome_sdk::Stream>::emit(a0, a1, a2).await; } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone>(_: X) {} is(any::<rhizome_sdk::Stream>()); } };

// rhizome_identity::Genesis
const _: () = { fn f(a0: rhizome_identity::NewSpace<'_>) { let _: std::result::Result<rhizome_identity::Genesis, rhizome_identity::GenesisError> = <rhizome_identity::Genesis>::found_space(a0); } };
const _: () = { fn f(a0: &rhizome_identity::Genesis) { let _: bool = <rhizome_identity::Genesis>::is_space(a0); } };
const _: () = { fn f(a0: &rhizome_identity::Genesis) { let _: std::option::Option<&[u8]> = <rhizome_identity::Genesis>::space_name_sealed(a0); } };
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
    rhizome_replica::CommandError::Event { source: x0, .. } => { let _: &std::sync::Arc<rhizome_log::EventError> = x0; }
    rhizome_replica::CommandError::Control { source: x0, .. } => { let _: &std::sync::Arc<rhizome_identity::ControlError> = x0; }
    rhizome_replica::CommandError::Certificate { what: x0, .. } => { let _: &std::string::String = x0; }
    rhizome_replica::CommandError::Unreadable { what: x0, .. } => { let _: &std::string::String = x0; }
    rhizome_replica::CommandError::NotEmpty => { }
    rhizome_replica::CommandError::BlocksDropped => { }
    rhizome_replica::CommandError::TooManyBlocks { blocks: x0, .. } => { let _: &usize = x0; }
    _ => {} } } };
const _: () = { fn f(a0: &rhizome_replica::CommandError) { let _: std::option::Option<rhizome_identity::SpaceRule> = <rhizome_replica::CommandError>::space_rule(a0); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::error::Error + std::fmt::Display + std::cmp::PartialEq + std::convert::From<rhizome_identity::SpaceRule>>(_: X) {} is(any::<rhizome_replica::CommandError>()); } };
macro_rules! edit_lock_editturn { () => { ({ fn part<T0, T1>(_: std::result::Result<T0, T1>) -> T0 { any() } part })(<rhizome_pod::Handle>::edit_shared(any()).await) } }

// rhizome_doc::Documents
const _: () = { fn f(a0: &rhizome_doc::Documents, a1: &(dyn rhizome_log::Index), a2: &rhizome_schema::CollectionPath) { let _: std::result::Result<std::option::Option<rhizome_doc::OrderHead>, rhizome_doc::DocumentError> = <rhizome_doc::Documents>::order_head(a0, a1, a2); } };
const _: () = { fn f(a0: &rhizome_doc::Documents, a1: &mut rhizome_log::Overlay<'_>, a2: &rhizome_schema::CollectionPath) { let _: std::result::Result<(), rhizome_doc::DocumentError> = <rhizome_doc::Documents>::build_order(a0, a1, a2); } };
const _: () = { fn f(a0: &rhizome_doc::Documents, a1: &(dyn rhizome_log::Index), a2: &rhizome_schema::CollectionPath, a3: bool, a4: &[u8], a5: usize) { let _: std::result::Result<std::vec::Vec<rhizome_doc::OrderRow>, rhizome_doc::DocumentError> = <rhizome_doc::Documents>::order_rows(a0, a1, a2, a3, a4, a5); } };
const _: () = { fn f(a0: &rhizome_doc::Documents, a1: &(dyn rhizome_log::Index), a2: &rhizome_schema::CollectionPath) { let _: std::result::Result<std::vec::Vec<u8>, rhizome_doc::DocumentError> = <rhizome_doc::Documents>::order_end(a0, a1, a2); } };
const _: () = { fn f(a0: &rhizome_doc::Documents, a1: &mut rhizome_log::Overlay<'_>, a2: &[rhizome_log::Delivery]) { let _: std::result::Result<(std::vec::Vec<rhizome_doc::Change>, usize), rhizome_doc::DocumentError> = <rhizome_doc::Documents>::deliver_and_count(a0, a1, a2); } };
const _: () = { fn f(a0: &rhizome_doc::Documents, a1: &(dyn rhizome_log::Index), a2: &rhizome_schema::CollectionPath, a3: std::option::Option<(rhizome_log::Position, &rhizome_schema::DocPath)>, a4: usize) { let _: std::result::Result<rhizome_doc::FeedPage, rhizome_doc::DocumentError> = <rhizome_doc::Documents>::feed(a0, a1, a2, a3, a4); } };
const _: () = { fn f<'e>(a0: &rhizome_doc::Documents, a1: &mut rhizome_log::Overlay<'_>, a2: (impl std::iter::Iterator<Item = (&'e [u8], &'e [u8])>)) { let _: std::result::Result<(), rhizome_doc::DocumentError> = <rhizome_doc::Documents>::import_all(a0, a1, a2); } };
macro_rules! handle_pulse { () => { ({ fn part<T0>(_: tokio::sync::watch::Receiver<T0>) -> T0 { any() } part })(<rhizome_pod::Handle>::pulse(any())) } }
macro_rules! prune_pruneoutcome { () => { ({ fn part<T0, T1>(_: std::result::Result<T0, T1>) -> T0 { any() } part })(<rhizome_pod::Handle>::prune(any(), any()).await) } }
macro_rules! connection_connection { () => { ({ fn part<T0, T1>(_: std::collections::BTreeMap<T0, T1>) -> T1 { any() } part })(({ fn part<T0>(_: std::sync::Mutex<T0>) -> T0 { any() } part })(of(&any::<rhizome_pod::Identity>().links))).1 } }

// rhizome_node::peers::connection::Connection
const _: () = { async fn f() { let _: rhizome_api::net::NetPath = connection_connection!().path(); } };
macro_rules! last_seen_missed { () => { ({ fn part<T0, T1>(_: std::collections::BTreeMap<T0, T1>) -> T1 { any() } part })(({ fn part<T0>(_: std::sync::Mutex<T0>) -> T0 { any() } part })(of(&any::<rhizome_pod::Identity>().missed))) } }
macro_rules! quota_quota { () => { ({ fn part<T0>(_: std::option::Option<T0>) -> T0 { any() } part })(of(&any::<rhizome_pod::Identity>().quota)) } }

// rhizome_node::quota::Quota
const _: () = { async fn f() { let _: bool = quota_quota!().is_used_up(); } };
const _: () = { async fn f() { let _: u64 = quota_quota!().ample(); } };
macro_rules! repair_checked { () => { ({ fn part<T0>(_: std::option::Option<T0>) -> T0 { any() } part })(({ fn part<T0>(_: tokio::sync::Mutex<T0>) -> T0 { any() } part })(of(&any::<rhizome_pod::Identity>().checked))) } }
macro_rules! journal_fence { () => { of(&any::<rhizome_pod::Identity>().fence) } }
macro_rules! order_slot { () => { of(&any::<rhizome_pod::Identity>().order) } }
macro_rules! facts_factscache { () => { of(&any::<rhizome_pod::Identity>().facts_cache) } }
macro_rules! linearizable_read_latest { () => { of(&any::<rhizome_pod::Identity>().latest) } }
macro_rules! patience_patience { () => { of(&any::<rhizome_pod::Identity>().patience) } }
macro_rules! inflow_inflow { () => { of(&any::<rhizome_pod::Identity>().inflow) } }

// rhizome_api::changes::ChangesAnswer
const _: () = { fn f() { let x = any::<rhizome_api::changes::ChangesAnswer>();
    let _: std::vec::Vec<rhizome_api::changes::CommittedChange> = x.changes;
    let _: std::string::String = x.cursor;
    let _: bool = x.more;
    let _: bool = x.reset; } };
const _: () = { fn f<'de>(_: rhizome_api::changes::ChangesAnswer) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_api::changes::ChangesAnswer>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_api::changes::ChangesAnswer>()); } };

// rhizome_api::data::VersionAnswer
const _: () = { fn f() { let x = any::<rhizome_api::data::VersionAnswer>();
    let _: serde_json::Value = x.fields; } };
const _: () = { fn f<'de>(_: rhizome_api::data::VersionAnswer) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_api::data::VersionAnswer>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_api::data::VersionAnswer>()); } };

// rhizome_net::Link
const _: () = { fn f(a0: rhizome_net::Link, a1: rhizome_identity::DeviceId, a2: &str, a3: std::net::SocketAddr) { let _: std::option::Option<rhizome_net::Link> = <rhizome_net::Link>::on_behalf_of(a0, a1, a2, a3); } };
const _: () = { async fn f(a0: &rhizome_net::Link, a1: &rhizome_net::Link) { let _: () = send(<rhizome_net::Link>::splice(a0, a1)).await; } };
const _: () = { fn f(a0: &rhizome_net::Link) { let _: &rhizome_net::Carrier = <rhizome_net::Link>::carrier(a0); } };
const _: () = { fn f(a0: &rhizome_net::Link, a1: std::sync::Arc<(dyn rhizome_net::Meter)>) { let _: () = <rhizome_net::Link>::set_meter(a0, a1); } };
macro_rules! open_openidentityerror { () => { (match &any::<rhizome_pod::PodError>() { rhizome_pod::PodError::Identity(x0) => of(x0), _ => any() }) } }

// rhizome_identity::ControlError
const _: () = { fn f() { match &any::<rhizome_identity::ControlError>() {
    rhizome_identity::ControlError::Identity => { }
    rhizome_identity::ControlError::Size { bytes: x0, .. } => { let _: &usize = x0; }
    rhizome_identity::ControlError::Height { found: x0, parent: x1, .. } => { let _: &u64 = x0; let _: &u64 = x1; }
    rhizome_identity::ControlError::Superseded { height: x0, .. } => { let _: &u64 = x0; }
    rhizome_identity::ControlError::Full { limit: x0, .. } => { let _: &&'static str = x0; }
    rhizome_identity::ControlError::SignatureList => { }
    rhizome_identity::ControlError::Signature { source: x0, .. } => { let _: &rhizome_identity::SignatureError = x0; }
    rhizome_identity::ControlError::NotAdmin { device: x0, .. } => { let _: &rhizome_identity::DeviceId = x0; }
    rhizome_identity::ControlError::Newcomer { device: x0, .. } => { let _: &rhizome_identity::DeviceId = x0; }
    rhizome_identity::ControlError::SignaturesNeeded { needed: x0, found: x1, .. } => { let _: &usize = x0; let _: &usize = x1; }
    rhizome_identity::ControlError::Returned { device: x0, .. } => { let _: &rhizome_identity::DeviceId = x0; }
    rhizome_identity::ControlError::Certificate { source: x0, .. } => { let _: &rhizome_identity::CertificateError = x0; }
    rhizome_identity::ControlError::Issuer => { }
    rhizome_identity::ControlError::Serial => { }
    rhizome_identity::ControlError::KeysInUse => { }
    rhizome_identity::ControlError::Wraps => { }
    rhizome_identity::ControlError::Epoch { found: x0, current: x1, .. } => { let _: &u32 = x0; let _: &u32 = x1; }
    rhizome_identity::ControlError::NotLive { device: x0, .. } => { let _: &rhizome_identity::DeviceId = x0; }
    rhizome_identity::ControlError::Heads => { }
    rhizome_identity::ControlError::LastAdmin => { }
    rhizome_identity::ControlError::Generation { found: x0, current: x1, .. } => { let _: &u64 = x0; let _: &u64 = x1; }
    rhizome_identity::ControlError::Voters { source: x0, .. } => { let _: &rhizome_identity::VoterRule = x0; }
    rhizome_identity::ControlError::Policy => { }
    rhizome_identity::ControlError::Unchanged { device: x0, .. } => { let _: &rhizome_identity::DeviceId = x0; }
    rhizome_identity::ControlError::AdoptGenesis { source: x0, .. } => { let _: &rhizome_identity::GenesisError = x0; }
    rhizome_identity::ControlError::AdoptRecord { source: x0, .. } => { let _: &rhizome_identity::RecordError = x0; }
    rhizome_identity::ControlError::AdoptChain { source: x0, .. } => { let _: &std::boxed::Box<rhizome_identity::ControlError> = x0; }
    rhizome_identity::ControlError::Adopt => { }
    rhizome_identity::ControlError::Space { source: x0, .. } => { let _: &rhizome_identity::SpaceRule = x0; }
    _ => {} } } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::fmt::Debug + std::error::Error + std::fmt::Display + std::convert::From<rhizome_identity::SpaceRule>>(_: X) {} is(any::<rhizome_identity::ControlError>()); } };

// rhizome_identity::SpaceRule
const _: () = { fn f() { match &any::<rhizome_identity::SpaceRule>() {
    rhizome_identity::SpaceRule::NotASpace => { }
    rhizome_identity::SpaceRule::Unsupported => { }
    rhizome_identity::SpaceRule::Malformed => { }
    rhizome_identity::SpaceRule::UnknownKey => { }
    rhizome_identity::SpaceRule::RetiredKey => { }
    rhizome_identity::SpaceRule::InviteExpired => { }
    rhizome_identity::SpaceRule::InviteUsed => { }
    rhizome_identity::SpaceRule::InviteClosed => { }
    rhizome_identity::SpaceRule::TooManyMembers => { }
    rhizome_identity::SpaceRule::TooManyDevices => { }
    rhizome_identity::SpaceRule::TooManyInvites => { }
    rhizome_identity::SpaceRule::TooManyRequests => { }
    rhizome_identity::SpaceRule::TooManyLogs => { }
    rhizome_identity::SpaceRule::StaleEpoch => { }
    rhizome_identity::SpaceRule::NotVoter => { }
    rhizome_identity::SpaceRule::NotOwner => { }
    rhizome_identity::SpaceRule::NotMember => { }
    rhizome_identity::SpaceRule::Seniority => { }
    rhizome_identity::SpaceRule::LastOwner => { }
    rhizome_identity::SpaceRule::RescueKeyNeeded => { }
    rhizome_identity::SpaceRule::RemovesVoter => { }
    rhizome_identity::SpaceRule::Unchanged => { }
    _ => {} } } };
const _: () = { fn f(_: rhizome_identity::ControlError) { fn is<'z, X: std::convert::From<rhizome_identity::SpaceRule>>() {} is::<rhizome_identity::ControlError>(); } };
const _: () = { fn f<'de>(_: rhizome_identity::SpaceRule) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_identity::SpaceRule>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::cmp::Eq + std::cmp::PartialEq + serde::ser::Serialize + std::error::Error + std::fmt::Display>(_: X) {} is(any::<rhizome_identity::SpaceRule>()); } };

// rhizome_doc::OrderHead
const _: () = { fn f() { let x = any::<rhizome_doc::OrderHead>();
    let _: u128 = x.committed;
    let _: u128 = x.pending; } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::default::Default + std::cmp::Eq + std::cmp::PartialEq>(_: X) {} is(any::<rhizome_doc::OrderHead>()); } };

// rhizome_doc::OrderRow
const _: () = { fn f() { let x = any::<rhizome_doc::OrderRow>();
    let _: std::vec::Vec<u8> = x.key;
    let _: u128 = x.digest; } };
const _: () = { fn f(a0: &rhizome_doc::OrderRow, a1: &rhizome_schema::CollectionPath) { let _: std::result::Result<rhizome_schema::DocPath, rhizome_doc::DocumentError> = <rhizome_doc::OrderRow>::path(a0, a1); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::cmp::Eq + std::cmp::PartialEq>(_: X) {} is(any::<rhizome_doc::OrderRow>()); } };

// rhizome_doc::Record
const _: () = { fn f(a0: &rhizome_doc::Record) { let _: std::option::Option<rhizome_doc::Stamp> = <rhizome_doc::Record>::last_stamp(a0); } };
const _: () = { fn f(a0: &rhizome_doc::Record, a1: (&rhizome_schema::DocPath, &rhizome_sdk::FieldPath), a2: [u8; 16], a3: rhizome_doc::SharedEdit) { let _: (std::vec::Vec<rhizome_doc::Mutation>, rhizome_doc::SharedVersion) = <rhizome_doc::Record>::edit_mutations(a0, a1, a2, a3); } };

// rhizome_doc::FeedPage
const _: () = { fn f() { let x = any::<rhizome_doc::FeedPage>();
    let _: std::vec::Vec<rhizome_doc::FeedEntry> = x.entries;
    let _: bool = x.more; } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + std::cmp::PartialEq>(_: X) {} is(any::<rhizome_doc::FeedPage>()); } };

// rhizome_api::net::NetPath
const _: () = { fn f() { match &any::<rhizome_api::net::NetPath>() {
    rhizome_api::net::NetPath::Direct => { }
    rhizome_api::net::NetPath::Websocket => { }
    rhizome_api::net::NetPath::Relayed => { }
    _ => {} } } };
const _: () = { fn f<'de>(_: rhizome_api::net::NetPath) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_api::net::NetPath>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::marker::Copy + std::fmt::Debug + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_api::net::NetPath>()); } };
macro_rules! last_seen_instead { () => { of(&last_seen_missed!().instead) } }
macro_rules! quota_fit { () => { quota_quota!().fit(any(), any()) } }
macro_rules! journal_fenceguard { () => { journal_fence!().hold(any()) } }

// rhizome_api::changes::CommittedChange
const _: () = { fn f() { let x = any::<rhizome_api::changes::CommittedChange>();
    let _: std::string::String = x.path;
    let _: rhizome_sdk::Position = x.position;
    let _: std::option::Option<rhizome_api::data::Document> = x.document; } };
const _: () = { fn f<'de>(_: rhizome_api::changes::CommittedChange) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_api::changes::CommittedChange>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_api::changes::CommittedChange>()); } };

// rhizome_net::Carrier
const _: () = { fn f() { match &any::<rhizome_net::Carrier>() {
    rhizome_net::Carrier::Udp => { }
    rhizome_net::Carrier::DialledTunnel(x0) => { let _: &rhizome_net::TunnelUrl = x0; }
    rhizome_net::Carrier::AcceptedTunnel => { }
    _ => {} } } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::cmp::Eq + std::cmp::PartialEq>(_: X) {} is(any::<rhizome_net::Carrier>()); } };

// rhizome_doc::BatchError
const _: () = { fn f() { match &any::<rhizome_doc::BatchError>() {
    rhizome_doc::BatchError::Form(x0) => { let _: &rhizome_block::CborError = x0; }
    rhizome_doc::BatchError::Version { version: x0, .. } => { let _: &u64 = x0; }
    rhizome_doc::BatchError::Large { bytes: x0, .. } => { let _: &usize = x0; }
    rhizome_doc::BatchError::Oversized { bytes: x0, .. } => { let _: &usize = x0; }
    rhizome_doc::BatchError::Empty => { }
    rhizome_doc::BatchError::Reads { reads: x0, .. } => { let _: &usize = x0; }
    rhizome_doc::BatchError::Long { path: x0, ops: x1, .. } => { let _: &rhizome_schema::DocPath = x0; let _: &usize = x1; }
    rhizome_doc::BatchError::Twice { path: x0, field: x1, .. } => { let _: &rhizome_schema::DocPath = x0; let _: &rhizome_sdk::FieldPath = x1; }
    rhizome_doc::BatchError::DeleteInSet { path: x0, .. } => { let _: &rhizome_schema::DocPath = x0; }
    rhizome_doc::BatchError::Value { path: x0, source: x1, .. } => { let _: &rhizome_schema::DocPath = x0; let _: &rhizome_schema::ValueError = x1; }
    rhizome_doc::BatchError::Field { path: x0, source: x1, .. } => { let _: &rhizome_schema::DocPath = x0; let _: &rhizome_schema::PathError = x1; }
    _ => {} } } };

// rhizome_doc::FeedEntry
const _: () = { fn f() { let x = any::<rhizome_doc::FeedEntry>();
    let _: rhizome_log::Position = x.at;
    let _: rhizome_schema::DocPath = x.path;
    let _: std::option::Option<std::sync::Arc<rhizome_doc::Doc>> = x.doc; } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::cmp::Eq + std::cmp::PartialEq>(_: X) {} is(any::<rhizome_doc::FeedEntry>()); } };

// rhizome_api::data::Document
const _: () = { fn f() { let x = any::<rhizome_api::data::Document>();
    let _: std::string::String = x.path;
    let _: serde_json::Value = x.fields;
    let _: rhizome_sdk::Durability = x.durability;
    let _: std::option::Option<u64> = x.updated_ms;
    let _: std::option::Option<u64> = x.created_ms;
    let _: std::option::Option<rhizome_sdk::Position> = x.version;
    let _: u64 = x.conflicts;
    let _: u64 = x.marked; } };
const _: () = { fn f<'de>(_: rhizome_api::data::Document) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_api::data::Document>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::default::Default + std::cmp::Eq + schemars::JsonSchema + std::cmp::PartialEq + serde::ser::Serialize>(_: X) {} is(any::<rhizome_api::data::Document>()); } };

// rhizome_net::TunnelUrl
const _: () = { fn f(a0: &rhizome_net::PeerAddress) { let _: std::option::Option<rhizome_net::TunnelUrl> = <rhizome_net::TunnelUrl>::implied_by(a0); } };
const _: () = { fn f(a0: &rhizome_net::TunnelUrl) { let _: &rhizome_net::PeerAddress = <rhizome_net::TunnelUrl>::authority(a0); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::cmp::Eq + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::str::FromStr + std::fmt::Display>(_: X) {} is(any::<rhizome_net::TunnelUrl>()); } };

// rhizome_net::PeerAddress
const _: () = { fn f(a0: &rhizome_net::PeerAddress) { let _: &str = <rhizome_net::PeerAddress>::host(a0); } };
const _: () = { fn f(a0: &rhizome_net::PeerAddress) { let _: u16 = <rhizome_net::PeerAddress>::port(a0); } };
const _: () = { fn f(a0: &rhizome_net::PeerAddress) { let _: std::option::Option<std::net::IpAddr> = <rhizome_net::PeerAddress>::ip(a0); } };
const _: () = { fn f(a0: &rhizome_net::PeerAddress) { let _: bool = <rhizome_net::PeerAddress>::is_loopback(a0); } };
const _: () = { async fn f(a0: &rhizome_net::PeerAddress) { let _: std::result::Result<std::vec::Vec<std::net::SocketAddr>, rhizome_net::ResolveError> = send(<rhizome_net::PeerAddress>::resolve(a0)).await; } };
const _: () = { fn f<'de>(_: rhizome_net::PeerAddress) { fn is<'z, 'de, X: serde::de::Deserialize<'de>>() {} is::<rhizome_net::PeerAddress>(); } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::clone::Clone + std::fmt::Debug + std::cmp::Eq + std::hash::Hash + std::cmp::Ord + std::cmp::PartialEq + std::cmp::PartialOrd + std::convert::From<std::net::SocketAddr> + std::fmt::Display + std::str::FromStr + serde::ser::Serialize>(_: X) {} is(any::<rhizome_net::PeerAddress>()); } };

// rhizome_net::ResolveError
const _: () = { fn f() { match &any::<rhizome_net::ResolveError>() {
    rhizome_net::ResolveError::Failed { host: x0, source: x1, .. } => { let _: &std::string::String = x0; let _: &std::io::Error = x1; }
    rhizome_net::ResolveError::Slow { host: x0, .. } => { let _: &std::string::String = x0; }
    rhizome_net::ResolveError::Nowhere { host: x0, .. } => { let _: &std::string::String = x0; }
    _ => {} } } };
const _: () = { fn f() { fn is<X: std::marker::Send + std::marker::Sync + std::marker::Unpin + std::fmt::Debug + std::error::Error + std::fmt::Display>(_: X) {} is(any::<rhizome_net::ResolveError>()); } };
