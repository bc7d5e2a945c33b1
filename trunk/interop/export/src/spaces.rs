//! Adds each shared space to a full export, as an export of its own in `spaces/NAME`.

use super::{Documents, Exported, Observer, SyncPaths, Target, folders, readme};
use rhizome_api::data::ExportRequest;
use rhizome_api::holding::{HoldingStatus, IDENTITY, SPACE};
use rhizome_api::{ApiError, Empty, SpaceList, Status};
use rhizome_home::client::Client;
use rhizome_node::holdings::FOLDER;
use rhizome_takeout::documents::HOLDING_KIND as ALBUMS;

struct Space {
    id: String,
    name: String,
}

/// Exports the spaces. One that cannot be read adds a warning instead of failing the export.
pub(super) async fn write(
    parent: &Target,
    client: &Client,
    sync: SyncPaths,
    observer: &dyn Observer,
    all: &mut Exported,
    warnings: &mut Vec<String>,
) -> Result<(), ApiError> {
    let listed = client.call::<SpaceList>(&Empty {}).await?.0.spaces;
    let mut spaces =
        Vec::from_iter(listed.into_iter().map(|it| Space { id: it.id, name: it.name }));
    match other_holdings(client, &spaces).await {
        Ok(holdings) => {
            // A space that is not listed was left, and this device keeps its unsent changes.
            let (left, excluded): (Vec<_>, Vec<_>) =
                holdings.into_iter().partition(|it| it.kind == SPACE && !it.id.is_empty());
            spaces.extend(left.into_iter().map(|it| Space { id: it.id, name: it.name }));
            all.excluded = excluded.iter().map(|it| format!("{} {}", it.kind, it.name)).collect();
        }
        Err(error) => {
            let why = format!("which cannot be listed: {}", error.message);
            all.excluded = vec![format!("any sites or spaces that you left, {why}")];
            warnings.push(format!("the export lacks any spaces that you left, {why}"));
        }
    }
    for holding in &all.excluded {
        observer.excluded(holding);
    }
    for space in spaces {
        // Another person chose the name, so it must not act as a path.
        let name = space.name.replace(|one: char| !one.is_alphanumeric() && one != ' ', "_");
        let mut folder = rhizome_import::disk_path(&format!("spaces/{name}"));
        if parent.place(&folder).exists() {
            folder += &format!(" {}", space.id);
        }
        let mut target = Target::begin(&parent.place(&folder))?;
        let client = client.clone().in_space(&space.id);
        let request = ExportRequest::default();
        let documents = Documents::of_space(&client, &request);
        let written = async {
            let mut done = super::write(&mut target, &client, documents, request, observer).await?;
            folders::write(&mut target, &client, true, observer, &mut done).await?;
            Ok::<_, ApiError>(done)
        };
        let problem = match written.await {
            Ok(done) => {
                readme::write(&mut target, &done)?;
                target.finish(sync).await?;
                let problem = (!done.missing.is_empty()).then(|| "attachments are missing".into());
                all.spaces.push(Exported { to: folder, ..done });
                problem
            }
            Err(error) => {
                all.spaces_omitted.push(space.name.clone());
                Some(error.message)
            }
        };
        if let Some(problem) = problem {
            let warning = format!("space {} is not fully exported: {problem}", space.name);
            observer.warning(&warning);
            warnings.push(warning);
        }
    }
    Ok(())
}

/// The holdings other than the identity with its albums, these spaces and the folders of either.
async fn other_holdings(client: &Client, spaces: &[Space]) -> Result<Vec<HoldingStatus>, ApiError> {
    let mut holdings = client.call::<Status>(&Empty {}).await?.0.holdings;
    holdings.retain(|it| ![IDENTITY, FOLDER, ALBUMS].contains(&it.kind.as_str()));
    holdings.retain(|it| spaces.iter().all(|space| space.id != it.id));
    Ok(holdings)
}
