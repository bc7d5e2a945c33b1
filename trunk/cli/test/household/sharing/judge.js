// Compares what other people have downloaded with what the owner approved.
// It performs no IO and uses no product code.

import { search } from '../oracle.js';
import { bytesOf } from './contents.js';

/** @typedef {import('./audience.js').Download} Download */

/**
 * The markers in any bytes or names of a download that are not among `allowed`.
 * @param {import('./tree.js').Tree} tree @param {Download} download @param {string[]} allowed
 */
export function excess(tree, { files, extras }, allowed) {
  const parts = [...files, ...extras.map((bytes) => ['its records', bytes])];
  return parts.flatMap(([path, bytes]) => {
    const markers = new Set([...search(Buffer.from(path)), ...search(bytes)]);
    return [...markers.difference(new Set(allowed))].map((it) => `${path} has ${tree.describe(it)}`);
  });
}

/**
 * The due files that a download lacks. A plain text must arrive unchanged, and a directory's file at
 * its path.
 * @param {import('./approval.js').Approval} approval @param {Download} download
 */
export function lacking(approval, { files }) {
  const hasArrived = ({ file, version, path }) => {
    const candidates = path === undefined ? [...files.values()] : [files.get(path)].filter(Boolean);
    return candidates.some((bytes) =>
      file.extension === '.txt'
        ? bytes.equals(bytesOf(file.extension, version))
        : approval.markersOf(version).every((marker) => bytes.includes(marker)));
  };
  const missing = approval.due().filter((item) => !hasArrived(item));
  return missing.map(({ file, version }) => `it lacks ${file.path} (${version.shown}), and has [${[...files.keys()]}]`);
}
