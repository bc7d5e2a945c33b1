// Fetches, verifies and decrypts a link. See docs/format/links.md.

import { type Listing, type Stored, parseListing, parseStored } from './listing.ts';

const CHUNK_BYTES = 1 << 20;
const PADDING_BYTES = 4096;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** A host could otherwise keep the browser busy for hours. */
const ITERATIONS_MAX = 10_000_000;
const LISTING_BYTES_MAX = 64 * CHUNK_BYTES;

const ATTEMPTS_MAX = 3;

/** The pauses before a block is requested again. One lost request would discard a long download. */
const RETRY_PAUSES_MS = [0, 1000, 4000];

/** Blocks that are requested ahead of the one being read. */
const AHEAD = 3;

const REFUSALS: Record<number, string> = {
  404: 'This is no longer shared, or has changed. Reload the page to check.',
  410: 'This link has expired. Ask the sender for a new one.',
  429: 'This link has reached its download limit. Ask the sender for a new one.',
  451: 'The operator of this server has disabled this link.',
};
const BUSY = 'The server cannot send this now. Try again later.';
const UNREACHABLE = 'The server cannot be reached. Check your connection.';
const DAMAGED = 'The server sent data that does not belong to this link.';
const INCOMPLETE = 'The address is incomplete. Copy all of it, including the part after #.';

type Bytes = Uint8Array<ArrayBuffer>;

const encode = (text: string) => new TextEncoder().encode(text);
const parse = (bytes: Bytes): unknown => JSON.parse(new TextDecoder().decode(bytes));

export class Link {
  #base: string;
  #id: string;
  #key: Bytes;
  #iterations = 0;

