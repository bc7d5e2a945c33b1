//! Command lines as people type them, and the help they get.

use super::*;
use expect_test::{Expect, expect};

fn words(line: &[&str]) -> Vec<OsString> {
    ["rhizome"].iter().chain(line).map(Into::into).collect()
}

#[track_caller]
fn method(line: &[&str], expected: &str) {
    assert_eq!(read(&words(line)).unwrap().command.method(), expected, "{line:?}");
}

#[track_caller]
fn help(line: &[&str], expected: &Expect) {
    // A fixed width: that of the terminal in which the tests run must not matter.
    let shown = command().term_width(88).try_get_matches_from(words(line)).unwrap_err();
    let shown = shown.to_string();
    let lines: Vec<&str> = shown.lines().map(str::trim_end).collect();
    expected.assert_eq(&(lines.join("\n") + "\n"));
}

#[test]
fn the_description_is_sound() {
    command().debug_assert();
}

#[test]
fn every_verb_asks_for_its_method() {
    method(&["init", "--name", "Ana"], "identity.create");
    method(&["status", "--json"], "status");
    method(&["open", "--no-browser"], "console.open");
    method(&["device", "list"], "device.list");
    method(&["device", "link"], "device.link");
    method(&["device", "link", "--cancel"], "device.link.cancel");
    method(&["device", "link", "--session", "s", "--digits", "1"], "device.link.confirm");
    method(&["device", "join", "--at", "[::1]:7"], "device.join");
    method(&["device", "rename", "a", "b"], "device.rename");
    method(&["device", "keep", "a"], "device.keep");
    method(&["device", "away", "a", "--back"], "device.away");
    method(&["device", "lost", "a", "--confirm=a"], "device.lost");
    method(&["device", "replace", "a", "--by", "b"], "device.replace");
    method(&["device", "promote"], "device.promote");
    method(&["device", "restored"], "device.copied");
    method(&["alarm", "dismiss", "--all"], "alarm.dismiss");
    method(&["cluster", "reform", "--confirm=a"], "cluster.reform");
    method(&["peer", "add", "h:1"], "peer.add");
    method(&["peer", "list"], "peer.list");
    method(&["peer", "test", "cloud"], "peer.test");
    method(&["admin", "invite", "create", "--quota", "5GiB"], "admin.invite.create");
    method(&["admin", "tenant", "quota", "Ana", "none"], "admin.tenant.quota");
    method(&["identity", "create", "Work"], "identity.create");
    method(&["identity", "list"], "identity.list");
    method(&["identity", "use", "Work"], "identity.use");
    method(&["identity", "rename", "Ana"], "identity.rename");
    method(&["dev", "--devices", "5"], "dev");
    method(&["folder", "add", "a", "--only", "b", "--only", "c"], "folder.add");
    method(&["folder", "cache", "5GiB"], "folder.cache");
    method(&["folder", "delete", "a", "--permanently"], "folder.purge");
    method(&["folder", "expire", "a", "--trash"], "folder.expire");
    method(&["folder", "only", "a", "--all"], "folder.only");
    method(&["folder", "restore", "a/b", "--version", "3f"], "files.restore");
    method(&["search", "oat -milk"], "data.search");
    method(&["data", "ls"], "data.ls");
    method(&["data", "get", "a/b"], "data.get");
    method(&["data", "set", "a/b", "n=1"], "data.set");
    method(&["data", "update", "a/b", "n=1"], "data.update");
    method(&["data", "delete", "a/b"], "data.delete");
    method(&["data", "query", "a", "--where", "n == 1"], "data.query");
    method(&["data", "watch", "a"], "data.watch");
    method(&["data", "history", "a/b"], "data.history");
    method(&["data", "export"], "data.export");
    method(&["data", "settle", "--level", "copied"], "data.settle");
    method(&["data", "hash"], "data.hash");
    method(&["log", "tail", "-f"], "log.tail");
    method(&["log", "verify"], "log.repair");
    method(&["log", "salvage"], "log.salvage");
    method(&["snapshot", "create"], "snapshot.create");
    method(&["snapshot", "list"], "snapshot.list");
    method(&["snapshot", "verify"], "snapshot.verify");
    method(&["snapshot", "export", "x.car"], "snapshot.export");
    method(&["snapshot", "prune"], "snapshot.prune");
    method(&["snapshot", "retention", "1y"], "snapshot.retention");
    method(&["recovery", "kit"], "recovery.kit");
    method(&["recovery", "kit", "--answers-file", "-"], "recovery.confirm");
    method(&["recovery", "test"], "recovery.test");
    method(&["recovery", "restore", "--peer", "h:1"], "recovery.restore");
    method(&["import", "markdown", "notes"], "import.apply");
    method(&["import", "keep", "notes", "--dry-run"], "import.plan");
    method(&["import", "csv", "x.csv"], "import.apply");
    method(&["import", "undo", "b"], "import.undo");
    method(&["import", "list"], "import.list");
    method(&["doctor", "--rebuild"], "doctor");
    method(&["netcheck"], "net.check");
    method(&["stop"], "pod.stop");
}

