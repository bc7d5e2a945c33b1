// Records what the users wrote, replaced and deleted, and judges a tree of files by that record.
// It performs no IO and uses no product code. A tree is a Map from paths to bytes.

import { createHash } from 'node:crypto';

const MARKER = /mk[0-9a-f]{16}/g;
const CONFLICT_SUFFIX = / \(conflict [^)]*\)/g;

export const PHOTO_BYTES = 200_000;

/** Blank lines separate the markers, so that edits of different markers do not overlap. */
export const text = (markers) => Buffer.from(markers.map((marker) => `${marker}\n`).join('\n'));

/** A marker, then incompressible bytes that depend on it. */
export function photo(marker) {
  const noise = createHash('shake256', { outputLength: PHOTO_BYTES }).update(marker).digest();
  return Buffer.concat([text([marker]), noise]);
}

/** Everything that looks like a marker, in any kind of data. */
export const search = (bytes) => bytes.toString('latin1').match(MARKER) ?? [];

const withoutConflict = (path) => path.replace(CONFLICT_SUFFIX, '');
export const isConflictCopy = (path) => withoutConflict(path) !== path;

/** Every new or renamed file gets a unique name, which its conflict copies keep. */
const nameOf = (path) => withoutConflict(path).split('/').at(-1);

export class Oracle {
  /**
   * The writes, by marker. Their states are:
   * - `live`: it must exist.
   * - `retired`: a user saw it, and replaced or deleted it. A concurrent edit may keep it.
   * - `buried`: it is retired, and all devices have agreed that it is gone.
   * - `waived`: it was at risk in a fault, and the product had not called it safe.
   */
  #writes = new Map();
  /** The first name of each renamed file, by its later names. */
  #firstNames = new Map();
  /** The markers that were written in a directory which is still receive-only. */
  #confined = new Set();

