// What other people get: a visitor of a link, and a member of the space.

import { join } from 'node:path';
import { lines } from '../../../../../sdk/js/test/support/api.js';
import { folderWith } from '../../../../console/test/pod.js';
import { Link } from '../../../../sites/links/test/support.js';
import { SPACE, readDirectory } from '../areas.js';
import { PARTIAL, attempt } from '../commands.js';

/**
 * @typedef {object} Download
 * @property {Map<string, Buffer>} files By path.
 * @property {Buffer[]} extras Whatever else arrived, such as listings and thumbnails.
 */

/** Contents by key or version, neither of which ever names other bytes. */
const downloaded = new Map();

async function once(key, download) {
  if (!downloaded.has(key)) downloaded.set(key, await download());
  return downloaded.get(key);
}

/**
 * Downloads everything that a link lists. `isFresh` repeats earlier downloads.
 * @param {string} url @returns {Promise<Download>}
 */
export async function visitLink(url, isFresh = false) {
  const link = await Link.open(url);
  const [listing, files] = [await link.listing(), new Map()];
  const read = (stored) => {
    if (isFresh) downloaded.delete(stored.key);
    return once(stored.key, async () => Buffer.from(await (await link.read(stored)).arrayBuffer()));
  };
  const extras = [Buffer.from(JSON.stringify(listing))];
  for (const file of listing.files) {
    files.set(file.path, await read(file));
    for (const picture of [file.thumbnail, file.preview].filter(Boolean)) extras.push(await read(picture));
  }
  return { files, extras };
}

const readVersion = (member, folder, version) =>
  member.ask('files.read', { space: SPACE, folder, version }).then(({ data }) => Buffer.from(data, 'base64'));

/** The current files of a folder in the space. @returns {Promise<Download>} */
export async function browseFolder(member, folder) {
  const { entries } = await member.ask('files.list', { space: SPACE, folder, recursive: true });
  const files = new Map();
  for (const { path, version } of entries.filter(({ kind }) => kind === 'file')) {
    files.set(path, await once(`${folder} ${version}`, () => readVersion(member, folder, version)));
  }
  return { files, extras: [] };
}

/** All folders of the space, by id. @returns {Promise<Map<string, Download>>} */
export async function browseSpace(member) {
  const { folders } = await member.ask('files.folders', { space: SPACE });
  return new Map(await Promise.all(folders.map(async ({ id }) => [id, await browseFolder(member, id)])));
}

/**
 * Everything that a member can get out of the space: an export, the records of its files, and each
 * version in the history and the trash.
 * @returns {Promise<Download>}
 */
export async function rummage(member) {
  const path = join(await folderWith('disk'), 'export');
  const { code, report } = await attempt(member, 'export', path, '--space', SPACE);
  if (code !== 0 && code !== PARTIAL) throw new Error(report);
  const [files, extras] = [readDirectory(path), []];
  for await (const line of lines(member.dir, 'data.export', { space: SPACE, app: 'org.rhizome.files' })) {
    if (line.error) throw new Error(`${member.role}: data.export: ${line.error.message}`);
    extras.push(Buffer.from(JSON.stringify(line)));
    const [, folder, version] = /^folders\/(\w+)\/versions\/(\w+)$/.exec(line.path) ?? [];
    // A directory has no contents, and those of a withdrawn file should be gone.
    const bytes = version && (await readVersion(member, folder, version).catch(() => undefined));
    if (bytes) files.set(`a version of ${line.fields.path} (${version})`, bytes);
  }
  return { files, extras };
}
