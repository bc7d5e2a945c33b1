//! All methods with their [`Policy`]. Requests and responses are in the module of their noun.

mod declare;
mod folder_rows;
mod link_rows;

use self::declare::methods;
use self::folder_rows::with_folder_rows;
use self::link_rows::with_link_rows;
use crate::cache::{CacheContents, CacheReadRequest, CacheWriteRequest, CacheWritten};
use crate::calendar::{RemindersAnswer, RemindersRequest};
use crate::dav::{DavAccount, DavAddRequest, DavEnableRequest, DavListenRequest, DavListener};
use crate::domain::{AddDomainRequest, Domain, DomainsAnswer, RemoveDomainRequest};
use crate::domain::{DomainCertificate, RetryCertificateRequest};
use crate::draft::{DraftAnswer, DraftRequest};
use crate::events::{EmitRequest, StreamPage, StreamReadRequest};
use crate::file_search;
use crate::method::{Empty, Method, NoEvent, Visitor};
use crate::policy::{Apps, Audit, Bound, Console, Lens, Policy, Space};
use crate::reducer::{
    DecodeRequest, DecodedStates, InstalledReducer, ReducerAddRequest, ReducerCompacted,
    ReducerEvent, ReducerListAnswer, ReducerRequest, ReducerState, ReducerVerified,
};
use crate::schema::{InstalledSchema, SchemaAddRequest, SchemaListAnswer};
use crate::signup::{CreateSignupRequest, RevokeSignupRequest, Signup, SignupsAnswer};
use crate::social_admin::{
    DismissReportRequest, DomainBlockRequest, ModerationAnswer, SocialDomainRequest,
    SocialOverview, SuspensionRequest,
};
use crate::touch::PathsVisitor;
use crate::{
    admin, alarm, app, backup, cluster, conflict, console, data, device, file, identity, import,
    list, log, peer, pin, pod, quarantine, recovery, snapshot, status, text,
};
use crate::{binding, contact, link, net, outgoing, presence, proposal, rules, space};
use crate::{changes, files, folder, gateway, mirror, operations, search, share, site, social};

