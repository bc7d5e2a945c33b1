//! Writes what lies between JavaScript and the replica: `rhizome-bindings REPLICA.wasm FOLDER`.
//!
//! It does what the program `wasm-bindgen` does, in the version that built the replica, and then
//! drops functions that are there twice, and puts the others in an order that compresses well.
#![expect(clippy::disallowed_methods, reason = "IO shell: reads and writes files")]

mod codecs;
mod duplicates;
mod reorder;
mod similarity;

use std::error::Error;
use std::path::Path;
use std::process::ExitCode;
use wasm_bindgen_cli_support::Bindgen;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [replica, folder] = arguments.as_slice() else {
        eprintln!("usage: rhizome-bindings REPLICA.wasm FOLDER");
        return ExitCode::from(2);
    };
    match write(replica.as_ref(), folder.as_ref()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error:?}");
            ExitCode::FAILURE
        }
    }
}

fn write(replica: &Path, folder: &Path) -> Result<(), Box<dyn Error>> {
    let mut bindgen = Bindgen::new();
    bindgen.input_path(replica).remove_name_section(true).remove_producers_section(true);
    bindgen.web(true)?.generate(folder)?;
    let script = folder.join(format!("{}.js", bindgen.stem()?));
    std::fs::write(&script, codecs::defer(std::fs::read_to_string(&script)?)?)?;
    let bound = folder.join(format!("{}_bg.wasm", bindgen.stem()?));
    let reordered = reorder::functions(&std::fs::read(&bound)?)?;
    Ok(std::fs::write(bound, reordered)?)
}