  private constructor(address: string) {
    const { origin, pathname, hash } = new URL(address);
    const id = /^\/link\/([\da-f]{32})$/.exec(pathname)?.[1];
    // Messengers may append punctuation.
    const key = /^#([\w-]{43})/.exec(hash)?.[1];
    if (!id || !key) throw new Error(INCOMPLETE);
    [this.#base, this.#id] = [origin + pathname, id];
    this.#key = Uint8Array.fromBase64(key, { alphabet: 'base64url' });
  }

  static async open(address: string) {
    const link = new Link(address);
    if (!globalThis.crypto?.subtle) throw new Error('This link opens only over HTTPS.');
    link.#iterations = (await link.#head()).iterations;
    return link;
  }

  get hasPassword() {
    return this.#iterations > 0;
  }

  async listing(password = ''): Promise<Listing> {
    const stretched = this.hasPassword ? await this.#stretch(password) : [];
    const key = await derive(this.#key, Uint8Array.from([...encode('head'), ...stretched]));
    for (let attempt = 1; ; attempt++) {
      const head = await decrypt(key, this.#id, (await this.#head()).sealed).catch((cause: unknown) => {
        throw new Error(this.hasPassword ? 'The password is wrong.' : INCOMPLETE, { cause });
      });
      const stored = parseStored(parse(head));
      if (stored.bytes > LISTING_BYTES_MAX) throw new Error(DAMAGED);
      try {
        return parseListing(JSON.parse(await (await this.read(stored)).text()));
      } catch (error) {
        // An update of the link deletes the listing that an earlier head names.
        const isReplaced = error instanceof Error && error.message === REFUSALS[404];
        if (!isReplaced || attempt === ATTEMPTS_MAX) throw error;
      }
    }
  }

  async read(stored: Stored, signal?: AbortSignal, onChunk?: (bytes: number) => void) {
    const parts: Blob[] = [];
    for await (const chunk of this.chunks(stored, signal)) {
      // The browser can move a blob to the disk, but not an array.
      parts.push(new Blob([chunk]));
      onChunk?.(chunk.length);
    }
    return new Blob(parts);
  }

  /** Yields only verified chunks. */
  async *chunks(stored: Stored, signal?: AbortSignal) {
    const [count, pending] = [Math.ceil(stored.bytes / CHUNK_BYTES), [] as Promise<Bytes>[]];
    for (let number = 0; number < count; number++) {
      const chunk = this.#chunk(stored, number, signal);
      // It is awaited below, unless an earlier one fails.
      chunk.catch(() => {});
      if (pending.push(chunk) > AHEAD) yield await pending.splice(0, 1)[0];
    }
    yield* pending;
  }

  async #head() {
    const { v, iterations, listing } = Object(parse(await this.#fetch('head')));
    if (v !== 1) throw new Error('This link needs a newer viewer than this server has.');
    const isValid = Number.isInteger(iterations) && iterations >= 0 && iterations <= ITERATIONS_MAX;
    if (!isValid || typeof listing !== 'string') throw new Error(DAMAGED);
    return { iterations: Number(iterations), sealed: Uint8Array.fromBase64(listing) };
  }

  async #chunk({ key, bytes }: Stored, number: number, signal?: AbortSignal) {
    const length = Math.min(bytes - number * CHUNK_BYTES, CHUNK_BYTES);
    const padded = Math.ceil(length / PADDING_BYTES) * PADDING_BYTES;
    const digest = await derive(Uint8Array.fromHex(key), encode(`name ${number}`));
    const name = `${digest.slice(0, 16).toHex()}-${NONCE_BYTES + padded + TAG_BYTES}`;
    const block = await this.#fetch(name, signal, RETRY_PAUSES_MS);
    const cipher = await derive(Uint8Array.fromHex(key), encode('cipher'));
    const chunk = await decrypt(cipher, name, block).catch(() => undefined);
    if (chunk?.length !== padded) throw new Error(DAMAGED);
    return chunk.subarray(0, length);
  }

  async #stretch(password: string) {
    const typed = encode(password.normalize('NFC'));
    const material = await crypto.subtle.importKey('raw', typed, 'PBKDF2', false, ['deriveBits']);
    const salt = await derive(this.#key, encode('salt'));
    const terms = { name: 'PBKDF2', hash: 'SHA-256', salt, iterations: this.#iterations };
    return new Uint8Array(await crypto.subtle.deriveBits(terms, material, 256));
  }

  async #fetch(name: string, signal?: AbortSignal, pausesMs: number[] = []): Promise<Bytes> {
    const { status, bytes } = await get(`${this.#base}/${name}`, signal);
    if (status === 200) return bytes;
    if (REFUSALS[status]) throw new Error(REFUSALS[status]);
    if (pausesMs.length === 0 || signal?.aborted) throw new Error(status ? BUSY : UNREACHABLE);
    await new Promise((resolve) => setTimeout(resolve, pausesMs[0]));
    return this.#fetch(name, signal, pausesMs.slice(1));
  }
}

/** The status is 0 if the connection failed, also in the middle of the body. */
async function get(address: string, signal?: AbortSignal) {
  try {
    const response = await fetch(address, { signal });
    return { status: response.status, bytes: new Uint8Array(await response.arrayBuffer()) };
  } catch {
    return { status: 0, bytes: new Uint8Array() };
  }
}

async function derive(key: Bytes, message: Bytes) {
  const algorithm = { name: 'HMAC', hash: 'SHA-256' };
  const imported = await crypto.subtle.importKey('raw', key, algorithm, false, ['sign']);
  return new Uint8Array(await crypto.subtle.sign('HMAC', imported, message));
}

async function decrypt(key: Bytes, context: string, sealed: Bytes) {
  const imported = await crypto.subtle.importKey('raw', key, 'AES-GCM', false, ['decrypt']);
  const terms = { name: 'AES-GCM', iv: sealed.subarray(0, NONCE_BYTES), additionalData: encode(context) };
  return new Uint8Array(await crypto.subtle.decrypt(terms, imported, sealed.subarray(NONCE_BYTES)));
}
