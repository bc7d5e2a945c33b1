// The items that changed last, from a few small queries in each place.

import { type Folder, foldersIn } from '../files/folder.ts';
import { joinPath, parentOf } from '../files/names.ts';
import { findChanged, latestChanges } from '../model/changes.ts';
import { FILES_APP, OWN_APP } from '../model/documents.js';
import { hasCode } from '../model/error.js';
import { baseName } from '../model/format.js';
import { fieldsOf, titleOf } from '../model/values.js';
import { excerpt } from '../notes/markdown/plain.ts';
import { type Item, destination } from '../search/item.tsx';
import { type Place, fromPlaces } from '../share/places.ts';
import type { Api, Backend } from '../types.js';

const SHOWN = 6;

/** Keeps an upload of many files from displacing everything else. */
const FILES_SHOWN = 3;

/** Directories and hidden files are among the versions read, but are not shown. */
const VERSIONS_READ = 20;

interface Recent extends Item {
  title: string;
  text: string;
  changedMs: number;
}

export async function recentItems(backend: Backend) {
  const { items, warnings } = await fromPlaces(backend, async (place) => {
    const [notes, logged, files] = await Promise.all([
      latestNotes(place),
      place.space ? [] : latestInLog(place),
      foldersIn(place).then((folders) => Promise.all(folders.map(latestFiles))),
    ]);
    const shown = [...notes, ...logged].filter(({ fields }) => fieldsOf(fields).trashed !== true);
    const documents = new Map(shown.map((it) => [it.path, describe(it)]));
    return [...documents.values(), ...files.flat()];
  });
  items.sort((a, b) => b.changedMs - a.changedMs);
  const surplus = items.filter(({ file }) => file).slice(FILES_SHOWN);
  return { items: items.filter((it) => !surplus.includes(it)).slice(0, SHOWN), warnings };
}

function describe({ path, fields, updated_ms }: Api['Document']): Recent {
  const [title, { body }] = [titleOf(fields, 'Untitled'), fieldsOf(fields)];
  const text = typeof body === 'string' ? excerpt(body, title) : '';
  return { app: OWN_APP, path, title, text, changedMs: updated_ms ?? 0 };
}

/** Queries the current versions, as docs/format/files.md defines them. */
async function latestFiles({ backend, id, name }: Folder): Promise<Recent[]> {
  const { documents } = await backend.call('data.query', {
    app: FILES_APP,
    collection: `folders/${id}/versions`,
    where: [{ field: 'until', op: '==', value: Number.MAX_SAFE_INTEGER }],
    order: [{ field: 'from', dir: 'desc' }],
    limit: VERSIONS_READ,
  });
  return documents.flatMap((version) => {
    const { kind, path, from } = fieldsOf(version.fields);
    if (kind !== 'file' || typeof path !== 'string' || /(^|\/)\./.test(path)) return [];
    const item = { app: FILES_APP, path: version.path, file: { folder: id, path } };
    const changedMs = typeof from === 'number' ? from : 0;
    return { ...item, title: baseName(path), text: joinPath(name, parentOf(path)), changedMs };
  });
}

/** The editor sets `editedMs`, and imports set `modifiedAt`. Other notes only fill the list. */
async function latestNotes({ backend }: Place) {
  const query = async (...fields: string[]) => {
    const order = fields.map((field) => ({ field, dir: 'desc' as const }));
    const request = { collection: 'notes', order, limit: SHOWN };
    return (await backend.call('data.query', request)).documents;
  };
  const dated = await Promise.all([query('editedMs'), query('modifiedAt')]);
  const isFull = dated.some((documents) => documents.length === SHOWN);
  return [...dated.flat(), ...(isFull ? [] : await query())];
}

async function latestInLog({ backend, shows }: Place) {
  const paths = (await latestChanges(backend))
    .map(({ path }) => path)
    .filter((path) => destination({ app: OWN_APP, path }) && shows(path));
  const find = (path: string) =>
    findChanged(backend, path).catch((error) => {
      // `fromPlaces` warns of an unavailable space.
      if (hasCode(error, 'unavailable')) return null;
      throw error;
    });
  const documents = await Promise.all([...new Set(paths)].slice(0, SHOWN).map(find));
  return documents.filter((document) => document !== null);
}
