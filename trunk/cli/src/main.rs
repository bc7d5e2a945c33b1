//! The `rhizome` binary: reads a command line, asks the pod, shows the answer.
//!
//! Nothing is decided here about identities, order or documents: the pod does that, in this same
//! binary as `rhizome run`. This crate owns words, exit codes, prompts and progress bars.
#![expect(clippy::disallowed_methods, reason = "IO shell: owns terminal, sockets and processes")]

mod arguments;
mod commands;
mod config;
mod context;
mod daemon;
mod demo;
mod failure;
mod format;
mod look;
mod parse;
mod platform;
mod pod_log;
mod progress;
mod prompt;
mod qr;
mod render;
mod service;
mod table;
mod verdict;

use arguments::Command;
use commands::data::DataCommand;
use rhizome_api::{ApiError, Problem};
use std::process::ExitCode;

/// An event takes some hundred allocations: with the system's allocator they are a fifth of its
/// cost.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let words: Vec<_> = std::env::args_os().collect();
    if let [_, command, directory] = &words[..]
        && command == rhizome_files::media::COMMAND
    {
        return derive_file(directory.as_ref());
    }
    let cli = match arguments::read(&words) {
        Ok(cli) => cli,
        Err(unread) => return failure::report_unread(&unread, &words),
    };
    let context = match context::Context::new(&cli.global) {
        Ok(context) => context,
        Err(error) => return failure::report(&error, &look::Look::bare(), None),
    };
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(source) => {
            let error = ApiError::new(Problem::INTERNAL, "cannot start the async runtime");
            return failure::report(&error.caused_by(&source), &context.errors, None);
        }
    };
    let name = cli.command.method();
    // A pod ends by itself when it is asked to; who is in a hurry asks again.
    let presses = match cli.command {
        Command::Run(_) | Command::Mount(_) | Command::Sync(_) => 2,
        Command::Mirror(commands::mirror::MirrorCommand::Run(_)) => 2,
        // The program that has the terminal decides.
        Command::Dev(_) | Command::Data(DataCommand::Edit(_)) => usize::MAX,
        _ => 1,
    };
    let work = commands::perform(cli.command, &context);
    let outcome = runtime.block_on(until_interrupted(work, presses));
    // A thread may still wait for a line from the terminal; nobody will read it.
    runtime.shutdown_background();
    match outcome {
        Ok(exit) => ExitCode::from(exit.number()),
        Err(mut error) => {
            error.hint = error.hint.map(|hint| context.in_space(&hint));
            failure::report(&error, &context.errors, context.json.then_some(name))
        }
    }
}

/// The decoder process of a pod. It reads no settings and starts no runtime.
fn derive_file(directory: &std::path::Path) -> ExitCode {
    let Err(source) = rhizome_decoder::run(directory) else { return ExitCode::SUCCESS };
    let error = ApiError::new(Problem::INTERNAL, "cannot derive a thumbnail or text");
    failure::report(&error.caused_by(&source), &look::Look::bare(), None)
}

/// Ends `work` at once when the person has pressed Ctrl-C so often. The pod notices that nobody
/// listens.
async fn until_interrupted<T>(
    work: impl Future<Output = Result<T, ApiError>>,
    presses: usize,
) -> Result<T, ApiError> {
    let pressed = async {
        for _ in 0..presses {
            tokio::signal::ctrl_c().await?;
        }
        std::io::Result::Ok(())
    };
    tokio::select! {
        outcome = work => outcome,
        Ok(()) = pressed => Err(ApiError::new(Problem::INTERRUPTED, "interrupted")),
    }
}
