// `files.search` for the phone app, whose replica has no index of the text of files.

import { type Folder, foldersIn } from '../../files/folder.ts';
import { listPlaces } from '../../share/places.ts';
import type { Backend, Methods } from '../../types.js';
import { Catalog, type Reason, type Text } from './catalog.ts';
import { pageName } from './formats.ts';
import { type Clause, bestExcerpt, parseQuery, rank } from './matching.ts';
import { Texts, withinBudget } from './texts.ts';

type Search = Methods['files.search'];

const LIMIT_DEFAULT = 20;

const folderKey = ({ space, id }: Folder) => `${space ?? ''}/${id}`;

export class LocalContentSearch {
  #catalogs = new Map<string, Catalog>();
  readonly #texts = new Texts();
  #last: Promise<unknown> = Promise.resolve();

  /** Searches take turns, so that they fetch nothing twice. */
  search(backend: Backend, request: Search['request'], signal?: AbortSignal) {
    const run = () => {
      signal?.throwIfAborted();
      return this.#search(backend, request);
    };
    const answer = this.#last.then(run, run);
    this.#last = answer;
    return answer;
  }

  async #search(backend: Backend, { words, limit, offset }: Search['request']): Promise<Search['answer']> {
    const { documents, unavailable } = await this.#list(backend);
    const reasons = documents.filter((it) => typeof it === 'string');
    const all = documents.filter((it) => typeof it !== 'string');
    const [chosen, query] = [withinBudget(all), parseQuery(words)];
    await this.#texts.load(chosen);
    const loaded = chosen.flatMap((text) => {
      const state = this.#texts.get(text);
      if (typeof state === 'string') reasons.push(state);
      else if (text.isTruncated) reasons.push('truncated');
      return typeof state === 'string' ? [] : { ...text, ...state };
    });
    const found = await this.#current(rank(loaded, query));
    const hits: Search['answer']['hits'] = [];
    for (const text of found.slice(offset ?? 0).slice(0, limit ?? LIMIT_DEFAULT)) {
      hits.push(await this.#describe(text, query));
    }
    const counts = new Map<Reason, number>([['over-budget', all.length - chosen.length]]);
    for (const reason of reasons) counts.set(reason, (counts.get(reason) ?? 0) + 1);
    const unsearched = [...counts].flatMap(([reason, files]) => (files > 0 ? { reason, files } : []));
    return { hits, found: found.length, unsearched, unavailable };
  }

  async #list(backend: Backend) {
    const [{ places }, { spaces }] = await Promise.all([listPlaces(backend), backend.call('space.list', {})]);
    const unread = new Map(spaces.map(({ id, name }) => [id, name]));
    const [catalogs, documents] = [new Map<string, Catalog>(), [] as (Text | Reason)[][]];
    for (const place of places) {
      try {
        for (const folder of await foldersIn(place)) {
          const catalog = this.#catalogs.get(folderKey(folder)) ?? new Catalog();
          catalogs.set(folderKey(folder), catalog);
          documents.push(await catalog.read(folder));
        }
        unread.delete(place.space?.id ?? '');
      } catch (error) {
        if (!place.space) throw error;
      }
    }
    this.#catalogs = catalogs;
    return { documents: documents.flat(), unavailable: [...unread.values()] };
  }

  /** Leaves out the files that were deleted since their folder was listed. */
  async #current(texts: Text[]) {
    let current = texts;
    for (const folder of new Set(texts.map((it) => it.folder))) {
      const versions = texts.flatMap((it) => (it.folder === folder ? it.file.version : []));
      const ended = await this.#catalogs.get(folderKey(folder))?.dropEnded(folder, versions);
      current = current.filter((it) => it.folder !== folder || !ended?.has(it.file.version));
    }
    return current;
  }

  async #describe(text: Text, query: Clause[]) {
    const [{ folder, file }, contents] = [text, await this.#texts.read(text)];
    const { page, excerpt, matches } = bestExcerpt(contents ?? '', query);
    return {
      ...{ space: folder.space ?? null, folder: folder.id, folder_name: folder.name },
      ...{ path: file.path, version: file.version, excerpt, matches },
      page: contents !== undefined && pageName(file.path) ? page : null,
    };
  }
}
