//! Which functions of a module do the same.
//!
//! The compiler merges those that are equal, but generic code leaves many that become equal only
//! as machine code, or once the functions that they call were merged.

use std::collections::HashMap;
use wasmparser::{FunctionBody, Operator, Result};

/// A function with the names of those that it calls taken out of its code.
pub struct Function {
    signature: u32,
    code: Vec<u8>,
    /// Those that it calls, as often as it does.
    pub callees: Vec<usize>,
}

impl Function {
    /// Of the index of its type, and its body.
    pub fn read(signature: u32, body: &FunctionBody<'_>) -> Result<Function> {
        let (bytes, start) = (body.as_bytes(), body.range().start);
        let (mut code, mut callees, mut copied) = (Vec::new(), Vec::new(), 0);
        let mut operators = body.get_operators_reader()?;
        while !operators.eof() {
            if let (Operator::Call { function_index }, at) = operators.read_with_offset()? {
                code.extend(&bytes[copied..=(at - start) as usize]);
                callees.push(function_index as usize);
                copied = (operators.original_position() - start) as usize;
            }
        }
        code.extend(&bytes[copied..]);
        Ok(Function { signature, code, callees })
    }
}

/// For the index of each function, the index of the one that stands for it: its own, or that of an
/// equal one. The `imported` ones are counted first, and equal no other.
pub fn originals(imported: usize, functions: &[Function]) -> Vec<usize> {
    let mut originals: Vec<usize> = (0..imported + functions.len()).collect();
    loop {
        let (mut firsts, before) = (HashMap::new(), originals.clone());
        for (function, index) in functions.iter().zip(imported..) {
            let callees: Vec<usize> = function.callees.iter().map(|to| before[*to]).collect();
            let all = (function.signature, &function.code, callees);
            originals[index] = *firsts.entry(all).or_insert(index);
        }
        if originals == before {
            return originals;
        }
    }
}
