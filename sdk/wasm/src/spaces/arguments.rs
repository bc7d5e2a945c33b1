//! Reads the arguments of an operation.

use super::invalid;
use crate::dispatch::parsed;
use data_encoding::HEXLOWER;
use rhizome_api::ApiError;
use rhizome_identity::{DeviceId, DeviceKeys, DeviceKind, IdentityId, PublicKeys};
use rhizome_space::keyring::{Entry, Secrets};
use rhizome_space::{Device, Intent, Response, error};
use serde::de::DeserializeOwned;
use serde_json::Value as Json;

/// A JSON object. Accessors without a name parameter read the field that they are named after.
pub(super) struct Arguments(pub Json);

pub(super) fn hex(bytes: &[u8]) -> Json {
    HEXLOWER.encode(bytes).into()
}

pub(super) fn unhex(text: &str) -> Result<Vec<u8>, ApiError> {
    HEXLOWER.decode(text.as_bytes()).map_err(|_| invalid("hex"))
}

impl Arguments {
    pub fn text(&self, name: &str) -> Result<&str, ApiError> {
        self.0[name].as_str().ok_or_else(|| invalid(name))
    }

    pub fn name(&self, name: &str) -> Result<String, ApiError> {
        error::checked_name(self.text(name)?)
    }

    pub fn list(&self, name: &str) -> Vec<String> {
        let items = self.0[name].as_array().into_iter().flatten();
        items.filter_map(Json::as_str).map(str::to_owned).collect()
    }

    pub fn bytes(&self, name: &str) -> Result<Vec<u8>, ApiError> {
        unhex(self.text(name)?)
    }

    pub fn keys(&self, name: &str) -> Result<DeviceKeys, ApiError> {
        Ok(DeviceKeys::from_bytes(&self.bytes(name)?.try_into().map_err(|_| invalid(name))?))
    }

    pub fn entry(&self, name: &str) -> Result<Entry, ApiError> {
        Entry::from_json(self.0[name].clone()).ok_or_else(|| invalid(name))
    }

    /// The caller's API request, which stays text so that numbers keep their type.
    pub fn request<T: DeserializeOwned>(&self) -> Result<T, ApiError> {
        parsed(self.text("request")?)
    }

    pub fn response(&self) -> Result<Response, ApiError> {
        Response::from_bytes(&self.bytes("response")?)
    }

    pub fn peer(&self) -> Result<DeviceId, ApiError> {
        self.text("peer")?.parse().map_err(|_| invalid("peer"))
    }

    pub fn space(&self) -> Result<IdentityId, ApiError> {
        self.text("space")?.parse().map(IdentityId).map_err(|_| invalid("space"))
    }

    pub fn secrets(&self) -> Result<Secrets, ApiError> {
        Ok(Secrets::new(&self.bytes("secrets")?.try_into().map_err(|_| invalid("secrets"))?))
    }

    pub fn device(&self) -> Result<Device, ApiError> {
        Ok(Device { keys: self.keys("device")?, kind: DeviceKind::Browser })
    }

    pub fn intent(&self) -> Result<Intent, ApiError> {
        Ok(match self.text("intent")? {
            "join" => {
                let Secrets { member, rescue } = self.secrets()?;
                Intent::Join {
                    member: Box::new(member),
                    rescue: PublicKeys::of(&rescue),
                    name: self.name("memberName")?,
                    device: self.device()?,
                }
            }
            "enroll" => Intent::Enroll(self.device()?),
            "rekey" => Intent::Rekey {
                new: PublicKeys::of(&self.keys("newKey")?),
                keep: self.list("keep").iter().filter_map(|id| id.parse().ok()).collect(),
            },
            "leave" => Intent::Leave,
            "read" => Intent::Read,
            _ => return Err(invalid("intent")),
        })
    }
}
