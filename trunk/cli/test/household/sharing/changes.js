// What Ana does with her files, notes and album. None of these steps approves anything.

import { createHash } from 'node:crypto';
import { chmodSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { run } from '../commands.js';
import { bytesOf } from './contents.js';
import { FOLDER, change, modeOf, move, pathOn, save, write, writeRules } from './disk.js';
import { ARCHIVES } from './tree.js';

/** @typedef {import('./tree.js').Entry} Entry */
/** @typedef {import('./world.js').SharingWorld} World */

const EXTENSIONS = { directory: '', text: '.txt', note: '.md', photo: '.jpg', video: '.mov' };

const isDirectory = (entry) => entry.isDirectory;
const isNote = (entry) => entry.extension === '.md';
const isText = (entry) => isNote(entry) || entry.extension === '.txt';
const isMedia = (entry) => !entry.isDirectory && !isText(entry);

/** The top, `Locked` and `Deleted` stay where they are. */
const isMovable = (entry) => entry.parent !== undefined && !ARCHIVES.includes(entry.path);

/** @param {World} world */
export function add(world, { pod, to, kind = 'text', name, secret }) {
  const parent = world.choose(to, isDirectory);
  return parent && change(world, pod, () => {
    const entry = world.tree.add(parent, name ?? world.uniqueName('f') + EXTENSIONS[kind]);
    entry.isPrivate = Boolean(secret);
    return write(pod, entry).path;
  });
}

/** The ways in which editors save. Word and Vim keep the old file until the new one is written. */
const SAVES = {
  inPlace: (_, pod, file) => write(pod, file),
  atomic(_, pod, file) {
    const temporary = join(dirname(pathOn(pod, file)), '.goutputstream-1');
    write(pod, file, temporary);
    renameSync(temporary, pathOn(pod, file));
  },
  async slow(world, pod, file) {
    const old = join(dirname(pathOn(pod, file)), isNote(file) ? `${file.name}~` : '~WRL0002.tmp');
    renameSync(pathOn(pod, file), old);
    await save(world, pod);
    write(pod, file);
    rmSync(old);
  },
};

/** @param {World} world */
export function edit(world, { pod, path, how = 'inPlace' }) {
  const file = world.choose(path, isText);
  return file && change(world, pod, async () => {
    world.tree.edit(file);
    await SAVES[how](world, pod, file);
    return file.path;
  });
}

/** A note gains an embed, which may be inside a comment. @param {World} world */
export function embed(world, { pod, path, to, commented }) {
  const [note, file] = [world.choose(path, isNote), world.choose(to, (it) => !isDirectory(it) && !isNote(it))];
  if (!note || !file || note.version.embeds.some(({ name }) => name === file.name)) return undefined;
  return change(world, pod, () => {
    world.tree.edit(note, [...note.version.embeds, { name: file.name, isCommented: Boolean(commented) }]);
    return `${file.path} in ${write(pod, note).path}`;
  });
}

/** Another file gets the name that a note embeds. @param {World} world */
export function namesake(world, { pod, path, to, index = 0 }) {
  const note = world.choose(path, (it) => isNote(it) && it.version.embeds.length > 0);
  const parent = world.choose(to, isDirectory);
  if (!note || !parent) return undefined;
  const { name } = note.version.embeds[index % note.version.embeds.length];
  return isFree(world, parent, name) ? add(world, { pod, to: parent.path, name }) : undefined;
}

const isFree = ({ tree }, parent, name) => !tree.at(join(parent.path, name));

/** @param {World} world */
export function rename(world, { pod, path }) {
  const entry = world.choose(path, isMovable);
  return entry && moveTo(world, pod, entry, entry.parent, newName(world, entry));
}

/** Moves a file or directory, which may enter or leave shared places. @param {World} world */
export function moveEntry(world, { pod, path, to }) {
  const entry = world.choose(path, isMovable);
  const parent = entry && world.choose(to, (it) => isDirectory(it) && !it.isWithin(entry) && it !== entry.parent);
  return parent && moveTo(world, pod, entry, parent);
}

const newName = (world, entry) => world.uniqueName('r') + entry.extension;

function moveTo(world, pod, entry, parent, name = entry.name) {
  return change(world, pod, () => {
    const from = entry.path;
    move(pod, entry, parent, isFree(world, parent, name) ? name : newName(world, entry));
    return `${from} to ${entry.path}`;
  });
}

/** @param {World} world */
export function remove(world, { pod, path }) {
  const entry = world.choose(path, isMovable);
  return entry && change(world, pod, () => erase(world, pod, entry));
}

function erase({ tree }, pod, entry) {
  rmSync(pathOn(pod, entry), { recursive: true });
  tree.delete(entry);
  return entry.path;
}

/**
 * Renames or deletes a file or directory, and gives its name to a new one. A new directory gets a
 * new file, and with `same` also the names of the old files. `pace` is `once`, `scanned` for a scan
 * in between, or `stopped` for a stopped pod.
 * @param {World} world
 */
export function reuse(world, { pod, path, how = 'rename', pace = 'once', same }) {
  const [{ tree }, old] = [world, world.choose(path, isMovable)];
  return old && change(world, pod, async () => {
    const { parent, name } = old;
    const namesakes = tree.files.filter((it) => same && it.parent === old);
    if (pace === 'stopped') await world.stop(pod);
    if (how === 'rename') move(pod, old, parent, newName(world, old));
    else erase(world, pod, old);
    if (pace === 'scanned') await save(world, pod);
    const succeed = (entry, into, as = entry.name) => {
      entry.successors.push(write(pod, tree.add(into, as)));
      return entry.successors.at(-1);
    };
    const successor = succeed(old, parent, name);
    for (const file of namesakes) succeed(file, successor);
    if (old.isDirectory) write(pod, tree.add(successor, `${world.uniqueName('f')}.txt`));
    return successor.path;
  });
}

/** Makes an entry `private` or `ignored`, or moves it to `Locked` or `Deleted`. @param {World} world */
export function hide(world, { pod, path, how }) {
  const { tree } = world;
  const entry = world.choose(path, (it) => isMovable(it) && !(how === 'ignored' && it.isDirectory));
  if (entry && ARCHIVES.includes(how)) return moveTo(world, pod, entry, tree.at(how));
  return entry && change(world, pod, () => {
    if (how === 'ignored') {
      tree.ignored.add(entry.name);
      writeRules(world, pod);
    } else {
      entry.isPrivate = true;
      chmodSync(pathOn(pod, entry), modeOf(entry));
    }
    return entry.path;
  });
}

/** Writes a note as the console does, outside any vault. @param {World} world */
export async function jot(world, { pod }) {
  const title = world.uniqueName('Jotting');
  const body = world.tree.mark(`text of the note ${title}, which is in no vault`);
  await world.start(pod);
  await pod.ask('data.set', { path: `notes/${title}`, fields: { title, body } });
  return title;
}

/** Turns the folder into a vault, or back. @param {World} world */
export function switchNotes(world, { pod }) {
  const { tree } = world;
  return change(world, pod, async () => {
    const command = tree.isVault ? 'folder notes --off' : world.wasVault ? 'folder notes --on' : 'folder add --notes';
    await run(pod, command, pathOn(pod, tree.root));
    world.wasVault = true;
    // A share left the notes out, and asks before it copies them as files.
    for (const { url, approval } of world.outlets) approval.mayAsk ||= tree.isVault && !url;
    tree.isVault = !tree.isVault;
    return tree.isVault ? 'on' : 'off';
  });
}

/** Adds a photo or video to the album, or takes it out. @param {World} world */
export async function collect(world, { pod, path }) {
  if (!world.choose(path, isMedia)) await add(world, { pod, to: 0, kind: 'photo' });
  const [{ album }, photo] = [world, world.choose(path, isMedia)];
  return photo && change(world, pod, async () => {
    const { folders } = await pod.ask('files.folders');
    const folder = folders.find(({ name }) => name === FOLDER).id;
    const file = album.ids.get(photo) ?? (await fileId(pod, folder, photo));
    const sha256 = createHash('sha256').update(bytesOf(photo.extension, photo.version)).digest('hex');
    const isLeaving = album.photos.delete(photo);
    if (!isLeaving) album.photos.add(photo);
    album.ids.set(photo, file);
    const photos = { [file]: isLeaving ? { $delete: true } : { path: photo.path, sha256 } };
    const fields = { v: 1, folder, title: album.title, photos };
    await pod.ask('data.set', { path: `photo-albums/${album.title}`, fields, merge: true });
    return `${photo.path} ${isLeaving ? 'leaves' : 'joins'}`;
  });
}

async function fileId(pod, folder, { path }) {
  const { version } = await pod.ask('files.stat', { folder, path });
  const request = { app: 'org.rhizome.files', path: `folders/${folder}/versions/${version}` };
  return (await pod.ask('data.get', request)).document.fields.file;
}
