// Formats and parses download URLs (`docs/format/firebase-records.md`).

/** @typedef {{ project: string, space: string, bucket: string, path: string }} FileAddress */

/** The `.invalid` domain never resolves, so no server can receive a request for a file. */
export const URL_PREFIX = 'https://files.rhizome.invalid/';

/** The space of a file that is not shared. */
export const PRIVATE = '-';

export const BINARY = 'application/octet-stream';

/**
 * Unlike `encodeURIComponent`, this escapes quotes and parentheses, which end a CSS `url()`.
 * @param {string} text
 */
const escaped = (text) => `${new URLSearchParams({ '': text })}`.slice(1).replaceAll('+', '%20');

/**
 * The generation gives a replaced file a new URL, so that images reload.
 * @param {FileAddress} address @param {string} generation
 */
export function shortUrl({ project, space, bucket, path }, generation) {
  const segments = [project, space, bucket, path].map(escaped).join('/');
  return `${URL_PREFIX}v1/${segments}?alt=media&token=${escaped(generation)}`;
}

/** @param {string} url @returns {FileAddress | undefined} `undefined` if it is malformed */
export function parseShortUrl(url) {
  if (!url.startsWith(URL_PREFIX)) return undefined;
  try {
    const segments = new URL(url).pathname.split('/').map(decodeURIComponent);
    const [, version, project, space, bucket, ...rest] = segments;
    const path = rest.join('/');
    const isValid = version === 'v1' && project && space && bucket && /[^/]/.test(path);
    return isValid ? { project, space, bucket, path } : undefined;
  } catch {
    // Invalid percent-encoding.
    return undefined;
  }
}

/** @param {Blob} blob @param {string} location the file's `gs://` URL */
export async function dataUrl(blob, location) {
  const contents = new Uint8Array(await blob.arrayBuffer()).toBase64();
  return `data:${mediaType(blob)};${new URLSearchParams({ ref: location })};base64,${contents}`;
}

/** @param {Blob} blob */
export function mediaType({ type }) {
  return /^[\w.+-]+\/[\w.+-]+(;charset=[\w-]+)?/.exec(type.replaceAll(' ', ''))?.[0] ?? BINARY;
}
