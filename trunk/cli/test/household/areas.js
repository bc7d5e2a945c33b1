// The areas in which users write, and how to read them as trees: Maps from paths to bytes.

import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { lines } from '../../../../sdk/js/test/support/api.js';
import { isConflictCopy, search, text } from './oracle.js';

export const SPACE = 'Family';

/** The one area that is a collection of documents. The others are synced folders. */
export const RECORDS = 'records';

/** Starts the names of the files that only `versions.js` changes. */
export const DRAFT = 'draft';

/** Ends the path under which a document's attachment reads as a file. */
const ATTACHMENT = '/attachment';

export const AREAS = {
  Documents: { people: ['Ana'], extension: '.txt' },
  Photos: { people: ['Ana'], extension: '.raw', isPhoto: true },
  Vault: { people: ['Ana'], extension: '.md', flags: ['--notes'] },
  Shared: { people: ['Ana', 'Ben'], extension: '.txt', flags: ['--space', SPACE], isShared: true },
  Letters: { people: ['Ben'], extension: '.txt' },
  [RECORDS]: { people: ['Ana'] },
};

export const areasOf = (person) =>
  Object.keys(AREAS).filter((area) => AREAS[area].people.includes(person));

export const isFolder = (area) => area !== RECORDS;

export const directory = (pod, area, path = '') => join(pod.home, area, path);

export const isSelected = (pod, area, path) =>
  !pod.only.has(area) || path.startsWith(`${pod.only.get(area)}/`);

/** Returns `undefined` if a running pod has just moved or deleted the file. */
export function unlessGone(action) {
  try {
    return action();
  } catch (error) {
    if (error.code !== 'ENOENT') throw error;
  }
}

/** The regular files below `root`, sorted, without the sync engine's own directory. */
export function readDirectory(root, prefix = '', tree = new Map()) {
  const entries = unlessGone(() => readdirSync(join(root, prefix), { withFileTypes: true })) ?? [];
  for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const path = prefix + entry.name;
    if (entry.isDirectory() && path !== '.rhizome') readDirectory(root, `${path}/`, tree);
    const bytes = entry.isFile() && unlessGone(() => readFileSync(join(root, path)));
    if (bytes) tree.set(path, bytes);
  }
  return tree;
}

/** The files that a pod syncs with its disk. */
export function readFolder(pod, area) {
  const files = [...readDirectory(directory(pod, area))];
  return new Map(files.filter(([path]) => isSelected(pod, area, path)));
}

/** Returns `undefined` if the attachment has not arrived. */
async function readAttachment(pod, path) {
  const answer = await pod.ask('file.read', { path, pointer: '/file' }).catch(() => undefined);
  return answer && Buffer.from(answer.data, 'base64');
}

/** A document reads as a file, and its losing values as a conflict copy. */
async function readRecords(pod) {
  const tree = new Map();
  for await (const line of lines(pod.dir, 'data.export', { collection: RECORDS })) {
    if (line.error) throw new Error(`${pod.role}: data.export: ${line.error.message}`);
    if (line.event !== 'document') continue;
    tree.set(line.path, text([line.fields.value]));
    const bytes = line.fields.file && (await readAttachment(pod, line.path));
    if (bytes) tree.set(line.path + ATTACHMENT, bytes);
  }
  for (const { path, lost } of (await pod.ask('conflict.list', { path: RECORDS })).documents) {
    const markers = search(Buffer.from(JSON.stringify(lost)));
    tree.set(`${path} (conflict values)`, text([...new Set(markers)].sort()));
  }
  return tree;
}

/** The albums that a pod has in the identity or space of an area. */
export async function readAlbums(pod, area) {
  const request = { collection: 'photo-albums', ...(AREAS[area].isShared && { space: SPACE }) };
  return (await pod.ask('data.query', request)).documents;
}

/** The sorted hashes of the photos that documents list for the album with this title. */
export function albumIn(documents, title) {
  const albums = documents.filter(({ path, fields }) => path.startsWith('photo-albums/') && fields.title === title);
  return albums.flatMap(({ fields }) => Object.values(fields.photos)).map(({ sha256 }) => sha256).sort();
}

export const readArea = async (pod, area) =>
  isFolder(area) ? readFolder(pod, area) : readRecords(pod);

/** The path with this index among those that a user can change, or `undefined` if there is none. */
export async function choose(pod, area, index) {
  const all = [...(await readArea(pod, area)).keys()];
  const paths = all.filter((path) =>
    isFolder(area) ? !path.includes(DRAFT) : !isConflictCopy(path) && !path.endsWith(ATTACHMENT));
  return paths[index % paths.length];
}
