//! Reads and changes single settings. Their names and types come from [`PodConfig`].

use super::{ConfigFile, FILE, PodConfig, paths};
use rhizome_api::{ApiError, Problem};
use serde::Serialize;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use toml::{Spanned, Table, Value};

const SECTION: &str = "pod";
const ENVIRONMENT: &str = "environment";
const DEFAULT: &str = "default";

/// Stored as absolute paths, because the pod runs in another working directory.
const PATH_KEYS: &[&str] =
    &["acme_root", "app_dir", "storage_file", "tick_token_file", "tls_cert", "tls_key"];

/// The value that a pod would start with.
#[derive(Debug, Serialize)]
pub(crate) struct Setting {
    pub(crate) key: String,
    /// Null if the setting is off or automatic.
    pub(crate) value: serde_json::Value,
    /// `environment`, `default`, or the path of a file.
    pub(crate) source: String,
}

/// The file that [`store`] changes.
pub(crate) fn file(dir: &Path) -> PathBuf {
    dir.join(FILE)
}

/// Every setting, from the first source that defines it.
pub(crate) fn effective(dir: &Path) -> Result<Vec<Setting>, ApiError> {
    resolve(dir, PodConfig::of_environment(&|name| std::env::var_os(name))?)
}

/// The keys whose value would be different without the environment.
pub(crate) fn overridden(dir: &Path) -> Result<Vec<String>, ApiError> {
    let pairs = effective(dir)?.into_iter().zip(resolve(dir, PodConfig::default())?);
    Ok(pairs.filter(|(with, without)| with.value != without.value).map(|(it, _)| it.key).collect())
}

/// Sets `key` in the pod's file, or removes it if `value` is `None`. Comments are kept.
pub(crate) fn store(dir: &Path, key: &str, value: Option<&str>) -> Result<(), ApiError> {
    let path = file(dir);
    let failed = |problem| ApiError::new(problem, format!("cannot change {}", path.display()));
    let value = value.map(|text| parse(key, text)).transpose()?;
    let before = match std::fs::read_to_string(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
        read => read.map_err(|error| failed(Problem::LOCAL_FILE).caused_by(&error))?,
    };
    let after = splice(&before, key, value.as_ref()).map_err(|error| {
        let causes = vec![error.to_string().trim_end().to_owned()];
        ApiError { causes, ..failed(Problem::USAGE) }.hint("change the file in a text editor")
    })?;
    if after == before {
        return check_key(key);
    }
    rhizome_pod::check_folder(dir)?;
    if crate::platform::would_take_over(dir) {
        return Err(failed(Problem::LOCAL_FILE).hint("run this as the user who owns the folder"));
    }
    replace(dir, &after).map_err(|error| failed(Problem::LOCAL_FILE).caused_by(&error))
}

/// Fails unless `key` names a setting.
pub(crate) fn check_key(key: &str) -> Result<(), ApiError> {
    let keys: Vec<_> = fields(&PodConfig::default()).into_keys().collect();
    if keys.iter().any(|known| known == key) {
        return Ok(());
    }
    let hint = format!("one of {}", keys.join(", "));
    Err(ApiError::new(Problem::USAGE, format!("unknown setting `{key}`")).hint(hint))
}

fn resolve(dir: &Path, environment: PodConfig) -> Result<Vec<Setting>, ApiError> {
    let mut layers = vec![(ENVIRONMENT.to_owned(), environment)];
    for path in paths(dir) {
        layers.push((path.display().to_string(), PodConfig::of_file(&path)?));
    }
    let (host, lan, keep_history) = (Some(false), Some(true), Some(false));
    let defaults = fields(&PodConfig { host, lan, keep_history, ..PodConfig::default_limits() });
    let setting = |(key, default): (String, serde_json::Value)| {
        let found = layers.iter().find_map(|(source, config)| {
            Some((source.clone(), fields(config).remove(&key).filter(|value| !value.is_null())?))
        });
        let (source, value) = found.unwrap_or((DEFAULT.to_owned(), default));
        Setting { key, value, source }
    };
    Ok(defaults.into_iter().map(setting).collect())
}

fn fields(config: &PodConfig) -> BTreeMap<String, serde_json::Value> {
    let value = serde_json::to_value(config).and_then(serde_json::from_value);
    value.expect("settings are read from UTF-8 text")
}

