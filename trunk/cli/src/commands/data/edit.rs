//! `rhizome data edit`: a text in the editor of whoever types.
//!
//! The text is read with its version, and what the editor leaves is written as an edit of that
//! version. So it does not matter how long the editor is open, or what others type meanwhile. Where
//! it is refused, as after the document was deleted, what was typed stays in its file.

use super::arguments::EditArgs;
use super::how_far;
use crate::context::Context;
use crate::{prompt, render, until_interrupted};
use rhizome_api::text::{EditRequest, ReadAnswer, ReadRequest};
use rhizome_api::{ApiError, Problem, TextEdit, TextRead, word};
use rhizome_home::platform::private_temp_dir;
use std::error::Error;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{env, fs};
use tempfile::TempDir;

/// Editors that are tried, in this order.
const VARIABLES: [&str; 2] = ["VISUAL", "EDITOR"];

/// Nobody has read a text in so little time: the editor has left it to a window.
const AT_ONCE: Duration = Duration::from_secs(1);

/// Opens a text in an editor, or takes it from a file, and writes what changed. Ctrl-C ends that,
/// except while it is the editor's.
pub(super) async fn edit(args: EditArgs, context: &Context) -> Result<(), ApiError> {
    let (context, before) = until_interrupted(read(&args, context), 1).await?;
    if let Some(from) = &args.from {
        let written = async {
            let new = prompt::read_document(from).await?;
            write(&args, &before, new, &context).await
        };
        return until_interrupted(written, 1).await;
    }
    let draft = Draft::of(&before.text)?;
    let new = match tokio::task::block_in_place(|| draft.edited(&before.text, &context)) {
        Ok(new) => new,
        Err(error) => {
            draft.keep(&args, &before, "to apply it, run", &context);
            return Err(error);
        }
    };
    let written = until_interrupted(write(&args, &before, new, &context), 1).await;
    if written.as_ref().is_err_and(|error| !error.saved) {
        // The answer may be all that was lost, and an edit that is made twice counts twice.
        draft.keep(&args, &before, "if `rhizome data get` does not show the edit, run", &context);
    }
    written
}

/// The text as it is, and a context that stays with its identity.
async fn read(args: &EditArgs, context: &Context) -> Result<(Context, ReadAnswer), ApiError> {
    let (app, path, field) = (args.app.app.clone(), args.path.clone(), args.field.clone());
    let context = context.staying().await?;
    let request = ReadRequest { app, path, field, since: None };
    let (before, _) = context.client().await?.call::<TextRead>(&request).await?;
    Ok((context, before))
}

async fn write(
    args: &EditArgs,
    before: &ReadAnswer,
    new: String,
    context: &Context,
) -> Result<(), ApiError> {
    // It is what a program leaves in a pipe that has failed.
    if new.is_empty() && !before.text.is_empty() {
        prompt::confirm(context, "The new text is empty. Delete all of the existing text?").await?;
    }
    let (wait, timeout_ms) = how_far(&args.write);
    let request = EditRequest {
        app: args.app.app.clone(),
        path: args.path.clone(),
        field: args.field.clone(),
        version: Some(args.base.clone().unwrap_or_else(|| before.version.clone())),
        text: Some(new),
        wait,
        timeout_ms,
        ..EditRequest::default()
    };
    context.answer::<TextEdit>(&request, render::data::edited).await.map(drop)
}

/// The command that writes a draft later. Without its version it would undo what others wrote.
fn again(args: &EditArgs, version: &str, draft: &Path) -> String {
    let app = args.app.app.as_ref().map(|app| format!(" --app {}", word(app))).unwrap_or_default();
    let (path, field, draft) = (word(&args.path), word(&args.field), draft.to_string_lossy());
    format!("rhizome data edit {path} {field}{app} --from {} --base {version}", word(&draft))
}

/// The file that is edited. It has a folder of its own, with which the editor's copies go, too.
struct Draft {
    folder: TempDir,
    file: PathBuf,
}

impl Draft {
    fn of(text: &str) -> Result<Self, ApiError> {
        let folder = private_temp_dir(&env::temp_dir(), "rhizome-").map_err(failed)?;
        let file = folder.path().join("text.md");
        fs::write(&file, text).map_err(failed)?;
        Ok(Self { folder, file })
    }

    /// What somebody makes of it in their editor.
    fn edited(&self, before: &str, context: &Context) -> Result<String, ApiError> {
        let began = Instant::now();
        open_in_editor(&self.file)?;
        if began.elapsed() < AT_ONCE && !self.differs_from(before) {
            context.warn("the editor exited immediately; make it wait, as with `code --wait`");
        }
        let new = fs::read_to_string(&self.file).map_err(failed)?;
        Ok(ended_as(before, &new).to_owned())
    }

    fn differs_from(&self, text: &str) -> bool {
        fs::read(&self.file).is_ok_and(|typed| typed != text.as_bytes())
    }

    /// Leaves it on the disk if it has something that was typed, and says what to do `when`.
    fn keep(self, args: &EditArgs, before: &ReadAnswer, when: &str, context: &Context) {
        if self.differs_from(&before.text) {
            // Whoever writes it later takes it as it is.
            if let Ok(typed) = fs::read_to_string(&self.file) {
                let length = ended_as(&before.text, &typed).len() as u64;
                let _ = File::options().write(true).open(&self.file).map(|it| it.set_len(length));
            }
            let again = again(args, &before.version, &self.file);
            context.warn(&format!("your draft was saved; {when}:\n  {again}"));
        } else if fs::read_dir(self.folder.path()).is_ok_and(|files| files.count() > 1) {
            let folder = self.folder.path().display();
            context.warn(&format!("the editor's recovery files are in {folder}"));
        } else {
            return;
        }
        let _ = self.folder.keep();
    }
}

/// A text without the line break that editors end it with, unless it had one: a title has none.
fn ended_as<'a>(before: &str, new: &'a str) -> &'a str {
    match new.strip_suffix('\n').filter(|_| !before.is_empty() && !before.ends_with('\n')) {
        Some(line) => line.strip_suffix('\r').unwrap_or(line),
        None => new,
    }
}

/// Returns when the person's editor has ended.
fn open_in_editor(file: &Path) -> Result<(), ApiError> {
    let editor = VARIABLES.iter().filter_map(env::var_os).find(|editor| !editor.is_empty());
    let editor = editor.or_else(|| cfg!(windows).then(|| "notepad".into())).ok_or_else(|| {
        ApiError::new(Problem::USAGE, "cannot open an editor: EDITOR is not set")
            .hint("export EDITOR=nano")
    })?;
    let status = crate::platform::editor_command(&editor.to_string_lossy(), file).status();
    if status.map_err(failed)?.success() {
        return Ok(());
    }
    let message = "the editor exited with an error, so nothing was written";
    Err(ApiError::new(Problem::INTERRUPTED, message))
}

fn failed(error: impl Error + 'static) -> ApiError {
    ApiError::from_error(Problem::LOCAL_FILE, &error)
}
