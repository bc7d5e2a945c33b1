// The step that shares a private directory with the space. It starts and ends with a healed
// household, and leaves no file behind.
//
// The directory has the name of the space's folder, which must not get its copies. They land in a
// folder that no directory syncs, so the members read and change them through their pods.

import { createHash } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { until } from '../../../console/test/pod.js';
import { SPACE, directory, readFolder } from './areas.js';
import { verify } from './claims.js';
import { PENDING, attempt, run } from './commands.js';
import { MARKERS_PER_TEXT, newMarker, takeOut } from './edits.js';
import { heal, scanAndConfirm } from './heal.js';
import { text } from './oracle.js';
import { browseFolder } from './sharing/audience.js';

/** @typedef {import('./world.js').World} World */

const NAMESAKE = 'Shared';

/** The private folder from which each person shares. */
const SOURCES = { Ana: 'Documents', Ben: 'Letters' };

/** The id in the name of a copy whose path a member's file has. */
const CONFLICT_ID = /(?<=\(conflict original) \w+/;

/** The shared directory, and the files that its folder in the space must have. */
class Scene {
  /** The id of that folder. */
  target;
  #world;
  #pod;
  #area;
  /** The parent of the shared directory, in the private folder. */
  #parent;
  /** The markers of each original, by its path in the shared directory. */
  #originals = new Map();
  /** All markers that were written to the private folder. */
  #written = [];
  /** The private folder and the namesake, as their users left them. */
  #private;
  #namesake;
  #expected = new Map();
  /** The paths of the member's own files. */
  #adopted = new Set();

  /** @param {World} world @param {any} pod */
  constructor(world, pod) {
    [this.#world, this.#pod, this.#area] = [world, pod, SOURCES[pod.person]];
    this.#parent = world.uniqueName('share');
    [this.#private, this.#namesake] = [this.#area, NAMESAKE].map((area) => readFolder(pod, area));
  }

  get root() {
    return directory(this.#pod, this.#area, this.#pathOf(''));
  }

  /** Creates an original, and returns its path in the space. */
  add() {
    const path = `keep/${this.#world.uniqueName('f')}.txt`;
    this.#originals.set(path, Array.from({ length: MARKERS_PER_TEXT }, () => this.#sharedMarker(path)));
    this.#expected.set(path, this.#write(this.#pathOf(path), this.#originals.get(path)));
    return path;
  }

  /** Creates a file that must stay private. @param {string} prefix Its path, without the name. */
  addSecret(prefix) {
    const path = `${this.#parent}/${prefix}${this.#world.uniqueName('f')}.txt`;
    this.#write(path, [newMarker(this.#world, this.#pod, this.#area, path)]);
  }

  /** Replaces an original's last marker. @param {string} path @param {string} copy */
  edit(path, copy = path) {
    const markers = this.#originals.get(path);
    markers.push(this.#sharedMarker(path, markers.pop()));
    this.#expected.set(copy, this.#write(this.#pathOf(path), markers, 'r+'));
  }

  /** Deletes an original, but not its expected copy. @param {string} path */
  remove(path) {
    this.#private.delete(this.#pathOf(path));
    this.#world.oracle.retire(takeOut(this.#world, this.#pod, this.#area, this.#pathOf(path)));
  }

  /** A member writes a file in the space. @param {any} member @param {string} path */
  async put(member, path) {
    const [place, bytes] = [this.#place(path), Buffer.from(`${member.role} wrote ${path}\n`)];
    const base = this.#expected.has(path) ? (await member.ask('files.stat', place)).version : undefined;
    await member.ask('files.put', { ...place, base, data: bytes.toString('base64') });
    this.#expected.set(path, bytes);
    this.#adopted.add(path);
  }

  /** A member deletes a file in the space. @param {any} member @param {string} path */
  async decline(member, path) {
    await member.ask('files.delete', this.#place(path));
    this.expectNo(path);
  }

  /** @param {string} path */
  expectNo(path) {
    this.#expected.delete(path);
  }

  expectOnlyAdopted() {
    this.#expected = new Map([...this.#expected].filter(([path]) => this.#adopted.has(path)));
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
    const pods = this.#world.holdersOf(this.#area);
    const lacking = await Promise.all(pods.map((it) => unstored(it, this.#place(), this.#expected)));
    await verify(this.#world, 'active', { lacking });
  }

  /** Checks the copies on every pod, and the private folder and the namesake on every disk. */
  async verifyFolders() {
    await this.save();
    for (const pod of this.#world.holdersOf(NAMESAKE)) {
      const served = async () => {
        const { files } = await browseFolder(pod, this.target);
        return new Map([...files].map(([path, bytes]) => [path.replace(CONFLICT_ID, ''), bytes]));
      };
      await verify(this.#world, 'shared', { expected: () => this.#expected, served });
    }
    for (const [area, tree] of [[this.#area, this.#private], [NAMESAKE, this.#namesake]]) {
      for (const pod of this.#world.holdersOf(area)) await verify(this.#world, 'original', { pod, area, tree });
    }
  }

  /** Deletes the originals, the secrets and the member's files. @param {any} member */
  async clear(member) {
    rmSync(directory(this.#pod, this.#area, this.#parent), { recursive: true });
    this.#world.oracle.retire(this.#written);
    for (const path of this.#adopted) await this.decline(member, path);
  }

  /** @param {string} path @param {string} [replaces] */
  #sharedMarker(path, replaces) {
    const readers = this.#world.holdersOf(NAMESAKE).map(({ person }) => person);
    return this.#world.oracle.write({ area: this.#area, path, device: this.#pod.role, readers, replaces });
  }

  /** @param {string} [path] */
  #place(path) {
    return { space: SPACE, folder: this.target, path };
  }

  /** @param {string} path */
  #pathOf(path) {
    return `${this.#parent}/${NAMESAKE}/${path}`;
  }

  /** @param {string} path In the private folder. @param {string[]} markers */
  #write(path, markers, flag = 'wx') {
    const [file, bytes] = [directory(this.#pod, this.#area, path), text(markers)];
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, bytes, { flag });
    this.#private.set(path, bytes);
    this.#written.push(...markers);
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
 * Shares a directory, changes the copies as a member and then the originals, stops sharing, and
 * withdraws the copies. With `wait`, the host is stopped while the originals change.
 * @param {World} world
 * @param {{ pod: any, wait: number }} subject
 */
export async function shareWithSpace(world, { pod, wait }) {
  if (!pod.areas.includes(NAMESAKE)) return undefined;
  await heal(world);
  const others = world.holdersOf(NAMESAKE).filter((it) => it !== pod);
  const member = others.find(({ person }) => person !== pod.person) ?? others[0];
  const scene = new Scene(world, pod);
  pod.shareCount = (pod.shareCount ?? 0) + 1;
  const [edited, deleted, contested, unwanted] = Array.from({ length: 4 }, () => scene.add());
  for (const prefix of ['', `${NAMESAKE} too/`, `${NAMESAKE}/.`]) scene.addSecret(prefix);
  await scene.save();

  const { id, source } = await run(pod, 'space share', SPACE, scene.root);
  scene.target = source.target;
  const listed = async () => (await pod.ask('share.list')).shares.find((it) => it.id === id);
  await until('the share is active', async () => (await listed()).state === 'active');
  await scene.verifyActive();
  await scene.verifyFolders();

  await scene.put(member, contested);
  await scene.put(member, `keep/${world.uniqueName('f')}.txt`);
  await scene.decline(member, unwanted);
  await scene.verifyFolders();

  if (wait) await world.stop(world.pods.host);
  const late = scene.add();
  scene.edit(edited);
  scene.edit(contested, contested.replace('.txt', ' (conflict original).txt'));
  scene.remove(deleted);
  scene.expectNo(deleted);
  await scanAndConfirm([pod]);
  await world.start(world.pods.host);
  await scene.verifyFolders();

  await run(pod, 'space unshare', id);
  scene.remove(late);
  scene.addSecret(`${NAMESAKE}/keep/`);
  await scene.verifyFolders();

  const { code, report } = await attempt(pod, 'space unshare --withdraw', id);
  if (code !== 0 && code !== PENDING) throw new Error(report);
  scene.expectOnlyAdopted();
  await scene.verifyFolders();
  await scene.clear(member);
  await heal(world);
  return `with ${member.role}`;
}
