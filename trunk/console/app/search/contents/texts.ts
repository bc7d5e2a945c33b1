// The texts that a phone searches. It fetches those of the newest files, within a budget.

import { yieldToPage } from '../../files/queries.ts';
import { hasCode } from '../../model/error.js';
import type { Text } from './catalog.ts';
import { decodePlain } from './formats.ts';
import { normalize } from './matching.ts';

/** Bounds the download, and the memory of the normalized texts. */
export const BUDGET_BYTES = 16e6;

/** What a block or a text counts at least, which bounds the number of requests. */
const COST_BYTES_MIN = 4000;

/** How long one search fetches before it answers. */
const LOADING_MS = 2000;

const PARALLEL_FETCHES = 6;

/** After a failed fetch, only saved blocks are read for this long. */
const RETRY_MS = 30_000;

const blockKey = ({ folder, block }: Text) => `text/${folder.space ?? ''}/${folder.id}/${block}`;
const textKey = (text: Text) => `${blockKey(text)}/${text.slice ?? ''}`;

/** The newest files that fit. Slices may overlap, so both blocks and texts are counted. */
export function withinBudget(texts: Text[], budget = BUDGET_BYTES) {
  const blocks = new Set<string>();
  let [fetched, held] = [0, 0];
  const fits = (text: Text) => {
    const fetch = blocks.has(blockKey(text)) ? 0 : Math.max(text.blockBytes, COST_BYTES_MIN);
    const hold = text.slice?.[2] ?? text.blockBytes;
    if (fetched + fetch > budget || held + hold > budget) return false;
    [fetched, held] = [fetched + fetch, held + hold];
    return blocks.add(blockKey(text));
  };
  return texts.toSorted((a, b) => b.file.mtime_ms - a.file.mtime_ms).filter(fits);
}

function decode({ slice }: Text, block: Uint8Array) {
  return slice ? new TextDecoder().decode(block.subarray(slice[1], slice[1] + slice[2])) : decodePlain(block);
}

export class Texts {
  #normalized = new Map<string, string>();
  /** The blocks that no connected device had, since `#failedMs`. */
  readonly #unavailable = new Set<string>();
  #failedMs = 0;

  /** The normalized form of a text, or why it is not loaded. */
  get(text: Text): { normalized: string } | 'unavailable' | 'indexing' {
    const normalized = this.#normalized.get(textKey(text));
    if (normalized !== undefined) return { normalized };
    return this.#unavailable.has(blockKey(text)) ? 'unavailable' : 'indexing';
  }

  /** Forgets all other texts, and loads these for a limited time. */
  async load(texts: Text[]) {
    const [wanted, startMs] = [new Set(texts.map(textKey)), Date.now()];
    this.#normalized = new Map([...this.#normalized].filter(([key]) => wanted.has(key)));
    if (startMs - this.#failedMs > RETRY_MS) this.#unavailable.clear();
    const blocks = new Map<string, Text[]>();
    for (const text of texts.filter((it) => this.get(it) === 'indexing')) {
      blocks.set(blockKey(text), [...(blocks.get(blockKey(text)) ?? []), text]);
    }
    const queue = blocks.values();
    const work = async () => {
      for (const group of queue) {
        const block = await this.#block(group[0]);
        for (const text of group) {
          if (block) this.#normalized.set(textKey(text), normalize(decode(text, block)));
        }
        if (Date.now() - startMs > LOADING_MS) return;
        await yieldToPage();
      }
    };
    await Promise.all(Array.from({ length: PARALLEL_FETCHES }, work));
  }

  /** The text itself, which is not held in memory. */
  async read(text: Text) {
    const block = await this.#block(text);
    return block && decode(text, block);
  }

  async #block(text: Text) {
    const { backend, id } = text.folder;
    const fetch = async () => {
      if (this.#unavailable.size >= PARALLEL_FETCHES) return undefined;
      try {
        return new Blob([Uint8Array.fromBase64((await backend.call('files.read', { folder: id, version: text.block })).data)]);
      } catch (error) {
        if (!['unavailable', 'not-found', 'data-loss'].some((code) => hasCode(error, code))) throw error;
        this.#failedMs = Date.now();
        return undefined;
      }
    };
    const blob = await (backend.offline?.through(blockKey(text), fetch) ?? fetch());
    if (!blob) this.#unavailable.add(blockKey(text));
    return blob && new Uint8Array(await blob.arrayBuffer());
  }
}
