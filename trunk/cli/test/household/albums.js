// Steps that make albums. Each starts and ends with a healed household, so its album must survive
// whatever follows. The documents are those of docs/format/photos.md.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { folderWith } from '../../../console/test/pod.js';
import { SPACE, readFolder } from './areas.js';
import { verify } from './claims.js';
import { run } from './commands.js';
import { create, newMarker } from './edits.js';
import { heal } from './heal.js';
import { photo } from './oracle.js';

/** @typedef {import('./world.js').World} World */

const TAKEN = JSON.stringify({ photoTakenTime: { timestamp: '1200000000' } });

/** @param {Buffer} bytes */
const hashOf = (bytes) => createHash('sha256').update(bytes).digest('hex');

/**
 * Two people change one shared album, each while their computer is the only running pod.
 * @param {World} world
 * @param {{ pod: any }} subject
 */
export async function album(world, { pod }) {
  const { ben } = world.pods;
  if (!ben.areas.includes('Shared')) return undefined;
  await heal(world);
  const paths = [];
  for (const adder of [pod, pod, ben]) paths.push(await create(world, adder, 'Shared', 'keep'));
  await heal(world);
  const [title, [first, hers, his]] = [world.uniqueName('album'), await membersAt(pod, paths)];
  /** @type {(on: any, photos: object, more?: object) => Promise<unknown>} */
  const write = (on, photos, more) => {
    const fields = { v: 1, folder: first.folder, photos, ...more };
    return on.ask('data.set', { space: SPACE, path: `photo-albums/${title}`, fields, merge: true });
  };
  await write(pod, { [first.file]: first.reference }, { title });
  const expected = { title, area: 'Shared', hashes: [first.reference.sha256] };
  world.albums.push(expected);
  await heal(world);
  const changes = new Map([
    [pod, { [hers.file]: hers.reference, [first.file]: { $delete: true } }],
    [ben, { [his.file]: his.reference }],
  ]);
  for (const [editor, photos] of changes) {
    await Promise.all(world.everyone.filter((it) => it !== editor).map((it) => world.stop(it)));
    await world.start(editor);
    await write(editor, photos);
  }
  expected.hashes = [hers, his].map(({ reference }) => reference.sha256);
  await heal(world);
  return title;
}

/** @param {any} pod @param {string[]} paths Files of the shared folder. */
async function membersAt(pod, paths) {
  const { folders } = await pod.ask('files.folders', { space: SPACE });
  const folder = folders.find((/** @type {any} */ { name }) => name === 'Shared').id;
  return Promise.all(
    paths.map(async (path) => {
      const { version, sha256 } = await pod.ask('files.stat', { space: SPACE, folder, path });
      const request = { app: 'org.rhizome.files', path: `folders/${folder}/versions/${version}` };
      const { document } = await pod.ask('data.get', { space: SPACE, ...request });
      return { folder, file: document.fields.file, reference: { path, sha256 } };
    }),
  );
}

/**
 * Imports a Takeout twice, which must store each photo once. Then it imports another and undoes
 * that, which must take only its own photo.
 * @param {World} world
 * @param {{ pod: any }} subject
 */
export async function takeout(world, { pod }) {
  await heal(world);
  const kept = await newTakeout(world, pod, 2);
  for (const _ of ['first', 'again']) await run(pod, 'import takeout', kept.path);
  world.albums.push({ title: kept.title, area: 'Photos', hashes: kept.hashes });
  const mistake = await newTakeout(world, pod, 1);
  const { batch } = await run(pod, 'import takeout', mistake.path);
  await heal(world);
  await run(pod, 'import undo', batch);
  world.oracle.retire(mistake.markers);
  await heal(world);
  const stored = [...readFolder(pod, 'Photos').values()].map(hashOf);
  const counts = [...kept.hashes, ...mistake.hashes].map(
    (it) => stored.filter((hash) => hash === it).length,
  );
  assert.deepEqual(counts, [1, 1, 0], 'the copies of two imported photos and an undone one');
  await verify(world, 'albums', {
    expected: [{ title: mistake.title, area: 'Photos', hashes: [] }],
  });
  return kept.title;
}

/**
 * An unpacked Takeout with one album, whose photos are also in a year's directory.
 * @param {World} world @param {any} pod @param {number} length
 */
async function newTakeout(world, pod, length) {
  const title = world.uniqueName('Trip');
  const names = Array.from({ length }, () => `${world.uniqueName('f')}.jpg`);
  const markers = names.map((name) => newMarker(world, pod, 'Photos', name));
  const files = names.flatMap((name, at) =>
    [title, 'Photos from 2008'].flatMap((directory) => [
      [`Google Photos/${directory}/${name}`, photo(markers[at])],
      [`Google Photos/${directory}/${name}.json`, TAKEN],
    ]),
  );
  const path = await folderWith('Takeout', Object.fromEntries(files));
  return { title, path, markers, hashes: markers.map((marker) => hashOf(photo(marker))) };
}
