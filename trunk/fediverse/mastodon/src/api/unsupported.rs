//! Parameters of Mastodon and its relatives that ask for something that Rhizome cannot do. A
//! request that has one is refused, so that no app reports a setting as saved that is not.

use crate::params::Params;
use crate::reply::Failure;

const OFF: &[&str] = &["false", "0", "f", "off"];
const ON: &[&str] = &["true", "1", "t", "on"];

/// A parameter, the values that ask for what Rhizome does anyway, and the unsupported feature.
type Rule = (&'static str, &'static [&'static str], &'static str);

const POST: &[Rule] = &[
    ("scheduled_at", &[], "scheduled posts"),
    ("quoted_status_id", &[], "quoted posts"),
    ("quote_id", &[], "quoted posts"),
    ("quote_approval_policy", &["nobody"], "quoted posts"),
    ("content_type", &["text/plain"], "formats other than plain text"),
    ("local_only", OFF, "local-only posts"),
    ("federated", ON, "local-only posts"),
    ("expires_in", &["0"], "posts that expire"),
    ("to", &[], "recipients other than mentioned accounts"),
    ("interaction_policy", &[], "limits on replies, likes and boosts"),
    ("preview", OFF, "previews of posts"),
];

const PROFILE: &[Rule] = &[
    ("indexable", OFF, "offering posts to the search of other servers"),
    ("hide_collections", ON, "public lists of followers"),
    ("attribution_domains", &[], "author attribution"),
    ("source[quote_policy]", &["nobody"], "quoted posts"),
];

const MEDIA: &[Rule] = &[("thumbnail", &[], "custom thumbnails")];
const BOOST: &[Rule] = &[("visibility", &["public"], "boosts that are not public")];
const MUTE: &[Rule] = &[("duration", &["0"], "timed mutes")];
const REPORT: &[Rule] = &[("rule_ids", &[], "rules in reports")];

/// Checks the parameters of a request that writes.
pub(super) fn check(path: &[&str], params: &Params) -> Result<(), Failure> {
    let rules = match path {
        ["statuses"] | ["statuses", _] => POST,
        ["statuses", _, "reblog"] => BOOST,
        ["accounts", "update_credentials"] => PROFILE,
        ["accounts", _, "mute"] => MUTE,
        ["media", ..] => MEDIA,
        ["reports"] => REPORT,
        _ => &[],
    };
    for (name, harmless, feature) in rules {
        let is_meant = |key: &str| {
            key.strip_prefix(name).is_some_and(|it| it.is_empty() || it.starts_with('['))
        };
        let mut values = params.pairs.iter().filter(|(key, it)| is_meant(key) && !it.is_empty());
        if values.any(|(_, value)| !harmless.contains(&value.to_lowercase().as_str()))
            || params.files.contains_key(*name)
        {
            return Err(Failure::invalid(&format!("This server does not support {feature}")));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_values_that_would_be_ignored_are_refused() {
        let passes = |form: &str| check(&["statuses"], &Params::from_form(form.as_bytes())).is_ok();
        let harmless = "scheduled_at=&local_only=False&content_type=text/plain&poll[expires_in]=9";
        assert!(passes(harmless) && passes("token=a"));
        for form in ["local_only=1", "to[]=a", "interaction_policy[a][b]=c", "expires_in=9"] {
            assert!(!passes(form), "{form}");
        }
    }
}
