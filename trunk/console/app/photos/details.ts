// Favourites, the archive, corrected dates and captions: the documents of `photo-details`.

import { TAKEN } from '../files/derived.ts';
import { type Selection, type Version, inBatches } from '../files/queries.ts';
import { baseName } from '../model/format.js';
import { fieldsOf } from '../model/values.js';
import type { Backend, Fields } from '../types.js';
import type { Located } from './photo.ts';

const DETAILS = 'photo-details';

const WRITES_PER_BATCH = 200;

/** Names a photo by its file id, or by its hash once no current file has that id. */
export interface Reference {
  file: string;
  sha256: string;
}

/** A copy in a shared album, and the hash of the contents from which it was made. */
export type CopyRecord = { space: string; sha256: string; of: string };

export interface Details extends Reference {
  favorite: boolean;
  archived: boolean;
  taken?: string;
  caption: string;
  people: string[];
  copies: CopyRecord[];
}

/** A false or empty value removes its field. */
export type Change = Partial<Pick<Details, 'favorite' | 'archived' | 'taken' | 'caption'>>;

export const textOf = (value: unknown) => (typeof value === 'string' ? value : '');

function recordOf(value: unknown): CopyRecord {
  const { space, sha256, of } = fieldsOf(value);
  return { space: textOf(space), sha256: textOf(sha256), of: textOf(of) };
}

const HAS_COPIES: Selection = { where: [{ field: 'copies', op: '>', value: [] }] };

async function query(backend: Backend, selection: Selection): Promise<Details[]> {
  const { documents } = await backend.call('data.query', { ...selection, collection: DETAILS });
  return documents.flatMap(({ path, fields }) => {
    const { v, sha256, favorite, archived, taken, caption, people, copies } = fieldsOf(fields);
    if (v !== 1) return [];
    return {
      ...{ file: baseName(path), sha256: textOf(sha256), caption: textOf(caption) },
      ...{ favorite: favorite === true, archived: archived === true },
      taken: TAKEN.test(textOf(taken)) ? textOf(taken) : undefined,
      people: Array.isArray(people) ? people.map(textOf).filter(Boolean) : [],
      copies: Array.isArray(copies) ? copies.map(recordOf) : [],
    };
  });
}

/** Details by photo. Equal files are one photo, and so share theirs. */
export class DetailsIndex {
  readonly #byFile: Map<string, Details>;
  readonly #byHash = new Map<string, Details[]>();

  constructor(all: Details[]) {
    this.#byFile = new Map(all.map((it) => [it.file, it]));
    for (const it of this.all)
      this.#byHash.set(it.sha256, [...(this.#byHash.get(it.sha256) ?? []), it]);
  }

  /** Reads only what decides where a photo is shown. An import writes details for most photos. */
  static async ofMarked(backend: Backend) {
    const found = await Promise.all([
      query(backend, { where: [{ field: 'favorite', op: '==', value: true }] }),
      query(backend, { where: [{ field: 'archived', op: '==', value: true }] }),
      query(backend, { where: [{ field: 'taken', op: '>', value: '' }] }),
      query(backend, HAS_COPIES),
    ]);
    return new DetailsIndex(found.flat());
  }

  static async ofShared(backend: Backend) {
    return new DetailsIndex(await query(backend, HAS_COPIES));
  }

  static async of(backend: Backend, entries: Version[]) {
    const having = (field: string, values: string[]) =>
      inBatches(values, (value) => query(backend, { where: [{ field, op: 'in', value }] }));
    return new DetailsIndex([
      ...(await having(
        '__name__',
        entries.map(({ file }) => file),
      )),
      ...(await having(
        'sha256',
        entries.map(({ sha256 }) => sha256),
      )),
    ]);
  }

  get all() {
    return [...this.#byFile.values()];
  }

  /** The documents about a file. Its own comes first. */
  documents({ file, sha256 }: Reference) {
    const [own, equal] = [this.#byFile.get(file), this.#byHash.get(sha256) ?? []];
    return own ? [own, ...equal.filter((it) => it !== own)] : equal;
  }

  get(reference: Reference): Omit<Details, keyof Reference> {
    const all = this.documents(reference);
    return {
      favorite: all.some((it) => it.favorite),
      archived: all.some((it) => it.archived),
      taken: all.find((it) => it.taken)?.taken,
      caption: all.find((it) => it.caption)?.caption ?? '',
      people: [...new Set(all.flatMap((it) => it.people))],
      copies: all.flatMap((it) => it.copies),
    };
  }
}

/** Deletes the photos' details, which name their paths and hashes. */
export async function deleteDetails(files: Located[]) {
  for (const group of byPlace(files)) {
    const ops = group.map(({ entry }) => ({ op: 'delete', path: `${DETAILS}/${entry.file}` }) as const);
    for (let start = 0; start < ops.length; start += WRITES_PER_BATCH) {
      await group[0].folder.backend.call('data.batch', { ops: ops.slice(start, start + WRITES_PER_BATCH) });
    }
  }
}

/** Changes the details of files, in whichever identity or space each is. */
export async function changeDetails<T extends Located>(files: T[], changeOf: (file: T) => Change) {
  for (const group of byPlace(files)) {
    const { backend } = group[0].folder;
    const stored = await DetailsIndex.of(
      backend,
      group.map(({ entry }) => entry),
    );
    const ops = group.flatMap((located) => {
      const { folder, entry } = located;
      const change = Object.entries(changeOf(located));
      const fields: Fields = Object.fromEntries(
        change.map(([name, it]) => [name, it || { $delete: true }]),
      );
      const write = (file: string, more: Fields = {}) =>
        ({
          op: 'set',
          path: `${DETAILS}/${file}`,
          fields: { ...fields, ...more },
          merge: true,
        }) as const;
      const files = stored.documents(entry).map(({ file }) => file);
      if (!change.some(([, value]) => value)) return files.map((file) => write(file));
      const own = write(entry.file, {
        v: 1,
        folder: folder.id,
        path: entry.path,
        sha256: entry.sha256,
      });
      return [own, ...files.filter((file) => file !== entry.file).map((file) => write(file))];
    });
    for (let start = 0; start < ops.length; start += WRITES_PER_BATCH) {
      await backend.call('data.batch', { ops: ops.slice(start, start + WRITES_PER_BATCH) });
    }
  }
}

/** Notes in the details of private photos where their copies are. */
export async function recordCopies(copies: (Located & { original: Located })[]) {
  const ops = copies.map(({ folder: { space }, entry: { sha256 }, original: { folder, entry } }) => {
    const reference = { v: 1, folder: folder.id, path: entry.path, sha256: entry.sha256 };
    const fields = { ...reference, copies: { $arrayUnion: [{ space, sha256, of: entry.sha256 }] } };
    return { op: 'set', path: `${DETAILS}/${entry.file}`, fields, merge: true } as const;
  });
  if (ops.length > 0) await copies[0].original.folder.backend.call('data.batch', { ops });
}

export function byPlace<T extends Located>(files: T[]) {
  const spaces = new Set(files.map(({ folder }) => folder.space));
  return [...spaces].map((space) => files.filter(({ folder }) => folder.space === space));
}
