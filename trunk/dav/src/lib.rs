//! CardDAV, CalDAV and WebDAV over the documents and folders of a pod.
