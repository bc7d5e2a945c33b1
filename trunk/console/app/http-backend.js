// The backend of the desktop console: the pod that served this page, over HTTP.

/** @import { Backend, Transfer } from './types.js' */
import { PodError } from './model/error.js';
import { parseExact } from './model/values.js';

/** Not a cookie: browsers send cookies to every port of a host, and so to other programs. */
const TOKEN = 'rhizome-owner-token';

/**
 * Trades the single-use key in the address for the owner token, or resumes with a stored token.
 * @returns {Promise<Backend>}
 */
export async function connect() {
  const key = /^#key=(.*)$/.exec(location.hash)?.[1];
  if (key) history.replaceState(null, '', '#/');
  const session = await post('/session', { key });
  localStorage.setItem(TOKEN, session.token);
  /** @type {Backend['forIdentity']} */
  const forIdentity = (identity) => ({
    methods: new Set(session.methods),
    policies: session.policies,
    importKinds: session.import_kinds,
    call: (method, request, options) => post(`/v1/${method}`, request, { ...options, identity }),
    transfer,
    forIdentity,
  });
  return forIdentity(undefined);
}

/** @type {(label?: string) => Promise<Transfer>} */
async function transfer(label) {
  const { id } = await post('/transfers', { label });
  /** @param {string} name */
  const url = (name) => `/transfers/${id}/${encodeURIComponent(name)}`;
  const discard = async () => {
    removeEventListener('pagehide', discard);
    // If this fails, the pod removes the folder when it stops.
    await send(`/transfers/${id}`, { method: 'DELETE', keepalive: true }).catch(() => {});
  };
  addEventListener('pagehide', discard);
  return {
    id,
    discard,
    download: async (name) => (await send(url(name), {})).blob(),
    async upload(name, file, signal) {
      const headers = { 'rhizome-modified-ms': String(file.lastModified) };
      await send(url(name), { method: 'PUT', headers, body: file, signal });
    },
  };
}

/**
 * Returns the data of a single response, or of the last line of a streamed one.
 * @param {string} url
 * @param {unknown} request
 * @param {{ identity?: string, signal?: AbortSignal, onEvent?: (event: never) => void, onWarning?: (warning: string) => void }} options
 */
async function post(url, request, { identity, signal, onEvent, onWarning } = {}) {
  const headers = { 'content-type': 'application/json', ...(identity && { 'rhizome-identity': identity }) };
  const response = await send(url, { method: 'POST', headers, body: JSON.stringify(request), signal });
  for await (const text of lines(response)) {
    const line = parseExact(text);
    if (line.error) throw new PodError(line.error);
    for (const warning of line.warnings ?? []) onWarning?.(warning);
    if (line.ok || line.event === 'done') return line.data;
    onEvent?.(/** @type {never} */ (line));
  }
  throw unreachable();
}

/** @type {(url: string, init: RequestInit) => Promise<Response>} */
async function send(url, init) {
  const headers = { ...init.headers, authorization: `Bearer ${localStorage.getItem(TOKEN)}` };
  const response = await fetch(url, { ...init, headers }).catch((error) => {
    throw init.signal?.aborted ? error : unreachable();
  });
  if (response.ok) return response;
  const body = await response.json().catch(() => ({}));
  throw new PodError(body.error ?? { code: 'unknown', message: `request failed: ${response.statusText}` });
}

/** @param {Response} response */
async function* lines(response) {
  if (!response.body) return;
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const parts = chunk.value.split('\n');
    parts[0] = rest + parts[0];
    rest = parts.pop() ?? '';
    yield* parts;
  }
  if (rest) yield rest;
}

function unreachable() {
  return new PodError({
    code: 'unavailable',
    message: 'The pod is not responding. To start it again, run “rhizome open”.',
  });
}
