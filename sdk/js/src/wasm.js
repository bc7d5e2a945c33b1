// Loads the replica once. Nothing happens at import.

import { RhizomeError } from './error.js';
import { platform } from './platform.js';

let loading;

/**
 * Loads the replica before it is needed, or from somewhere else: an address, a response, or bytes.
 * Bundlers that do not copy it need this; all others find it.
 */
export async function init(source) {
  await loadReplica(source);
}

/** The module of the replica: its classes are `Replica` and `Joining`. */
export function loadReplica(source) {
  loading ??= load(source).catch((error) => {
    loading = undefined;
    if (error instanceof RhizomeError) throw error;
    const message = `the replica cannot be loaded: ${error?.message ?? error}`;
    throw new RhizomeError({ code: 'unavailable', id: 'RZ-0003', message, hint: wayOut(message) });
  });
  return loading;
}

function wayOut(message) {
  if (/Text(En|De)coder/.test(message)) return "Jest's jsdom lacks it: put both of node:util on globalThis in setupFiles";
  if (/unsafe-eval|CSP|Content.Security/i.test(message)) return "let the page run it: script-src 'self' 'wasm-unsafe-eval'";
  return 'the page must be able to fetch rhizome_wasm_bg.wasm, or be told by init() where that is';
}

async function load(source) {
  const wasm = await import('../wasm/rhizome_wasm.js');
  await wasm.default({ module_or_path: source ?? (await (await platform()).replicaSource()) });
  return wasm;
}
