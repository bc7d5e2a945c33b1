//! Replacing a device or cloud peer: `device replace`, and `--replace` on other commands.

use crate::context::Context;
use crate::{prompt, render};
use clap::Args;
use rhizome_api::device::{Device, ReplaceAnswer, ReplaceRequest};
use rhizome_api::{ApiError, DeviceReplace, Exit, Problem, word};
use std::path::PathBuf;

/// Flags of `device replace`.
#[derive(Args, Debug)]
#[command(before_help = "Examples:
  rhizome device replace \"old laptop\"             run on its successor
  rhizome device replace phone --by \"new phone\" --dry-run
")]
pub(crate) struct ReplaceArgs {
    /// Name, id or id prefix of the old device or cloud peer.
    device: String,
    /// Its successor [default: this device, or the other cloud peer].
    #[arg(long, value_name = "NAME")]
    by: Option<String>,
    /// Read the recovery words from a file, or - for standard input [default: prompt if needed].
    #[arg(long, value_name = "FILE")]
    words_file: Option<PathBuf>,
    /// Give up data that only the old one may store.
    #[arg(long)]
    force: bool,
    /// Show what would happen without changing anything.
    #[arg(long)]
    dry_run: bool,
}

/// The flags of a command that adds the successor.
#[derive(Args, Debug, Default)]
pub(crate) struct ReplaceFlags {
    /// Then remove this old one, and pass on its roles.
    #[arg(long, value_name = "NAME")]
    replace: Option<String>,
    /// Read the recovery words from a file, or - for standard input [default: prompt if needed].
    #[arg(long, value_name = "FILE", requires = "replace")]
    words_file: Option<PathBuf>,
    /// Give up data that only the old one may store.
    #[arg(long, requires = "replace")]
    force: bool,
}

/// A replacement to which the user has consented.
pub(crate) struct Consent(ReplaceRequest);

impl ReplaceFlags {
    /// Shows the plan and asks, if the user has named an old device.
    pub(crate) async fn ask(
        &self,
        context: &Context,
        is_host: bool,
    ) -> Result<Option<Consent>, ApiError> {
        let Some(old) = self.replace.clone() else { return Ok(None) };
        let plan = plan(context, old, None).await?;
        if plan.device.trusted == is_host {
            let what = if is_host { "a cloud peer" } else { "one of your devices" };
            let message = format!("`{}` is not {what}", plan.device.name);
            return Err(ApiError::new(Problem::USAGE, message).hint("rhizome device list"));
        }
        self.consent(context, plan).await.map(Some)
    }

    /// Replaces the named device with this one, which has just joined.
    pub(crate) async fn after_join(&self, context: &Context) -> Result<Exit, ApiError> {
        let Some(old) = &self.replace else { return Ok(Exit::Ok) };
        let asked = self.ask(context, false).await;
        match asked.map_err(|error| with_retry(error, &word(old)))? {
            Some(consent) => consent.perform(context, None).await,
            None => Ok(Exit::Ok),
        }
    }

    async fn consent(&self, context: &Context, plan: ReplaceAnswer) -> Result<Consent, ApiError> {
        context.must_say(&render::device::replaced(&plan, &context.errors));
        // A connected device first sends what this one lacks.
        if !plan.losses.is_empty() && !self.force && !plan.device.connected {
            let message = format!("cannot replace {}: data may exist only there", plan.device.name);
            let error = ApiError::new(Problem::PRECONDITION, message);
            let hint =
                "bring it online and repeat the command, or add --force to give that data up";
            return Err(ApiError { causes: plan.losses, ..error }.hint(hint));
        }
        prompt::confirm(context, &format!("Replace {}?", word(&plan.device.name))).await?;
        let words = match self.words_file.as_deref() {
            None if plan.needs_kit.is_none() => None,
            file => {
                let flag = "--words-file FILE";
                Some(prompt::secret(context, file, prompt::KIT_QUESTION, flag).await?)
            }
        };
        Ok(Consent(ReplaceRequest {
            device: plan.device.id,
            words,
            accept_risks: !plan.risks.is_empty(),
            force: self.force,
            ..ReplaceRequest::default()
        }))
    }
}

impl Consent {
    /// Replaces the old device with `by`, or with the default successor.
    pub(crate) async fn perform(
        self,
        context: &Context,
        by: Option<String>,
    ) -> Result<Exit, ApiError> {
        let by_flag = by.as_ref().map(|by| format!(" --by {}", word(by))).unwrap_or_default();
        let (arguments, request) =
            (self.0.device.clone() + &by_flag, ReplaceRequest { by, ..self.0 });
        if !context.json {
            context.say("Waiting for any data that the old one is still sending…");
        }
        let answer = context.answer::<DeviceReplace>(&request, render::device::replaced).await;
        let answer = answer.map_err(|error| with_retry(error, &arguments))?;
        Ok(if answer.unfinished.is_empty() { Exit::Ok } else { Exit::Partial })
    }
}

/// `device replace`.
pub(super) async fn perform(args: ReplaceArgs, context: &Context) -> Result<Exit, ApiError> {
    let ReplaceArgs { device, by, words_file, force, dry_run } = args;
    if dry_run {
        let request = ReplaceRequest { device, by, dry_run, ..ReplaceRequest::default() };
        context.answer::<DeviceReplace>(&request, render::device::replaced).await?;
        return Ok(Exit::Ok);
    }
    let context = &context.staying().await?;
    let (plan, flags) = (
        plan(context, device, by.clone()).await?,
        ReplaceFlags { replace: None, words_file, force },
    );
    flags.consent(context, plan).await?.perform(context, by).await
}

/// Asks whether `new` replaces one of the `absent` devices. Without a terminal, names the command.
pub(super) async fn offer(
    context: &Context,
    new: &Device,
    absent: &[Device],
) -> Result<Exit, ApiError> {
    for old in absent {
        let (name, seen) = (word(&old.name), render::device::heard(old, &context.errors));
        if context.yes || !context.may_ask() {
            let command = format!("rhizome device replace {name} --by {}", new.id);
            context.say(&format!("If it replaces {name}: {command}"));
            continue;
        }
        let question = format!("Does it replace {name} (last seen: {seen})?");
        if prompt::confirm(context, &question).await.is_ok() {
            let (device, by) = (old.id.clone(), Some(new.id.clone()));
            let args = ReplaceArgs { device, by, words_file: None, force: false, dry_run: false };
            return perform(args, context).await;
        }
    }
    Ok(Exit::Ok)
}

async fn plan(
    context: &Context,
    device: String,
    by: Option<String>,
) -> Result<ReplaceAnswer, ApiError> {
    let request = ReplaceRequest { device, by, dry_run: true, ..ReplaceRequest::default() };
    Ok(context.client().await?.call::<DeviceReplace>(&request).await?.0)
}

/// The successor has been added, so only the replacement is to be repeated.
fn with_retry(mut error: ApiError, arguments: &str) -> ApiError {
    let first = error.hint.take().map(|hint| hint + "; ").unwrap_or_default();
    error.hint(format!("{first}to retry: rhizome device replace {arguments}"))
}
