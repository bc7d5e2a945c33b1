//! The console's own window: the app mode of a Chromium-based browser.

use std::path::PathBuf;
use std::process::{Command, Stdio};

/// Returns false if no such browser is installed, or if the user chose one with `BROWSER`.
pub fn open(url: &str) -> bool {
    let start = |program| {
        let mut command = Command::new(program);
        command.args([&format!("--app={url}"), "--no-first-run", "--no-default-browser-check"]);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()
    };
    let is_chosen = std::env::var_os("BROWSER").is_some_and(|it| !it.is_empty());
    let started = browsers().into_iter().filter(|_| !is_chosen).find_map(start);
    started.map(|mut child| std::thread::spawn(move || child.wait())).is_some()
}

fn browsers() -> Vec<PathBuf> {
    if cfg!(target_os = "macos") {
        // Browsers are not on the `PATH` there, so the console opens in a tab.
        return Vec::new();
    }
    if cfg!(windows) {
        let roots = ["ProgramFiles(x86)", "ProgramFiles", "LOCALAPPDATA"].map(std::env::var_os);
        let programs =
            [r"Microsoft\Edge\Application\msedge.exe", r"Google\Chrome\Application\chrome.exe"];
        let roots = roots.into_iter().flatten().map(PathBuf::from);
        return roots.flat_map(|root| programs.map(|program| root.join(program))).collect();
    }
    let names =
        ["chromium", "chromium-browser", "google-chrome", "microsoft-edge", "brave-browser"];
    names.map(PathBuf::from).into()
}
