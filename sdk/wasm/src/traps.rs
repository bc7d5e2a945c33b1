//! Recovers from a panic in Automerge, which traps because this build cannot unwind.
//!
//! The guarded code is called through JavaScript, where the trap is an exception. Its allocations
//! leak. See `docs/decision/browsers.md`.

use wasm_bindgen::prelude::*;

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(catch, js_namespace = Reflect)]
    fn apply(run: &mut dyn FnMut(), this: u32, arguments: &[u8]) -> Result<(), JsValue>;
}

/// Installs the handler when the module is instantiated.
#[wasm_bindgen(start, private)]
fn install_trap_handler() {
    rhizome_doc::set_trap_handler(catch_trap);
}

/// A trap leaves the stack pointer at the innermost frame. `black_box` gives this function a frame
/// of its own, so that returning from it restores the pointer.
#[inline(never)]
fn catch_trap(mut run: &mut dyn FnMut()) {
    let frame = [0_u8; 16];
    drop(apply(&mut run, 0, &[]));
    std::hint::black_box(&frame);
}
