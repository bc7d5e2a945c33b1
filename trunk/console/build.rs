//! Builds the console's app with npm, inside `OUT_DIR`.
//!
//! A failure is only a warning: the binary then has no app, and `console.open` reports the cause.
#![expect(clippy::disallowed_methods, reason = "build script: runs npm and writes files")]

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs, io};

/// A folder that `build.js` wrote, to embed instead of running npm.
const PREBUILT: &str = "RHIZOME_CONSOLE_DIR";

/// If set, a missing app fails the build.
const REQUIRED: &str = "RHIZOME_CONSOLE_REQUIRED";

const NPM: &str = if env::consts::EXE_SUFFIX.is_empty() { "npm" } else { "npm.cmd" };

/// npm's default retries would stall an offline build for minutes.
const INSTALL: &str = "ci --omit=dev --include=optional --ignore-scripts --no-audit --no-fund \
    --no-update-notifier --prefer-offline --loglevel=error --fetch-retries=1 \
    --fetch-retry-mintimeout=500 --fetch-timeout=60000";

fn main() -> io::Result<()> {
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo sets OUT_DIR"));
    let app = out.join("app");
    if app.exists() {
        fs::remove_dir_all(&app)?;
    }
    fs::create_dir(&app)?;
    println!("cargo::rerun-if-env-changed={PREBUILT}");
    println!(
        "cargo::rustc-env=RHIZOME_CONSOLE_PROFILE={}",
        env::var("PROFILE").unwrap_or_default()
    );
    let built = match env::var_os(PREBUILT) {
        Some(folder) => copy(Path::new(&folder), &app)
            .map_err(|error| io::Error::other(format!("cannot read {PREBUILT}: {error}"))),
        // Cargo always reruns a script that watches a missing file.
        None => find_node().and_then(|()| build(&out).inspect_err(|_| watch(out.join("retry")))),
    };
    if let Err(cause) = built {
        let level = if env::var_os(REQUIRED).is_some() { "error" } else { "warning" };
        println!("cargo::rerun-if-env-changed={REQUIRED}");
        println!("cargo::{level}=cannot build the web console: {cause}");
        println!("cargo::rustc-env=RHIZOME_CONSOLE_MISSING={cause}");
    }
    Ok(())
}

fn copy(folder: &Path, app: &Path) -> io::Result<()> {
    // A debug binary reads the folder at run time.
    if env::var_os("PROFILE").is_some_and(|profile| profile == "release") {
        watch(folder);
    }
    fs::metadata(folder.join("index.html"))?;
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        fs::copy(entry.path(), app.join(entry.file_name()))?;
    }
    Ok(())
}

/// Without Node, the script runs again only when programs are installed or `PATH` changes.
fn find_node() -> io::Result<()> {
    if ["node", NPM].iter().all(|program| run(Command::new(program).arg("--version")).is_ok()) {
        return Ok(());
    }
    println!("cargo::rerun-if-env-changed=PATH");
    env::split_paths(&env::var_os("PATH").unwrap_or_default())
        .filter(|folder| folder.is_absolute() && folder.ends_with("bin") && folder.is_dir())
        .for_each(watch);
    Err(io::Error::other("Node.js with npm was not found"))
}

fn build(out: &Path) -> io::Result<()> {
    let packages = out.join("packages");
    install(&packages)
        .map_err(|error| io::Error::other(format!("cannot download npm packages: {error}")))?;
    let sources = run(Command::new("node").arg("build.js").arg(out.join("app")).arg(packages))?;
    let scripts = [
        "build.js",
        "bundle.js",
        "pdf-bundle.js",
        "package.json",
        "package-lock.json",
        "tsconfig.json",
    ];
    sources.lines().chain(scripts).for_each(watch);
    Ok(())
}

fn install(packages: &Path) -> io::Result<()> {
    let lockfile = fs::read("package-lock.json")?;
    // `npm ci` empties this folder first, so an interrupted run leaves no stamp.
    let stamp = packages.join("node_modules").join(".installed");
    if fs::read(&stamp).is_ok_and(|installed| installed == lockfile) {
        return Ok(());
    }
    fs::create_dir_all(packages)?;
    fs::write(packages.join("package.json"), fs::read("package.json")?)?;
    fs::write(packages.join("package-lock.json"), &lockfile)?;
    run(Command::new(NPM).args(INSTALL.split_whitespace()).current_dir(packages))?;
    // esbuild's binary is an optional package, whose failed download npm ignores.
    let probe = ["--input-type=commonjs", "--eval", "require('esbuild').transform('')"];
    run(Command::new("node").args(probe).current_dir(packages))?;
    fs::write(stamp, lockfile)
}

/// Returns the standard output, or the start of the error output as one line.
fn run(command: &mut Command) -> io::Result<String> {
    let output = command.stdin(Stdio::null()).output()?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy_owned(output.stdout));
    }
    let errors = String::from_utf8_lossy(&output.stderr);
    eprintln!("{errors}");
    let lines = errors.lines().map(str::trim).filter(|line| !line.is_empty());
    let summary = lines.take(2).collect::<Vec<_>>().join("; ");
    Err(io::Error::other(format!("{summary} ({})", output.status)))
}

fn watch(path: impl AsRef<Path>) {
    println!("cargo::rerun-if-changed={}", path.as_ref().display());
}
