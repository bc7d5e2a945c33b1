//! Operations on the member's identity: its keyring, new memberships and bindings.

use super::arguments::{Arguments, hex};
use super::{Outcome, invalid};
use crate::dispatch::parsed;
use crate::replica::{Clock, Replica};
use rhizome_api::ApiError;
use rhizome_identity::{KeyFile, PublicKeys, RecoveryKit};
use rhizome_replica::{CommandError, NewMember, found_space};
use rhizome_request::api_error;
use rhizome_space::keyring::{Entry, entries, find, free_name};
use rhizome_space::{Intent, InviteLink, KEYRING_APP, Person, Step, binding, error, plan};
use serde_json::{Value as Json, json};

impl Replica {
    /// Plans the next reconciliation step for this space and its keyring `entry` in `identity`.
    ///
    /// # Errors
    ///
    /// Fails if this device was removed from the identity.
    pub fn plan_membership(&self, clock: &mut Clock<'_>, identity: &Self, entry: &str) -> Outcome {
        let entry = Entry::from_json(parsed(entry)?).ok_or_else(|| invalid("entry"))?;
        let local = (self.engine.replica().control().state(), self.device());
        Ok(match plan(&identity.person()?, &entry, Some(local), clock()) {
            None => Json::Null,
            Some(Step::Enroll { new_keys }) => json!({ "intent": "enroll", "newKeys": new_keys }),
            Some(Step::Save(entry)) => json!({ "save": entry }),
            Some(Step::Rekey(rekey)) => {
                let (key, Intent::Rekey { new, keep }) = *rekey else {
                    return Err(invalid("intent"));
                };
                json!({
                    "intent": "rekey",
                    "key": hex(&*key.to_bytes()),
                    "newKey": entry.key(&new.signing).map(|key| hex(&*key.to_bytes())),
                    "keep": keep.iter().map(ToString::to_string).collect::<Json>(),
                })
            }
        })
    }

    pub(super) fn keyring_step(
        &mut self,
        clock: &mut Clock<'_>,
        verb: &str,
        arguments: &Arguments,
    ) -> Outcome {
        Ok(match verb {
            "entries" => json!(entries(&self.index)?),
            "bindings" => json!(binding::all(&self.index)?),
            "find" => {
                let all = entries(&self.index)?;
                find(all.iter().filter(|it| it.is_listed()), arguments.text("space")?)?.id().into()
            }
            "keys" => {
                arguments.entry("entry")?.keys().iter().map(|key| hex(&*key.to_bytes())).collect()
            }
            "name" => arguments.name("name")?.into(),
            "link" => describe_link(&arguments.text("link")?.parse()?),
            "keyFile" => hex(&KeyFile { device: arguments.keys("device")?, kit: None }.to_bytes()),
            "found" => found(clock, arguments)?,
            "new" => {
                let (space, mut others) = (arguments.space()?, entries(&self.index)?);
                others.retain(|entry| entry.space() != space);
                let name = free_name(&others, &arguments.name("name")?)?;
                json!(Entry::new(&self.person()?, space, name, &arguments.secrets()?, clock()))
            }
            "noteVoter" => {
                let mut entry = arguments.entry("entry")?;
                entry.note_voter(arguments.peer()?, &arguments.list("addresses"));
                json!(entry)
            }
            "save" => {
                let (entry, before) = (arguments.entry("entry")?, arguments.entry("before").ok());
                if before.as_ref() != Some(&entry) {
                    self.write_one(clock, KEYRING_APP, entry.save(before.as_ref())?)?;
                }
                Json::Null
            }
            "delete" => {
                self.write_one(clock, KEYRING_APP, arguments.entry("entry")?.delete()?)?;
                Json::Null
            }
            "rewrap" => self.rewrap_rescue_keys(clock, &arguments.bytes("keyFile")?)?,
            "isRouted" => rhizome_api::space::is_routed(arguments.text("method")?).into(),
            "route" => self.route(arguments.text("method")?, arguments.text("request")?)?,
            "unread" => {
                let (all, request) =
                    (binding::all(&self.index)?, parsed(arguments.text("request")?)?);
                let mut covered = binding::covered(&all, arguments.text("method")?, &request);
                let unavailable = arguments.list("unavailable");
                covered.retain(|it| unavailable.contains(&it.space));
                binding::stale_warnings(&self.index, &covered)?.into()
            }
            _ => return Err(invalid(verb)),
        })
    }

    fn person(&self) -> Result<Person, ApiError> {
        let person = Person::of(self.engine.replica().control().state(), &self.keys.signing);
        person.ok_or_else(|| error::command(&CommandError::Removed))
    }

    /// Wraps rescue keys to this identity's kit, given the key file of the device's earlier one.
    fn rewrap_rescue_keys(&mut self, clock: &mut Clock<'_>, key_file: &[u8]) -> Outcome {
        let (file, _) = KeyFile::from_bytes(key_file).map_err(|it| api_error::invalid(&it))?;
        let Some(kit) = file.kit.map(RecoveryKit::from_entropy) else { return Ok(Json::Null) };
        for before in entries(&self.index)? {
            if let Some(key) = before.rescue_key(&kit) {
                let mut entry = before.clone();
                entry.wrap_rescue(&self.person()?, &key, &clock().entropy);
                self.write_one(clock, KEYRING_APP, entry.save(Some(&before))?)?;
            }
        }
        Ok(Json::Null)
    }

    /// The space that the stored paths of a request are bound to.
    fn route(&self, method: &str, request: &str) -> Outcome {
        if !binding::applies_to(method) {
            return Ok(Json::Null);
        }
        let stored = match self.translate(method, request, &[])? {
            Some(call) => call.request,
            None => parsed(request)?,
        };
        Ok(binding::route(&binding::all(&self.index)?, &stored)?.into())
    }
}

fn describe_link(link: &InviteLink) -> Json {
    json!({
        "space": link.space.to_string(),
        "name": link.suggested_name(),
        "peer": link.voter.to_string(),
        "addresses": link.addresses,
        "key": hex(&*link.keys().to_bytes()),
    })
}

fn found(clock: &mut Clock<'_>, arguments: &Arguments) -> Outcome {
    let (secrets, name) = (arguments.secrets()?, &arguments.name("memberName")?);
    let owner = NewMember { keys: &secrets.member, rescue: PublicKeys::of(&secrets.rescue), name };
    let (name, device) = (arguments.name("name")?, arguments.device()?);
    let genesis = found_space(&name, &owner, &device.as_new(), clock());
    let genesis = genesis.map_err(|error| api_error::invalid(&error))?;
    Ok(json!({ "space": genesis.identity_id().to_string(), "genesis": hex(&genesis.to_bytes()) }))
}
