//! Reads and replaces the write rules of an app in a space.

use super::{Membership, Spaces};
use crate::Platform;
use crate::context::app_of;
use crate::write::{self, Wait};
use rhizome_api::ApiError;
use rhizome_api::rules::{GetRulesRequest, RulesAnswer, SetRulesRequest};
use rhizome_doc::WriteRules;
use rhizome_identity::SpaceRule;
use rhizome_replica::{Command, Replica, SpaceCommand};
use rhizome_request::{api_error, write_rules, write_rules_json};
use rhizome_space::error;

impl Spaces<'_> {
    pub(super) async fn rules(&self, request: GetRulesRequest) -> Result<RulesAnswer, ApiError> {
        let app = app_of(self.grant(), request.app)?;
        let membership = match self.grant() {
            Some(grant) if grant.app != app => self.manageable(&request.space)?,
            _ => self.usable(&request.space)?,
        };
        let rules = committed(&*membership.when_opened().await?, &app)?;
        Ok(RulesAnswer { rules: write_rules_json(&rules) })
    }

    /// Returns once the rules are committed. Unchanged rules write nothing.
    pub(super) async fn set_rules(
        &self,
        request: SetRulesRequest,
    ) -> Result<RulesAnswer, ApiError> {
        let membership = self.manageable(&request.space)?;
        let (app, rules) = (app_of(self.grant(), request.app)?, write_rules(&request.rules)?);
        let space = &*membership.when_opened().await?;
        let is_current = membership.soon(space, Replica::is_current).await;
        if !space.look(|it, _| it.control().state().is_custodian(&it.device())).await? {
            return Err(error::rule(SpaceRule::NotOwner));
        }
        if !is_current {
            return Err(write::too_few());
        }
        if committed(space, &app)? != rules {
            membership.enable_rules(space).await?;
            write::place(space, &app, &[], vec![rules.to_mutation()], Wait::of(None, None)).await?;
            self.platform().flush(space).await?;
        }
        Ok(RulesAnswer { rules: write_rules_json(&rules) })
    }
}

impl Membership {
    /// Commits the switch to the fold version that has write rules, unless the space has switched.
    async fn enable_rules(&self, space: &dyn Platform) -> Result<(), ApiError> {
        self.run(space, Command::Space(SpaceCommand::EnableWriteRules)).await?;
        if self.soon(space, Replica::has_write_rules).await {
            Ok(())
        } else {
            Err(write::too_few())
        }
    }
}

fn committed(space: &dyn Platform, app: &str) -> Result<WriteRules, ApiError> {
    space.documents(app).write_rules(space.index()).map_err(|error| api_error::documents(&error))
}
