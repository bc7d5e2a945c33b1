//! A private page that forwards a browser to its sign-in link, so that the key is on no command
//! line. It serves systems on which the pod cannot tell which user connects.

use rhizome_home::platform::private_temp_dir;
use std::io;
use std::path::Path;
use tempfile::TempDir;

/// The page is deleted when this is dropped. One that a crash leaves holds a key that is void.
pub(crate) struct Redirect {
    /// Its `file:` address.
    pub url: String,
    _folder: TempDir,
}

impl Redirect {
    /// Writes a page in the absolute folder `place`. It appends its own fragment to `link`, which
    /// must need no escaping.
    pub(crate) fn write(place: &Path, link: &str) -> io::Result<Self> {
        let folder = private_temp_dir(place, "sign-in-")?;
        let file = folder.path().join("rhizome.html");
        let page = format!(
            "<!doctype html><meta charset=\"utf-8\"><title>Rhizome</title>\
             <script>location.replace(\"{link}\" + location.hash.slice(1))</script>\
             <a href=\"{link}\">Open Rhizome</a>"
        );
        let mut opened = rhizome_home::platform::create_private_file(&file)?;
        io::Write::write_all(&mut opened, page.as_bytes())?;
        let url = url::Url::from_file_path(file).map_err(|()| io::ErrorKind::InvalidFilename)?;
        Ok(Self { url: url.into(), _folder: folder })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::Sessions;
    use rhizome_home::platform::is_open_to_others;

    #[test]
    fn the_key_is_only_in_a_private_file_that_goes_once_it_is_used() {
        let place = tempfile::Builder::new().prefix("a #b ").tempdir().unwrap();
        let sessions = Sessions::default();
        let (key, _) = sessions.issue(0, true);
        let page = Redirect::write(place.path(), &format!("http://a/#key={key}")).unwrap();
        let file = url::Url::parse(&page.url).unwrap().to_file_path().unwrap();
        assert!(!page.url.contains(&key) && !is_open_to_others(&file).unwrap());
        sessions.attach(&key, page);
        assert!(
            std::fs::read_to_string(&file).unwrap().contains(&format!("(\"http://a/#key={key}\""))
        );
        assert!(sessions.redeem(&key, 0, || true));
        assert_eq!(place.path().read_dir().unwrap().count(), 0);
    }
}
