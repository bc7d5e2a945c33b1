// Builds the HTTP response for a short download URL.

import { mediaType, parseShortUrl } from './url.js';

/** @typedef {{ url: string, method: string, range?: string | null }} FileRequest */
/** @typedef {{ status: number, headers: Record<string, string>, body: Blob | null }} Reply */
/** @typedef {(address: import('./url.js').FileAddress, token: unknown) => Promise<Blob>} Read */

const STATUSES = new Map([['storage/invalid-argument', 400], ['storage/object-not-found', 404]]);

/**
 * Returns plain data, because a `Response` cannot be posted to a service worker.
 * @param {FileRequest} request @param {Read} read @returns {Promise<Reply>}
 */
export async function respond({ url, method, range }, read) {
  if (method === 'HEAD') return { ...(await respond({ url, method: 'GET' }, read)), body: null };
  if (method !== 'GET') return reply(405, 'a download URL is read-only', { allow: 'GET, HEAD' });
  const address = parseShortUrl(url);
  if (!address) return reply(400, 'the download URL is malformed');
  return read(address, /[?&]token=(\w+)/.exec(url)?.[1]).then(
    (blob) => select(blob, range ?? ''),
    (error) => reply(STATUSES.get(error.code) ?? 503, String(error.message)),
  );
}

/**
 * An invalid range, or a list of ranges, selects the whole file.
 * @param {Blob} blob @param {string} range
 */
function select(blob, range) {
  const { size, type } = blob;
  const [, first, last] = /^bytes=(\d*)-(\d*)$/.exec(range) ?? [];
  if ((!first && !last) || (last && Number(first) > Number(last))) return reply(200, blob);
  const start = first ? Number(first) : Math.max(0, size - Number(last));
  const end = first && last ? Math.min(size, Number(last) + 1) : size;
  if (start >= size) return reply(416, '', { 'content-range': `bytes */${size}` });
  const headers = { 'content-range': `bytes ${start}-${end - 1}/${size}` };
  return reply(206, blob.slice(start, end, type), headers);
}

/** @param {number} status @param {Blob | string} contents @returns {Reply} */
function reply(status, contents, extra = {}) {
  const isText = typeof contents === 'string';
  const body = isText ? new Blob([contents], { type: 'text/plain;charset=utf-8' }) : contents;
  const headers = {
    'accept-ranges': 'bytes',
    'cache-control': 'no-store',
    'content-length': String(body.size),
    'content-security-policy': "sandbox; default-src 'none'",
    'content-type': mediaType(body),
    'x-content-type-options': 'nosniff',
    ...extra,
  };
  return { status, headers, body };
}
