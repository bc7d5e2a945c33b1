// The step that shares a private directory with the space. It starts and ends with a healed
// household.
//
// The directory has the name of the space's folder, so its copies land in that area, and the oracle
// records their markers there from the start. The step deletes the originals before it heals, which
// leaves each marker in one area. The copies must then survive whatever follows.

import { createHash } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { until } from '../../../console/test/pod.js';
import { SPACE, directory, readDirectory, readFolder } from './areas.js';
import { verify } from './claims.js';
import { attempt, run } from './commands.js';
import { MARKERS_PER_TEXT, create, edit, newMarker, takeOut } from './edits.js';
import { heal, scanAndConfirm } from './heal.js';
import { text } from './oracle.js';

/** @typedef {import('./world.js').World} World */

const TARGET = 'Shared';

/** The private folder from which each person shares. */
const SOURCES = { Ana: 'Documents', Ben: 'Letters' };

/** The id in the name of a copy whose path a member's file has. */
const CONFLICT_ID = /(?<=\(conflict original) \w+/;

/** The shared directory, and the files that the space's folder must have. */
class Scene {
  #world;
  #pod;
  #area;
  /** The parent of the shared directory, in the private folder. */
  #parent;
  /** The markers of each original, by its path in the shared directory. */
  #originals = new Map();
  /** The markers that must stay private. */
  #secrets = [];
  /** The private folder, as its owner left it. */
  #private;
  #expected;

  /** @param {World} world @param {any} pod */
  constructor(world, pod) {
    [this.#world, this.#pod, this.#area] = [world, pod, SOURCES[pod.person]];
    this.#parent = world.uniqueName('share');
    this.#private = readFolder(pod, this.#area);
    this.#expected = readFolder(pod, TARGET);
  }

  get root() {
    return directory(this.#pod, this.#area, this.#pathOf(''));
  }

  /** Creates an original, and returns its path in the space. */
  add() {
    const path = `keep/${this.#world.uniqueName('f')}.txt`;
    const marker = () => newMarker(this.#world, this.#pod, TARGET, path);
    this.#originals.set(path, Array.from({ length: MARKERS_PER_TEXT }, marker));
    this.#expected.set(path, this.#write(this.#pathOf(path), this.#originals.get(path)));
    return path;
  }

  /** Creates a file that must stay private. @param {string} prefix Its path, without the name. */
  addSecret(prefix) {
    const path = `${this.#parent}/${prefix}${this.#world.uniqueName('f')}.txt`;
    this.#secrets.push(newMarker(this.#world, this.#pod, this.#area, path));
    this.#write(path, this.#secrets.slice(-1));
  }

  /** Replaces an original's last marker. @param {string} path @param {string} copy */
  edit(path, copy = path) {
    const markers = this.#originals.get(path);
    markers.push(newMarker(this.#world, this.#pod, TARGET, path, markers.pop()));
    this.#expected.set(copy, this.#write(this.#pathOf(path), markers, 'r+'));
  }

  /** Deletes an original, but not its expected copy. Returns its markers. @param {string} path */
  remove(path) {
    this.#private.delete(this.#pathOf(path));
    return takeOut(this.#world, this.#pod, this.#area, this.#pathOf(path));
  }

  /** Expects a file of the space as it is, or is missing, on a disk. @param {any} pod @param {string} path */
  expectAsOn(pod, path) {
    const bytes = readFolder(pod, TARGET).get(path);
    if (bytes) this.#expected.set(path, bytes);
    else this.expectNo(path);
  }

  /** @param {string} path */
  expectNo(path) {
    this.#expected.delete(path);
  }

  /** Waits until the owner's computers have saved the originals. */
  async save() {
    const pods = this.#world.holdersOf(this.#area);
    await verify(this.#world, 'converged', { areas: [this.#area], advance: () => scanAndConfirm(pods) });
    const files = new Map([...this.#private].filter(([path]) => path.startsWith(`${this.#parent}/`)));
    await until('the originals are saved', async () =>
      (await unstored(this.#pod, { folder: this.#area }, files)).length === 0);
  }

  /** The computer in charge may be either of the owner's, and reports before the other has synced. */
  async verifyActive() {
    const [files, pods] = [readDirectory(this.root), this.#world.holdersOf(this.#area)];
    const due = new Map([...files].filter(([path]) => this.#originals.has(path)));
    const lacking = await Promise.all(pods.map((it) => unstored(it, { space: SPACE, folder: TARGET }, due)));
    await verify(this.#world, 'active', { lacking });
  }

  /** Checks the space's folder and the private one, on every disk. */
  async verifyFolders() {
    const pods = this.#world.holdersOf(TARGET);
    await this.save();
    for (const pod of pods) {
      const served = async () => {
        await scanAndConfirm(pods);
        return new Map([...readFolder(pod, TARGET)].map(([path, bytes]) => [path.replace(CONFLICT_ID, ''), bytes]));
      };
      await verify(this.#world, 'shared', { expected: () => this.#expected, served });
    }
    for (const pod of this.#world.holdersOf(this.#area)) {
      await verify(this.#world, 'original', { pod, area: this.#area, tree: this.#private });
    }
  }

  /** Deletes the originals and the secrets. */
  clear() {
    rmSync(directory(this.#pod, this.#area, this.#parent), { recursive: true });
    this.#world.oracle.retire(this.#secrets);
  }

  /** @param {string} path */
  #pathOf(path) {
    return `${this.#parent}/${TARGET}/${path}`;
  }

  /** @param {string} path In the private folder. @param {string[]} markers */
  #write(path, markers, flag = 'wx') {
    const [file, bytes] = [directory(this.#pod, this.#area, path), text(markers)];
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, bytes, { flag });
    this.#private.set(path, bytes);
    return bytes;
  }
}

/**
 * The paths of `files` for which a pod's replica does not report these contents.
 * @param {any} pod @param {object} folder @param {Map<string, Buffer>} files
 */
async function unstored(pod, folder, files) {
  const paths = [];
  for (const [path, bytes] of files) {
    const entry = await pod.ask('files.stat', { ...folder, path }).catch(String);
    const isStored = entry.sha256 === createHash('sha256').update(bytes).digest('hex');
    if (!isStored) paths.push(`${pod.role}, ${path}: ${JSON.stringify(entry)}`);
  }
  return paths;
}

/**
 * Shares a directory, changes the copies as a member and then the originals, and stops sharing.
 * With `wait`, the host is stopped while the originals change.
 * @param {World} world
 * @param {{ pod: any, wait: number }} subject
 */
export async function shareWithSpace(world, { pod, wait }) {
  if (!pod.areas.includes(TARGET)) return undefined;
  await heal(world);
  const others = world.holdersOf(TARGET).filter((it) => it !== pod);
  const member = others.find(({ person }) => person !== pod.person) ?? others[0];
  const scene = new Scene(world, pod);
  pod.shareCount = (pod.shareCount ?? 0) + 1;
  const [edited, deleted, contested, unwanted] = Array.from({ length: 4 }, () => scene.add());
  for (const prefix of ['', `${TARGET} too/`, `${TARGET}/.`]) scene.addSecret(prefix);
  await scene.save();

  const { id } = await run(pod, 'space share', SPACE, scene.root);
  const listed = async () => (await attempt(pod, 'space shares')).data.shares.find((it) => it.id === id);
  await until('the share is active', async () => (await listed()).state === 'active');
  await scene.verifyActive();
  await scene.verifyFolders();

  await edit(world, member, TARGET, contested, 0);
  world.oracle.retire(takeOut(world, member, TARGET, unwanted));
  const added = await create(world, member, TARGET, 'keep');
  for (const path of [contested, unwanted, added]) scene.expectAsOn(member, path);
  await scene.verifyFolders();

  if (wait) await world.stop(world.pods.host);
  const late = scene.add();
  scene.edit(edited);
  scene.edit(contested, contested.replace('.txt', ' (conflict original).txt'));
  world.oracle.retire(scene.remove(deleted));
  scene.expectNo(deleted);
  await scanAndConfirm([pod]);
  await world.start(world.pods.host);
  await scene.verifyFolders();

  await run(pod, 'space unshare', id);
  scene.remove(late);
  scene.addSecret(`${TARGET}/keep/`);
  await scene.verifyFolders();
  scene.clear();
  await heal(world);
  return `with ${member.role}`;
}
