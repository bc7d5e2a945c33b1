//! Text values below `HKEY_CURRENT_USER`.

use std::io;
use winsafe::{HKEY, RegistryValue, co};

pub fn has(key: &str, name: &str) -> bool {
    HKEY::CURRENT_USER.RegGetValue(Some(key), Some(name), co::RRF::RT_ANY).is_ok()
}

pub fn set(key: &str, name: &str, text: &str) -> io::Result<()> {
    let value = RegistryValue::Sz(text.to_owned());
    HKEY::CURRENT_USER.RegSetKeyValue(Some(key), Some(name), value).map_err(os_error)
}

pub fn remove(key: &str, name: &str) -> io::Result<()> {
    let key =
        HKEY::CURRENT_USER.RegOpenKeyEx(Some(key), co::REG_OPTION::default(), co::KEY::SET_VALUE);
    key.and_then(|key| key.RegDeleteValue(Some(name))).map_err(os_error)
}

fn os_error(error: co::ERROR) -> io::Error {
    io::Error::from_raw_os_error(error.raw().cast_signed())
}
