//! `rhizome status`.

use crate::context::Context;
use crate::format::clean;
use crate::render;
use crate::verdict;
use rhizome_api::safety::SafetyLevel;
use rhizome_api::{ApiError, Empty, Exit, FolderList, Status};

/// Answers: is my data safe, where is it, who is waiting for whom since when.
pub(super) async fn perform(context: &Context) -> Result<Exit, ApiError> {
    let client = context.client().await?;
    let (answer, mut warnings) = client.call::<Status>(&Empty {}).await?;
    // People read it in the first line.
    let verdict = verdict::of(&answer);
    if context.json && verdict.level != SafetyLevel::Safe {
        warnings.push(verdict::summary(&verdict));
    }
    context.show::<Status>(&answer, &warnings, render::status::status);
    // Scripts read the rows of `--plain` as devices.
    let has_folders =
        answer.holdings.iter().any(|holding| holding.kind == super::folder::HOLDING_KIND);
    if has_folders && !context.json && !context.data.plain {
        match client.call::<FolderList>(&Empty {}).await {
            Ok((list, _)) => {
                context.print(&format!("\n{}", render::folder::list(&list, &context.data)));
            }
            Err(error) => context.warn(&format!("cannot list folders: {}", clean(&error.message))),
        }
    }
    if answer.identity.is_some() && !context.json && !context.data.plain {
        super::snapshot::retention::ask_if_undecided(context, &client).await;
    }
    if answer.identity.is_none() && answer.hosting.is_none() {
        context.next_steps(&[
            ("rhizome init", "create an identity"),
            ("rhizome device join", "link to an existing device"),
            ("rhizome recovery restore --peer HOST:PORT", "restore with your recovery kit"),
        ]);
    }
    Ok(Exit::Ok)
}
