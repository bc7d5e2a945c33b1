// Reads the bytes of folders and links, so that a recording does not depend on how they are stored.

import { visit } from '../../../sites/links/test/support.js';
import { sha256 } from './recording.js';

/** The longest lifetime of a link. */
export const TEN_YEARS = ['--expires', '3650d'];

/** The hash of each current file of a folder, read through the pod. */
export async function readFolder(pod, folder, space) {
  const { entries } = await pod.ask('files.list', { folder, space, recursive: true });
  const hashes = {};
  for (const { path, version, bytes } of entries.filter(({ kind }) => kind === 'file')) {
    let contents = Buffer.alloc(0);
    while (contents.length < bytes) {
      const { data } = await pod.ask('files.read', { folder, space, version, offset: contents.length });
      contents = Buffer.concat([contents, Buffer.from(data, 'base64')]);
    }
    hashes[path] = sha256(contents);
  }
  return hashes;
}

/** What a visitor gets: the listing, with the hash of each file and picture. */
export async function readLink({ url, password }) {
  const { link, listing, files } = await visit(url, password);
  const hash = async (stored) => (stored ? sha256(Buffer.from(await (await link.read(stored)).arrayBuffer())) : null);
  const read = async ({ path, caption = null, target = null, thumbnail, preview }) =>
    [path, { sha256: sha256(files.get(path)), caption, target, thumbnail: await hash(thumbnail), preview: await hash(preview) }];
  const { layout, title, omitted } = listing;
  return { layout, title, omitted, files: Object.fromEntries(await Promise.all(listing.files.map(read))) };
}

/** The values of `keys` in each object. */
export const pick = (objects, ...keys) => objects.map((object) => Object.fromEntries(keys.map((key) => [key, object[key] ?? null])));
