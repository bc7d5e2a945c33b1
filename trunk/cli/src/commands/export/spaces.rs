//! Adds each shared space to a full export, as an export of its own in `spaces/NAME`.

use super::{Exported, Target};
use crate::context::Context;
use crate::look::clean_line;
use rhizome_api::data::ExportRequest;
use rhizome_api::{ApiError, Empty, Problem, SpaceBindings, SpaceList};
use rhizome_pod::{Client, DEFAULT_APP};

/// Exports the spaces. One that cannot be read adds a warning instead of failing the export.
pub(super) async fn write(
    parent: &Target,
    client: &Client,
    context: &Context,
    warnings: &mut Vec<String>,
) -> Result<Vec<Exported>, ApiError> {
    let spaces = match client.call::<SpaceList>(&Empty {}).await {
        // A pod of an older version is still running.
        Err(error) if error.id == Problem::POD_NOT_UNDERSTOOD.id => Vec::new(),
        listed => listed?.0.spaces,
    };
    let mut exported = Vec::new();
    for space in spaces {
        // Another person chose the name, so it must not act as a path.
        let name = space.name.replace(|one: char| !one.is_alphanumeric() && one != ' ', "_");
        let mut folder = rhizome_import::disk_path(&format!("spaces/{name}"));
        if parent.place(&folder).exists() {
            folder += &format!(" {}", space.id);
        }
        let mut target = Target::begin(&parent.place(&folder))?;
        let client = client.clone().in_space(&space.id);
        let problem = match super::write(&mut target, client, ExportRequest::default(), context)
            .await
        {
            Ok(done) => {
                target.finish().await?;
                let problem = (!done.missing.is_empty()).then(|| "attachments are missing".into());
                exported.push(Exported { to: folder, ..done });
                problem
            }
            Err(error) => Some(error.message),
        };
        if let Some(problem) = problem {
            let warning = format!("space {} is not fully exported: {problem}", space.name);
            context.warn(&clean_line(&warning));
            warnings.push(warning);
        }
    }
    Ok(exported)
}

/// The client with which `file.save` reads the same copy of bound documents as the export.
pub(super) async fn file_client(client: &Client, request: &ExportRequest) -> Client {
    // A pod of an older version has no bindings, and rejects the `space` field.
    let Ok((all, _)) = client.call::<SpaceBindings>(&Empty {}).await else { return client.clone() };
    let app = request.app.as_deref().unwrap_or(DEFAULT_APP);
    let collection = format!("{}/", request.collection.as_deref().unwrap_or_default());
    let mut active = all.bindings.iter().filter(|it| it.app == app && !it.unbinding);
    let bound = active.find(|it| collection.starts_with(&format!("{}/", it.path)));
    client.clone().or_in_space(bound.map_or("", |it| it.space.as_str()))
}
