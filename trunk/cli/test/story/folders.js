// Synced folders. `story.folders` has the files that each must contain.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdir, readFile, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { folderWith } from '../../../console/test/pod.js';
import { TIMEOUT, eventually, run } from './commands.js';

const FLAGS = { Vault: ['--notes'], Shared: ['--space', 'Family'] };

export async function addFolders(pod) {
  for (const name of pod.folders) {
    await run(pod, 'folder add', join(pod.home, name), ...(FLAGS[name] ?? []));
  }
}

export async function waitForFolders(pod) {
  for (const name of pod.folders) await run(pod, 'folder wait', join(pod.home, name), ...TIMEOUT);
}

export async function save(story, pod, folder, files) {
  for (const [path, bytes] of Object.entries(files)) {
    await mkdir(dirname(join(pod.home, folder, path)), { recursive: true });
    await writeFile(join(pod.home, folder, path), bytes);
    story.folders[folder][path] = bytes;
  }
}

/** Edits the text on this disk, which may lack the edits of other devices. */
export async function edit(story, pod, folder, path, from, to) {
  const file = join(pod.home, folder, path);
  await writeFile(file, (await readFile(file, 'utf8')).replace(from, to));
  story.folders[folder][path] = story.folders[folder][path].replace(from, to);
}

export async function move(story, pod, folder, from, to) {
  await rename(join(pod.home, folder, from), join(pod.home, folder, to));
  story.folders[folder][to] = story.folders[folder][from];
  delete story.folders[folder][from];
}

export async function remove(story, pod, folder, path) {
  await rm(join(pod.home, folder, path));
  story.trash.push({ folder, path, bytes: story.folders[folder][path] });
  delete story.folders[folder][path];
}

export async function readTree(dir) {
  const files = {};
  for (const entry of await readdir(dir, { recursive: true, withFileTypes: true })) {
    const path = relative(dir, join(entry.parentPath, entry.name));
    if (!entry.isFile() || path.startsWith('.rhizome/')) continue;
    files[path] = await readFile(join(dir, path));
  }
  return files;
}

/** Compares names and bytes. Large files appear in a failure as hashes. */
export function assertSameFiles(actual, expected) {
  const hash = (bytes) => createHash('sha256').update(bytes).digest('hex');
  const show = (bytes) => (bytes.length < 1000 ? bytes.toString('latin1') : hash(bytes));
  const list = (files) =>
    Object.fromEntries(Object.entries(files).map(([path, it]) => [path, show(Buffer.from(it))]));
  assert.deepEqual(list(actual), list(expected));
}

export async function checkFolders(story, pod) {
  for (const name of pod.folders) {
    await eventually(`${name} on ${pod.name}`, async () =>
      assertSameFiles(await readTree(join(pod.home, name)), story.folders[name]));
  }
}

export async function checkTrash(story, pod) {
  for (const { folder, path, bytes } of story.trash) {
    if (!pod.folders.includes(folder)) continue;
    const out = await folderWith('undeleted');
    await run(pod, 'folder restore', join(pod.home, folder, path), '--to', out);
    assertSameFiles(await readTree(out), { [path]: bytes });
  }
}
