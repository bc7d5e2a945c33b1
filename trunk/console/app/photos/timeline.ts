// All photos by month. Opening it reads only the packs' summaries, which give the months and their
// sizes, and it holds only the months on the screen. So neither depends on the number of photos.

import { type PackSummary, listPacks } from '../files/derived.ts';
import type { Folder } from '../files/folder.ts';
import { yieldToPage } from '../files/queries.ts';
import { coalesce } from '../model/coalesce.ts';
import { Observable } from '../notes/observable.ts';
import type { Backend } from '../types.js';
import { monthOf } from './dates.ts';
import { type Library, loadLibraries } from './library.ts';
import { type Source, loadMonth } from './month.ts';
import { paced } from './paced.ts';
import type { Feed, Photo, Section } from './photo.ts';
import { Underived } from './underived.ts';

const folderKey = ({ space = '', id }: Folder) => `${space}/${id}`;

interface Month {
  sources: Source[];
  /** An upper bound. */
  estimate: number;
}

/** A month that was loaded, and by how much its estimate was too high. */
type Loaded = { photos: Photo[]; surplus: number; isCurrent: boolean };

export class Timeline extends Observable implements Feed {
  sections: Section[] = [];
  warnings: string[] = [];
  /** Whether the photos that are in no pack were looked for. */
  isComplete = false;
  readonly #backend: Backend;
  readonly #isShown: (folder: Folder) => boolean;
  readonly #signal: AbortSignal;
  readonly #errors = new Map<string, unknown>();
  readonly #underived = new Map<string, Underived>();
  readonly #loaded = new Map<string, Loaded>();
  readonly #wanted = { grid: [] as string[], viewer: [] as string[] };
  /** The libraries with only the folders that are shown. */
  #shown: Library[] = [];
  #packs = new Map<Folder, PackSummary[]>();
  #months = new Map<string, Month>();
  #waiting = '';

  constructor(backend: Backend, isShown: (folder: Folder) => boolean, signal: AbortSignal) {
    super();
    [this.#backend, this.#isShown, this.#signal] = [backend, isShown, signal];
  }

  get error() {
    return [...this.#errors.values()][0];
  }

  /** Reads what has changed. A failure is left in `error`. */
  readonly refresh = this.#task('summaries', paced, async () => {
    const { items, warnings } = await loadLibraries(this.#backend);
    const shown = items.map((it) => ({ ...it, folders: it.folders.filter(this.#isShown) }));
    const packs = new Map<Folder, PackSummary[]>();
    for (const folder of shown.flatMap(({ folders }) => folders)) {
      packs.set(
        folder,
        (await listPacks(folder)).filter(({ kind, month }) => kind === 'media' && month),
      );
    }
    [this.warnings, this.#shown, this.#packs] = [warnings, shown, packs];
    this.#summarize();
    // The grid names its months once it is drawn, and they matter more than the search.
    await yieldToPage();
    await this.#fill();
    this.#findUnderived();
  });

  show(user: 'grid' | 'viewer', months: string[]) {
    this.#wanted[user] = months;
    this.#fill();
  }

  async photosOf(month: string) {
    const loaded = this.#loaded.get(month);
    if (loaded?.isCurrent) return loaded.photos;
    let photos: Photo[] = [];
    for await (const step of this.#read(month)) photos = step.photos;
    return photos;
  }

  readonly #findUnderived = this.#task('underived', paced, async () => {
    for (const [folder, packs] of this.#packs) {
      const underived = this.#underived.get(folderKey(folder)) ?? new Underived();
      this.#underived.set(folderKey(folder), underived);
      await underived.update(
        folder,
        packs.map(({ id }) => id),
        this.#signal,
        () => this.#takeUnderived(),
      );
    }
    await this.#fill();
    this.isComplete = true;
  });

  #takeUnderived() {
    const waiting = [...this.#underived.values()].flatMap(({ files }) => [...files]);
    const signature = waiting.map(({ version }) => version.slice(0, 8)).join('');
    if (signature === this.#waiting) return;
    this.#waiting = signature;
    this.#summarize();
    this.#fill();
  }

  /** Loads the wanted months, and drops the photos of the others. */
  readonly #fill = this.#task('months', coalesce, async () => {
    const wanted = () => [...this.#wanted.viewer, ...this.#wanted.grid];
    for (const [month, loaded] of this.#loaded) {
      if (!wanted().includes(month)) Object.assign(loaded, { photos: [], isCurrent: false });
    }
    const reads = new Map<string, ReturnType<typeof loadMonth>>();
    const months = this.#months;
    const due = () => wanted().filter((it) => months.has(it) && !this.#loaded.get(it)?.isCurrent);
    // The months take turns, so that a large one does not keep the next one blank.
    while (due().length > 0 && months === this.#months) {
      for (const month of due()) {
        this.#signal.throwIfAborted();
        const read = reads.get(month) ?? this.#read(month);
        reads.set(month, read);
        const { value } = await read.next();
        if (value) this.#record(month, value, months);
      }
    }
  });

  #read(month: string) {
    return loadMonth(this.#shown, this.#months.get(month)?.sources ?? [], month);
  }

  #record(month: string, step: { photos: Photo[]; unchecked: number }, months: Map<string, Month>) {
    const { photos, unchecked } = step;
    // A reload keeps the previous photos until it has as many.
    if (unchecked > 0 && photos.length < (this.#loaded.get(month)?.photos.length ?? 0)) return;
    const surplus = (months.get(month)?.estimate ?? 0) - photos.length - unchecked;
    this.#loaded.set(month, {
      photos,
      surplus,
      isCurrent: unchecked === 0 && months === this.#months,
    });
    this.#publish();
  }

  #summarize() {
    const months = new Map<string, Month>();
    const count = (month: string, photos: number) => {
      const found = months.get(month) ?? { sources: [], estimate: 0 };
      found.estimate += photos;
      months.set(month, found);
      return found.sources;
    };
    for (const [folder, packs] of this.#packs) {
      const sourceIn = (sources: Source[]) => {
        if (sources.at(-1)?.folder !== folder) sources.push({ folder, packs: [], waiting: [] });
        return sources[sources.length - 1];
      };
      for (const pack of packs) sourceIn(count(pack.month, pack.count)).packs.push(pack);
      for (const file of this.#underived.get(folderKey(folder))?.files ?? []) {
        sourceIn(count(monthOf(file.taken), 1)).waiting.push(file);
      }
    }
    for (const { taken } of this.#shown.flatMap(({ details }) => details.all)) {
      if (taken) count(monthOf(taken), 1);
    }
    this.#months = months;
    for (const loaded of this.#loaded.values()) loaded.isCurrent = false;
    this.#publish();
  }

  #publish() {
    const newestFirst = [...this.#months].sort(([a], [b]) => (a < b ? 1 : -1));
    this.sections = newestFirst.map(([month, { estimate }]) => {
      const { photos = [], surplus = 0 } = this.#loaded.get(month) ?? {};
      return { month, photos, count: Math.max(estimate - surplus, photos.length) };
    });
    this.notify();
  }

  /** `schedule` keeps the runs of a task from overlapping. */
  #task(name: string, schedule: typeof coalesce, run: () => Promise<void>) {
    return schedule(async () => {
      if (this.#signal.aborted) return;
      await run().then(
        () => this.#errors.delete(name),
        (error: unknown) => this.#errors.set(name, error),
      );
      this.notify();
    });
  }
}
