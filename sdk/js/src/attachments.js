// Uploads and downloads attachments, one chunk per request (`sdk/wasm/src/attachments.rs`).

/** @import { Attachment, StreamOptions, TransferOptions, UploadOptions } from './index.js' */
import { RhizomeError } from './error.js';
import { TAGS, decode, encode } from './values.js';

/** @typedef {Pick<import('./open-pod.js').OpenPod, 'ask' | 'status'>} OpenPod */

/** The chunk size of `docs/format/tree.md`. */
export const CHUNK_BYTES = 63 * 16 * 1024 - 64;

/** The same as on a pod. */
const UPLOAD_BYTES_MAX = 2 ** 30;

/** The longest name or media type in a reference. */
const TEXT_BYTES_MAX = 255;

/** The pause between two requests for a chunk starts short, because most chunks are on this disk. */
const POLL_MS_MAX = 25;

/** Peers do not report a missing block. After this long without data, the request is repeated. */
const RESEND_MS = 3_000;

/** After this long without data, a download fails. */
const TIMEOUT_MS = 20_000;

/**
 * @param {OpenPod} pod
 * @param {Blob | ArrayBuffer | ArrayBufferView | ReadableStream<Uint8Array>} data
 * @param {UploadOptions} options
 * @returns {Promise<Attachment>}
 */
export async function uploadAttachment(pod, data, { name, type, signal, onProgress } = {}) {
  const stream = /** @type {ReadableStream<Uint8Array>} */ (data);
  const blob = typeof stream?.getReader === 'function' ? undefined : toBlob('uploadAttachment', data);
  name ??= /** @type {Partial<File> | undefined} */ (blob)?.name;
  type ??= blob?.type || 'application/octet-stream';
  for (const [option, text = ''] of Object.entries({ name, type })) {
    if (typeof text === 'string' && new Blob([text]).size <= TEXT_BYTES_MAX) continue;
    throw RhizomeError.invalid(`uploadAttachment(): ${option} must be a string of at most ${TEXT_BYTES_MAX} bytes`);
  }
  const [id, reader] = [crypto.getRandomValues(new Uint32Array(4)).join(), blob ? undefined : stream.getReader()];
  // What is read and not stored yet.
  let rest = blob ?? new Blob();
  try {
    for (let offset = 0; ; offset += CHUNK_BYTES) {
      signal?.throwIfAborted();
      if (reader) rest = await readBeyondChunk(reader, rest);
      const total = offset + rest.size;
      checkUploadSize(total);
      const chunk = new Uint8Array(await rest.slice(0, CHUNK_BYTES).arrayBuffer());
      const request = { id, offset, bytes: chunk.toBase64(), last: rest.size <= CHUNK_BYTES, name, type };
      rest = rest.slice(CHUNK_BYTES);
      const reference = await pod.ask('attachment.write', JSON.stringify(request));
      await onProgress?.(offset + chunk.length, total);
      if (reference) return decode(reference, TAGS);
    }
  } finally {
    reader?.cancel().catch(() => {});
  }
}

/**
 * Extends `start` until it is longer than a chunk, or the stream has ended.
 * @param {ReadableStreamDefaultReader<Uint8Array>} reader @param {Blob} start
 */
async function readBeyondChunk(reader, start) {
  const parts = [start];
  for (let bytes = start.size; bytes <= CHUNK_BYTES; bytes += parts[parts.length - 1].size) {
    const { done, value } = await reader.read();
    if (done) break;
    parts.push(toBlob('uploadAttachment', value));
  }
  return new Blob(parts);
}

/**
 * @param {OpenPod} pod
 * @param {Attachment} attachment
 * @param {TransferOptions} options
 */
export async function downloadAttachment(pod, attachment, options = {}) {
  /** @type {Blob[]} */
  const parts = [];
  for await (const chunk of chunksOf('downloadAttachment', pod, attachment, { signal: options.signal, onProgress: options.onProgress })) {
    parts.push(new Blob([chunk]));
  }
  return new Blob(parts, { type: attachment.__blob__.media_type });
}

/**
 * @param {OpenPod} pod
 * @param {Attachment} attachment
 * @param {StreamOptions} options
 * @returns {ReadableStream<Uint8Array>}
 */
export function streamAttachment(pod, attachment, options = {}) {
  const chunks = chunksOf('streamAttachment', pod, attachment, options);
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await chunks.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
  }, { highWaterMark: 0 });
}

/** @param {string} caller @param {OpenPod} pod @param {Attachment} attachment @param {StreamOptions} options */
async function* chunksOf(caller, pod, attachment, { start = 0, end = Infinity, signal, onProgress }) {
  if (!attachment?.__blob__) throw RhizomeError.invalid(`${caller}(): the value is not an attachment`);
  const [reference, total] = [encode(attachment), Math.min(end, attachment.__blob__.bytes)];
  if (!Number.isInteger(start) || !Number.isInteger(total) || start < 0 || start > total) {
    throw RhizomeError.invalid(`${caller}(): start and end must be integers, with 0 <= start <= end and start within the file`);
  }
  // An empty attachment has one chunk, which checks its reference.
  for (let at = start; at < total || at === 0; ) {
    const number = Math.floor(at / CHUNK_BYTES);
    const bytes = Uint8Array.fromBase64(await readChunk(pod, reference, number, signal));
    const [from, to] = [at, Math.min((number + 1) * CHUNK_BYTES, total)];
    await onProgress?.(to - start, total - start);
    if (to === from) return;
    yield bytes.subarray(from - number * CHUNK_BYTES, to - number * CHUNK_BYTES);
    at = to;
  }
}

/** @type {(pod: OpenPod, reference: string, chunk: number, signal?: AbortSignal) => Promise<string>} */
async function readChunk(pod, reference, chunk, signal) {
  let [lastActivity, activeAt, sentAt, pauseMs] = [-1, 0, 0, 1];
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
    pauseMs = Math.min(2 * pauseMs, POLL_MS_MAX);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/** @param {number} bytes */
function checkUploadSize(bytes) {
  if (bytes <= UPLOAD_BYTES_MAX) return;
  const message = 'cannot store the attachment: it is larger than 1 GiB';
  throw new RhizomeError({ code: 'resource-exhausted', id: 'RZ-0112', message });
}

/** @param {string} caller @param {unknown} data */
export function toBlob(caller, data) {
  const kind = Object.prototype.toString.call(data).slice(8, -1);
  if (kind === 'Blob' || kind === 'File') return /** @type {Blob} */ (data);
  if (kind === 'ArrayBuffer' || ArrayBuffer.isView(data)) return new Blob([/** @type {BlobPart} */ (data)]);
  throw RhizomeError.invalid(`${caller}(): data must be a Blob, an ArrayBuffer or a typed array`);
}

/** @param {string} reason */
function unavailable(reason) {
  return new RhizomeError({ code: 'unavailable', id: 'RZ-0201', message: `cannot download the attachment: ${reason}` });
}
