//! Keeps a folder mounted until it is unmounted or the process is asked to end.

use super::draft::Draft;
use super::notes::Notes;
use super::{MountArgs, NAME};
use crate::context::Context;
use crate::{platform, render};
use rhizome_api::{ApiError, Exit, Problem, word};
use rhizome_mount::{Mount, Mountpoint};
use serde_json::json;
use std::io;
use std::path::Path;
use tokio::task::{block_in_place, spawn_blocking};

pub(crate) async fn perform(args: MountArgs, context: &Context) -> Result<Exit, ApiError> {
    let point = Mountpoint::new(&args.folder).map_err(failed("find", &args.folder))?;
    let path = point.path();
    if args.unmount {
        point.unmount().map_err(failed("unmount", path))?;
        let text = render::done(&format!("Unmounted {}.", path.display()), &context.data);
        context.show_local(NAME, &json!({ "folder": path.to_string_lossy() }), &[], &text);
    } else {
        if context.dir.canonicalize().is_ok_and(|pod| path.starts_with(pod)) {
            return Err(failed("mount", path)(io::Error::other("it is inside the pod's folder")));
        }
        point.prepare().map_err(failed("mount", path))?;
        platform::open_many_files();
        let serving = async {
            let (mount, _draft) = start(args, &point, &context.staying().await?).await?;
            let ended = spawn_blocking(|| mount.wait()).await.map_err(io::Error::other);
            ended.flatten().map_err(failed("serve", path))
        };
        tokio::select! {
            biased;
            // The signal may come before the folder is mounted.
            _ = platform::asked_to_end() => drop(point.unmount()),
            served = serving => served?,
        }
    }
    Notes::clear_cache(context, path);
    Ok(Exit::Ok)
}

async fn start(
    args: MountArgs,
    point: &Mountpoint,
    context: &Context,
) -> Result<(Mount, Option<Draft>), ApiError> {
    let folder = point.path().display().to_string();
    let (mounted, draft, what) = match &args.site {
        Some(site) => {
            let draft = Draft::open(context, site, args.discard).await?;
            (point.mount_draft(&draft.folder), Some(draft), format!("the draft of {site}"))
        }
        None => {
            let notes = Notes::new(context, args.app, point.path()).await?;
            (block_in_place(|| point.mount_view(notes)), None, "notes and attachments".to_owned())
        }
    };
    let mount = mounted.map_err(|error| match error.downcast::<ApiError>() {
        Ok(error) => error,
        Err(error) => failed("mount", point.path())(error)
            .hint("install fuse3, and check that you can open /dev/fuse"),
    })?;
    let text = format!("Mounted {what} at {folder}. Press Ctrl-C to unmount.");
    let warnings = Vec::from_iter(draft.as_ref().and_then(|draft| draft.warning.clone()));
    let data = json!({ "folder": folder, "site": args.site });
    context.show_local(NAME, &data, &warnings, &render::done(&text, &context.data));
    if let Some(site) = &args.site {
        let publish = format!("rhizome site publish {} --name {site}", word(&folder));
        context.next_steps(&[(&publish, "make your changes public")]);
    }
    Ok((mount, draft))
}

pub(super) fn failed(verb: &str, path: &Path) -> impl FnOnce(io::Error) -> ApiError {
    move |error| ApiError::new(Problem::MOUNT, format!("cannot {verb} {}: {error}", path.display()))
}
