//! The desktop shell: a tray icon, notifications, a folder dialog and a window for the console.
//!
//! It is a client of the local API, so the pod survives its crash. `summary` and `notices` decide
//! what to show, `shell` polls the pod, and `platform` talks to the desktop.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns the desktop session")]
#![cfg_attr(windows, windows_subsystem = "windows")]

mod icon;
mod instance;
mod login;
mod notices;
mod platform;
mod reminders;
mod shell;
mod summary;
mod view;
mod window;

use clap::{Parser, ValueEnum};
use instance::Instance;
use std::io;
use std::path::PathBuf;
use std::process::ExitCode;
use view::{Notice, Page};

/// The user closed the folder dialog. Zenity and KDialog use the same code.
const CANCELLED: u8 = 1;
const FAILED: u8 = 2;
/// This session lacks the feature, such as a portal or a display.
const UNAVAILABLE: u8 = 3;

/// Starts Rhizome, opens its window, and stays in the tray to show notifications.
#[derive(Parser)]
#[command(name = "rhizome-desktop", version)]
struct Arguments {
    /// The data folder [default: the same as for `rhizome`]
    #[arg(long)]
    dir: Option<PathBuf>,
    /// Do not open the window
    #[arg(long, group = "mode")]
    background: bool,
    /// Show or change whether Rhizome starts at login, and exit
    #[arg(long, group = "mode", value_name = "ACTION")]
    login: Option<Login>,
    /// Show a folder dialog, print the choice, and exit
    #[arg(long, group = "mode")]
    pick_folder: bool,
    /// Announce that a device asks to be linked, if the shell is running
    #[arg(long, group = "mode", hide = true)]
    link_request: Option<String>,
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
enum Login {
    On,
    Off,
    Status,
}

fn main() -> ExitCode {
    run(Arguments::parse()).unwrap_or_else(|error| {
        eprintln!("{error}");
        ExitCode::from(if error.kind() == io::ErrorKind::Unsupported {
            UNAVAILABLE
        } else {
            FAILED
        })
    })
}

fn run(arguments: Arguments) -> io::Result<ExitCode> {
    if arguments.pick_folder {
        let Some(dir) = platform::pick_folder()? else { return Ok(CANCELLED.into()) };
        let dir = dir.to_str().ok_or_else(|| io::Error::other("the path is not valid UTF-8"))?;
        println!("{dir}");
        return Ok(ExitCode::SUCCESS);
    }
    let instance = Instance::of(arguments.dir)?;
    if let Some(action) = arguments.login {
        match action {
            Login::On => login::set(&instance, true)?,
            Login::Off => login::set(&instance, false)?,
            Login::Status => {}
        }
        match login::state(&instance) {
            // Removing the entry needs no desktop.
            Err(error) if action == Login::Off && error.kind() == io::ErrorKind::Unsupported => {
                println!("off");
            }
            state => println!("{}", state?),
        }
        return Ok(ExitCode::SUCCESS);
    }
    if let Some(name) = arguments.link_request {
        if instance.has_shell() {
            platform::notify(&notices::link_request(&name));
        }
        return Ok(ExitCode::SUCCESS);
    }
    match instance.lock()? {
        Some(_lock) => shell::run(instance, !arguments.background)?,
        None if arguments.background => {}
        None => shell::open_once(&instance).inspect_err(report)?,
    }
    Ok(ExitCode::SUCCESS)
}

/// A program that was started from a menu has no terminal for its errors.
fn report(error: &io::Error) {
    platform::notify(&Notice::new("Rhizome cannot open", error.to_string(), Page::Home));
}
