//! The list of all methods. What they carry stands in the module of their noun.

use crate::cache::{CacheContents, CacheReadRequest, CacheWriteRequest, CacheWritten};
use crate::changes;
use crate::domain::{AddDomainRequest, Domain, DomainsAnswer, RemoveDomainRequest};
use crate::draft::{DraftAnswer, DraftRequest};
use crate::events::{EmitRequest, StreamPage, StreamReadRequest};
use crate::method::{Empty, Method, NoEvent, Visitor};
use crate::operations;
use crate::reducer::{
    DecodeRequest, DecodedStates, InstalledReducer, ReducerAddRequest, ReducerCompacted,
    ReducerEvent, ReducerListAnswer, ReducerRequest, ReducerState, ReducerVerified,
};
use crate::schema::{InstalledSchema, SchemaAddRequest, SchemaListAnswer};
use crate::site;
use crate::{
    admin, alarm, app, backup, cluster, conflict, console, data, device, file, identity, import,
    list, log, peer, pin, pod, quarantine, recovery, snapshot, status, text,
};
use crate::{binding, contact, net, presence, proposal, space};
use crate::{gateway, mirror};

/// Declares marker types, binds their shapes, and collects them for [`visit_methods`].
macro_rules! methods {
    ($($(#[doc = $purpose:literal])+ $marker:ident = $name:literal:
        $request:ty => $answer:ty $(, $event:ty)?;)*) => {
        $(
            $(#[doc = $purpose])+
            #[derive(Clone, Copy, Debug)]
            pub struct $marker;

            impl Method for $marker {
                const NAME: &'static str = $name;
                const PURPOSE: &'static str = concat!($($purpose),+);
                const STREAMS: bool = methods!(@streams $($event)?);
                const TYPES: (&'static str, &'static str, &'static str) =
                    (stringify!($request), stringify!($answer), stringify!($($event)?));
                type Request = $request;
                type Answer = $answer;
                type Event = methods!(@event $($event)?);
            }
        )*

        /// Shows every method to `visitor`, in the order of the documentation.
        pub fn visit_methods(visitor: &mut impl Visitor) {
            $(visitor.visit::<$marker>();)*
        }

        /// The names of all methods, in the order of the documentation.
        pub const METHOD_NAMES: &[&str] = &[$($name),*];
    };
    (@streams) => { false };
    (@streams $event:ty) => { true };
    (@event) => { NoEvent };
    (@event $event:ty) => { $event };
}

methods! {
    /// Returns the pod's sync, durability and storage status.
    Status = "status": Empty => status::StatusAnswer;
    /// Runs health checks and optionally rebuilds the index.
    Doctor = "doctor": status::DoctorRequest => status::DoctorAnswer;
    /// Checks that the pod is running and returns its version.
    PodPing = "pod.ping": Empty => pod::PingAnswer;
    /// Shuts down the pod after finishing requests in progress and flushing to disk.
    PodStop = "pod.stop": Empty => Empty;
    /// Starts the web console if needed, and returns a single-use sign-in link.
    ConsoleOpen = "console.open": console::OpenRequest => console::OpenAnswer;

    /// Creates an identity with this device as its first.
    IdentityCreate = "identity.create": identity::CreateRequest => identity::CreateAnswer;
    /// Lists the identities of this installation.
    IdentityList = "identity.list": Empty => identity::ListAnswer;
    /// Returns the current identity, which all other methods use.
    IdentityCurrent = "identity.current": Empty => identity::CurrentAnswer;
    /// Switches the current identity.
    IdentityUse = "identity.use": identity::UseRequest => identity::UseAnswer;
    /// Renames the current identity on this device only.
    IdentityRename = "identity.rename": identity::RenameRequest => identity::RenameAnswer;

    /// Lists the devices of the identity.
    DeviceList = "device.list": Empty => device::ListAnswer;
    /// Creates a single-use linking code, valid for two minutes, and waits for the new device.
    DeviceLink = "device.link": device::LinkRequest => device::LinkAnswer, device::LinkEvent;
    /// Confirms the digits shown on the new device. One wrong attempt invalidates the code.
    DeviceLinkConfirm = "device.link.confirm": device::LinkConfirmRequest => Empty;
    /// Invalidates the active linking code.
    DeviceLinkCancel = "device.link.cancel": Empty => Empty;
    /// Joins an identity using a linking code and merges existing documents into it.
    DeviceJoin = "device.join": device::JoinRequest => device::JoinAnswer, device::JoinEvent;
    /// Renames a device.
    DeviceRename = "device.rename": device::RenameRequest => device::RenameAnswer;
    /// Marks a device as away, so that other devices do not wait for it, or as back.
    DeviceAway = "device.away": device::AwayRequest => device::AwayAnswer;
    /// Keeps a device whose removal did not take effect, and dismisses the warning on this device.
    DeviceKeep = "device.keep": device::KeepRequest => device::KeepAnswer;
    /// Removes a device and rotates the keys. Supports a dry run.
    DeviceLost = "device.lost": device::LostRequest => device::LostAnswer;

    /// Recovers from a permanently lost quorum by replacing the voters. Supports a dry run.
    ClusterReform = "cluster.reform": cluster::ReformRequest => cluster::ReformAnswer;

    /// Creates a space, hosted by the identity's cloud peer if it has one.
    SpaceCreate = "space.create": space::CreateRequest => space::SpaceInfo;
    /// Lists the spaces of the identity.
    SpaceList = "space.list": Empty => space::ListAnswer;
    /// Returns the members, invites and state of a space.
    SpaceShow = "space.show": space::SpaceRequest => space::SpaceInfo;
    /// Creates an invite link.
    SpaceInvite = "space.invite": space::InviteRequest => space::InviteAnswer;
    /// Revokes an invite.
    SpaceUninvite = "space.uninvite": space::UninviteRequest => space::SpaceInfo;
    /// Joins a space with an invite link.
    SpaceJoin = "space.join": space::JoinRequest => space::SpaceInfo;
    /// Shows, claims or gives up the identity's handle.
    SpaceHandle = "space.handle": contact::HandleRequest => contact::HandleAnswer;
    /// Invites a person by handle.
    SpaceSend = "space.send": contact::SendRequest => space::InviteAnswer;
    /// Lists the invites sent to the identity's handle.
    SpaceInbox = "space.inbox": Empty => contact::InboxAnswer;
    /// Accepts an invite from the inbox.
    SpaceAccept = "space.accept": contact::AcceptRequest => space::SpaceInfo;
    /// Deletes an invite from the inbox.
    SpaceDismiss = "space.dismiss": contact::DismissRequest => Empty;
    /// Sends or accepts a friend request.
    SpaceFriend = "space.friend": contact::FriendRequest => contact::Friend;
    /// Lists friends and their spaces.
    SpaceFriends = "space.friends": Empty => contact::FriendsAnswer;
    /// Changes a member's role.
    SpaceRole = "space.role": space::RoleRequest => space::SpaceInfo;
    /// Removes a member, revokes all invites and rotates the keys.
    SpaceRemove = "space.remove": space::RemoveRequest => space::SpaceInfo;
    /// Leaves a space and deletes it from this member's devices.
    SpaceLeave = "space.leave": space::LeaveRequest => Empty;
    /// Renames a space for this member.
    SpaceRename = "space.rename": space::RenameRequest => space::SpaceInfo;
    /// Moves a space to the identity's cloud peer.
    SpaceHost = "space.host": space::SpaceRequest => space::SpaceInfo;
    /// Replaces the member key using the recovery kit, and cuts off all other devices.
    SpaceRescue = "space.rescue": space::RescueRequest => space::SpaceInfo;
    /// Copies a private path into a space and redirects it there.
    SpaceBind = "space.bind": binding::BindRequest => binding::TransferAnswer;
    /// Makes a bound path private again, merging the space's changes.
    SpaceUnbind = "space.unbind": binding::UnbindRequest => binding::TransferAnswer;
    /// Lists the bound paths.
    SpaceBindings = "space.bindings": Empty => binding::BindingsAnswer;
    /// Proposes changes to a space.
    ProposalCreate = "proposal.create": proposal::CreateRequest => proposal::Proposal;
    /// Lists the proposals of a space.
    ProposalList = "proposal.list": proposal::ListRequest => proposal::ListAnswer;
    /// Returns a proposal with its changes and collisions.
    ProposalShow = "proposal.show": proposal::ProposalRequest => proposal::Proposal;
    /// Applies a proposal, whole or in part, and closes it.
    ProposalAccept = "proposal.accept": proposal::AcceptRequest => proposal::Proposal;
    /// Closes a proposal without applying it.
    ProposalReject = "proposal.reject": proposal::ProposalRequest => proposal::Proposal;
    /// Recovers a space whose voter is lost, rolled back or stalled.
    SpaceReform = "space.reform": space::SpaceReformRequest => space::SpaceInfo;
    /// Restores a space from its backup file, with this device as the voter.
    SpaceRestore = "space.restore": space::RestoreRequest => space::SpaceInfo;
    /// Publishes a short-lived value to the connected members of a space.
    PresenceSet = "presence.set": presence::SetRequest => Empty;
    /// Streams the presence values of a topic.
    PresenceWatch = "presence.watch": presence::WatchRequest => Empty, presence::WatchEvent;

    /// Adds a cloud peer, which will hold an encrypted copy.
    PeerAdd = "peer.add": peer::AddRequest => peer::AddAnswer;
    /// Copies everything to a new cloud peer, then removes the old one. Repeat it to resume.
    PeerMove = "peer.move": peer::PeerMoveRequest => peer::PeerMoved, peer::PeerMoveEvent;
    /// Lists the cloud peers and other known addresses.
    PeerList = "peer.list": Empty => peer::ListAnswer;
    /// Tests the connection to a peer and reports each step.
    PeerTest = "peer.test": peer::TestRequest => peer::TestAnswer;
    /// Probes UDP, WebSocket and NAT behaviour, using only cloud peers or the given addresses.
    NetCheck = "net.check": net::NetCheckRequest => net::NetCheckAnswer;

    /// Creates an invitation to use this pod as a cloud peer.
    InviteCreate = "admin.invite.create": admin::InviteRequest => admin::Invitation;
    /// Lists active invitations.
    InviteList = "admin.invite.list": Empty => admin::InvitationsAnswer;
    /// Revokes an invitation. Existing tenants are unaffected.
    InviteRevoke = "admin.invite.revoke": admin::UninviteRequest => admin::Invitation;
    /// Adds a domain and requests its certificate.
    DomainAdd = "admin.domain.add": AddDomainRequest => Domain;
    /// Lists the domains and certificates.
    DomainList = "admin.domain.list": Empty => DomainsAnswer;
    /// Removes a domain and deletes its certificate.
    DomainRemove = "admin.domain.remove": RemoveDomainRequest => Domain;
    /// Lists current and recently removed tenants.
    TenantList = "admin.tenant.list": Empty => admin::TenantsAnswer;
    /// Sets a tenant's storage quota.
    TenantQuota = "admin.tenant.quota": admin::QuotaRequest => admin::Tenant;
    /// Changes a tenant's label.
    TenantRename = "admin.tenant.rename": admin::RenameTenantRequest => admin::Tenant;
    /// Removes a tenant. Its data is deleted two weeks later.
    TenantRemove = "admin.tenant.remove": admin::RemoveTenantRequest => admin::Tenant;
    /// Restores a tenant that was removed less than two weeks ago.
    TenantRestore = "admin.tenant.restore": admin::TenantRequest => admin::Tenant;
    /// Returns the address of the admin pages and a single-use sign-in code.
    AdminOpen = "admin.open": Empty => operations::AdminSignIn;
    /// Reports each tenant's storage, for billing.
    AdminUsage = "admin.usage": Empty => operations::UsageReport;
    /// Runs the host's health checks.
    AdminHealth = "admin.health": Empty => operations::HostHealth;
    /// Reads the audit log.
    AdminAudit = "admin.audit": operations::AuditLogRequest => operations::AuditLogAnswer;
    /// Reports a completed backup of the host, for its health checks and metrics.
    AdminBackupRecord = "admin.backup.record": operations::HostBackup => Empty;

    /// Lists collections, or the documents of one.
    DataLs = "data.ls": data::LsRequest => data::LsAnswer;
    /// Lists the changes of a collection in commit order, from a cursor.
    DataChanges = "data.changes": changes::ChangesRequest => changes::ChangesAnswer;
    /// Lists deleted documents with their last contents.
    DataDeleted = "data.deleted": data::DeletedRequest => data::DeletedAnswer;
    /// Lists deleted documents like `data.deleted`, a page at a time.
    DataTrash = "data.trash": data::TrashRequest => data::TrashAnswer;
    /// Restores the deleted documents of a collection, or all that were deleted since a time.
    DataUndelete = "data.undelete":
        data::UndeleteRequest => data::UndeleteAnswer, data::UndeleteEvent;
    /// Downloads the history that this device lacks from a cloud peer or another device.
    DataFetchHistory = "data.history.fetch":
        Empty => data::FetchHistoryAnswer, data::FetchHistoryEvent;
    /// Reads one document.
    DataGet = "data.get": data::GetRequest => data::GetAnswer;
    /// Creates or replaces a document, or merges fields into it.
    DataSet = "data.set": data::SetRequest => data::WriteAnswer;
    /// Updates fields of an existing document.
    DataUpdate = "data.update": data::UpdateRequest => data::WriteAnswer;
    /// Deletes one document.
    DataDelete = "data.delete": data::DeleteRequest => data::WriteAnswer;
    /// Applies several writes atomically, as one event.
    DataBatch = "data.batch": data::BatchRequest => data::WriteAnswer;
    /// Queries a collection.
    DataQuery = "data.query": data::QueryRequest => data::QueryAnswer;
    /// Searches document text.
    DataSearch = "data.search": data::SearchRequest => data::SearchAnswer;
    /// Counts, sums and averages documents of a collection.
    DataAggregate = "data.aggregate": data::AggregateRequest => data::AggregateAnswer;
    /// Runs a query and streams changes to its results.
    DataWatch = "data.watch": data::WatchRequest => Empty, data::WatchEvent;
    /// Lists a document's changes with their times and devices.
    DataHistory = "data.history": data::HistoryRequest => data::HistoryAnswer;
    /// Streams documents in canonical order, followed by their count and hash.
    DataExport = "data.export": data::ExportRequest => data::ExportAnswer, data::ExportEvent;
    /// Waits until all writes on this device reach a durability level.
    DataSettle = "data.settle": data::SettleRequest => data::SettleAnswer;
    /// Waits until a write has taken effect and reached a durability level.
    DataWait = "data.wait": data::WaitRequest => data::WaitAnswer;
    /// Hashes this device's data for comparison with another device.
    DataHash = "data.hash": Empty => data::HashAnswer;

    /// Streams the newest events, and those that follow.
    LogTail = "log.tail": log::TailRequest => Empty, log::TailEvent;
    /// Reads every segment again and checks every hash and signature.
    LogVerify = "log.verify": Empty => log::VerifyAnswer;
    /// Verifies all segments and repairs damage with copies from other devices.
    LogRepair = "log.repair": Empty => log::VerifyAnswer, log::RepairEvent;
    /// Abandons changes that have no intact copy and rewrites the changes that they block.
    LogSalvage = "log.salvage": Empty => log::SalvageAnswer;

    /// Lists alarms about devices that signed conflicting statements (equivocation).
    AlarmList = "alarm.list": Empty => alarm::ListAnswer;
    /// Writes an alarm's evidence to a file for independent verification.
    AlarmExport = "alarm.export": alarm::ExportRequest => alarm::ExportAnswer;
    /// Verifies an evidence file.
    AlarmCheck = "alarm.check": alarm::CheckRequest => alarm::CheckAnswer;

    /// Authorizes a web page or program and returns its token.
    AppGrant = "app.grant": app::GrantRequest => app::GrantAnswer;
    /// Waits for an app to request access and returns the consent page URL.
    AppConnect = "app.connect": app::ConnectRequest => app::ConnectAnswer;
    /// Lists authorized apps.
    AppList = "app.list": Empty => app::ListAnswer;
    /// Revokes an app's access immediately.
    AppRevoke = "app.revoke": app::RevokeRequest => app::RevokeAnswer;
    /// Installs a web app and serves it to browsers on this computer.
    AppInstall = "app.install": app::InstallRequest => app::Installed;
    /// Uninstalls a web app. Its documents are kept.
    AppUninstall = "app.uninstall": app::UninstallRequest => app::Installed;

    /// Publishes a folder as a public site on a cloud peer, uploading only new blocks.
    SitePublish = "site.publish": site::SitePublishRequest => site::SitePublished, site::SiteEvent;
    /// Lists the current identity's sites.
    SiteList = "site.list": Empty => site::SitesAnswer;
    /// Lists the retained versions of a site.
    SiteHistory = "site.history": site::SiteRequest => site::SiteHistoryAnswer;
    /// Publishes an earlier version of a site again.
    SiteRollback = "site.rollback": site::SiteRollbackRequest => site::Site;
    /// Deletes all versions of a site from its cloud peer.
    SiteUnpublish = "site.unpublish": site::SiteRequest => site::Site;
    /// Writes a verified copy of a site to a folder.
    SiteClone = "site.clone": site::SiteCloneRequest => site::SiteCloned, site::SiteEvent;
    /// Lists the sites of all tenants.
    AdminSiteList = "admin.site.list": Empty => site::SitesAnswer;
    /// Stops serving a tenant's site.
    AdminSiteTakedown = "admin.site.takedown": site::SiteTakedownRequest => site::Site;
    /// Undoes a takedown.
    AdminSiteRestore = "admin.site.restore": site::SiteRequest => site::Site;
    /// Deletes a site that is not being served, and frees its name.
    AdminSiteDelete = "admin.site.delete": site::SiteRequest => site::Site;

    /// Creates a token for reading the identity's encrypted blocks from a cloud peer's gateway.
    GatewayTokenCreate = "gateway.token.create":
        gateway::GatewayTokenRequest => gateway::GatewayTokenCreated;
    /// Lists the valid gateway tokens.
    GatewayTokenList = "gateway.token.list":
        gateway::GatewayTokenListRequest => gateway::GatewayTokens;
    /// Revokes a gateway token.
    GatewayTokenRevoke = "gateway.token.revoke":
        gateway::GatewayTokenRevokeRequest => gateway::GatewayToken;
    /// Invites a mirror for one of the identity's sites.
    MirrorInvite = "mirror.invite": mirror::MirrorInviteRequest => mirror::MirrorInvitation;
    /// Lists the mirrors of the identity's sites.
    MirrorList = "mirror.list": mirror::MirrorListRequest => mirror::MirrorOverview;
    /// Removes a mirror of one of the identity's sites.
    MirrorRemove = "mirror.remove": mirror::MirrorRemoveRequest => mirror::MirrorStatus;
    /// Limits the host's copy of a site that has a home node.
    MirrorCache = "mirror.cache": mirror::MirrorCacheRequest => mirror::MirroredSite;
    /// Invites a mirror for any site, optionally credited to a tenant.
    AdminMirrorInvite = "admin.mirror.invite":
        mirror::MirrorInviteRequest => mirror::MirrorInvitation;
    /// Lists all mirrors, and the bytes that tenants contributed and consumed.
    AdminMirrorList = "admin.mirror.list": mirror::MirrorListRequest => mirror::MirrorOverview;
    /// Removes a mirror of any site.
    AdminMirrorRemove = "admin.mirror.remove": mirror::MirrorRemoveRequest => mirror::MirrorStatus;
    /// Requires tenants to mirror other tenants' sites in order to publish.
    AdminMirrorRequire = "admin.mirror.require":
        mirror::MirrorRequirement => mirror::MirrorRequirement;

    /// Restores an earlier version of a document.
    DataRestore = "data.restore": data::RestoreRequest => data::WriteAnswer;
    /// Reads a document as it was after one of its changes.
    DataVersion = "data.version": data::VersionRequest => data::VersionAnswer;
    /// Saves edited fields, merged with the changes made since they were loaded.
    DataSave = "data.save": DraftRequest => DraftAnswer;
    /// Reads a collaborative text and its changes since a given version.
    TextRead = "text.read": text::ReadRequest => text::ReadAnswer;
    /// Edits a collaborative text, based on a given version.
    TextEdit = "text.edit": text::EditRequest => text::EditAnswer;
    /// Reads a collaborative list and its changes since a given version.
    ListRead = "list.read": text::ReadRequest => list::ReadAnswer;
    /// Edits a collaborative list, based on a given version.
    ListEdit = "list.edit": list::EditRequest => text::EditAnswer;

    /// Lists documents with conflicts.
    ConflictList = "conflict.list": conflict::ListRequest => conflict::ListAnswer;
    /// Resolves conflicts by keeping the current document or restoring a losing value.
    ConflictResolve = "conflict.resolve": conflict::ResolveRequest => data::WriteAnswer;

    /// Installs a schema and its lenses, and returns the id that document requests pass as
    /// `schema`.
    SchemaAdd = "schema.add": SchemaAddRequest => InstalledSchema;
    /// Lists the built-in and installed schemas, and the collections that they use.
    SchemaList = "schema.list": Empty => SchemaListAnswer;
    /// Appends an event to a stream.
    StreamEmit = "stream.emit": EmitRequest => data::WriteAnswer;
    /// Reads a page of events in commit order.
    StreamRead = "stream.read": StreamReadRequest => StreamPage;
    /// Reads a local cache of reducer states.
    CacheRead = "cache.read": CacheReadRequest => CacheContents;
    /// Writes to a local cache of reducer states.
    CacheWrite = "cache.write": CacheWriteRequest => CacheWritten;
    /// Installs a WebAssembly reducer.
    ReducerAdd = "reducer.add": ReducerAddRequest => InstalledReducer;
    /// Lists the installed reducers.
    ReducerList = "reducer.list": Empty => ReducerListAnswer;
    /// Folds the new events and returns a reducer's states.
    ReducerGet = "reducer.get": ReducerRequest => ReducerState;
    /// Streams a reducer's states as they change.
    ReducerWatch = "reducer.watch": ReducerRequest => Empty, ReducerEvent;
    /// Replays all events and compares the result with the cached states.
    ReducerVerify = "reducer.verify": ReducerRequest => ReducerVerified;
    /// Replaces a reducer's committed events with its states, on all devices.
    ReducerCompact = "reducer.compact": ReducerRequest => ReducerCompacted;
    /// Removes a reducer and keeps its events.
    ReducerRemove = "reducer.remove": ReducerRequest => InstalledReducer;
    /// Converts states of a WebAssembly reducer from DAG-CBOR to JSON.
    ReducerDecode = "reducer.decode": DecodeRequest => DecodedStates;
    /// Lists quarantined changes: writes from removed devices that were not applied.
    QuarantineList = "quarantine.list": quarantine::ListRequest => quarantine::ListAnswer;
    /// Returns the changes in a quarantine entry.
    QuarantineShow = "quarantine.show": quarantine::ShowRequest => quarantine::ShowAnswer;
    /// Applies an entry's quarantined changes as new writes from this device.
    QuarantineAccept = "quarantine.accept": quarantine::AcceptRequest => quarantine::AcceptAnswer;
    /// Permanently hides an entry's quarantined changes on all devices. Supports a dry run.
    QuarantineDiscard =
        "quarantine.discard": quarantine::DiscardRequest => quarantine::DiscardAnswer;

    /// Creates a checkpoint and sends it to the pin targets.
    SnapshotCreate = "snapshot.create": Empty => snapshot::CreateAnswer;
    /// Lists the checkpoints that are known.
    SnapshotList = "snapshot.list": Empty => snapshot::ListAnswer;
    /// Verifies a checkpoint and requests sample blocks from its holders.
    SnapshotVerify = "snapshot.verify": snapshot::VerifyRequest => snapshot::VerifyAnswer;
    /// Writes a backup: an encrypted file that `recovery.restore` reads.
    SnapshotExport = "snapshot.export": snapshot::ExportRequest => snapshot::ExportAnswer;
    /// Deletes local history older than a checkpoint, if no other device needs it.
    SnapshotPrune = "snapshot.prune": snapshot::PruneRequest => snapshot::PruneAnswer;

    /// Writes and verifies a backup that includes unconfirmed changes. Works offline.
    BackupCreate = "backup.create":
        backup::CreateRequest => snapshot::ExportAnswer, backup::BackupEvent;
    /// Verifies a backup of the current identity without the recovery kit.
    BackupVerify = "backup.verify":
        backup::VerifyRequest => backup::VerifyAnswer, backup::BackupEvent;
    /// Schedules backups to a folder, and writes the first one.
    BackupSchedule = "backup.schedule":
        backup::ScheduleRequest => backup::ScheduleAnswer, backup::BackupEvent;
    /// Stops scheduled backups and keeps their files.
    BackupUnschedule = "backup.unschedule": Empty => backup::ScheduleAnswer;
    /// Returns the backup schedule and its files.
    BackupList = "backup.list": Empty => backup::ScheduleAnswer;
    /// Adds or changes a pin, and runs it. A failed run is reported in the response.
    PinAdd = "pin.add": pin::PinAddRequest => pin::PinListAnswer, pin::PinEvent;
    /// Lists this device's pins.
    PinList = "pin.list": Empty => pin::PinListAnswer;
    /// Updates pins and audits a sample. A failed run is reported in the response.
    PinSync = "pin.sync": pin::PinRunRequest => pin::PinListAnswer, pin::PinEvent;
    /// Like `pin.sync`, but reads every block back.
    PinVerify = "pin.verify": pin::PinRunRequest => pin::PinListAnswer, pin::PinEvent;
    /// Removes a pin, and lists the remaining ones.
    PinRemove = "pin.remove": pin::PinRemoveRequest => pin::PinListAnswer;
    /// Downloads a pinned backup as CAR files.
    PinExport = "pin.export": pin::PinExportRequest => pin::PinExportAnswer, pin::PinEvent;

    /// Returns the recovery kit, if it is still stored on this device.
    RecoveryKit = "recovery.kit": Empty => recovery::KitAnswer;
    /// Confirms that the kit is written down and erases it from this device.
    RecoveryConfirm = "recovery.confirm": recovery::ConfirmRequest => recovery::ConfirmAnswer;
    /// Tests recovery by restoring into a temporary folder.
    RecoveryTest = "recovery.test":
        recovery::TestRequest => recovery::TestAnswer, recovery::TestEvent;
    /// Restores an identity from the recovery kit and a cloud peer or backup file.
    RecoveryRestore = "recovery.restore":
        recovery::RestoreRequest => recovery::RestoreAnswer, recovery::RestoreEvent;

    /// Previews an import without writing anything.
    ImportPlan = "import.plan": import::PlanRequest => import::PlanAnswer;
    /// Runs an import. Importing the same source again changes nothing.
    ImportApply = "import.apply":
        import::ApplyRequest => import::ApplyAnswer, import::ApplyEvent;
    /// Undoes an import, keeping documents that have changed since.
    ImportUndo = "import.undo": import::UndoRequest => import::UndoAnswer;
    /// Lists the imports so far.
    ImportList = "import.list": Empty => import::ListAnswer;
    /// As `import.plan`, with options such as the header row or the encoding.
    ImportPreview = "import.preview": import::RunRequest => import::PlanAnswer;
    /// As `import.apply`, with options such as the header row or the encoding.
    ImportRun = "import.run": import::RunRequest => import::ApplyAnswer, import::ApplyEvent;
    /// Saves attachments as files in a folder on the pod's computer.
    FileSave = "file.save": file::SaveRequest => file::SaveAnswer, file::SaveEvent;
    /// Stores a file that `file.save` wrote as an attachment again, here or in another pod.
    FileStore = "file.store": file::StoreRequest => file::StoreAnswer;
    /// Restores missing attachments from their original files.
    FileMend = "file.mend": file::MendRequest => file::MendAnswer;
}
