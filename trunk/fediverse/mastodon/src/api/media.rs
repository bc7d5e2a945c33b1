//! Uploading pictures.

use super::{Call, entities};
use crate::picture::Picture;
use crate::reply::Failure;
use crate::uploads;
use rhizome_activity::Media;
use rhizome_home::blocking::block_in_place;
use serde_json::Value;
use tokio::sync::Semaphore;

const DESCRIPTION_CHARS_MAX: usize = 1_500;

/// One picture at a time, because the largest takes hundreds of megabytes to decode.
static DECODING: Semaphore = Semaphore::const_new(1);

pub(super) async fn create(call: &Call<'_>) -> Result<Value, Failure> {
    let media =
        upload(call, "file").await?.ok_or_else(|| Failure::invalid("The file is missing"))?;
    Ok(entities::media(&call.account.address, &media))
}

/// Stores the file in a parameter as a pending upload.
pub(super) async fn upload(call: &Call<'_>, name: &str) -> Result<Option<Media>, Failure> {
    let Some(file) = call.params.files.get(name) else { return Ok(None) };
    let changes = Changes::parse(|field| call.params.get(field))?;
    let permit = DECODING.acquire().await;
    let mut picture = block_in_place(|| Picture::new(file, ""))?;
    drop(permit);
    changes.apply(&mut picture.media);
    Ok(Some(uploads::add(&call.account, picture)?))
}

pub(super) fn get(call: &Call<'_>, id: &str) -> Result<Value, Failure> {
    let media = uploads::find(&call.account, id)?.ok_or_else(Failure::not_found)?;
    Ok(entities::media(&call.account.address, &media))
}

pub(super) fn describe(call: &Call<'_>, id: &str) -> Result<Value, Failure> {
    let changes = Changes::parse(|name| call.params.get(name))?;
    uploads::edit(&call.account, id, |media| changes.apply(media))?;
    get(call, id)
}

/// What an app can set on a picture.
pub(super) struct Changes<'a> {
    description: Option<&'a str>,
    focus: Option<[i8; 2]>,
}

impl<'a> Changes<'a> {
    pub(super) fn parse(get: impl Fn(&str) -> Option<&'a str>) -> Result<Self, Failure> {
        let description = get("description");
        if description.is_some_and(|text| text.chars().count() > DESCRIPTION_CHARS_MAX) {
            return Err(Failure::invalid("A description can have at most 1,500 characters"));
        }
        let invalid =
            || Failure::invalid("A focus must be two numbers from -1 to 1, such as 0,0.5");
        let focus =
            get("focus").filter(|it| !it.is_empty()).map(|it| point(it).ok_or_else(invalid));
        Ok(Self { description, focus: focus.transpose()? })
    }

    pub(super) fn apply(&self, media: &mut Media) {
        if let Some(text) = self.description {
            text.clone_into(&mut media.description);
        }
        media.focus = self.focus.or(media.focus).filter(|it| *it != [0, 0]);
    }
}

fn point(text: &str) -> Option<[i8; 2]> {
    let hundredths = |text: &str| {
        let number = text.trim().parse::<f64>().ok().filter(|it| it.abs() <= 1.0)?;
        Some((number * 100.0).round() as i8)
    };
    let (x, y) = text.split_once(',')?;
    Some([hundredths(x)?, hundredths(y)?])
}
