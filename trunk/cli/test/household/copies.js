// Makes a backup, pin or export, restores it alone, and compares it with the pod's directories.

import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { folderWith } from '../../../console/test/pod.js';
import {
  AREAS, RECORDS, SPACE, albumIn, isFolder, readAlbums, readArea, readDirectory,
} from './areas.js';
import { verify } from './claims.js';
import { PARTIAL, attempt, run } from './commands.js';
import { isConflictCopy, search } from './oracle.js';

const hasResult = ({ code }) => code === 0 || code === PARTIAL;

const newPath = async (name) => join(await folderWith('disk'), name);

/** Each makes a copy, and returns the command's result and the copy's path. */
const KINDS = {
  async backup(pod) {
    const path = await newPath('backup.car');
    return [await attempt(pod, 'backup create', path), path];
  },
  async pin(pod) {
    if (pod.pin) return [await attempt(pod, 'pin sync'), pod.pin];
    const path = await folderWith('disk');
    const result = await attempt(pod, 'pin add disk', path);
    if (hasResult(result)) pod.pin = path;
    return [result, path];
  },
  async export(pod) {
    const path = await newPath('export');
    return [await attempt(pod, 'export', path), path];
  },
};

export async function copy(world, pod, kind) {
  // Only the owner's backups include a space.
  const isCovered = (area) => kind === 'export' || pod.person === 'Ana' || !AREAS[area].isShared;
  const before = await liveFiles(world, pod, pod.areas.filter(isCovered));
  const albums = await albumsOf(world, pod, pod.areas.filter(isCovered));
  const [result, path] = await KINDS[kind](pod);
  if (!hasResult(result)) return `refused with ${result.code}`;
  // A folder that waits for newer contents has outdated files, which a copy need not have.
  const { folders } = await pod.ask('folder.list');
  const idle = folders.filter((it) => it.state === 'idle' && it.pending === 0).map((it) => it.name);
  // An export has only winning values, and a concurrent one may have arrived meanwhile.
  const records = await liveFiles(world, pod, pod.areas.filter((area) => !isFolder(area)));
  const winners = records.flatMap(({ markers }) => markers);
  const files = before.filter((it) => isFolder(it.area) || winners.includes(it.markers[0]));
  const exported = kind === 'export' ? path : await restore(world, pod, kind, path);
  const found = markersOfExport(world, exported);
  await verify(world, 'local', { files: files.filter(({ area }) => idle.includes(area)), found });
  const claim = result.code === 0 ? 'complete' : 'partial';
  await verify(world, claim, { pod, files, found, output: result.output });
  if (result.code === 0 && albums.length > 0) {
    await verify(world, 'archived', { albums, documents: documentsOfExport(exported) });
  }
  if (kind === 'pin' && result.code === 0) await extract(world, pod, path, files);
  return `exit ${result.code}, ${files.length} files compared`;
}

/** A complete pin also gives up its files without a restore. */
async function extract(world, pod, pin, all) {
  const [files, path] = [all.filter(({ area }) => isFolder(area)), await newPath('extracted')];
  if (files.length === 0) return;
  const { output } = await attempt(pod, 'pin extract', pin, '--to', path, ...world.words[pod.person]);
  const found = new Set(world.oracle.markersOf(readDirectory(path)));
  await verify(world, 'complete', { pod, files, found, output });
}

/** Searches the host's disk, and each person's computer and export, for other people's writes. */
export async function audit(world) {
  const places = [['host', world.pods.host.home]];
  for (const pod of [world.pods.laptop, world.pods.ben]) {
    const path = await newPath('export');
    await run(pod, 'export', path);
    places.push([pod.person, path], [pod.person, pod.home]);
  }
  await verify(world, 'private', { places });
}

/** The albums that a pod has. One that was put back may still lack some. */
async function albumsOf(world, pod, areas) {
  const albums = [];
  for (const album of world.albums.filter(({ area }) => areas.includes(area))) {
    const found = albumIn(await readAlbums(pod, album.area), album.title);
    if (`${found}` === `${album.hashes.toSorted()}`) albums.push(album);
  }
  return albums;
}

function documentsOfExport(root) {
  const paths = ['', `spaces/${SPACE}`].map((it) => join(root, it, 'documents.jsonl')).filter(existsSync);
  const lines = paths.flatMap((path) => readFileSync(path, 'utf8').split('\n'));
  return lines.filter(Boolean).map((line) => JSON.parse(line));
}

async function liveFiles({ oracle }, pod, areas) {
  const files = [];
  for (const area of areas) {
    for (const [path, bytes] of await readArea(pod, area)) {
      const markers = oracle.markersIn(bytes).filter((marker) => oracle.isLive(marker));
      const isListed = isFolder(area) || !isConflictCopy(path);
      if (isListed && markers.length > 0) files.push({ area, path, markers });
    }
  }
  return files;
}

/** Restores into a pod that reaches no peer, and returns the path of that pod's export. */
async function restore(world, { person }, kind, source) {
  const pod = await world.newPod(`restored ${kind}`);
  // With `--offline` alone, a restored space would still reach its host.
  writeFileSync(join(pod.dir, 'isolated'), '');
  const home = await newPath('folders');
  const flags = ['--offline', '--name', 'restored', '--folders-to', home, ...world.words[person]];
  // A pin's spaces are taken over, and a file's stay read-only.
  if (kind === 'pin') flags.push('--all-lost');
  const restored = await attempt(pod, `${kind} restore`, source, ...flags);
  assert.ok(hasResult(restored), restored.report);
  const written = new Set(world.oracle.markersOf(readDirectory(home)));
  const [exported, path] = await KINDS.export(pod);
  assert.ok(hasResult(exported), exported.report);
  const unwritten = markersOfFolders(world, path).filter((marker) => !written.has(marker));
  assert.deepEqual(unwritten, [], `the restore did not write these: ${restored.report}`);
  await world.destroy(pod);
  return path;
}

function markersOfFolders({ oracle }, root) {
  const folders = ['folders', `spaces/${SPACE}/folders`].map((it) => readDirectory(join(root, it)));
  return folders.flatMap((tree) => [...oracle.markersOf(tree)]);
}

function markersOfExport({ oracle }, root) {
  const documents = readFileSync(join(root, 'documents.jsonl'), 'utf8').split('\n').filter(Boolean);
  const records = documents.filter((line) => JSON.parse(line).path.startsWith(`${RECORDS}/`));
  const inFolders = markersOfFolders({ oracle }, root);
  const attached = oracle.markersOf(readDirectory(join(root, 'files')));
  return new Set([...inFolders, ...attached, ...search(Buffer.from(records.join()))]);
}
