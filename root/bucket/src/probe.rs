//! Checks that a server honors the conditional writes on which fencing depends.

use crate::{Bucket, unique_name};
use std::io::{self, ErrorKind};

impl Bucket {
    /// Tests `If-None-Match`, `If-Match` and listing on a temporary object.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Unsupported`] if the server fails a test; another kind if a request fails.
    pub fn probe(&self) -> io::Result<()> {
        let name = unique_name();
        let key = format!("probe/{name}");
        let first = self.put_if(&key, None, b"1")?;
        let defect = if first.is_none() || self.put_if(&key, None, b"2")?.is_some() {
            Some("does not honor If-None-Match")
        } else if self.put_if(&key, first.as_ref(), b"3")?.is_none()
            || self.put_if(&key, first.as_ref(), b"4")?.is_some()
        {
            Some("does not honor If-Match")
        } else if !self.list("probe")?.iter().any(|object| object.name == name) {
            Some("omits new objects from listings")
        } else {
            None
        };
        self.delete(vec![key])?;
        defect.map_or(Ok(()), |defect| {
            let message = format!("the server {defect}, so nodes could overwrite confirmed writes");
            Err(io::Error::new(ErrorKind::Unsupported, message))
        })
    }
}