  /** Records a write and returns its marker. `replaces` is the marker that the user overwrote. */
  write({ area, path = '', device, readers, replaces, isPhoto = false }) {
    const hash = createHash('sha256').update(`${this.#writes.size}`).digest('hex');
    const marker = `mk${hash.slice(0, 16)}`;
    const origin = { area, file: this.#fileOf(path), device, readers };
    this.#writes.set(marker, { marker, ...origin, replaces, isPhoto, state: 'live' });
    if (replaces) this.retire([replaces]);
    return marker;
  }

  rename(from, to) {
    this.#firstNames.set(nameOf(to), this.#fileOf(from));
  }

  retire(markers) {
    this.#change(markers, ['live', 'waived'], 'retired');
  }

  /** A user edited or renamed a file with these markers, so they may spread again. */
  touch(markers) {
    this.#change(markers, ['buried'], 'retired');
  }

  /** A user asked for these markers back, so they may displace newer text. */
  restore(markers) {
    for (const marker of markers) this.#writes.get(marker).isRestored = true;
  }

  /** A user on `device` restored the version with the marker `older`, in place of `newer`. */
  revert(newer, older, device) {
    this.retire([newer]);
    const restored = { state: 'live', device, isRestored: true, isSettled: false };
    Object.assign(this.#writes.get(older), restored);
  }

  /** The product has promised that these markers outlive their device. */
  secure(markers) {
    for (const marker of markers) this.#writes.get(marker).isSettled = true;
  }

  /** These markers must stay in the receive-only directory in which they were written. */
  confine(markers) {
    for (const marker of markers) this.#confined.add(marker);
  }

  /** That directory is two-way again. */
  release() {
    this.#confined.clear();
  }

  waive(markers) {
    this.#change(markers, ['live'], 'waived');
  }

  /** All devices agree on `tree`. */
  settle(area, tree) {
    const present = this.markersOf(tree);
    for (const write of this.#writes.values()) {
      if (write.area !== area) continue;
      write.isSettled = true;
      if (present.has(write.marker)) this.#change([write.marker], ['waived'], 'live');
      else this.#change([write.marker], ['retired'], 'buried');
    }
  }

  isLive(marker) {
    return this.#writes.get(marker)?.state === 'live';
  }

  isPhoto(marker) {
    return this.#writes.get(marker).isPhoto;
  }

  /** Whether a marker was written to the file at `path`, under any of its names. */
  isIn(marker, path) {
    return this.#writes.get(marker).file === this.#fileOf(path);
  }

  writtenTo(path) {
    return this.#where(({ marker }) => this.isIn(marker, path));
  }

  /** Whether a fault may have taken the file's latest version. */
  mayBeLost(path) {
    const states = this.writtenTo(path).map((marker) => this.#writes.get(marker).state);
    return states.includes('waived') || !states.includes('live');
  }

  /** The markers that a device wrote since all devices last agreed. */
  unsettled(device) {
    return this.#where((write) => write.device === device && !write.isSettled);
  }

  /** The intact markers of a file. */
  markersIn(bytes) {
    return this.#parse(bytes).filter((line) => this.#writes.has(line));
  }

  markersOf(tree) {
    return new Set([...tree.values()].flatMap((bytes) => this.markersIn(bytes)));
  }

  /** The live markers that `tree` lacks. */
  missing(area, tree) {
    const present = this.markersOf(tree);
    const live = this.#where((write) => write.area === area && write.state === 'live');
    return live.filter((marker) => !present.has(marker));
  }

  /** The lines that no user wrote. */
  invented(tree) {
    return [...tree].flatMap(([path, bytes]) => {
      const lines = this.#parse(bytes).filter((line) => !this.#writes.has(line));
      return lines.slice(0, 3).map((line) => `${path} has ${JSON.stringify(line.slice(0, 80))}`);
    });
  }

  /** The files that have an older text than their own conflict copy. */
  displaced(tree) {
    const copies = [...tree.keys()].filter(isConflictCopy);
    return copies.flatMap((copy) => {
      const path = withoutConflict(copy);
      const isOlder = tree.has(path) && this.#isOlder(tree.get(path), tree.get(copy));
      return isOlder ? [`${path} is an earlier version of ${copy}`] : [];
    });
  }

  /** The files with a buried marker. A conflict copy may keep an old text. */
  returned(tree) {
    const isBuried = (marker) => this.#writes.get(marker).state === 'buried';
    const paths = [...tree.keys()].filter((path) => !isConflictCopy(path));
    return paths.filter((path) => this.markersIn(tree.get(path)).some(isBuried));
  }

  /** The files of another directory that have a confined marker. */
  escaped(tree) {
    const isConfined = (marker) => this.#confined.has(marker);
    return [...tree.keys()].filter((path) => this.markersIn(tree.get(path)).some(isConfined));
  }

  /** The markers in `bytes` that `person` must not be able to read. */
  leaked(person, bytes) {
    const isSecret = (marker) => this.#writes.get(marker)?.readers.includes(person) === false;
    return search(bytes).filter(isSecret);
  }

  describe(marker) {
    const { area, file, device } = this.#writes.get(marker);
    return `${marker}, which ${device} wrote in ${file} of ${area}`;
  }

  #fileOf(path) {
    return this.#firstNames.get(nameOf(path)) ?? nameOf(path);
  }

  #where(matches) {
    return [...this.#writes.values()].filter(matches).map(({ marker }) => marker);
  }

  #change(markers, from, to) {
    for (const marker of markers) {
      const write = this.#writes.get(marker);
      if (from.includes(write.state)) write.state = to;
    }
  }

  /** The lines of a text, or the marker of an intact photo. */
  #parse(bytes) {
    const [first] = bytes.toString('latin1', 0, 80).split('\n');
    if (!this.#writes.get(first)?.isPhoto) return bytes.toString().split('\n').filter(Boolean);
    return [bytes.equals(photo(first)) ? first : `a corrupt copy of ${first}`];
  }

  /** Whether users turned the file `older` into `newer`. */
  #isOlder(older, newer) {
    const [markers, current] = [this.markersIn(older), this.markersIn(newer)];
    const ancestors = new Set();
    for (let marker of current) {
      while ((marker = this.#writes.get(marker).replaces)) ancestors.add(marker);
    }
    const differing = markers.filter((marker) => !current.includes(marker));
    const isStale = (marker) => ancestors.has(marker) && !this.#writes.get(marker).isRestored;
    return differing.length > 0 && differing.every(isStale);
  }
}
