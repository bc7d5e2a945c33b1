//! `rhizome space bind`, `unbind` and `bindings`.

use crate::context::Context;
use crate::format::{clean_line, counted};
use crate::look::Look;
use crate::prompt;
use crate::render::done;
use crate::table::Table;
use clap::Args;
use rhizome_api::binding::{BindRequest, BindingsAnswer, TransferAnswer, UnbindRequest};
use rhizome_api::{self as api, ApiError, Empty};

/// A path and the space that it is bound to.
#[derive(Args, Debug)]
pub(crate) struct BindingArgs {
    /// Name or id of the space.
    #[arg(id = "target", value_name = "SPACE")]
    space: String,
    /// A document or collection, with everything below it.
    path: String,
    /// The app that the path belongs to [default: the pod's own].
    #[arg(long)]
    app: Option<String>,
}

pub(super) async fn bind(
    context: &Context,
    BindingArgs { space, path, app }: BindingArgs,
    keep_private: bool,
) -> Result<(), ApiError> {
    let context = &context.staying().await?;
    let render = summary(format!("Bound {path} to {space}"), "copied");
    let mut request = BindRequest { space, app, path, keep_private, ..BindRequest::default() };
    if !keep_private && (context.yes || context.may_ask()) {
        let preview = BindRequest { dry_run: true, ..request.clone() };
        let own = context.client().await?.call::<api::SpaceBind>(&preview).await?.0;
        if !own.withheld.is_empty() {
            let count = counted(own.withheld.len() as u64, "document", "documents");
            let lines = own.withheld.iter().map(|path| format!("\n  {}", clean_line(path)));
            context.say(&format!("To share: {count}{}", lines.collect::<String>()));
            prompt::confirm(context, "Share them? --keep-private binds without them.").await?;
        }
        request.digest = own.digest;
    }
    let answer = context.answer::<api::SpaceBind>(&request, render).await?;
    if !answer.withheld.is_empty() {
        let count = counted(answer.withheld.len() as u64, "document", "documents");
        context.warn(&format!(
            "kept {count} of yours private, and hidden until you unbind; \
            repeat the command with --yes to share them"
        ));
    }
    for path in answer.collisions.iter().map(|path| clean_line(path)) {
        context.warn(&format!("the space has a different {path}; yours returns when you unbind"));
    }
    Ok(())
}

pub(super) async fn unbind(
    context: &Context,
    BindingArgs { space, path, app }: BindingArgs,
    no_merge: bool,
) -> Result<(), ApiError> {
    let render = summary(format!("Unbound {path} from {space}"), "merged back");
    let request = UnbindRequest { space, app, path, no_merge };
    let answer = context.answer::<api::SpaceUnbind>(&request, render).await?;
    for path in answer.collisions.iter().map(|path| clean_line(path)) {
        context.warn(&format!("{path} changed on both sides; your private values were kept"));
    }
    context.say("The members keep their copy.");
    if !answer.collisions.is_empty() {
        context.next_steps(&[("rhizome conflict list", "compare with the space's values")]);
    }
    Ok(())
}

pub(super) async fn list(context: &Context) -> Result<(), ApiError> {
    let spaces = context.client().await?.call::<api::SpaceList>(&Empty {}).await?.0.spaces;
    let render = |answer: &BindingsAnswer, look: &Look| {
        let mut table = Table::new(&["path", "app", "space", "state"]);
        for binding in &answer.bindings {
            let space = spaces.iter().find(|space| space.id == binding.space);
            let space = space.map_or(&binding.space, |space| &space.name);
            let state = if binding.unbinding { "unbind again to finish" } else { "bound" };
            table.row(&[&binding.path, &binding.app, space, state]);
        }
        table.text(look)
    };
    context.answer::<api::SpaceBindings>(&Empty {}, render).await.map(drop)
}

fn summary(action: String, verb: &'static str) -> impl Fn(&TransferAnswer, &Look) -> String {
    move |answer, look| {
        let documents = counted(answer.changed, "document", "documents");
        done(&format!("{}: {documents} {verb}.", clean_line(&action)), look)
    }
}
