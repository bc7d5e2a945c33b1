//! `rhizome data edit`: a text in the editor of whoever types.
//!
//! The text is read with its version, and what the editor leaves is written as an edit of that
//! version. So it does not matter how long the editor is open, or what others type meanwhile. Where
//! it is refused, as after the document was deleted, what was typed stays in its file.

use super::arguments::EditArgs;
use super::how_far;
use crate::context::Context;
use crate::{prompt, render};
use rhizome_api::text::{EditRequest, ReadRequest};
use rhizome_api::{ApiError, Problem, TextEdit, TextRead};
use std::error::Error;
use std::io::Write;
use std::process::Command;
use tempfile::NamedTempFile;

/// Editors that are tried, in this order.
const VARIABLES: [&str; 2] = ["VISUAL", "EDITOR"];

/// Opens a text in an editor, or takes it from a file, and writes what changed.
pub(super) async fn edit(args: EditArgs, context: &Context) -> Result<(), ApiError> {
    let (app, path, field) = (args.app.app.clone(), args.path.clone(), args.field.clone());
    let request = ReadRequest { app: app.clone(), path, field, since: None };
    let context = &context.staying().await?;
    let (before, _) = context.client().await?.call::<TextRead>(&request).await?;
    let mut typed = Typed { context, file: None };
    let new = match &args.from {
        Some(from) => prompt::read_document(from).await?,
        None => {
            let (file, is_done) = tokio::task::block_in_place(|| edited(&before.text))?;
            let new = std::fs::read_to_string(file.path());
            typed.file = Some(file).filter(|_| new.as_ref().ok() != Some(&before.text));
            if !is_done {
                let message = "the editor ended with an error, so nothing was written";
                return Err(ApiError::new(Problem::INTERRUPTED, message));
            }
            new.map_err(failed)?
        }
    };
    let (wait, timeout_ms) = how_far(&args.write);
    let request = EditRequest {
        app,
        path: args.path,
        field: args.field,
        version: Some(before.version),
        text: Some(new),
        wait,
        timeout_ms,
        ..EditRequest::default()
    };
    let written = context.answer::<TextEdit>(&request, render::data::edited).await;
    if written.as_ref().err().is_none_or(|error| error.saved) {
        typed.file = None;
    }
    written.map(drop)
}

/// Keeps the file with what was typed and not written, however the command ends.
struct Typed<'a> {
    context: &'a Context,
    file: Option<NamedTempFile>,
}

impl Drop for Typed<'_> {
    fn drop(&mut self) {
        if let Some(Ok((_, path))) = self.file.take().map(NamedTempFile::keep) {
            self.context.warn(&format!("what you typed is kept in {}", path.display()));
        }
    }
}

fn failed(error: impl Error + 'static) -> ApiError {
    ApiError::from_error(Problem::LOCAL_FILE, &error)
}

/// What somebody makes of a text in their editor, and whether that ended well.
fn edited(text: &str) -> Result<(NamedTempFile, bool), ApiError> {
    let editor = VARIABLES.iter().filter_map(std::env::var_os).find(|editor| !editor.is_empty());
    let editor = editor.ok_or_else(|| {
        ApiError::new(Problem::USAGE, "no editor is set").hint("export EDITOR=nano")
    })?;
    let mut file = tempfile::Builder::new().suffix(".md").tempfile().map_err(failed)?;
    file.write_all(text.as_bytes()).map_err(failed)?;
    file.flush().map_err(failed)?;
    // Through the shell, because the variable may hold flags, too. Ctrl-C is the editor's.
    let command = format!("trap : INT; {} \"$1\"", editor.to_string_lossy());
    let mut shell = Command::new("sh");
    let status = shell.args(["-c", &command, "sh"]).arg(file.path()).status().map_err(failed)?;
    Ok((file, status.success()))
}