#[test]
fn flags_of_every_command_may_stand_anywhere() {
    for line in [["--dir", "/pod", "status", "-qvv"], ["status", "-qvv", "--dir", "/pod"]] {
        let global = read(&words(&line)).unwrap().global;
        assert_eq!(global.dir.as_deref(), Some(std::path::Path::new("/pod")));
        assert_eq!((global.quiet, global.verbose), (true, 2));
    }
}

#[test]
fn secrets_are_never_flags() {
    fn walk(command: &ClapCommand, found: &mut Vec<String>) {
        for argument in command.get_arguments() {
            let id = argument.get_id().as_str();
            if ["word", "code", "secret", "password", "kit"].iter().any(|bad| id.contains(bad)) {
                found.push(format!("{} {id}", command.get_name()));
            }
        }
        command.get_subcommands().for_each(|below| walk(below, found));
    }
    let mut found = Vec::new();
    walk(&command(), &mut found);
    expect![[r#"
        [
            "link words_file",
            "join code_file",
            "join words_file",
            "lost words_file",
            "replace words_file",
            "promote words_file",
            "reform words_file",
            "add words_file",
            "move words_file",
            "remove words_file",
            "create password_file",
            "update password_file",
            "leave words_file",
            "rescue words_file",
            "connect code_file",
            "restore words_file",
            "verify kit",
            "verify words_file",
            "restore words_file",
            "history words_file",
            "ls words_file",
            "extract words_file",
            "restore words_file",
            "test words_file",
            "restore words_file",
        ]
    "#]]
    .assert_debug_eq(&found);
}

#[test]
fn abbreviations_are_refused_and_slips_are_answered() {
    assert!(read(&words(&["stat"])).is_err());
    let slip = read(&words(&["stauts"])).unwrap_err().to_string();
    assert!(slip.contains("status"), "{slip}");
    let slip = read(&words(&["device", "lnik"])).unwrap_err().to_string();
    assert!(slip.contains("link"), "{slip}");
}

#[test]
fn every_noun_and_verb_begins_its_help_with_examples_or_belongs_to_a_noun_that_does() {
    for below in command().get_subcommands() {
        let text = below.get_before_help().map(ToString::to_string).unwrap_or_default();
        assert!(text.starts_with("Examples:"), "{}", below.get_name());
    }
}

#[test]
fn a_short_and_a_long_cry_for_help_are_answered_alike() {
    let short = read(&words(&["data", "set", "-h"])).unwrap_err().to_string();
    let long = read(&words(&["data", "set", "--help"])).unwrap_err().to_string();
    assert_eq!(short, long);
}

#[test]
fn the_help_command_describes_every_command() {
    fn check(command: &ClapCommand, path: &[&str]) {
        let shown = read(&words(&[&["help"], path].concat())).unwrap_err();
        assert_eq!(shown.kind(), clap::error::ErrorKind::DisplayHelp, "{path:?}");
        let usage = [&["Usage: rhizome"], path].concat().join(" ");
        assert!(shown.to_string().contains(&usage), "{shown}");
        for below in command.get_subcommands() {
            check(below, &[path, &[below.get_name()]].concat());
        }
    }
    check(&command(), &[]);
    let unknown = read(&words(&["help", "fly"])).unwrap_err();
    assert_eq!(unknown.kind(), clap::error::ErrorKind::InvalidSubcommand);
}

const MAIN_HELP: Expect = expect![[r#"
    A local-first, end-to-end encrypted data store for your devices.

    Examples:
      rhizome open
      rhizome init --name Ana
      rhizome folder add ~/Documents
      rhizome device link
      rhizome status

    Usage: rhizome [OPTIONS] <COMMAND>

    Commands:
     Everyday:
      open         Open the console in your browser
      init         Create an identity on this computer
      status       Show sync status and which devices have your data
      folder       Keep folders in sync between devices, and restore their files
      search       Search documents and files, best matches first
      data         Read, write, query and watch documents
      import       Import notes, tables, contacts, mail and more
      export       Export all data as Markdown, CSV, JSON and attachments
      conflict     List and resolve conflicting edits
      mount        Mount notes and attachments, or a site, as a folder
      dav          Connect address books, calendars and file managers
     Devices and sharing:
      device       List, link, rename and remove devices
      peer         Add, list, test and remove cloud peers
      identity     Create, list and switch identities
      link         Share files by encrypted link, with people who have no account
      space        Share documents with other people
      proposal     Propose changes to a space, and review them
      app          Authorize, install and revoke apps
      mcp          Serve the data that you allow to an AI assistant, over MCP
      site         Publish, roll back and clone public sites
      social       Post to the Fediverse from your own account
     Backup and recovery:
      backup       Create, schedule, verify and restore encrypted backups
      pin          Keep audited backups in a folder, an S3 bucket or IPFS
      recovery     Show the recovery kit, test it, or restore an identity
      snapshot     Manage checkpoints and prune history
     This computer:
      run          Run the pod in the foreground
      stop         Stop the background pod
      sync         Exchange all changes with the reachable devices, then exit
      config       Show and change the pod's settings
      service      Start the pod automatically at login
      completions  Print a shell completion script
      uninstall    Remove the service and the program; your data is kept
     Troubleshooting:
      doctor       Check the pod's health, or rebuild its index
      netcheck     Check whether UDP, WebSockets and direct connections work here
      log          Show, verify and repair the event log
      quarantine   Review changes written by removed devices
      alarm        Inspect evidence that a device signed conflicting records
      cluster      Recover from a lost quorum of voters
     App development:
      dev          Preview a web app on several devices during development
      schema       Install, check and export schemas and lenses
      reducer      Emit events and fold them into state
     Hosting:
      serve        Set up this server as a host for others
      admin        Manage a host's invitations, tenants and quotas
      mirror       Run a mirror of a site, or manage the mirrors of your own
      gateway      Manage access to your cloud peer's IPFS gateway
     Learn more:
      demo         Run a demo of sync, offline edits and recovery
      man          Print the man page, or write all man pages to a folder
      help         Print this page, or the help of a command

    Options:
          --dir <FOLDER>   Data folder of the pod [env: RHIZOME_DIR]
          --space <SPACE>  Use the documents of a shared space instead of your own
          --json           Print JSON; streams print one object per line
          --plain          Print tables as tab-separated rows without a header
          --no-color       Disable colored output [env: NO_COLOR]
          --no-input       Never prompt; fail if input is required
          --yes            Answer yes to confirmation prompts
          --no-start       Do not start the pod if it is not running
      -q, --quiet          Print only data, warnings and errors
      -v, --verbose...     Print more detail; repeat for debug output
      -h, --help           Print help
      -V, --version        Print version

    Exit codes: 0 ok, 1 error, 2 usage, 3 pod not reachable, 4 not permitted or
    locked, 5 not found, 6 conflict or precondition, 7 saved here but not confirmed in time,
    8 integrity check failed, 9 partly done, 10 quota or disk, 11 incompatible version,
    130 interrupted.
"#]];

#[test]
fn help_of_the_whole() {
    help(&["--help"], &MAIN_HELP);
}

#[test]
fn help_of_a_bare_noun() {
    help(
        &["device"],
        &expect![[r#"
            List, link, rename and remove devices

            Examples:
              rhizome device list
              rhizome device link                     on an existing device
              rhizome device join                     on the new device
              rhizome device link --replace phone     link a device in place of an old one
              rhizome device lost "Ana's phone" --dry-run

            Usage: rhizome device [OPTIONS] <COMMAND>

            Commands:
              list      List this identity's devices
              link      Show a linking code and approve a new device
              join      Join an identity using a code from `rhizome device link`
              rename    Rename a device
              away      Mark a device as away, so that other devices do not wait for it
              lost      Remove a lost device and rotate the keys
              keep      Keep a device whose removal did not take effect, and dismiss the warning
              replace   Remove an old device, and pass its roles to one that is linked already
              promote   Make this device an admin, with the recovery words
              restored  Confirm that no other computer uses a copy of this pod's folder
              help      Print this message or the help of the given subcommand(s)

            Options:
              -h, --help  Print help

            Global options:
                  --dir <FOLDER>   Data folder of the pod [env: RHIZOME_DIR]
                  --space <SPACE>  Use the documents of a shared space instead of your own
                  --json           Print JSON; streams print one object per line
                  --plain          Print tables as tab-separated rows without a header
                  --no-color       Disable colored output [env: NO_COLOR]
                  --no-input       Never prompt; fail if input is required
                  --yes            Answer yes to confirmation prompts
                  --no-start       Do not start the pod if it is not running
              -q, --quiet          Print only data, warnings and errors
              -v, --verbose...     Print more detail; repeat for debug output
        "#]],
    );
}

#[test]
fn help_of_a_verb() {
    help(
        &["data", "set", "--help"],
        &expect![[r#"
            Create or replace a document, or merge fields into it

            Examples:
              rhizome data set todos/1 text=milk done=false
              rhizome data set todos/1 '{"text":"milk","tags":["shop"]}'
              rhizome data set todos/1 --from todo.json --merge --wait confirmed

            Usage: rhizome data set [OPTIONS] <PATH> [FIELD=VALUE]...

            Arguments:
              <PATH>            Document path
              [FIELD=VALUE]...  FIELD=VALUE pairs, or one JSON object. A value that is not valid
                                JSON is stored as a string. Dots are part of the field name; use
                                `data update` for nested fields

            Options:
                  --from <FILE>     Read a JSON object from a file, or - for standard input
                  --merge           Keep existing fields that are not given
                  --wait <LEVEL>    Wait for this durability level [default: local] [possible
                                    values: local, copied, confirmed, pinned]
                  --timeout <TIME>  Timeout, such as 500ms, 30s or 2m; a bare number means seconds
                                    [default: 10s]
                  --app <APP>       App that owns the documents [default: the pod's own app]
              -h, --help            Print help

            Global options:
                  --dir <FOLDER>   Data folder of the pod [env: RHIZOME_DIR]
                  --space <SPACE>  Use the documents of a shared space instead of your own
                  --json           Print JSON; streams print one object per line
                  --plain          Print tables as tab-separated rows without a header
                  --no-color       Disable colored output [env: NO_COLOR]
                  --no-input       Never prompt; fail if input is required
                  --yes            Answer yes to confirmation prompts
                  --no-start       Do not start the pod if it is not running
              -q, --quiet          Print only data, warnings and errors
              -v, --verbose...     Print more detail; repeat for debug output
        "#]],
    );
}

#[test]
fn the_version_names_the_release_and_the_commit() {
    let shown = command().render_version();
    let release = concat!("rhizome ", env!("CARGO_PKG_VERSION"));
    let commit = shown.trim().strip_prefix(release).unwrap().trim_matches([' ', '(', ')']);
    let is_checkout = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../.git").exists();
    assert_eq!(commit.len() >= 8, is_checkout, "{shown}");
    assert!(commit.chars().all(|digit| digit.is_ascii_hexdigit()), "{shown}");
}
