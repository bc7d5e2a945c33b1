// Uploads and downloads attachments, one chunk per request (`sdk/wasm/src/attachments.rs`).

/** @import { Attachment, TransferOptions, UploadOptions } from './index.js' */
import { RhizomeError } from './error.js';
import { TAGS, base64, decode, encode } from './values.js';

/** @typedef {Pick<import('./open-pod.js').OpenPod, 'ask' | 'status'>} OpenPod */

/** The chunk size of `docs/format/tree.md`. */
export const CHUNK_BYTES = 63 * 16 * 1024 - 64;

/** A browser holds its own uploads in memory. */
const UPLOAD_BYTES_MAX = 100e6;

/** The longest name or media type in a reference. */
const TEXT_BYTES_MAX = 255;

const POLL_MS = 25;

/** Peers do not report a missing block. After this long without data, the request is repeated. */
const RESEND_MS = 3_000;

/** After this long without data, a download fails. */
const TIMEOUT_MS = 20_000;

/**
 * @param {OpenPod} pod
 * @param {Blob | ArrayBuffer | ArrayBufferView} data
 * @param {UploadOptions} options
 * @returns {Promise<Attachment>}
 */
export async function uploadAttachment(pod, data, { name, type, signal, onProgress } = {}) {
  const blob = toBlob('uploadAttachment', data);
  name ??= /** @type {Partial<File>} */ (blob).name;
  type ??= blob.type || 'application/octet-stream';
  for (const [option, text = ''] of Object.entries({ name, type })) {
    if (typeof text === 'string' && new Blob([text]).size <= TEXT_BYTES_MAX) continue;
    throw RhizomeError.invalid(`uploadAttachment(): ${option} must be a string of at most ${TEXT_BYTES_MAX} bytes`);
  }
  checkUploadSize(blob);
  const id = crypto.getRandomValues(new Uint32Array(4)).join();
  for (let offset = 0; ; offset += CHUNK_BYTES) {
    signal?.throwIfAborted();
    const end = Math.min(offset + CHUNK_BYTES, blob.size);
    const bytes = base64(new Uint8Array(await blob.slice(offset, end).arrayBuffer()));
    const request = { id, offset, bytes, last: end === blob.size, name, type };
    const reference = await pod.ask('attachment.write', JSON.stringify(request));
    await onProgress?.(end, blob.size);
    if (reference) return decode(reference, TAGS);
  }
}

/**
 * @param {OpenPod} pod
 * @param {Attachment} attachment
 * @param {TransferOptions} options
 */
export async function downloadAttachment(pod, attachment, { signal, onProgress } = {}) {
  if (!attachment?.__blob__) throw RhizomeError.invalid('downloadAttachment(): the value is not an attachment');
  const { bytes: total, media_type: type } = attachment.__blob__;
  const [reference, parts] = [encode(attachment), /** @type {Blob[]} */ ([])];
  do {
    parts.push(new Blob([fromBase64(await readChunk(pod, reference, parts.length, signal))]));
    await onProgress?.(Math.min(parts.length * CHUNK_BYTES, total), total);
  } while (parts.length * CHUNK_BYTES < total);
  return new Blob(parts, { type });
}

/** @type {(pod: OpenPod, reference: string, chunk: number, signal?: AbortSignal) => Promise<string>} */
async function readChunk(pod, reference, chunk, signal) {
  let [lastActivity, activeAt, sentAt] = [-1, 0, 0];
  for (let resend = false; ; resend = Date.now() - Math.max(activeAt, sentAt) > RESEND_MS) {
    signal?.throwIfAborted();
    if (resend) sentAt = Date.now();
    const request = `{"reference":${reference},"chunk":${chunk},"resend":${resend}}`;
    // Read first: the replica may finish connecting between the two requests.
    const { connecting } = await pod.status();
    const { bytes, peers, activity } = await pod.ask('attachment.read', request);
    if (bytes !== undefined) return bytes;
    if (activity !== lastActivity) [lastActivity, activeAt] = [activity, Date.now()];
    if (peers === 0 && !connecting) throw unavailable('no other device is connected');
    if (Date.now() - activeAt > TIMEOUT_MS) throw unavailable('no connected device has it');
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

/** @param {Blob} blob */
export function checkUploadSize(blob) {
  if (blob.size <= UPLOAD_BYTES_MAX) return;
  const message = `cannot store the attachment: it is larger than ${UPLOAD_BYTES_MAX / 1e6} MB`;
  throw new RhizomeError({ code: 'resource-exhausted', id: 'RZ-0112', message });
}

/** @param {string} caller @param {unknown} data */
export function toBlob(caller, data) {
  const kind = Object.prototype.toString.call(data).slice(8, -1);
  if (kind === 'Blob' || kind === 'File') return /** @type {Blob} */ (data);
  if (kind === 'ArrayBuffer' || ArrayBuffer.isView(data)) return new Blob([/** @type {BlobPart} */ (data)]);
  throw RhizomeError.invalid(`${caller}(): data must be a Blob, an ArrayBuffer or a typed array`);
}

/** @param {string} text */
export function fromBase64(text) {
  const binary = atob(text);
  return new Uint8Array(binary.length).map((_, at) => binary.charCodeAt(at));
}

/** @param {string} reason */
function unavailable(reason) {
  return new RhizomeError({ code: 'unavailable', id: 'RZ-0201', message: `cannot download the attachment: ${reason}` });
}
