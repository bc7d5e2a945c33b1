//! Start at login: an XDG autostart entry, a launch agent, or a value of the `Run` key.

use crate::instance::Instance;
use crate::platform;
use std::io;

/// Returns `on`, `off`, or `service` if only `rhizome service` starts the pod.
///
/// # Errors
///
/// `Unsupported` if it is off and there is no desktop whose login would start it.
pub fn state(instance: &Instance) -> io::Result<&'static str> {
    if entry::is_set(instance)? {
        return Ok("on");
    }
    if !platform::has_display() {
        return Err(io::Error::new(io::ErrorKind::Unsupported, "this session has no desktop"));
    }
    let service = instance.rhizome(&["service", "status"]).unwrap_or_default();
    Ok(if service["installed"] == true { "service" } else { "off" })
}

pub fn set(instance: &Instance, enabled: bool) -> io::Result<()> {
    let changed = if enabled { entry::add(instance) } else { entry::remove(instance) };
    match changed {
        Err(error) if enabled || error.kind() != io::ErrorKind::NotFound => {
            Err(io::Error::other(format!("cannot change start at login: {error}")))
        }
        _ => Ok(()),
    }
}

#[cfg(not(windows))]
mod entry {
    use crate::instance::{Instance, base_dirs};
    use std::path::PathBuf;
    use std::{fs, io};

    const IS_MACOS: bool = cfg!(target_os = "macos");

    /// An entry does not count if the desktop's settings disabled it, or if the program has moved.
    pub fn is_set(instance: &Instance) -> io::Result<bool> {
        let stored = fs::read_to_string(path(instance)?).unwrap_or_default();
        let has = |line| stored.lines().any(|it| it == line);
        let wanted = contents(instance)?;
        let mut commands = wanted.lines().filter(|it| it.starts_with("Exec=") || IS_MACOS);
        Ok(commands.all(has) && !has("Hidden=true") && !has("X-GNOME-Autostart-enabled=false"))
    }

    pub fn add(instance: &Instance) -> io::Result<()> {
        let path = path(instance)?;
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        fs::write(path, contents(instance)?)
    }

    pub fn remove(instance: &Instance) -> io::Result<()> {
        fs::remove_file(path(instance)?)
    }

    fn path(instance: &Instance) -> io::Result<PathBuf> {
        let (dirs, name) = (base_dirs()?, format!("rhizome-desktop{}", instance.suffix()));
        Ok(match IS_MACOS {
            true => dirs.home_dir().join(format!("Library/LaunchAgents/{name}.plist")),
            false => dirs.config_dir().join(format!("autostart/{name}.desktop")),
        })
    }

    fn contents(instance: &Instance) -> io::Result<String> {
        let words = instance.background_command()?;
        Ok(if IS_MACOS { launch_agent(&instance.suffix(), &words) } else { autostart(&words) })
    }

    /// `TryExec` disables the entry once the program is uninstalled.
    fn autostart(words: &[String]) -> String {
        let command: Vec<_> = words.iter().map(|word| quote(word)).collect();
        format!(
            "[Desktop Entry]\nType=Application\nName=Rhizome\nIcon=rhizome\nTryExec={}\nExec={}\n",
            words[0].replace('\\', r"\\"),
            command.join(" ")
        )
    }

    /// The Desktop Entry Specification escapes twice: within the argument, and within the value.
    fn quote(word: &str) -> String {
        let escape = |text: String, it| text.replace(it, &format!("\\{it}"));
        let argument = ['\\', '"', '`', '$'].into_iter().fold(word.to_owned(), escape);
        format!("\"{}\"", argument.replace('\\', r"\\").replace('%', "%%"))
    }

    fn launch_agent(suffix: &str, words: &[String]) -> String {
        let escape = |word: &String| word.replace('&', "&amp;").replace('<', "&lt;");
        let words: String =
            words.iter().map(|it| format!("<string>{}</string>", escape(it))).collect();
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<plist version=\"1.0\"><dict>\n\
             <key>Label</key><string>rhizome-desktop{suffix}</string>\n\
             <key>ProgramArguments</key><array>{words}</array>\n\
             <key>RunAtLoad</key><true/><key>AbandonProcessGroup</key><true/>\n</dict></plist>\n"
        )
    }

    #[test]
    fn paths_stay_literal_in_an_entry() {
        let words = ["/my apps/shell".to_owned(), r#"/a "b" 5% $c\ <&"#.to_owned()];
        let line = r#"Exec="/my apps/shell" "/a \\"b\\" 5%% \\$c\\\\ <&""#;
        assert_eq!(autostart(&words).lines().last(), Some(line));
        assert!(launch_agent("", &words).contains(r"$c\ &lt;&amp;</string>"));
    }
}

#[cfg(windows)]
mod entry {
    use crate::instance::Instance;
    use crate::platform::registry;
    use std::io;

    const RUN: &str = r"Software\Microsoft\Windows\CurrentVersion\Run";

    pub fn is_set(instance: &Instance) -> io::Result<bool> {
        Ok(registry::has(RUN, &name(instance)))
    }

    pub fn add(instance: &Instance) -> io::Result<()> {
        let quote =
            |word: String| if word.starts_with("--") { word } else { format!("\"{word}\"") };
        let words: Vec<_> = instance.background_command()?.into_iter().map(quote).collect();
        registry::set(RUN, &name(instance), &words.join(" "))
    }

    pub fn remove(instance: &Instance) -> io::Result<()> {
        registry::remove(RUN, &name(instance))
    }

    fn name(instance: &Instance) -> String {
        format!("Rhizome{}", instance.suffix())
    }
}
