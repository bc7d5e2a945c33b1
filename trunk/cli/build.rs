//! Sets `RHIZOME_COMMIT` for `rhizome --version`, if the source is a Git checkout.
#![expect(clippy::disallowed_methods, reason = "build script: runs Git")]

use std::path::Path;
use std::process::Command;

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // A source archive may be unpacked inside another project's checkout.
    if git(&["rev-parse", "--show-prefix"]).as_deref() != Some("trunk/cli/") {
        return;
    }
    // The reflog changes with every commit. Cargo reruns a script each time for a missing file.
    for file in ["HEAD", "logs/HEAD"] {
        let path = git(&["rev-parse", "--git-path", file]);
        if let Some(path) = path.filter(|path| Path::new(path).exists()) {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    if let Some(commit) = git(&["rev-parse", "--short=8", "HEAD"]) {
        println!("cargo::rustc-env=RHIZOME_COMMIT={commit}");
    }
}
