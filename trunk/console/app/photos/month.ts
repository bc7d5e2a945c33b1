// Loads one month of the timeline. Packs also list deleted photos, so each entry is checked against
// the current files.

import { type Derived, type PackSummary, readPack } from '../files/derived.ts';
import type { Folder } from '../files/folder.ts';
import { yieldToPage } from '../files/queries.ts';
import { monthOf } from './dates.ts';
import { type Library, describe, locate } from './library.ts';
import { type Located, type Photo, arrange } from './photo.ts';
import type { Waiting } from './underived.ts';

/** Enough for a screen. Each further step is three times as large. */
const FIRST_STEP = 60;

/** What may be in one month of one folder. */
export interface Source {
  folder: Folder;
  packs: PackSummary[];
  waiting: Waiting[];
}

type Candidate = Waiting & { folder: Folder; derived?: Derived };

/** Yields ever more of the month's photos, newest first, and how many are still unchecked. */
export async function* loadMonth(libraries: Library[], sources: Source[], month: string) {
  const candidates = await candidatesOf(sources);
  const found = new Map<Library, Photo[]>();
  for (const library of libraries) found.set(library, await movedTo(library, month));
  let [start, step] = [0, FIRST_STEP];
  do {
    const batch = candidates.slice(start, (start += step));
    for (const [library, photos] of found) {
      const own = batch.filter(({ folder }) => folder.space === library.place.space?.id);
      found.set(library, photos.concat(await check(library, own)));
    }
    const photos = arrange([...found.values()].flat().filter((it) => monthOf(it.taken) === month));
    const unchecked = Math.max(candidates.length - start, 0);
    yield { photos: photos.filter((it) => !it.isArchived), unchecked };
    step *= 3;
    await yieldToPage();
  } while (start < candidates.length);
}

async function candidatesOf(sources: Source[]) {
  const all: Candidate[] = [];
  for (const { folder, packs, waiting } of sources) {
    for (const file of waiting) all.push({ ...file, folder });
    for (const { id } of packs) {
      for (const derived of await readPack(folder, id)) {
        const { sha256, version, taken } = derived;
        if (taken) all.push({ sha256, version, taken, folder, derived });
      }
    }
  }
  return all.sort((a, b) => (a.taken < b.taken ? 1 : -1));
}

async function check(library: Library, candidates: Candidate[]) {
  const known = new Map(candidates.map((it) => [it.sha256, it]));
  const files: Located[] = [];
  for (const folder of new Set(candidates.map((it) => it.folder))) {
    const versions = candidates.filter((it) => it.folder === folder).map((it) => it.version);
    files.push(...(await locate([folder], '__name__', versions)));
  }
  const present = new Set(files.map(({ entry }) => entry.sha256));
  // These were renamed or deleted, or have a copy elsewhere.
  const others = [...known.keys()].filter((hash) => !present.has(hash));
  return describe(library, [...files, ...(await locate(library.folders, 'sha256', others))], known);
}

/** The photos whose date the user corrected to this month. */
async function movedTo(library: Library, month: string) {
  const moved = library.details.all.filter(({ taken }) => taken && monthOf(taken) === month);
  return describe(library, [
    ...(await locate(
      library.folders,
      'file',
      moved.map(({ file }) => file),
    )),
    ...(await locate(
      library.folders,
      'sha256',
      moved.map(({ sha256 }) => sha256),
    )),
  ]);
}