/// Reads `text` as a TOML literal, a string or a comma-separated list: the first that fits `key`.
fn parse(key: &str, text: &str) -> Result<Value, ApiError> {
    check_key(key)?;
    if PATH_KEYS.contains(&key) {
        let path = std::path::absolute(text);
        let path = path.map_err(|error| ApiError::from_error(Problem::USAGE, &error))?;
        return Ok(path.display().to_string().into());
    }
    let check = |value: Value| {
        let section = Table::from_iter([(key.to_owned(), value.clone())]);
        let file = Table::from_iter([(SECTION.to_owned(), Value::Table(section))]);
        file.try_into::<ConfigFile>().map(|_| value)
    };
    let items: Vec<_> = text.split(',').map(str::trim).filter(|item| !item.is_empty()).collect();
    let typed = text.parse().and_then(check).or_else(|_| check(items.into()));
    typed.or_else(|_| check(text.into())).map_err(|error| {
        let message = format!("invalid value `{text}` for {key}: {}", error.message());
        ApiError::new(Problem::USAGE, message)
    })
}

/// Changes only the bytes of one entry. Fails if the text or the result is not valid TOML.
fn splice(text: &str, key: &str, value: Option<&Value>) -> Result<String, toml::de::Error> {
    type Sections = BTreeMap<Spanned<String>, BTreeMap<Spanned<String>, Spanned<Value>>>;
    let sections: Sections = toml::from_str(text)?;
    let section = sections.get_key_value(SECTION);
    let entry = section.and_then(|(_, entries)| entries.get_key_value(key));
    let mut out = text.to_owned();
    if !out.is_empty() && !out.ends_with('\n') {
        out.push('\n');
    }
    let line_end = |from: usize| out[from..].find('\n').map_or(out.len(), |at| from + at + 1);
    let (range, new) = match (value, entry, section) {
        (None, None, _) => return Ok(text.to_owned()),
        (None, Some((name, old)), _) => {
            (name.span().start..line_end(old.span().end), String::new())
        }
        (Some(value), Some((_, old)), _) => (old.span(), value.to_string()),
        (Some(value), None, Some((header, _))) => {
            let at = line_end(header.span().end);
            (at..at, format!("{key} = {value}\n"))
        }
        (Some(value), None, None) => {
            (out.len()..out.len(), format!("[{SECTION}]\n{key} = {value}\n"))
        }
    };
    out.replace_range(range, &new);
    // With dotted keys or an inline table, the edit may have landed in another table.
    let others = |text| {
        let mut all: BTreeMap<String, Table> = toml::from_str(text)?;
        all.entry(SECTION.to_owned()).or_default().remove(key);
        Ok::<_, toml::de::Error>(all)
    };
    match others(text)? == others(&out).unwrap_or_default() {
        true => Ok(out),
        false => Err(serde::de::Error::custom("its settings are not under a [pod] heading")),
    }
}

/// Replaces the file atomically. A symbolic link stays, and its target is replaced.
fn replace(dir: &Path, text: &str) -> io::Result<()> {
    crate::platform::create_private_dir(dir)?;
    let path = file(dir).canonicalize().unwrap_or_else(|_| file(dir));
    let mut new = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(dir))?;
    if let Ok(old) = path.metadata() {
        new.as_file().set_permissions(old.permissions())?;
    }
    new.write_all(text.as_bytes())?;
    rhizome_home::platform::sync_file(new.as_file())?;
    new.persist(path)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_keeps_the_rest_of_the_file() {
        let text = "# mine\n[pod] # here\nlan = true # why\nadvertise = [\n 'a:1',\n]";
        let edit = |key, value: Option<bool>| splice(text, key, value.map(Value::from).as_ref());
        assert_eq!(edit("lan", Some(false)).unwrap(), text.replace("true", "false") + "\n");
        let added = text.replace("lan", "host = true\nlan") + "\n";
        assert_eq!(edit("host", Some(true)).unwrap(), added);
        assert_eq!(edit("advertise", None).unwrap(), "# mine\n[pod] # here\nlan = true # why\n");
    }

    #[test]
    fn an_edit_that_would_change_other_settings_is_refused() {
        for text in ["pod.lan = false\npod.host = true\n", "pod = { lan = false, host = true }"] {
            assert!(splice(text, "lan", None).is_err(), "{text}");
            assert!(splice(text, "keep_history", Some(&true.into())).is_err(), "{text}");
        }
    }

    #[test]
    fn a_value_takes_the_type_of_its_setting() {
        assert_eq!(parse("lan", "false").unwrap(), false.into());
        assert_eq!(parse("listen", "[::]:7733").unwrap(), "[::]:7733".into());
        assert_eq!(parse("advertise", "a:1, b:2").unwrap(), vec!["a:1", "b:2"].into());
        for (key, text) in [("lan", "no"), ("listen", "7733"), ("lisen", "[::]:1")] {
            assert_eq!(parse(key, text).unwrap_err().exit, 2);
        }
    }
}
