// Opens links as a visitor does, with the viewer's own code but without a browser.

import { load } from '../../../console/test/load.js';

export const { Link } = await load('viewer/link.ts');

/** The listing of a link, and the contents of its files by path. */
export async function visit(url, password) {
  const link = await Link.open(url);
  const [listing, files] = [await link.listing(password), new Map()];
  for (const file of listing.files) {
    files.set(file.path, Buffer.from(await (await link.read(file)).arrayBuffer()));
  }
  return { link, listing, files };
}

/** The status with which the host responds to a request for a link's head or block. */
export async function statusOf(url, name = 'head') {
  const response = await fetch(`${url.split('#')[0]}/${name}`);
  await response.arrayBuffer();
  return response.status;
}
