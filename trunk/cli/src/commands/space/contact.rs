//! The verbs of `rhizome space` for handles, the inbox and friends.

use crate::context::Context;
use crate::render::{contact as render, done};
use clap::Subcommand;
use rhizome_api::contact::{
    AcceptRequest, DismissRequest, FriendRequest, HandleRequest, SendRequest,
};
use rhizome_api::space::InviteRequest;
use rhizome_api::{self as api, ApiError, Empty, Exit, Method};

#[derive(Debug, Subcommand)]
pub(crate) enum ContactCommand {
    /// Show or claim your handle, such as ana@example.org, to receive invites.
    Handle {
        /// The name to claim on your cloud peer.
        name: Option<String>,
        /// Replace your contact key, for example after losing a device.
        #[arg(long)]
        new_key: bool,
        /// Give the handle up.
        #[arg(long, conflicts_with_all = ["name", "new_key"])]
        remove: bool,
    },
    /// List the invites sent to your handle.
    Inbox,
    /// Accept an invite from your inbox.
    Accept {
        /// Item id or id prefix.
        id: String,
        /// Your name in the space [default: the identity's name].
        #[arg(long = "as", value_name = "NAME")]
        member_name: Option<String>,
        /// Accept that the person's key has changed.
        #[arg(long)]
        trust_new_key: bool,
    },
    /// Delete an invite from your inbox.
    Dismiss {
        /// Item id or id prefix.
        id: String,
    },
    /// Send or accept a friend request, which opens a space for the two of you.
    Friend {
        /// The person's handle [default: list your friends].
        handle: Option<String>,
        /// Accept that the person's key has changed.
        #[arg(long)]
        trust_new_key: bool,
    },
}

impl ContactCommand {
    pub(super) const fn method(&self) -> &'static str {
        match self {
            Self::Handle { .. } => api::SpaceHandle::NAME,
            Self::Inbox => api::SpaceInbox::NAME,
            Self::Accept { .. } => api::SpaceAccept::NAME,
            Self::Dismiss { .. } => api::SpaceDismiss::NAME,
            Self::Friend { handle: Some(_), .. } => api::SpaceFriend::NAME,
            Self::Friend { handle: None, .. } => api::SpaceFriends::NAME,
        }
    }
}

pub(super) async fn perform(command: ContactCommand, context: &Context) -> Result<Exit, ApiError> {
    match command {
        ContactCommand::Handle { name, new_key, remove } => {
            let request = HandleRequest { name, new_key, remove };
            context.answer::<api::SpaceHandle>(&request, render::handle).await?;
        }
        ContactCommand::Inbox => {
            let inbox = context.answer::<api::SpaceInbox>(&Empty {}, render::inbox).await?;
            if !inbox.items.is_empty() {
                context.next_steps(&[("rhizome space accept ID", "verify the sender and join")]);
            }
        }
        ContactCommand::Accept { id, member_name, trust_new_key } => {
            let request = AcceptRequest { id, member_name, trust_new_key };
            return super::confirm::<api::SpaceAccept>(context, &request, "Joined").await;
        }
        ContactCommand::Dismiss { id } => {
            let deleted = |_: &_, look: &_| done("Deleted the invite.", look);
            context.answer::<api::SpaceDismiss>(&DismissRequest { id }, deleted).await?;
        }
        ContactCommand::Friend { handle: Some(handle), trust_new_key } => {
            let request = FriendRequest { handle, trust_new_key };
            context.answer::<api::SpaceFriend>(&request, render::friend).await?;
        }
        ContactCommand::Friend { handle: None, .. } => {
            context.answer::<api::SpaceFriends>(&Empty {}, render::friends).await?;
        }
    }
    Ok(Exit::Ok)
}

pub(super) async fn send(
    context: &Context,
    invite: InviteRequest,
    to: String,
    trust_new_key: bool,
) -> Result<Exit, ApiError> {
    let request = SendRequest { to, invite, trust_new_key };
    let sent = |_: &_, look: &_| done(&format!("Sent the invite to {}.", request.to), look);
    let answer = context.answer::<api::SpaceSend>(&request, sent).await?;
    Ok(super::invite_exit(context, answer.confirmed))
}
