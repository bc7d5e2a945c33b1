//! Proposals. The argument `inbox` lists the encrypted proposals that wait at the voter.

use super::arguments::{Arguments, hex, unhex};
use super::{Outcome, invalid};
use crate::replica::{Clock, Replica};
use rhizome_api::ApiError;
use rhizome_api::proposal::{AcceptRequest, Proposal};
use rhizome_doc::Documents;
use rhizome_identity::Role;
use rhizome_replica::CommandError;
use rhizome_space::proposal::{Entry, InboxRequest, Signed, Transaction, entries, find};
use rhizome_space::{Request, Response, error};
use serde_json::{Value as Json, json};

impl Replica {
    pub(super) fn proposal_step(
        &mut self,
        clock: &mut Clock<'_>,
        verb: &str,
        arguments: &Arguments,
    ) -> Outcome {
        match verb {
            "create" => self.propose(clock, arguments),
            "list" => {
                let summary = |entry: &Entry| json!(entry.summary(self.engine.replica()));
                Ok(self.proposals(arguments)?.iter().map(summary).collect())
            }
            "show" => self.compare(&find(self.proposals(arguments)?, arguments.text("id")?)?),
            "inboxRequest" => {
                let remove = arguments.list("remove").into_iter().flat_map(|item| unhex(&item));
                let add = arguments.bytes("add").ok().map(Into::into);
                let request = InboxRequest { add, remove: remove.map(Into::into).collect() };
                Ok(hex(&Request::Proposals(request).to_bytes()))
            }
            "inboxItems" => match arguments.response()? {
                Response::Proposals(items) => Ok(items.iter().map(|item| hex(item)).collect()),
                other => Err(other.into_error()),
            },
            _ => Err(invalid(verb)),
        }
    }

    /// The app and the transaction that accepts or rejects a proposal.
    pub(crate) fn decide_proposal(
        &mut self,
        clock: &mut Clock<'_>,
        request: Json,
    ) -> Result<(String, Transaction), ApiError> {
        let (arguments, entropy) = (Arguments(request), clock().entropy);
        let entry = find(self.proposals(&arguments)?, arguments.text("id")?)?;
        if !self.is_writer() {
            return Err(error::command(&CommandError::ReadOnly));
        }
        let accept: AcceptRequest = arguments.request()?;
        let accept = (arguments.0["accept"] == true).then_some(&accept);
        let transaction =
            entry.decide(&self.index, accept, std::array::from_fn(|at| entropy[at]))?;
        Ok((entry.signed.app().to_owned(), transaction))
    }

    /// Plans the `transaction` that files an inbox `item`. Returns false if it must stay there.
    pub(crate) fn file_proposal(
        &self,
        request: Json,
        transaction: &mut Option<(String, Transaction)>,
    ) -> Outcome {
        // Each new app costs the writer one of its logs, so that takes an explicit decision.
        let apps = rhizome_request::walk::apps(&self.index)?;
        let signed = self.decrypt_proposal(Arguments(request).text("item")?);
        let signed = signed.filter(|it| self.is_writer() && apps.iter().any(|app| app == it.app()));
        let Some(entry) = signed.map(Entry::from) else { return Ok(false.into()) };
        let (app, path) = (entry.signed.app(), entry.path());
        if !matches!(Documents::new(app).committed(&self.index, &path), Ok(Some(_))) {
            let (reads, ops) = (vec![(path, None)], vec![entry.file()]);
            *transaction = Some((app.to_owned(), Transaction { reads, ops }));
        }
        Ok(true.into())
    }

    /// Files a writer's proposal. A reader's is returned as an `item` for the inbox.
    fn propose(&mut self, clock: &mut Clock<'_>, arguments: &Arguments) -> Outcome {
        let (tick, request) = (clock(), arguments.request()?);
        let signed = Signed::create(&self.index, &self.keys.signing, tick.now_ms, request)?;
        let entry = Entry::from(signed);
        let item = if self.is_writer() {
            self.write_one(clock, entry.signed.app(), entry.file())?;
            Json::Null
        } else {
            let item = entry.signed.encrypt(self.engine.replica().keys(), tick);
            hex(&item.ok_or_else(|| error::command(&CommandError::Removed))?)
        };
        Ok(json!({ "item": item, "proposal": self.compare(&entry)? }))
    }

    /// A proposal with its changes, as JSON text, so that numbers keep their type.
    fn compare(&self, entry: &Entry) -> Outcome {
        let (changes, replica) = (entry.changes(&self.index)?, self.engine.replica());
        Ok(json!(Proposal { changes, ..entry.summary(replica) }).to_string().into())
    }

    fn proposals(&self, arguments: &Arguments) -> Result<Vec<Entry>, ApiError> {
        let inbox = arguments.list("inbox");
        let waiting = inbox.iter().filter_map(|item| self.decrypt_proposal(item)).collect();
        entries(&self.index, arguments.text("app").ok(), waiting)
    }

    fn decrypt_proposal(&self, item: &str) -> Option<Signed> {
        Signed::decrypt(self.engine.replica().keys(), &unhex(item).ok()?)
    }

    fn is_writer(&self) -> bool {
        self.engine.replica().control().state().role_of(&self.device()) >= Some(Role::Writer)
    }
}
