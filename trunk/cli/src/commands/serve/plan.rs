//! The settings that setup writes, from its flags and the existing configuration. No IO.

use super::SetupArgs;
use crate::config::PodConfig;
use rhizome_api::domain::parse_name;
use rhizome_api::{ApiError, Problem};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;

const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";

pub(super) struct Plan {
    pub(super) domain: String,
    pub(super) listen: SocketAddr,
    pub(super) browsers: SocketAddr,
    /// Absent behind a proxy.
    pub(super) http: Option<SocketAddr>,
    /// Values as `config set` takes them; `None` unsets. Other settings are left alone.
    pub(super) settings: BTreeMap<&'static str, Option<String>>,
}

impl Plan {
    pub(super) fn new(args: &SetupArgs, old: &PodConfig) -> Result<Self, ApiError> {
        validate(args).map_err(|message| ApiError::new(Problem::USAGE, message))?;
        let domain = parse_name(&args.domain)?;
        let was_proxied = old.browsers.is_some() && old.http.is_none() && old.tls_cert.is_none();
        let wants_acme =
            args.email.is_some() || args.acme_directory.is_some() || args.http.is_some();
        let is_proxied = args.behind_proxy || was_proxied && !wants_acme;
        let public = |port| SocketAddr::from(([0, 0, 0, 0], port));
        let listen = args.listen.or(old.listen.filter(|it| it.port() > 0)).unwrap_or(public(7733));
        let usual = if is_proxied { ([127, 0, 0, 1], 7734).into() } else { public(443) };
        let earlier = old.browsers.filter(|_| is_proxied == was_proxied);
        let browsers = args.browsers.or(earlier).unwrap_or(usual);
        let http = (!is_proxied).then(|| args.http.or(old.http).unwrap_or(public(80)));
        let mut settings = BTreeMap::from([
            // The unit passes `--host` instead: with this setting, any command would start a
            // stopped host outside its service.
            ("host", args.no_service.then(|| "true".to_owned())),
            ("lan", Some(old.lan.unwrap_or(false).to_string())),
            ("listen", Some(listen.to_string())),
            ("browsers", Some(browsers.to_string())),
            ("http", http.map(|address| address.to_string())),
            ("advertise", Some(advertise(old, &domain, listen.port(), is_proxied))),
        ]);
        if is_proxied {
            let proxies = old.trusted_proxies.as_ref().map(|all| all.join(","));
            settings.insert("trusted_proxies", proxies.or(Some("127.0.0.1,::1".to_owned())));
            settings.extend(["acme_directory", "tls_cert", "tls_key"].map(|key| (key, None)));
        } else {
            let directory = args.acme_directory.as_deref().or(old.acme_directory.as_deref());
            let root = args.acme_root.as_ref().or(old.acme_root.as_ref());
            settings.extend([
                ("acme_directory", Some(directory.unwrap_or(LETS_ENCRYPT).to_owned())),
                ("acme_email", args.email.clone().or(old.acme_email.clone())),
                ("acme_root", root.map(|path| path.display().to_string())),
            ]);
        }
        Ok(Self { domain, listen, browsers, http, settings })
    }

    pub(super) fn question(&self, dir: &Path) -> String {
        let action = format!("Configure and restart the host in {}", dir.display());
        match &self.settings["acme_directory"] {
            Some(directory) => format!("{action}, accepting the terms of the CA at {directory}?"),
            None => format!("{action}?"),
        }
    }

    pub(super) fn describe(&self, file: &Path) -> String {
        self.settings.iter().fold(format!("# {}\n", file.display()), |text, (key, value)| {
            format!("{text}{key:<16} {}\n", value.as_deref().unwrap_or("(unset)"))
        })
    }

    pub(super) fn proxy_config(&self) -> Option<String> {
        let Self { domain, browsers, http: None, .. } = self else { return None };
        let template = concat!(include_str!("Caddyfile"), "\n", include_str!("nginx.conf"), "\n");
        Some(template.replace("{domain}", domain).replace("{browsers}", &browsers.to_string()))
    }
}

/// Existing addresses stay, because tenants rely on them.
fn advertise(old: &PodConfig, domain: &str, port: u16, is_proxied: bool) -> String {
    let mut all = old.advertise.clone().unwrap_or_default();
    let is_url = |address: &String| address.contains("://");
    if all.iter().all(is_url) || old.listen.is_some_and(|listen| listen.port() != port) {
        all.insert(0, format!("{domain}:{port}"));
    }
    if is_proxied && !all.iter().any(is_url) {
        all.push(format!("wss://{domain}"));
    }
    all.join(",")
}

fn validate(args: &SetupArgs) -> Result<(), &'static str> {
    let is_email = |text: &str| {
        text.split_once('@').is_some_and(|(user, at)| !user.is_empty() && parse_name(at).is_ok())
    };
    if args.quota < 1 << 20 {
        Err("--quota must be at least 1 MiB")
    } else if !args.email.as_deref().is_none_or(is_email) {
        Err("--email must be an address like pia@example.org")
    } else if args.acme_directory.as_ref().is_some_and(|url| !url.starts_with("https://")) {
        Err("--acme-directory must be an https:// URL")
    } else if [args.listen, args.browsers, args.http].iter().flatten().any(|it| it.port() == 0) {
        Err("a host needs fixed ports, not port 0")
    } else {
        Ok(())
    }
}
