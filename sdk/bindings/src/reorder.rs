//! The same module with its functions in another order, and each of them once.
//!
//! Generic code leaves thousands of functions that are nearly alike, and gzip sees only 32 KiB
//! back: side by side they cost little. Which are alike is left to `similarity`.

use crate::duplicates::{self, Function};
use crate::similarity;
use std::cmp::Reverse;
use std::convert::Infallible;
use wasm_encoder::reencode::{Error, Reencode};
use wasm_encoder::{CodeSection, FunctionSection, Module};
use wasmparser::{CodeSectionReader, FunctionSectionReader, Parser, Payload};

/// So many functions are called by one byte: those that are called from most places come first.
const SHORT_INDEXES: usize = 128;

/// Reorders a module; what comes of it is validated.
pub fn functions(module: &[u8]) -> Result<Vec<u8>, Error> {
    let (mut signatures, mut bodies) = (Vec::new(), Vec::new());
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::FunctionSection(all) => signatures = all.into_iter().collect(),
            Payload::CodeSectionEntry(body) => bodies.push(body),
            _ => {}
        }
    }
    let functions = signatures.into_iter().zip(&bodies);
    let functions = functions.map(|(signature, body)| Function::read(signature?, body));
    let functions = functions.collect::<Result<Vec<_>, _>>()?;
    // Imported functions are counted first, and stay where they are.
    let imported = wasmparser::validate(module)?.as_ref().function_count() as usize - bodies.len();
    let originals = duplicates::originals(imported, &functions);

    let is_kept = |at: &usize| originals[imported + at] == imported + at;
    let mut order: Vec<usize> = (0..bodies.len()).filter(is_kept).collect();
    let mut calls = vec![0; originals.len()];
    order.iter().flat_map(|at| &functions[*at].callees).for_each(|to| calls[originals[*to]] += 1);
    order.sort_by_key(|at| Reverse(calls[imported + at]));
    let others = order.split_off(SHORT_INDEXES.saturating_sub(imported).min(order.len()));
    let code: Vec<&[u8]> = others.iter().map(|at| bodies[*at].as_bytes()).collect();
    order.extend(similarity::chain(&code).into_iter().map(|at| others[at]));
    let mut moved: Vec<usize> = (0..originals.len()).collect();
    for (new, old) in order.iter().enumerate() {
        moved[imported + old] = imported + new;
    }
    let indexes = originals.iter().map(|original| moved[*original] as u32).collect();

    let mut reordered = Module::new();
    Reordering { order, indexes }.parse_core_module(&mut reordered, Parser::new(0), module)?;
    wasmparser::validate(reordered.as_slice())?;
    Ok(reordered.finish())
}

struct Reordering {
    /// Where each body that is kept stood, in the new order.
    order: Vec<usize>,
    /// The new index of each function.
    indexes: Vec<u32>,
}

impl Reencode for Reordering {
    type Error = Infallible;

    fn function_index(&mut self, old: u32) -> Result<u32, Error> {
        Ok(self.indexes[old as usize])
    }

    fn parse_function_section(
        &mut self,
        functions: &mut FunctionSection,
        section: FunctionSectionReader<'_>,
    ) -> Result<(), Error> {
        let types = section.into_iter().collect::<Result<Vec<_>, _>>()?;
        for old in &self.order {
            functions.function(types[*old]);
        }
        Ok(())
    }

    fn parse_code_section(
        &mut self,
        code: &mut CodeSection,
        section: CodeSectionReader<'_>,
    ) -> Result<(), Error> {
        let bodies = section.into_iter().collect::<Result<Vec<_>, _>>()?;
        let mut order = self.order.clone().into_iter();
        order.try_for_each(|old| self.parse_function_body(code, bodies[old].clone()))
    }
}
