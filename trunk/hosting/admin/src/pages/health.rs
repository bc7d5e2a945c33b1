//! The results of the host's health checks.

use super::Section;
use crate::page::{Page, View};
use askama::Template;
use rhizome_api::operations::{HealthCheck, HealthLevel};
use rhizome_api::{AdminHealth, ApiError, Empty};

pub(super) const SECTION: Section = Section {
    path: "/health",
    title: "Health",
    icon: "M3 12h4l3-7 4 14 3-7h4",
    show: |page| Box::pin(show(page)),
    submit: None,
};

#[derive(Template)]
#[template(path = "health.html")]
struct Health {
    checks: Vec<HealthCheck>,
    facts: [(&'static str, String); 3],
}

async fn show(page: &Page) -> Result<View, ApiError> {
    let checks = page.call::<AdminHealth>(Empty {}).await?.checks;
    let facts = [
        ("Version", env!("CARGO_PKG_VERSION").to_owned()),
        ("Started", page.time(&page.node.started_ms())),
        ("Addresses", page.node.told_addresses().join(", ")),
    ];
    Ok(View::of(&Health { checks, facts }))
}
