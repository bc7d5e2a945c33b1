//! DAV accounts, the HTTPS listener and WebDAV, with real pods and clients.

mod accounts;
mod clients;
mod files;

use crate::folders::harness::{Device, single};
use crate::spaces::run;
use crate::support::{Node, World};
use hyper::HeaderMap;
use reqwest::{Certificate, Client};

/// A pod that syncs the folder `docs`, and an account for that folder.
async fn with_folder(world: &World) -> (Device, Account) {
    let laptop = single(world).await;
    laptop.add(&[]);
    let account = Account::add(&laptop, "files --folder docs");
    (laptop, account)
}

/// A client that trusts only these certificates.
fn client(roots: Option<Certificate>) -> Client {
    let builder = rhizome_net::http::client().no_proxy().pool_max_idle_per_host(0);
    builder.tls_certs_only(roots).build().unwrap()
}

#[derive(Clone)]
struct Account {
    url: reqwest::Url,
    username: String,
    password: String,
    client: Client,
}

struct Response {
    headers: HeaderMap,
    body: String,
}

impl Account {
    fn add(node: &Node, arguments: &str) -> Self {
        let added = run(node, &format!("dav add {arguments}"));
        let [url, username, password] =
            ["url", "username", "password"].map(|name| added[name].as_str().unwrap().to_owned());
        Self { url: url.parse().unwrap(), username, password, client: client(None) }
    }

    /// Sends `METHOD PATH`, with a path relative to the account's URL, and checks the status.
    async fn send(
        &self,
        line: &str,
        headers: &[(&str, &str)],
        body: &str,
        status: u16,
    ) -> Response {
        let (method, path) = line.split_once(' ').unwrap();
        let request = self.client.request(method.parse().unwrap(), self.url.join(path).unwrap());
        let mut request = request.basic_auth(&self.username, Some(&self.password));
        for &(name, value) in headers {
            request = request.header(name, value);
        }
        let response = request.body(body.to_owned()).send().await.unwrap();
        let (found, received) = (response.status(), response.headers().clone());
        let body = response.text().await.unwrap();
        assert_eq!(found, status, "{line} {headers:?}: {body}");
        Response { headers: received, body }
    }

    async fn expect(&self, line: &str, status: u16) -> Response {
        self.send(line, &[], "", status).await
    }
}
