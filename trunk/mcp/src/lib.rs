//! A Model Context Protocol server over the app API.
