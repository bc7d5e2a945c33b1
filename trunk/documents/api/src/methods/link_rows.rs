//! The rows of the table of methods that concern encrypted links.

/// Declares the given methods, followed by the `link.*` and `admin.link.*` methods.
macro_rules! with_link_rows { ($($rows:tt)*) => { methods! {
    $($rows)*

    /// Uploads an encrypted copy to the cloud peer, and returns its link. Supports a dry run.
    LinkCreate = "link.create": link::LinkCreateRequest => link::LinkCreated, link::LinkEvent
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Shows how a link's source has changed, and publishes it as it is now. Supports a dry run.
    LinkUpdate = "link.update": link::LinkUpdateRequest => link::LinkUpdated, link::LinkEvent
        { apps: No, space: Named, lens: No, console: Yes, audit: No };
    /// Lists the identity's links, including those to the data of its spaces.
    LinkList = "link.list": Empty => link::LinksAnswer
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Revokes a link. If the state is `revoking`, the pod finishes when it reaches the host.
    LinkRevoke = "link.revoke": link::LinkIdRequest => link::Link
        { apps: No, space: No, lens: No, console: Yes, audit: No };
    /// Lists the links of all tenants.
    AdminLinkList = "admin.link.list": Empty => link::LinksAnswer
        { apps: No, space: No, lens: No, console: No, audit: No };
    /// Stops serving a link, and keeps its blocks.
    AdminLinkDisable = "admin.link.disable": link::LinkDisableRequest => link::Link
        { apps: No, space: No, lens: No, console: No, audit: Yes };
    /// Serves a disabled link again.
    AdminLinkEnable = "admin.link.enable": link::LinkIdRequest => link::Link
        { apps: No, space: No, lens: No, console: No, audit: Yes };
} } }

pub(super) use with_link_rows;