with_folder_rows! {
    /// Returns the pod's sync, durability and storage status.
    Status = "status": Empty => status::StatusAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Runs health checks and optionally rebuilds the index.
    Doctor = "doctor": status::DoctorRequest => status::DoctorAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Checks that the pod is running and returns its version.
    PodPing = "pod.ping": Empty => pod::PingAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Shuts down the pod after finishing requests in progress and flushing to disk.
    PodStop = "pod.stop": Empty => Empty
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Counts what is still to be exchanged with the connected devices.
    PodBacklog = "pod.backlog": Empty => pod::BacklogAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Starts the web console if needed, and returns a single-use sign-in link.
    ConsoleOpen = "console.open": console::OpenRequest => console::OpenAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };

    /// Creates an identity with this device as its first.
    IdentityCreate = "identity.create": identity::CreateRequest => identity::CreateAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Lists the identities of this installation.
    IdentityList = "identity.list": Empty => identity::ListAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Returns the current identity, which all other methods use.
    IdentityCurrent = "identity.current": Empty => identity::CurrentAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Switches the current identity.
    IdentityUse = "identity.use": identity::UseRequest => identity::UseAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Renames the current identity on this device only.
    IdentityRename = "identity.rename": identity::RenameRequest => identity::RenameAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };

    /// Lists the devices of the identity.
    DeviceList = "device.list": Empty => device::ListAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Creates a single-use linking code, valid for two minutes, and waits for the new device.
    DeviceLink = "device.link": device::LinkRequest => device::LinkAnswer, device::LinkEvent
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Confirms the digits shown on the new device. One wrong attempt invalidates the code.
    DeviceLinkConfirm = "device.link.confirm": device::LinkConfirmRequest => Empty
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Invalidates the active linking code.
    DeviceLinkCancel = "device.link.cancel": Empty => Empty
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Joins an identity using a linking code and merges existing documents into it.
    DeviceJoin = "device.join": device::JoinRequest => device::JoinAnswer, device::JoinEvent
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Renames a device.
    DeviceRename = "device.rename": device::RenameRequest => device::RenameAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Marks a device as away, so that other devices do not wait for it, or as back.
    DeviceAway = "device.away": device::AwayRequest => device::AwayAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Keeps a device whose removal did not take effect, and dismisses the warning on this device.
    DeviceKeep = "device.keep": device::KeepRequest => device::KeepAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Removes a device and rotates the keys. Supports a dry run.
    DeviceLost = "device.lost": device::LostRequest => device::LostAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Removes a device or lost cloud peer, and gives its roles to a successor. Supports a dry run.
    DeviceReplace = "device.replace": device::ReplaceRequest => device::ReplaceAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Makes this device an admin, with the recovery kit.
    DevicePromote = "device.promote": device::PromoteRequest => Empty
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Records whether a copied pod folder was restored, or is on a new computer.
    DeviceCopied = "device.copied": device::CopiedRequest => Empty
        { apps: No, space: No, lens: No, console: Yes, audit: No };

    /// Recovers from a permanently lost quorum by replacing the voters. Supports a dry run.
    ClusterReform = "cluster.reform": cluster::ReformRequest => cluster::ReformAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };

    /// Creates a space, hosted by the identity's cloud peer if it has one.
    SpaceCreate = "space.create": space::CreateRequest => space::SpaceInfo
        { apps: SpaceHandler, space: No, lens: No, console: Yes, audit: No };
    /// Lists the spaces of the identity.
    SpaceList = "space.list": Empty => space::ListAnswer
        { apps: SpaceHandler, space: No, lens: No, console: Yes, audit: No };
    /// Returns the members, invites and state of a space.
    SpaceShow = "space.show": space::SpaceRequest => space::SpaceInfo
        { apps: SpaceHandler, space: No, lens: No, console: Yes, audit: No };
    /// Creates an invite link.
    SpaceInvite = "space.invite": space::InviteRequest => space::InviteAnswer
        { apps: SpaceHandler, space: No, lens: No, console: Yes, audit: No };
    /// Revokes an invite.
    SpaceUninvite = "space.uninvite": space::UninviteRequest => space::SpaceInfo
        { apps: SpaceHandler, space: No, lens: No, console: Yes, audit: No };
    /// Joins a space with an invite link.
    SpaceJoin = "space.join": space::JoinRequest => space::SpaceInfo
        { apps: SpaceHandler, space: No, lens: No, console: Yes, audit: No };
    /// Shows, claims or gives up the identity's handle.
    SpaceHandle = "space.handle": contact::HandleRequest => contact::HandleAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Invites a person by handle.
    SpaceSend = "space.send": contact::SendRequest => space::InviteAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Lists the invites sent to the identity's handle.
    SpaceInbox = "space.inbox": Empty => contact::InboxAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Accepts an invite from the inbox.
    SpaceAccept = "space.accept": contact::AcceptRequest => space::SpaceInfo
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Deletes an invite from the inbox.
    SpaceDismiss = "space.dismiss": contact::DismissRequest => Empty
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Sends or accepts a friend request.
    SpaceFriend = "space.friend": contact::FriendRequest => contact::Friend
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Lists friends and their spaces.
    SpaceFriends = "space.friends": Empty => contact::FriendsAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Changes a member's role.
    SpaceRole = "space.role": space::RoleRequest => space::SpaceInfo
        { apps: SpaceHandler, space: No, lens: No, console: Yes, audit: No };
    /// Removes a member, revokes all invites and rotates the keys.
    SpaceRemove = "space.remove": space::RemoveRequest => space::SpaceInfo
        { apps: SpaceHandler, space: No, lens: No, console: Yes, audit: No };
    /// Leaves a space and deletes it from this member's devices.
    SpaceLeave = "space.leave": space::LeaveRequest => Empty
        { apps: SpaceHandler, space: No, lens: No, console: Yes, audit: No };
    /// Renames a space for this member.
    SpaceRename = "space.rename": space::RenameRequest => space::SpaceInfo
        { apps: SpaceHandler, space: No, lens: No, console: Yes, audit: No };
    /// Reads the write rules of an app in a space.
    SpaceRulesGet = "space.rules.get": rules::GetRulesRequest => rules::RulesAnswer
        { apps: SpaceHandler, space: No, lens: No, console: Yes, audit: No };
    /// Replaces the write rules of an app in a space, and waits until they are committed.
    SpaceRulesSet = "space.rules.set": rules::SetRulesRequest => rules::RulesAnswer
        { apps: SpaceHandler, space: No, lens: No, console: Yes, audit: No };
    /// Moves a space to the identity's cloud peer.
    SpaceHost = "space.host": space::SpaceRequest => space::SpaceInfo
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Replaces the member key using the recovery kit, and cuts off all other devices.
    SpaceRescue = "space.rescue": space::RescueRequest => space::SpaceInfo
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Copies a private path into a space and redirects it there.
    SpaceBind = "space.bind": binding::BindRequest => binding::TransferAnswer
        { apps: WholeApp, space: No, lens: No, console: Yes, audit: No };
    /// Makes a bound path private again, merging the space's changes.
    SpaceUnbind = "space.unbind": binding::UnbindRequest => binding::TransferAnswer
        { apps: WholeApp, space: No, lens: No, console: Yes, audit: No };
    /// Lists the bound paths.
    SpaceBindings = "space.bindings": Empty => binding::BindingsAnswer
        { apps: SpaceHandler, space: No, lens: No, console: Yes, audit: No };
    /// Proposes changes to a space.
    ProposalCreate = "proposal.create": proposal::CreateRequest => proposal::Proposal
        { apps: WholeApp, space: Named, lens: No, console: No, audit: No };
    /// Lists the proposals of a space.
    ProposalList = "proposal.list": proposal::ListRequest => proposal::ListAnswer
        { apps: WholeApp, space: Named, lens: No, console: Yes, audit: No };
    /// Returns a proposal with its changes and collisions.
    ProposalShow = "proposal.show": proposal::ProposalRequest => proposal::Proposal
        { apps: WholeApp, space: Named, lens: No, console: Yes, audit: No };
    /// Applies a proposal, whole or in part, and closes it.
    ProposalAccept = "proposal.accept": proposal::AcceptRequest => proposal::Proposal
        { apps: WholeApp, space: Named, lens: No, console: Yes, audit: No };
    /// Closes a proposal without applying it.
    ProposalReject = "proposal.reject": proposal::ProposalRequest => proposal::Proposal
        { apps: WholeApp, space: Named, lens: No, console: Yes, audit: No };
    /// Recovers a space whose voter is lost, rolled back or stalled.
    SpaceReform = "space.reform": space::SpaceReformRequest => space::SpaceInfo
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Restores a space from its backup file, with this device as the voter.
    SpaceRestore = "space.restore": space::RestoreRequest => space::SpaceInfo
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Publishes a short-lived value to the connected members of a space.
    PresenceSet = "presence.set": presence::SetRequest => Empty
        { apps: Paths, space: Bindable(Plain), lens: No, console: Yes, audit: No };
    /// Streams the presence values of a topic.
    PresenceWatch = "presence.watch": presence::WatchRequest => Empty, presence::WatchEvent
        { apps: Paths, space: Bindable(Plain), lens: No, console: Yes, audit: No };

    /// Adds a cloud peer, which will hold an encrypted copy.
    PeerAdd = "peer.add": peer::AddRequest => peer::AddAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Copies everything to a new cloud peer, then removes the old one. Repeat it to resume.
    PeerMove = "peer.move": peer::PeerMoveRequest => peer::PeerMoved, peer::PeerMoveEvent
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Lists the cloud peers and other known addresses.
    PeerList = "peer.list": Empty => peer::ListAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Tests the connection to a peer and reports each step.
    PeerTest = "peer.test": peer::TestRequest => peer::TestAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Probes UDP, WebSocket and NAT behaviour, using only cloud peers or the given addresses.
    NetCheck = "net.check": net::NetCheckRequest => net::NetCheckAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };

    /// Creates an invitation to use this pod as a cloud peer.
    InviteCreate = "admin.invite.create": admin::InviteRequest => admin::Invitation
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Lists active invitations.
    InviteList = "admin.invite.list": Empty => admin::InvitationsAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Revokes an invitation. Existing tenants are unaffected.
    InviteRevoke = "admin.invite.revoke": admin::UninviteRequest => admin::Invitation
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Creates a public link with which browsers create accounts at this host.
    SignupCreate = "admin.signup.create": CreateSignupRequest => Signup
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Lists the sign-up links.
    SignupList = "admin.signup.list": Empty => SignupsAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Revokes a sign-up link. Existing accounts can still sign in with it.
    SignupRevoke = "admin.signup.revoke": RevokeSignupRequest => Signup
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Adds a domain and requests its certificate.
    DomainAdd = "admin.domain.add": AddDomainRequest => Domain
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Lists the domains and certificates.
    DomainList = "admin.domain.list": Empty => DomainsAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Orders a failed or postponed certificate now, regardless of backoff and weekly limits.
    DomainRetry = "admin.domain.retry": RetryCertificateRequest => DomainCertificate
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Removes a domain and deletes its certificate.
    DomainRemove = "admin.domain.remove": RemoveDomainRequest => Domain
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Lists current and recently removed tenants.
    TenantList = "admin.tenant.list": Empty => admin::TenantsAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Sets a tenant's storage quota.
    TenantQuota = "admin.tenant.quota": admin::QuotaRequest => admin::Tenant
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Changes a tenant's label.
    TenantRename = "admin.tenant.rename": admin::RenameTenantRequest => admin::Tenant
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Removes a tenant. Its data is deleted two weeks later.
    TenantRemove = "admin.tenant.remove": admin::RemoveTenantRequest => admin::Tenant
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Restores a tenant that was removed less than two weeks ago.
    TenantRestore = "admin.tenant.restore": admin::TenantRequest => admin::Tenant
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Returns the address of the admin pages and a single-use sign-in code.
    AdminOpen = "admin.open": Empty => operations::AdminSignIn
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Reports each tenant's storage, for billing.
    AdminUsage = "admin.usage": Empty => operations::UsageReport
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Runs the host's health checks.
    AdminHealth = "admin.health": Empty => operations::HostHealth
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Reads the audit log.
    AdminAudit = "admin.audit": operations::AuditLogRequest => operations::AuditLogAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Reports a completed backup of the host, for its health checks and metrics.
    AdminBackupRecord = "admin.backup.record": operations::HostBackup => Empty
        { apps: No, space: No, lens: No, console: No, audit: Yes };

    /// Lists collections, or the documents of one.
    DataLs = "data.ls": data::LsRequest => data::LsAnswer
        { apps: Paths, space: Bindable(StaleByDefault), lens: Refused, console: Yes, audit: No };
    /// Lists the changes of a collection in commit order, from a cursor.
    DataChanges = "data.changes": changes::ChangesRequest => changes::ChangesAnswer
        { apps: Paths, space: Bindable(Plain), lens: Yes, console: No, audit: No };
    /// Lists deleted documents with their last contents.
    DataDeleted = "data.deleted": data::DeletedRequest => data::DeletedAnswer
        { apps: No, space: Bindable(Plain), lens: Refused, console: Yes, audit: No };
    /// Lists deleted documents like `data.deleted`, a page at a time.
    DataTrash = "data.trash": data::TrashRequest => data::TrashAnswer
        { apps: No, space: Bindable(Plain), lens: Refused, console: Yes, audit: No };
    /// Restores the deleted documents of a collection, or all that were deleted since a time.
    DataUndelete = "data.undelete":
        data::UndeleteRequest => data::UndeleteAnswer, data::UndeleteEvent
        { apps: No, space: Bindable(Plain), lens: Refused, console: No, audit: No };
    /// Downloads the history that this device lacks from a cloud peer or another device.
    DataFetchHistory = "data.history.fetch":
        Empty => data::FetchHistoryAnswer, data::FetchHistoryEvent
        { apps: No, space: Bindable(Plain), lens: Refused, console: Yes, audit: No };
    /// Reads one document.
    DataGet = "data.get": data::GetRequest => data::GetAnswer
        { apps: Paths, space: Bindable(StaleOnRequest), lens: Yes, console: Yes, audit: No };
    /// Creates or replaces a document, or merges fields into it.
    DataSet = "data.set": data::SetRequest => data::WriteAnswer
        { apps: Paths, space: Bindable(Attachments), lens: Yes, console: Yes, audit: No };
    /// Updates fields of an existing document.
    DataUpdate = "data.update": data::UpdateRequest => data::WriteAnswer
        { apps: Paths, space: Bindable(Attachments), lens: Yes, console: Yes, audit: No };
    /// Deletes one document.
    DataDelete = "data.delete": data::DeleteRequest => data::WriteAnswer
        { apps: Paths, space: Bindable(Plain), lens: Yes, console: Yes, audit: No };
    /// Applies several writes atomically, as one event.
    DataBatch = "data.batch": data::BatchRequest => data::WriteAnswer
        { apps: Paths, space: Bindable(Attachments), lens: Yes, console: Yes, audit: No };
    /// Queries a collection.
    DataQuery = "data.query": data::QueryRequest => data::QueryAnswer
        { apps: Paths, space: Bindable(StaleOnRequest), lens: Yes, console: Yes, audit: No };
    /// Searches document text.
    DataSearchRanked = "data.search": search::SearchRequest => search::SearchAnswer
        { apps: Paths, space: Bindable(StaleByDefault), lens: Refused, console: Yes, audit: No };
    /// Counts, sums and averages documents of a collection.
    DataAggregate = "data.aggregate": data::AggregateRequest => data::AggregateAnswer
        { apps: Paths, space: Bindable(Plain), lens: Yes, console: No, audit: No };
    /// Runs a query and streams changes to its results.
    DataWatch = "data.watch": data::WatchRequest => Empty, data::WatchEvent
        { apps: Paths, space: Bindable(Plain), lens: Yes, console: No, audit: No };
    /// Lists a document's changes with their times and devices.
    DataHistory = "data.history": data::HistoryRequest => data::HistoryAnswer
        { apps: Paths, space: Bindable(Plain), lens: Yes, console: Yes, audit: No };
    /// Streams documents in canonical order, followed by their count and hash.
    DataExport = "data.export": data::ExportRequest => data::ExportAnswer, data::ExportEvent
        { apps: No, space: Bindable(Plain), lens: Refused, console: No, audit: No };
    /// Waits until all writes on this device reach a durability level.
    DataSettle = "data.settle": data::SettleRequest => data::SettleAnswer
        { apps: Paths, space: Bindable(Plain), lens: Refused, console: No, audit: No };
    /// Waits until a write has taken effect and reached a durability level.
    DataWait = "data.wait": data::WaitRequest => data::WaitAnswer
        { apps: Paths, space: Bindable(Plain), lens: Refused, console: No, audit: No };
    /// Hashes this device's data for comparison with another device.
    DataHash = "data.hash": Empty => data::HashAnswer
        { apps: No, space: Bindable(Plain), lens: Refused, console: No, audit: No };

    /// Streams the newest events, and those that follow.
    LogTail = "log.tail": log::TailRequest => Empty, log::TailEvent
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Reads every segment again and checks every hash and signature.
    LogVerify = "log.verify": Empty => log::VerifyAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Verifies all segments and repairs damage with copies from other devices.
    LogRepair = "log.repair": Empty => log::VerifyAnswer, log::RepairEvent
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Abandons changes that have no intact copy and rewrites the changes that they block.
    LogSalvage = "log.salvage": Empty => log::SalvageAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };

    /// Lists alarms about devices that signed conflicting statements (equivocation).
    AlarmList = "alarm.list": Empty => alarm::ListAnswer
        { apps: No, space: Named, lens: No, console: No, audit: No };
    /// Writes an alarm's evidence to a file for independent verification.
    AlarmExport = "alarm.export": alarm::ExportRequest => alarm::ExportAnswer
        { apps: No, space: Named, lens: No, console: No, audit: No };
    /// Verifies an evidence file.
    AlarmCheck = "alarm.check": alarm::CheckRequest => alarm::CheckAnswer
        { apps: No, space: Named, lens: No, console: No, audit: No };
    /// Dismisses the notices about repaired forks, on this device.
    AlarmDismiss = "alarm.dismiss": alarm::DismissRequest => Empty
        { apps: No, space: Named, lens: No, console: Yes, audit: No };

    /// Authorizes a web page or program and returns its token.
    AppGrant = "app.grant": app::GrantRequest => app::GrantAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Waits for an app to request access and returns the consent page URL.
    AppConnect = "app.connect": app::ConnectRequest => app::ConnectAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Lists authorized apps.
    AppList = "app.list": Empty => app::ListAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Lists the requests of apps that can access the user's own collections or folders.
    AppAudit = "app.audit": operations::AuditLogRequest => operations::AuditLogAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Revokes an app's access immediately.
    AppRevoke = "app.revoke": app::RevokeRequest => app::RevokeAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Installs a web app and serves it to browsers on this computer.
    AppInstall = "app.install": app::InstallRequest => app::Installed
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Uninstalls a web app. Its documents are kept.
    AppUninstall = "app.uninstall": app::UninstallRequest => app::Installed
        { apps: No, space: No, lens: No, console: Yes, audit: No };

    /// Creates a CardDAV, CalDAV or WebDAV account and returns its password.
    DavAdd = "dav.add": DavAddRequest => DavAccount
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Serves DAV over HTTPS at an address, also after a restart.
    DavListen = "dav.listen": DavListenRequest => DavListener
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Turns the HTTPS listener for DAV on or off.
    DavEnable = "dav.enable": DavEnableRequest => DavListener
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Returns the state of the HTTPS listener for DAV.
    DavStatus = "dav.status": Empty => DavListener
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Lists the reminders of calendar events that are due.
    CalendarReminders = "calendar.reminders": RemindersRequest => RemindersAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };

    /// Makes the identity's handle a Fediverse account.
    SocialEnable = "social.enable": social::SocialEnableRequest => social::SocialAccount
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Compares the Fediverse account in the pod with its host's copy.
    SocialStatus = "social.status": Empty => social::SocialAccount
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Syncs the Fediverse account with its host now.
    SocialSync = "social.sync":
        social::SocialSyncRequest => social::SocialAccount, social::SocialProgress
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Saves a post, and publishes it once the host is reachable.
    SocialPost = "social.post": social::SocialPostRequest => social::SocialSaved
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Follows, blocks or mutes an account, or undoes that.
    SocialRelate = "social.relate": social::SocialRelateRequest => social::SocialSaved
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Creates a sign-in code for a Mastodon app.
    SocialLogin = "social.login": Empty => social::SocialCode
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Signs all Mastodon apps out.
    SocialLogout = "social.logout": Empty => social::SocialSignedOut
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Imports a Mastodon archive or account list.
    SocialImport = "social.import":
        social::SocialImportRequest => social::SocialImported, social::SocialProgress
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Publishes the pod's copy of the Fediverse account at the current handle.
    SocialRestore = "social.restore":
        social::SocialRestoreRequest => social::SocialAccount, social::SocialProgress
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Moves the Fediverse account's followers to an account on any server.
    SocialMove = "social.move":
        social::SocialMoveRequest => social::SocialMoved, social::SocialProgress
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Deletes the Fediverse account from its host.
    SocialDisable = "social.disable": social::SocialDisableRequest => social::SocialAccount
        { apps: No, space: No, lens: No, console: No, audit: No };

    /// Publishes a folder as a public site on a cloud peer, uploading only new blocks.
    SitePublish = "site.publish": site::SitePublishRequest => site::SitePublished, site::SiteEvent
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Lists the current identity's sites.
    SiteList = "site.list": Empty => site::SitesAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Lists the retained versions of a site.
    SiteHistory = "site.history": site::SiteRequest => site::SiteHistoryAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Publishes an earlier version of a site again.
    SiteRollback = "site.rollback": site::SiteRollbackRequest => site::Site
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Deletes all versions of a site from its cloud peer.
    SiteUnpublish = "site.unpublish": site::SiteRequest => site::Site
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Writes a verified copy of a site to a folder.
    SiteClone = "site.clone": site::SiteCloneRequest => site::SiteCloned, site::SiteEvent
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Lists the sites of all tenants.
    AdminSiteList = "admin.site.list": Empty => site::SitesAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Stops serving a tenant's site.
    AdminSiteTakedown = "admin.site.takedown": site::SiteTakedownRequest => site::Site
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Undoes a takedown.
    AdminSiteRestore = "admin.site.restore": site::SiteRequest => site::Site
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Deletes a site that is not being served, and frees its name.
    AdminSiteDelete = "admin.site.delete": site::SiteRequest => site::Site
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Lists a host's fediverse domains, accounts, blocks and reports.
    AdminSocialStatus = "admin.social.status": Empty => SocialOverview
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Lets a domain's tenants have fediverse accounts.
    AdminSocialEnable = "admin.social.enable": SocialDomainRequest => ModerationAnswer
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Stops serving a domain's fediverse accounts, and keeps their data.
    AdminSocialDisable = "admin.social.disable": SocialDomainRequest => ModerationAnswer
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Stops all exchange with remote domains.
    AdminSocialBlock = "admin.social.block": DomainBlockRequest => ModerationAnswer
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Lifts domain blocks.
    AdminSocialUnblock = "admin.social.unblock": DomainBlockRequest => ModerationAnswer
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Stops serving a fediverse account, and keeps its data.
    AdminSocialSuspend = "admin.social.suspend": SuspensionRequest => ModerationAnswer
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Lifts a suspension.
    AdminSocialResume = "admin.social.resume": SuspensionRequest => ModerationAnswer
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Deletes a report.
    AdminSocialDismiss = "admin.social.dismiss": DismissReportRequest => ModerationAnswer
        { apps: No, space: No, lens: No, console: No, audit: Yes };

    /// Creates a token for reading the identity's encrypted blocks from a cloud peer's gateway.
    GatewayTokenCreate = "gateway.token.create":
        gateway::GatewayTokenRequest => gateway::GatewayTokenCreated
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Lists the valid gateway tokens.
    GatewayTokenList = "gateway.token.list":
        gateway::GatewayTokenListRequest => gateway::GatewayTokens
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Revokes a gateway token.
    GatewayTokenRevoke = "gateway.token.revoke":
        gateway::GatewayTokenRevokeRequest => gateway::GatewayToken
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Invites a mirror for one of the identity's sites.
    MirrorInvite = "mirror.invite": mirror::MirrorInviteRequest => mirror::MirrorInvitation
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Lists the mirrors of the identity's sites.
    MirrorList = "mirror.list": mirror::MirrorListRequest => mirror::MirrorOverview
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Removes a mirror of one of the identity's sites.
    MirrorRemove = "mirror.remove": mirror::MirrorRemoveRequest => mirror::MirrorStatus
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Limits the host's copy of a site that has a home node.
    MirrorCache = "mirror.cache": mirror::MirrorCacheRequest => mirror::MirroredSite
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Invites a mirror for any site, optionally credited to a tenant.
    AdminMirrorInvite = "admin.mirror.invite":
        mirror::MirrorInviteRequest => mirror::MirrorInvitation
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Lists all mirrors, and the bytes that tenants contributed and consumed.
    AdminMirrorList = "admin.mirror.list": mirror::MirrorListRequest => mirror::MirrorOverview
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Removes a mirror of any site.
    AdminMirrorRemove = "admin.mirror.remove": mirror::MirrorRemoveRequest => mirror::MirrorStatus
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Requires tenants to mirror other tenants' sites in order to publish.
    AdminMirrorRequire = "admin.mirror.require":
        mirror::MirrorRequirement => mirror::MirrorRequirement
        { apps: No, space: No, lens: No, console: No, audit: Yes };

    /// Restores an earlier version of a document.
    DataRestore = "data.restore": data::RestoreRequest => data::WriteAnswer
        { apps: Paths, space: Bindable(Plain), lens: Refused, console: Yes, audit: No };
    /// Reads a document as it was after one of its changes.
    DataVersion = "data.version": data::VersionRequest => data::VersionAnswer
        { apps: No, space: Bindable(Plain), lens: Refused, console: Yes, audit: No };
    /// Saves edited fields, merged with the changes made since they were loaded.
    DataSave = "data.save": DraftRequest => DraftAnswer
        { apps: No, space: Bindable(Attachments), lens: Refused, console: Yes, audit: No };
    /// Reads a collaborative text and its changes since a given version.
    TextRead = "text.read": text::ReadRequest => text::ReadAnswer
        { apps: Paths, space: Bindable(Plain), lens: Yes, console: Yes, audit: No };
    /// Edits a collaborative text, based on a given version.
    TextEdit = "text.edit": text::EditRequest => text::EditAnswer
        { apps: Paths, space: Bindable(Plain), lens: Yes, console: Yes, audit: No };
    /// Reads a collaborative list and its changes since a given version.
    ListRead = "list.read": text::ReadRequest => list::ReadAnswer
        { apps: Paths, space: Bindable(Plain), lens: Yes, console: No, audit: No };
    /// Edits a collaborative list, based on a given version.
    ListEdit = "list.edit": list::EditRequest => text::EditAnswer
        { apps: Paths, space: Bindable(Attachments), lens: Yes, console: No, audit: No };

    /// Lists documents with conflicts.
    ConflictList = "conflict.list": conflict::ListRequest => conflict::ListAnswer
        { apps: Paths, space: Bindable(Plain), lens: Yes, console: Yes, audit: No };
    /// Resolves conflicts by keeping the current document or restoring a losing value.
    ConflictResolve = "conflict.resolve": conflict::ResolveRequest => data::WriteAnswer
        { apps: Paths, space: Bindable(Plain), lens: Yes, console: Yes, audit: No };

    /// Installs a schema and its lenses, and returns the id that document requests pass as
    /// `schema`.
    SchemaAdd = "schema.add": SchemaAddRequest => InstalledSchema
        { apps: Handler, space: No, lens: No, console: No, audit: No };
    /// Lists the built-in and installed schemas, and the collections that they use.
    SchemaList = "schema.list": Empty => SchemaListAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Appends an event to a stream.
    StreamEmit = "stream.emit": EmitRequest => data::WriteAnswer
        { apps: Handler, space: Named, lens: No, console: No, audit: No };
    /// Reads a page of events in commit order.
    StreamRead = "stream.read": StreamReadRequest => StreamPage
        { apps: Handler, space: Named, lens: No, console: No, audit: No };
    /// Reads a local cache of reducer states.
    CacheRead = "cache.read": CacheReadRequest => CacheContents
        { apps: Handler, space: Named, lens: No, console: No, audit: No };
    /// Writes to a local cache of reducer states.
    CacheWrite = "cache.write": CacheWriteRequest => CacheWritten
        { apps: Handler, space: Named, lens: No, console: No, audit: No };
    /// Installs a WebAssembly reducer.
    ReducerAdd = "reducer.add": ReducerAddRequest => InstalledReducer
        { apps: Handler, space: No, lens: No, console: No, audit: No };
    /// Lists the installed reducers.
    ReducerList = "reducer.list": Empty => ReducerListAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Folds the new events and returns a reducer's states.
    ReducerGet = "reducer.get": ReducerRequest => ReducerState
        { apps: Handler, space: No, lens: No, console: No, audit: No };
    /// Streams a reducer's states as they change.
    ReducerWatch = "reducer.watch": ReducerRequest => Empty, ReducerEvent
        { apps: Handler, space: No, lens: No, console: No, audit: No };
    /// Replays all events and compares the result with the cached states.
    ReducerVerify = "reducer.verify": ReducerRequest => ReducerVerified
        { apps: Handler, space: No, lens: No, console: No, audit: No };
    /// Replaces a reducer's committed events with its states, on all devices.
    ReducerCompact = "reducer.compact": ReducerRequest => ReducerCompacted
        { apps: Handler, space: No, lens: No, console: No, audit: No };
    /// Removes a reducer and keeps its events.
    ReducerRemove = "reducer.remove": ReducerRequest => InstalledReducer
        { apps: Handler, space: No, lens: No, console: No, audit: No };
    /// Converts states of a WebAssembly reducer from DAG-CBOR to JSON.
    ReducerDecode = "reducer.decode": DecodeRequest => DecodedStates
        { apps: Handler, space: No, lens: No, console: No, audit: No };
    /// Lists quarantined changes: writes from removed devices that were not applied.
    QuarantineList = "quarantine.list": quarantine::ListRequest => quarantine::ListAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Returns the changes in a quarantine entry.
    QuarantineShow = "quarantine.show": quarantine::ShowRequest => quarantine::ShowAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Applies an entry's quarantined changes as new writes from this device.
    QuarantineAccept = "quarantine.accept": quarantine::AcceptRequest => quarantine::AcceptAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Permanently hides an entry's quarantined changes on all devices. Supports a dry run.
    QuarantineDiscard =
        "quarantine.discard": quarantine::DiscardRequest => quarantine::DiscardAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };

    /// Creates a checkpoint and sends it to the pin targets.
    SnapshotCreate = "snapshot.create": Empty => snapshot::CreateAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Lists the checkpoints that are known.
    SnapshotList = "snapshot.list": Empty => snapshot::ListAnswer
        { apps: No, space: Named, lens: No, console: No, audit: No };
    /// Verifies a checkpoint and requests sample blocks from its holders.
    SnapshotVerify = "snapshot.verify": snapshot::VerifyRequest => snapshot::VerifyAnswer
        { apps: No, space: Named, lens: No, console: No, audit: No };
    /// Writes a backup: an encrypted file that `recovery.restore` reads.
    SnapshotExport = "snapshot.export": snapshot::ExportRequest => snapshot::ExportAnswer
        { apps: No, space: No, lens: No, console: File("/to"), audit: No };
    /// Deletes local history older than a checkpoint, if no other device needs it.
    SnapshotPrune = "snapshot.prune": snapshot::PruneRequest => snapshot::PruneAnswer
        { apps: No, space: Named, lens: No, console: No, audit: No };
    /// Reads or sets how long earlier document versions and deleted attachments are kept.
    SnapshotRetention = "snapshot.retention":
        snapshot::RetentionRequest => snapshot::RetentionAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };

    /// Writes and verifies a backup that includes unconfirmed changes. Works offline.
    BackupCreate = "backup.create":
        backup::CreateRequest => snapshot::ExportAnswer, backup::BackupEvent
        { apps: No, space: No, lens: No, console: File("/to"), audit: No };
    /// Verifies a backup of the current identity without the recovery kit.
    BackupVerify = "backup.verify":
        backup::VerifyRequest => backup::VerifyAnswer, backup::BackupEvent
        { apps: No, space: Named, lens: No, console: No, audit: No };
    /// Schedules backups to a folder, and writes the first one.
    BackupSchedule = "backup.schedule":
        backup::ScheduleRequest => backup::ScheduleAnswer, backup::BackupEvent
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Stops scheduled backups and keeps their files.
    BackupUnschedule = "backup.unschedule": Empty => backup::ScheduleAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Returns the backup schedule and its files.
    BackupList = "backup.list": Empty => backup::ScheduleAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Adds or changes a pin, and runs it. A failed run is reported in the response.
    PinAdd = "pin.add": pin::PinAddRequest => pin::PinListAnswer, pin::PinEvent
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Lists this device's pins.
    PinList = "pin.list": Empty => pin::PinListAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Updates pins and audits a sample. A failed run is reported in the response.
    PinSync = "pin.sync": pin::PinRunRequest => pin::PinListAnswer, pin::PinEvent
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Like `pin.sync`, but reads every block back.
    PinVerify = "pin.verify": pin::PinRunRequest => pin::PinListAnswer, pin::PinEvent
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Removes a pin, and lists the remaining ones.
    PinRemove = "pin.remove": pin::PinRemoveRequest => pin::PinListAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Like `pin.add`, but only for a folder.
    PinSchedule = "pin.schedule": pin::PinScheduleRequest => pin::PinListAnswer, pin::PinEvent
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Like `pin.remove`, but never deletes backups.
    PinUnschedule = "pin.unschedule": pin::PinUnscheduleRequest => pin::PinListAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Lists the dated backups at a target.
    PinHistory = "pin.history": pin::PinHistoryRequest => pin::PinHistoryAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Downloads a pinned backup as CAR files.
    PinExport = "pin.export": pin::PinExportRequest => pin::PinExportAnswer, pin::PinEvent
        { apps: No, space: No, lens: No, console: No, audit: No };

    /// Returns the recovery kit, if it is still stored on this device.
    RecoveryKit = "recovery.kit": Empty => recovery::KitAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Confirms that the kit is written down and erases it from this device.
    RecoveryConfirm = "recovery.confirm": recovery::ConfirmRequest => recovery::ConfirmAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Tests recovery by restoring into a temporary folder.
    RecoveryTest = "recovery.test":
        recovery::TestRequest => recovery::TestAnswer, recovery::TestEvent
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Restores an identity from the recovery kit and a cloud peer or backup file.
    RecoveryRestore = "recovery.restore":
        recovery::RestoreRequest => recovery::RestoreAnswer, recovery::RestoreEvent
        { apps: No, space: No, lens: No, console: File("/file"), audit: No };

    /// Previews an import without writing anything.
    ImportPlan = "import.plan": import::PlanRequest => import::PlanAnswer
        { apps: No, space: Named, lens: No, console: File("/path"), audit: No };
    /// Runs an import. Importing the same source again changes nothing.
    ImportApply = "import.apply":
        import::ApplyRequest => import::ApplyAnswer, import::ApplyEvent
        { apps: No, space: Named, lens: No, console: File("/path"), audit: No };
    /// Undoes an import, keeping documents that have changed since.
    ImportUndo = "import.undo": import::UndoRequest => import::UndoAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Lists the imports so far.
    ImportList = "import.list": Empty => import::ListAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Saves attachments as files in a folder on the pod's computer.
    FileSave = "file.save": file::SaveRequest => file::SaveAnswer, file::SaveEvent
        { apps: No, space: Bindable(Plain), lens: No, console: File("/to"), audit: No };
    /// Stores a file that `file.save` wrote as an attachment again, here or in another pod.
    FileStore = "file.store": file::StoreRequest => file::StoreAnswer
        { apps: No, space: Named, lens: No, console: File("/from"), audit: No };
    /// Reads a range of a document's attachment.
    FileRead = "file.read": file::AttachmentRequest => files::ReadAnswer
        { apps: Paths, space: Bindable(Plain), lens: Refused, console: No, audit: No };
    /// Reads the small attachments of many documents at once.
    FileBatch = "file.batch": file::ReadBatchRequest => file::ReadBatchAnswer
        { apps: No, space: Named, lens: No, console: No, audit: No };
    /// Restores missing attachments from their original files.
    FileMend = "file.mend": file::MendRequest => file::MendAnswer
        { apps: No, space: Named, lens: No, console: No, audit: No };

    /// Lists the folders whose files the caller may read.
    FilesFolders = "files.folders": Empty => files::FoldersAnswer
        { apps: Handler, space: Named, lens: No, console: Yes, audit: No };
    /// Creates a folder without syncing it to a disk.
    FilesCreate = "files.create": files::CreateRequest => files::FolderInfo
        { apps: Handler, space: Named, lens: No, console: Yes, audit: No };
    /// Lists a directory of a folder, now or at an earlier time.
    FilesList = "files.list": files::ListRequest => files::Page
        { apps: Handler, space: Named, lens: No, console: Yes, audit: No };
    /// Returns the entry of one path or version.
    FilesStat = "files.stat": files::StatRequest => files::Entry
        { apps: Handler, space: Named, lens: No, console: Yes, audit: No };
    /// Reads a range of a file version's contents.
    FilesRead = "files.read": files::ReadRequest => files::ReadAnswer
        { apps: Handler, space: Named, lens: No, console: Yes, audit: No };
    /// Lists the files that a link or share of a source would publish, and those that it withholds.
    FilesOutgoing = "files.outgoing": outgoing::OutgoingRequest => outgoing::OutgoingAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Copies files of such a list into a space, as files or as attachments.
    FilesCopy = "files.copy": outgoing::CopyRequest => outgoing::CopyAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Deletes copies from a space, and from its trash.
    FilesWithdraw = "files.withdraw": outgoing::WithdrawRequest => outgoing::WithdrawAnswer
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Searches the text of PDF, office and text files.
    FilesSearch = "files.search": file_search::FileSearchRequest => file_search::FileSearchAnswer
        { apps: Handler, space: Named, lens: No, console: Yes, audit: No };
    /// Stores one part of a large file, for `files.put`.
    FilesUpload = "files.upload": files::UploadRequest => files::UploadAnswer
        { apps: Handler, space: Named, lens: No, console: Yes, audit: No };
    /// Writes a new version of a file, or creates a directory.
    FilesPut = "files.put": files::PutRequest => files::Entry
        { apps: Handler, space: Named, lens: No, console: Yes, audit: No };
    /// Moves or renames a file or a directory.
    FilesMove = "files.move": files::MoveRequest => files::Changed
        { apps: Handler, space: Named, lens: No, console: Yes, audit: No };
    /// Moves a file or a directory to the folder's trash.
    FilesDelete = "files.delete": files::DeleteRequest => files::Changed
        { apps: Handler, space: Named, lens: No, console: Yes, audit: No };
    /// Lists the versions of a file, following renames and merges.
    FilesHistory = "files.history": files::PageRequest => files::Page
        { apps: Handler, space: Named, lens: No, console: Yes, audit: No };
    /// Lists the last versions of deleted files.
    FilesTrash = "files.trash": files::PageRequest => files::Page
        { apps: Handler, space: Named, lens: No, console: Yes, audit: No };
    /// Restores a version, deleted files, or a directory as it was at a time.
    FilesRestore = "files.restore": files::RestoreRequest => files::Changed
        { apps: Handler, space: Named, lens: No, console: Yes, audit: No };
}
