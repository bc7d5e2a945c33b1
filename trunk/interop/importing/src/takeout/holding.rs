//! Lists albums and photo details as one holding. The photos belong to their folder's.

use rhizome_api::ApiError;
use rhizome_home::blocking::block_in_place;
use rhizome_node::Identity;
use rhizome_node::holdings::{Backup, Copies, Holding};
use rhizome_request::DEFAULT_APP;
use rhizome_request::walk::Walk;
use rhizome_takeout::documents::{ALBUMS, DETAILS, HOLDING_KIND};

/// The holding, if there is an album or a photo with details.
pub async fn holdings(identity: &Identity) -> Result<Vec<Holding>, ApiError> {
    if !block_in_place(|| has_documents(identity))? {
        return Ok(Vec::new());
    }
    let (id, name, copies) = (ALBUMS.to_owned(), "Albums".to_owned(), Copies::of(identity).await);
    Ok(vec![Holding::new(HOLDING_KIND, id, name, copies, Backup::InIdentity)])
}

fn has_documents(identity: &Identity) -> Result<bool, ApiError> {
    let mut is_found = false;
    for name in [ALBUMS, DETAILS] {
        let collection = rhizome_request::collection(name)?;
        Walk::new(identity.handle.index(), DEFAULT_APP, Some(&collection), None).each(
            |_, it| {
                is_found |= it.value.is_some();
                !is_found
            },
        )?;
    }
    Ok(is_found)
}
