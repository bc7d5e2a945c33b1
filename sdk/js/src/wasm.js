// Loads the replica once. Nothing happens at import.

import { RhizomeError } from './error.js';
import { isNode, platform, preloaded } from './platform.js';

let loading;
let compiled;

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
    const message = `cannot load the WebAssembly module: ${error?.message ?? error}`;
    throw new RhizomeError({ code: 'unavailable', id: 'RZ-0003', message, hint: wayOut(message) });
  });
  return loading;
}

function wayOut(message) {
  if (/Text(En|De)coder/.test(message)) return "for Jest's jsdom, copy TextEncoder and TextDecoder from node:util to globalThis in setupFiles";
  if (/unsafe-eval|CSP|Content.Security/i.test(message)) return "allow WebAssembly in the Content Security Policy: script-src 'self' 'wasm-unsafe-eval'";
  return 'serve rhizome_wasm_bg.wasm with the page (webpack: check output.publicPath), or pass its URL to init()';
}

async function load(source) {
  if (!globalThis.TextEncoder || !globalThis.TextDecoder) throw new Error('TextEncoder or TextDecoder is not defined');
  const wasm = preloaded.bindings ?? (await import('../wasm/rhizome_wasm.js'));
  const found = await (source ?? (await platform()).replicaSource());
  if (!isNode) compiled = await compile(found);
  await wasm.default({ module_or_path: compiled ?? found });
  return wasm;
}

/** The compiled replica, which a page shares with its worker. */
export async function compiledReplica() {
  await loadReplica();
  return compiled;
}

async function compile(source) {
  if (source instanceof WebAssembly.Module) return source;
  if (source instanceof ArrayBuffer || ArrayBuffer.isView(source)) return WebAssembly.compile(source);
  if (!(source instanceof Response)) source = await fetch(source);
  if (!source.ok) throw new Error(`${source.url} responded with ${source.status}`);
  const isStreamable = source.headers.get('content-type') === 'application/wasm' && WebAssembly.compileStreaming;
  return isStreamable ? WebAssembly.compileStreaming(source) : WebAssembly.compile(await source.arrayBuffer());
}
