//! Servers and clients that individual tests start. A missing one skips those tests, not a check.

use crate::build::target;
use crate::checks::Check;
use crate::step::{Outcome, Step, all};
use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The checks whose tests use these programs.
const CHECKS: [&str; 5] = ["unit", "it", "browsers", "hosting", "release"];

/// The name that tests use, the conda-forge package, and the executable in it.
const CONDA: [(&str, &str, &str); 4] = [
    ("actionlint", "actionlint", "actionlint"),
    ("ipfs", "kubo>=0.40", "ipfs"),
    ("minio", "minio-server>=2025", "minio"),
    ("rclone", "rclone>=1.70", "rclone"),
];

/// The executable, its PyPI requirements, and whether only nightly tests use it.
const PYPI: [(&str, &str, bool); 4] = [
    ("vdirsyncer", "vdirsyncer~=0.21.0", false),
    ("radicale", "radicale~=3.9.0", true),
    ("caldav-server-tester", "caldav-server-tester~=1.7.0", true),
    ("toot", "toot==0.52.1 Mastodon.py==2.4.0 fediverse-pasture-inputs==0.3.0", true),
];

/// The executable and its Debian package. `.ci/run` installs these.
const DEBIAN: [(&str, &str); 13] = [
    // For its library, which snac needs.
    ("curl", "curl"),
    ("dnsmasq", "dnsmasq-base"),
    ("fusermount3", "fuse3"),
    ("ip", "iproute2"),
    ("litmus", "litmus"),
    ("mkfs.exfat", "exfatprogs"),
    ("mount.exfat-fuse", "exfat-fuse"),
    ("nft", "nftables"),
    ("openssl", "openssl"),
    ("pebble", "pebble"),
    ("rsync", "rsync"),
    ("sqlite3", "sqlite3"),
    ("vim", "vim"),
];

/// The executable, its Debian package and its folder there. Installing these would start servers.
const UNPACKED: [(&str, &str, &str); 3] =
    [("caddy", "caddy", "bin"), ("nginx", "nginx", "sbin"), ("promtool", "prometheus", "bin")];

/// Extracts a row of [`UNPACKED`] into the folder `$0`.
const UNPACK: &str = r#"set -e; mkdir -p "$0"; cd "$0"; apt-get -qq download "$2"
dpkg-deb --fsys-tarfile "$2"_*.deb | tar -x --strip-components=3 "./usr/$3/$1"
rm "$2"_*.deb"#;

/// Installs the programs that need no root in the target directory, and reports the rest.
pub fn prepare(checks: &[&Check], root: &Path, is_nightly: bool) {
    if !checks.iter().any(|check| CHECKS.contains(&check.name)) {
        return;
    }
    let is_missing =
        |name: &str| !env::split_paths(&search_path(root)).any(|dir| dir.join(name).is_file());
    let conda = ["micromamba", "mamba", "conda"].into_iter().find(|name| !is_missing(name));
    for program @ (name, ..) in CONDA.into_iter().filter(|(name, ..)| is_missing(name)) {
        match conda.map(|conda| install(conda, program, root)) {
            None => {
                println!("Tests that need {name} are skipped. To run them, install micromamba.");
            }
            Some(Outcome::Failed { output }) => println!("{output}"),
            Some(_) => {}
        }
    }
    for (name, requirement, nightly_only) in PYPI {
        if (is_nightly || !nightly_only)
            && is_missing(name)
            && let Outcome::Failed { output } = install_from_pypi(name, requirement, root)
        {
            println!("{output}Tests that need {name} are skipped. They need Python with venv.");
        }
    }
    for (name, package, bin) in UNPACKED.into_iter().filter(|(name, ..)| is_missing(name)) {
        println!("Installing {name}");
        let arguments = ["-c", UNPACK, &folder(root).display().to_string(), name, package, bin];
        if let Outcome::Failed { output } = Step::program("sh").with(&arguments).run(root, false) {
            println!("{output}Tests that need {name} are skipped.");
        }
    }
    if is_missing("snac") {
        println!("Installing snac");
        let arguments = ["-c", include_str!("unpack-snac.sh"), &folder(root).display().to_string()];
        if let Outcome::Failed { output } = Step::program("sh").with(&arguments).run(root, false) {
            println!("{output}Tests that need snac are skipped.");
        }
    }
    if is_nightly && is_missing("joplin") {
        println!("Installing joplin");
        let arguments =
            ["-c", include_str!("install-joplin.sh"), &folder(root).display().to_string()];
        if let Outcome::Failed { output } = Step::program("sh").with(&arguments).run(root, false) {
            println!(
                "{output}Tests that need joplin are skipped. They need npm and a C++ compiler."
            );
        }
    }
    let missing = DEBIAN.into_iter().filter(|(name, _)| is_missing(name));
    let packages: Vec<&str> = missing.map(|(_, package)| package).collect();
    if !packages.is_empty() {
        println!("Some tests are skipped without: sudo apt-get install {}", packages.join(" "));
    }
}

/// The `PATH` for checks: the caller's, followed by the folders of these programs.
pub fn search_path(root: &Path) -> OsString {
    let path = env::var_os("PATH").unwrap_or_default();
    let folders = env::split_paths(&path).chain([folder(root), "/usr/sbin".into()]);
    env::join_paths(folders).unwrap_or_else(|_| path.clone())
}

fn folder(root: &Path) -> PathBuf {
    Path::new(&target(root)).join("programs")
}

fn install(conda: &str, (name, package, executable): (&str, &str, &str), root: &Path) -> Outcome {
    println!("Installing {name}");
    let link = folder(root).join(name).display().to_string();
    let prefix = format!("{link}.env");
    let create = Step::program(conda)
        .with(&["create", "--yes", "--quiet", "--prefix", &prefix])
        .with(&["--override-channels", "--channel", "conda-forge", package]);
    let link = Step::program("ln").with(&["-sf", &format!("{prefix}/bin/{executable}"), &link]);
    all(&[create, link], root, false)
}

fn install_from_pypi(name: &str, requirement: &str, root: &Path) -> Outcome {
    println!("Installing {name}");
    let link = folder(root).join(name).display().to_string();
    let prefix = format!("{link}.env");
    let steps = [
        Step::program("python3").with(&["-m", "venv", &prefix]),
        Step::program(format!("{prefix}/bin/pip"))
            .with(&["install", "--quiet"])
            .with(&requirement.split(' ').collect::<Vec<_>>()),
        Step::program("ln").with(&["-sf", &format!("{prefix}/bin/{name}"), &link]),
    ];
    all(&steps, root, false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ci_installs_every_debian_package() {
        for (name, package) in DEBIAN {
            let line = format!("have {name} || packages+=({package})");
            assert!(include_str!("../../../.ci/run").contains(&line), "{line}");
        }
    }
}
