//! Shared expenses as a reducer in a space. Members record payments offline, and every device
//! derives the same balances. If two members repay the same claim, only one repayment counts.
//!
//! ```sh
//! rhizome --dir FOLDER space create Trip
//! rhizome --dir FOLDER space invite Trip
//! cargo run -p rhizome-sdk --example expenses -- FOLDER Trip paid 1200 dinner
//! cargo run -p rhizome-sdk --example expenses -- FOLDER Trip repaid 600 Ana
//! ```

use rhizome_sdk::{App, Code, Error, Event, Reducer, Rhizome};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const USAGE: &str = "usage: expenses FOLDER SPACE [paid CENTS WHAT | repaid CENTS MEMBER]";

/// An event lists who shares the cost, because a reducer cannot look up the current members.
#[derive(Deserialize, Serialize)]
struct Paid {
    cents: u32,
    what: String,
    among: Vec<String>,
}

#[derive(Deserialize, Serialize)]
struct Repaid {
    cents: u32,
    to: String,
}

struct Balances;

impl Reducer for Balances {
    /// The cents that each member is owed. They add up to zero.
    type State = BTreeMap<String, i64>;
    const NAME: &'static str = "balances";
    const VERSION: u32 = 1;

    fn step(&self, mut owed: Self::State, event: Event<'_>) -> Result<Self::State, Error> {
        let (cents, debtors) = match event.kind {
            "paid" => event.data().map(|Paid { cents, among, .. }| (i64::from(cents), among))?,
            "repaid" => {
                let Repaid { cents, to } = event.data()?;
                if owed.get(&to).copied().unwrap_or(0) < i64::from(cents) {
                    return Err(event.reject("that member is not owed so much"));
                }
                (i64::from(cents), vec![to])
            }
            _ => return Err(event.reject("unknown event type")),
        };
        let count = debtors.len() as i64;
        for debtor in debtors {
            // The payer bears the rounding.
            *owed.entry(debtor).or_default() -= cents / count;
            *owed.entry(event.author.to_owned()).or_default() += cents / count;
        }
        Ok(owed)
    }
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let [folder, space, words @ ..] = &Vec::from_iter(words.iter().map(String::as_str))[..] else {
        println!("{USAGE}");
        return Ok(());
    };
    let rhizome = Rhizome::open(folder).await?;
    let lines = run(&rhizome, space, words).await;
    rhizome.close().await;
    lines?.iter().for_each(|line| println!("{}", line.replace(char::is_control, " ")));
    Ok(())
}

/// Runs a command, and returns the balances and the rejected events.
pub(crate) async fn run(
    rhizome: &Rhizome,
    space: &str,
    words: &[&str],
) -> Result<Vec<String>, Error> {
    let space = rhizome.spaces().open(space).await?;
    let members = space.info().await?.members;
    let costs = space.connect(App::new("org.example.expenses"))?.stream("costs")?;
    let usage = || Error::new(Code::InvalidArgument, USAGE);
    let parse = |cents: &str| cents.parse().map_err(|_| usage());
    match *words {
        [] => {}
        ["paid", cents, what] => {
            let among = members.iter().map(|member| member.id.clone()).collect();
            costs.emit("paid", &Paid { cents: parse(cents)?, what: what.into(), among }).await?;
        }
        ["repaid", cents, name] => {
            let to = members.iter().find(|member| member.name == name).ok_or_else(usage)?;
            costs.emit("repaid", &Repaid { cents: parse(cents)?, to: to.id.clone() }).await?;
        }
        _ => return Err(usage()),
    }
    let balances = rhizome.reduce(Balances, &[&costs]).await?;
    let name =
        |id| members.iter().find(|member| member.id == id).map_or("A former member", |it| &it.name);
    let mut lines = Vec::from_iter(
        balances.state().clone().into_iter().map(|(id, cents)| format!("{} {cents:+}", name(id))),
    );
    lines.sort();
    lines.extend(balances.skipped().iter().map(|event| format!("Not counted: {}", event.reason)));
    lines.extend((balances.pending() > 0).then(|| "Some payments are not confirmed yet.".into()));
    Ok(lines)
}
