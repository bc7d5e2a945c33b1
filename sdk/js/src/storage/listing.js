// Lists the files and subfolders of a folder.

import { storageError } from './error.js';
import { Files } from './files.js';
import { Reference } from './reference.js';

/** @import { ListOptions, ListResult, StorageReference } from './index.js' */

/** Firebase's default and largest page. */
const PAGE_SIZE_MAX = 1_000;

/** @param {StorageReference} ref @param {ListOptions} [options] */
export async function listPage(ref, options) {
  const [size, after] = [options?.maxResults ?? PAGE_SIZE_MAX, options?.pageToken ?? ''];
  if (!Number.isInteger(size) || size < 1 || size > PAGE_SIZE_MAX) {
    throw storageError('invalid-argument', `maxResults must be an integer, 1 to ${PAGE_SIZE_MAX}`);
  }
  if (typeof after !== 'string') {
    throw storageError('invalid-argument', 'pageToken must be the nextPageToken of a result');
  }
  return listFolder(ref, size, after);
}

/**
 * The page token is the last name, so a deletion between two pages skips no file.
 * @param {StorageReference} ref @returns {Promise<ListResult>}
 */
export async function listFolder(ref, size = Infinity, after = '') {
  const children = (await new Files(ref).descendants()).map((path) => path.replace(/\/.*/s, '/'));
  const names = [...new Set(children)].filter((name) => name > after);
  const page = names.slice(0, size);
  /** @param {string} name */
  const child = (name) => new Reference(ref.storage, `${ref.fullPath}/${name}`);
  return {
    items: page.filter((name) => !name.endsWith('/')).map(child),
    prefixes: page.filter((name) => name.endsWith('/')).map(child),
    ...(names.length > size && { nextPageToken: page.at(-1) }),
  };
}
