//! `rhizome space rules`: shows or replaces an app's write rules.

use super::Target;
use crate::commands::schema::read_json;
use crate::context::Context;
use crate::render;
use clap::Args;
use rhizome_api::rules::{GetRulesRequest, RulesAnswer, SetRulesRequest};
use rhizome_api::{ApiError, Method, SpaceRulesGet, SpaceRulesSet};
use serde_json::json;
use std::path::PathBuf;

/// Flags of `space rules`.
#[derive(Args, Debug)]
pub(crate) struct RulesArgs {
    #[command(flatten)]
    target: Target,
    /// App that the rules apply to [default: org.rhizome.pod].
    #[arg(long)]
    app: Option<String>,
    /// Replace the rules with those in a JSON file.
    #[arg(long, value_name = "FILE")]
    set: Option<PathBuf>,
    /// Remove the rules, so that every writer may write everything.
    #[arg(long, conflicts_with = "set")]
    clear: bool,
    /// Has no effect.
    #[arg(long, requires = "set", hide = true)]
    force: bool,
}

impl RulesArgs {
    pub(super) const fn method(&self) -> &'static str {
        if self.set.is_some() || self.clear { SpaceRulesSet::NAME } else { SpaceRulesGet::NAME }
    }
}

pub(super) async fn perform(context: &Context, args: RulesArgs) -> Result<(), ApiError> {
    let RulesArgs { target: Target { space }, app, set, clear, force } = args;
    let (rules, done) = match set {
        Some(file) => (read_json(&file)?, "The write rules are in force."),
        None if clear => (json!({}), "Removed the write rules."),
        None => {
            let show = |it: &RulesAnswer, _: &_| render::schema::exported(&it.rules);
            let request = GetRulesRequest { space, app };
            return context.answer::<SpaceRulesGet>(&request, show).await.map(drop);
        }
    };
    let request = SetRulesRequest { space, app, rules, force };
    let show = |_: &RulesAnswer, look: &_| render::done(done, look);
    context.answer::<SpaceRulesSet>(&request, show).await.map(drop)
}
