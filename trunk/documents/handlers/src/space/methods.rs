//! The dispatch table of spaces.

use super::{Spaces, proposal};
use crate::{Registry, contacts};
use rhizome_api as api;

/// Adds the `space.*` and `proposal.*` methods that pod and browser share to `registry`.
pub fn register(registry: &mut impl Registry) {
    macro_rules! add {
        ($($method:ident => $handler:ident;)*) => {$(
            registry.add::<api::$method>(|context, request| {
                Box::pin(async move { Spaces::of(context)?.$handler(request).await })
            });
        )*};
    }
    add! {
        SpaceCreate => create;
        SpaceJoin => join;
        SpaceList => list;
        SpaceShow => show;
        SpaceRename => rename;
        SpaceInvite => invite;
        SpaceUninvite => uninvite;
        SpaceRole => role;
        SpaceRulesGet => rules;
        SpaceRulesSet => set_rules;
        SpaceRemove => remove;
        SpaceLeave => leave;
        SpaceBind => bind;
        SpaceUnbind => unbind;
        SpaceBindings => bindings;
    }
    registry.add::<api::SpaceHandle>(|context, it| Box::pin(contacts::handle(context, it)));
    registry.add::<api::SpaceSend>(|context, it| Box::pin(contacts::send(context, it)));
    registry.add::<api::SpaceInbox>(|context, _| Box::pin(contacts::inbox(context)));
    registry.add::<api::SpaceAccept>(|context, it| Box::pin(contacts::accept(context, it)));
    registry.add::<api::SpaceDismiss>(|context, it| Box::pin(contacts::dismiss(context, it)));
    registry.add::<api::SpaceFriend>(|context, it| Box::pin(contacts::friend(context, it)));
    registry.add::<api::SpaceFriends>(|context, _| Box::pin(contacts::friends(context)));
    registry.add::<api::ProposalCreate>(|context, it| Box::pin(proposal::create(context, it)));
    registry.add::<api::ProposalList>(|context, it| Box::pin(proposal::list(context, it)));
    registry.add::<api::ProposalShow>(|context, it| Box::pin(proposal::show(context, it)));
    registry.add::<api::ProposalAccept>(|context, it| Box::pin(proposal::accept(context, it)));
    registry.add::<api::ProposalReject>(|context, it| Box::pin(proposal::reject(context, it)));
}
