//! Windows access control lists, as text in the Security Descriptor Definition Language (SDDL).

/// The system, the administrators and the file's owner. They can take any file anyway.
const TRUSTED: [&str; 5] = ["SY", "BA", "LA", "OW", "CO"];

/// A list for `user`, the system and the administrators, like that of a user's profile. It inherits
/// nothing, and a folder passes it on.
pub(crate) fn private(user: &str, is_folder: bool) -> String {
    let flags = if is_folder { "OICI" } else { "" };
    format!("D:P{}", [user, "SY", "BA"].map(|who| format!("(A;{flags};FA;;;{who})")).concat())
}

/// Whether `list` allows anything to another account than `user`.
pub(crate) fn admits_others(list: &str, user: &str) -> bool {
    let admits = |entry: &str| match entry.split([';', ')']).collect::<Vec<_>>()[..] {
        [kind, _, _, _, _, who, ..] => {
            // An app container gets only what its user has too.
            let is_app = who == "AC" || who.starts_with("S-1-15-");
            kind.ends_with('A') && who != user && !TRUSTED.contains(&who) && !is_app
        }
        _ => false,
    };
    !list.starts_with("D:") || list.contains("NO_ACCESS_CONTROL") || list.split('(').any(admits)
}

#[cfg(test)]
mod tests {
    use super::*;

    const USER: &str = "S-1-5-21-1-2-3-1001";

    #[test]
    fn only_entries_that_allow_another_account_count() {
        for closed in [&private(USER, true), &private(USER, false), "D:P", "D:(D;;FA;;;WD)"] {
            assert!(!admits_others(closed, USER), "{closed}");
        }
        let second_drive = "D:AI(A;OICIID;FA;;;BA)(A;ID;0x1301bf;;;AU)";
        for open in [second_drive, &private("S-1-5-21-1-2-3-100", true), "D:NO_ACCESS_CONTROL", ""]
        {
            assert!(admits_others(open, USER), "{open}");
        }
    }
}
