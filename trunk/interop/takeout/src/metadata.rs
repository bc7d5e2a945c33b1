//! Reads the JSON files of Google Photos: sidecars and album descriptions.

use serde_json::Value;

/// What the user added to a photo.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Details {
    /// The caption.
    pub caption: String,
    /// Whether it is a favourite.
    pub is_favorite: bool,
    /// Whether it is hidden from the timeline.
    pub is_archived: bool,
    /// Latitude and longitude.
    pub location: Option<(f64, f64)>,
    /// The names of the people in it.
    pub people: Vec<String>,
    /// The sidecar's capture date, if the file itself has another.
    pub taken: Option<String>,
}

impl Details {
    /// Adds what the sidecar of another copy has.
    pub(crate) fn merge(&mut self, other: &Self) {
        if self.caption.is_empty() {
            self.caption.clone_from(&other.caption);
        }
        if self.people.is_empty() {
            self.people.clone_from(&other.people);
        }
        self.is_favorite |= other.is_favorite;
        self.is_archived |= other.is_archived;
        self.location = self.location.or(other.location);
    }
}

/// One JSON file.
#[derive(Clone, Debug, Default)]
pub(crate) struct Metadata {
    /// The photo's uploaded name, or the album's title.
    pub(crate) title: Option<String>,
    /// Whether it has a field that only sidecars have.
    pub(crate) is_of_photo: bool,
    pub(crate) taken_s: Option<i64>,
    pub(crate) details: Details,
    pub(crate) is_trashed: bool,
    pub(crate) is_locked: bool,
    /// Whether it has comments, or an album's text and map blocks.
    pub(crate) has_comments: bool,
}

impl Metadata {
    /// The error is the reason for the report.
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self, String> {
        let (text, _, is_malformed) = encoding_rs::UTF_8.decode(bytes);
        if is_malformed {
            return Err("metadata is not valid UTF-8".to_owned());
        }
        let json: Value = serde_json::from_str(&text)
            .map_err(|error| format!("metadata is not valid JSON: {error}"))?;
        // Exports before 2021 wrap an album's fields.
        let json = json.get("albumData").unwrap_or(&json);
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let flag = |name: &str| json[name] == true || json[name] == "true";
        let taken = &json["photoTakenTime"]["timestamp"];
        let taken_s = taken.as_i64().or_else(|| taken.as_str()?.trim().parse().ok());
        let people = json["people"].as_array().into_iter().flatten();
        let has_items = |name: &&str| json[*name].as_array().is_some_and(|list| !list.is_empty());
        Ok(Self {
            title: text(&json["title"]),
            is_of_photo: json.get("photoTakenTime").or_else(|| json.get("imageViews")).is_some(),
            // Google writes 0 and -1 for an unknown time.
            taken_s: taken_s.filter(|seconds| !matches!(seconds, -1 | 0)),
            details: Details {
                caption: text(&json["description"]).unwrap_or_default(),
                is_favorite: flag("favorited"),
                is_archived: flag("archived"),
                location: location(&json["geoData"]).or_else(|| location(&json["geoDataExif"])),
                people: people.filter_map(|person| text(&person["name"])).collect(),
                taken: None,
            },
            is_trashed: flag("trashed"),
            is_locked: flag("inLockedFolder"),
            has_comments: ["sharedAlbumComments", "enrichments"].iter().any(has_items),
        })
    }
}

/// Google writes two zeros for an unknown place.
fn location(place: &Value) -> Option<(f64, f64)> {
    let degrees = |value: &Value| value.as_f64().or_else(|| value.as_str()?.parse().ok());
    let (latitude, longitude) = (degrees(&place["latitude"])?, degrees(&place["longitude"])?);
    let is_valid = latitude.abs() <= 90.0 && longitude.abs() <= 180.0;
    (is_valid && (latitude, longitude) != (0.0, 0.0)).then_some((latitude, longitude))
}
