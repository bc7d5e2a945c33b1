//! Creating, listing and revoking sign-up links.

use super::Section;
use crate::page::{Done, Page, View, unknown_action};
use askama::Template;
use rhizome_api::signup::{CreateSignupRequest, RevokeSignupRequest, Signup};
use rhizome_api::{ApiError, Empty, Problem, SignupCreate, SignupList, SignupRevoke};

pub(super) const SECTION: Section = Section {
    path: "/signups",
    title: "Sign-up links",
    icon: "M13 8a3.5 3.5 0 1 1-7 0 3.5 3.5 0 0 1 7 0M3 20a6.5 5.5 0 0 1 13 0M19 8v6M16 11h6",
    show: |page| Box::pin(show(page)),
    submit: Some(|page| Box::pin(submit(page))),
};

#[derive(Template)]
#[template(path = "signups.html")]
struct Signups<'a> {
    page: &'a Page,
    domains: Vec<String>,
    rows: Vec<Signup>,
}

async fn show(page: &Page) -> Result<View, ApiError> {
    let mut rows = page.call::<SignupList>(Empty {}).await?.links;
    rows.reverse();
    Ok(View::of(&Signups { page, domains: rhizome_host::domains::names(&page.node), rows }))
}

async fn submit(page: &Page) -> Result<Done, ApiError> {
    let form = &page.form;
    match form.get("action") {
        "create" => {
            let unlimited = || ApiError::new(Problem::INVALID, "a sign-up link needs a quota");
            let request = CreateSignupRequest {
                label: form.optional("label"),
                quota_bytes: Some(form.quota()?.ok_or_else(unlimited)?),
                count: form.positive("accounts")?,
                per_hour: form.positive("per_hour")?,
                per_address: form.positive("per_address")?,
                expires_in_s: form.positive("days")?.map(|days| days.saturating_mul(86_400)),
                domain: form.optional("domain"),
                handles: form.get("handles") == "yes",
            };
            page.call::<SignupCreate>(request).await?;
            Ok(Done::new("Created the link. It is the first in the list."))
        }
        "revoke" => {
            let link = form.get("id").to_owned();
            page.call::<SignupRevoke>(RevokeSignupRequest { link }).await?;
            Ok(Done::new("Revoked the link. Its accounts can still sign in."))
        }
        _ => Err(unknown_action()),
    }
}
