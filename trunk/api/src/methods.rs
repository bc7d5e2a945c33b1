//! The list of all methods. What they carry stands in the module of their noun.

use crate::method::{Empty, Method, NoEvent, Visitor};
use crate::{
    admin, alarm, app, cluster, conflict, data, device, file, identity, import, list, log, peer,
    pod, quarantine, recovery, snapshot, status, text,
};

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
    /// Answers: is my data safe, where is it, who is waiting for whom since when.
    Status = "status": Empty => status::StatusAnswer;
    /// Rebuilds or checks what can be rebuilt, and says what is wrong.
    Doctor = "doctor": status::DoctorRequest => status::DoctorAnswer;
    /// Says that the pod is there, and which version of it.
    PodPing = "pod.ping": Empty => pod::PingAnswer;
    /// Closes the pod: stops intake, drains, flushes, then ends the process.
    PodStop = "pod.stop": Empty => Empty;

    /// Creates an identity with this device as its first.
    IdentityCreate = "identity.create": identity::CreateRequest => identity::CreateAnswer;
    /// Lists the identities of this installation.
    IdentityList = "identity.list": Empty => identity::ListAnswer;
    /// Says which identity every other method speaks about.
    IdentityCurrent = "identity.current": Empty => identity::CurrentAnswer;
    /// Chooses the identity that every other method speaks about.
    IdentityUse = "identity.use": identity::UseRequest => identity::UseAnswer;
    /// Gives the identity in use another name on this computer.
    IdentityRename = "identity.rename": identity::RenameRequest => identity::RenameAnswer;

    /// Lists the devices of the identity.
    DeviceList = "device.list": Empty => device::ListAnswer;
    /// Shows a code for a new device and waits for it; single use, two minutes.
    DeviceLink = "device.link": device::LinkRequest => device::LinkAnswer, device::LinkEvent;
    /// Types the digits that the new device shows; one wrong guess burns the code.
    DeviceLinkConfirm = "device.link.confirm": device::LinkConfirmRequest => Empty;
    /// Burns the code that is being shown.
    DeviceLinkCancel = "device.link.cancel": Empty => Empty;
    /// Joins the identity of the device that shows a code, and adopts what is here already.
    DeviceJoin = "device.join": device::JoinRequest => device::JoinAnswer, device::JoinEvent;
    /// Gives a device another name.
    DeviceRename = "device.rename": device::RenameRequest => device::RenameAnswer;
    /// Counts a device as away for long, so that nobody waits for it, or as back.
    DeviceAway = "device.away": device::AwayRequest => device::AwayAnswer;
    /// Says that a device is to stay whose removal did not hold: status here warns of it no more.
    DeviceKeep = "device.keep": device::KeepRequest => device::KeepAnswer;
    /// Removes a device and rotates the keys, or says what that would do.
    DeviceLost = "device.lost": device::LostRequest => device::LostAnswer;

    /// Goes on without the devices that order, when they are lost for good, or says what that does.
    ClusterReform = "cluster.reform": cluster::ReformRequest => cluster::ReformAnswer;

    /// Adds a cloud peer, which will hold an encrypted copy.
    PeerAdd = "peer.add": peer::AddRequest => peer::AddAnswer;
    /// Lists the cloud peers and other known addresses.
    PeerList = "peer.list": Empty => peer::ListAnswer;
    /// Tries to reach a peer, and says at which step it ends.
    PeerTest = "peer.test": peer::TestRequest => peer::TestAnswer;

    /// Makes an invitation with which others add this pod as their cloud peer.
    InviteCreate = "admin.invite.create": admin::InviteRequest => admin::Invitation;
    /// Lists the invitations that still let somebody in.
    InviteList = "admin.invite.list": Empty => admin::InvitationsAnswer;
    /// Ends an invitation; whom it let in stays.
    InviteRevoke = "admin.invite.revoke": admin::UninviteRequest => admin::Invitation;
    /// Lists everybody who is hosted here, and who was until lately.
    TenantList = "admin.tenant.list": Empty => admin::TenantsAnswer;
    /// Sets how much somebody may store here.
    TenantQuota = "admin.tenant.quota": admin::QuotaRequest => admin::Tenant;
    /// Calls somebody otherwise who is hosted here.
    TenantRename = "admin.tenant.rename": admin::RenameTenantRequest => admin::Tenant;
    /// Hosts somebody no more; what they stored goes two weeks later.
    TenantRemove = "admin.tenant.remove": admin::RemoveTenantRequest => admin::Tenant;
    /// Hosts somebody again who was removed less than two weeks ago.
    TenantRestore = "admin.tenant.restore": admin::TenantRequest => admin::Tenant;

    /// Lists collections, or the documents of one.
    DataLs = "data.ls": data::LsRequest => data::LsAnswer;
    /// Lists documents that were deleted, as they were before.
    DataDeleted = "data.deleted": data::DeletedRequest => data::DeletedAnswer;
    /// Reads one document.
    DataGet = "data.get": data::GetRequest => data::GetAnswer;
    /// Writes one document whole, or merges into it.
    DataSet = "data.set": data::SetRequest => data::WriteAnswer;
    /// Changes fields of a document that exists.
    DataUpdate = "data.update": data::UpdateRequest => data::WriteAnswer;
    /// Deletes one document.
    DataDelete = "data.delete": data::DeleteRequest => data::WriteAnswer;
    /// Applies several writes as one event, whole or not at all.
    DataBatch = "data.batch": data::BatchRequest => data::WriteAnswer;
    /// Finds documents of a collection.
    DataQuery = "data.query": data::QueryRequest => data::QueryAnswer;
    /// Finds documents whose texts hold some words.
    DataSearch = "data.search": data::SearchRequest => data::SearchAnswer;
    /// Counts, sums and averages documents of a collection.
    DataAggregate = "data.aggregate": data::AggregateRequest => data::AggregateAnswer;
    /// Finds documents and tells every change from then on.
    DataWatch = "data.watch": data::WatchRequest => Empty, data::WatchEvent;
    /// Says who changed a document, when, and on which device.
    DataHistory = "data.history": data::HistoryRequest => data::HistoryAnswer;
    /// Streams documents in canonical order, closed by their count and hash.
    DataExport = "data.export": data::ExportRequest => data::ExportAnswer, data::ExportEvent;
    /// Waits until everything written here has travelled as far as asked.
    DataSettle = "data.settle": data::SettleRequest => data::SettleAnswer;
    /// Waits until one write has travelled as far as asked, and took effect.
    DataWait = "data.wait": data::WaitRequest => data::WaitAnswer;
    /// Hashes what this device holds, to compare it with another.
    DataHash = "data.hash": Empty => data::HashAnswer;

    /// Streams the newest events, and those that follow.
    LogTail = "log.tail": log::TailRequest => Empty, log::TailEvent;
    /// Reads every segment again and checks every hash and signature.
    LogVerify = "log.verify": Empty => log::VerifyAnswer;
    /// Does the same, and gets good copies of what is damaged from other devices.
    LogRepair = "log.repair": Empty => log::VerifyAnswer, log::RepairEvent;
    /// Gives up changes of which nobody has a good copy, and writes those behind them again.
    LogSalvage = "log.salvage": Empty => log::SalvageAnswer;

    /// Lists devices that were seen to lie.
    AlarmList = "alarm.list": Empty => alarm::ListAnswer;
    /// Writes what proves it to a file.
    AlarmExport = "alarm.export": alarm::ExportRequest => alarm::ExportAnswer;
    /// Says what such a file proves.
    AlarmCheck = "alarm.check": alarm::CheckRequest => alarm::CheckAnswer;

    /// Lets an app in: a web page or a program that asks with a token.
    AppGrant = "app.grant": app::GrantRequest => app::GrantAnswer;
    /// Waits until an app asks to be let in, and says where the person decides.
    AppConnect = "app.connect": app::ConnectRequest => app::ConnectAnswer;
    /// Lists the apps that are let in.
    AppList = "app.list": Empty => app::ListAnswer;
    /// Sends an app away; its next request is refused.
    AppRevoke = "app.revoke": app::RevokeRequest => app::RevokeAnswer;
    /// Keeps the files of a web app, and serves them to browsers on this computer.
    AppInstall = "app.install": app::InstallRequest => app::Installed;
    /// Serves them no more, and removes them. Documents stay.
    AppUninstall = "app.uninstall": app::UninstallRequest => app::Installed;

    /// Writes a document as it was after one of its changes.
    DataRestore = "data.restore": data::RestoreRequest => data::WriteAnswer;
    /// Reads a text that several people write, and what changed since a version of it.
    TextRead = "text.read": text::ReadRequest => text::ReadAnswer;
    /// Edits such a text, as it was at some version.
    TextEdit = "text.edit": text::EditRequest => text::EditAnswer;
    /// Reads a list that several people change, and what changed since a version of it.
    ListRead = "list.read": text::ReadRequest => list::ReadAnswer;
    /// Edits such a list, as it was at some version.
    ListEdit = "list.edit": list::EditRequest => text::EditAnswer;

    /// Lists documents with values that lost against others.
    ConflictList = "conflict.list": conflict::ListRequest => conflict::ListAnswer;
    /// Keeps a document as it is, or brings back a value that lost.
    ConflictResolve = "conflict.resolve": conflict::ResolveRequest => data::WriteAnswer;

    /// Lists what removed devices wrote after their removal, which counts nowhere.
    QuarantineList = "quarantine.list": quarantine::ListRequest => quarantine::ListAnswer;
    /// Shows the changes of one entry.
    QuarantineShow = "quarantine.show": quarantine::ShowRequest => quarantine::ShowAnswer;
    /// Brings them back as changes of this device.
    QuarantineAccept = "quarantine.accept": quarantine::AcceptRequest => quarantine::AcceptAnswer;
    /// Hides them for good, or says what that would hide.
    QuarantineDiscard =
        "quarantine.discard": quarantine::DiscardRequest => quarantine::DiscardAnswer;

    /// Cuts a checkpoint and hands it to the pin targets.
    SnapshotCreate = "snapshot.create": Empty => snapshot::CreateAnswer;
    /// Lists the checkpoints that are known.
    SnapshotList = "snapshot.list": Empty => snapshot::ListAnswer;
    /// Derives a checkpoint again and compares; asks its holders for blocks.
    SnapshotVerify = "snapshot.verify": snapshot::VerifyRequest => snapshot::VerifyAnswer;
    /// Writes a backup: an encrypted file that `recovery.restore` reads.
    SnapshotExport = "snapshot.export": snapshot::ExportRequest => snapshot::ExportAnswer;
    /// Drops the history below a checkpoint here, if nobody needs it from this device any more.
    SnapshotPrune = "snapshot.prune": snapshot::PruneRequest => snapshot::PruneAnswer;

    /// Shows the recovery kit while its seed is still here.
    RecoveryKit = "recovery.kit": Empty => recovery::KitAnswer;
    /// Confirms that the kit was written down; the seed is wiped then.
    RecoveryConfirm = "recovery.confirm": recovery::ConfirmRequest => recovery::ConfirmAnswer;
    /// Rehearses a recovery into a temporary folder.
    RecoveryTest = "recovery.test":
        recovery::TestRequest => recovery::TestAnswer, recovery::TestEvent;
    /// Brings everything back from the words and a peer's ciphertext.
    RecoveryRestore = "recovery.restore":
        recovery::RestoreRequest => recovery::RestoreAnswer, recovery::RestoreEvent;

    /// Says what an import would do, without doing it.
    ImportPlan = "import.plan": import::PlanRequest => import::PlanAnswer;
    /// Imports; a second import of the same changes nothing.
    ImportApply = "import.apply":
        import::ApplyRequest => import::ApplyAnswer, import::ApplyEvent;
    /// Takes an import back, as far as nothing was built on it.
    ImportUndo = "import.undo": import::UndoRequest => import::UndoAnswer;
    /// Lists the imports so far.
    ImportList = "import.list": Empty => import::ListAnswer;
    /// Writes attachments into a folder on the pod's computer, as the files they were.
    FileSave = "file.save": file::SaveRequest => file::SaveAnswer, file::SaveEvent;
    /// Stores a file that `file.save` wrote as an attachment again, here or in another pod.
    FileStore = "file.store": file::StoreRequest => file::StoreAnswer;
    /// Makes attachments that are missing again, from the files that they were.
    FileMend = "file.mend": file::MendRequest => file::MendAnswer;
}
