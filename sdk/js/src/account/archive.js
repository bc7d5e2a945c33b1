// The libraries of `account.export`. `scripts/bundle.js` makes them one file, so that the package
// has no dependencies.

export { sha256 } from '@noble/hashes/sha2.js';
export { zip } from './zip.js';
