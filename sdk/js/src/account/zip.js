// Writes a ZIP archive as a stream, without compression.
// It imports a package, so the SDK uses it only through `archive.js`.

import { makeZip } from 'client-zip';

/** @typedef {{ name: string, chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array> }} ZipFile */

/** The library's default lets the group write. */
const MODE = 0o644;

/**
 * An async generator, because Safari before 27 cannot iterate over a `ReadableStream`.
 * @param {AsyncIterable<ZipFile>} files
 */
export async function* zip(files) {
  let count = 0;
  const entries = (async function* () {
    for await (const { name, chunks } of files) {
      count += 1;
      yield { name, mode: MODE, input: (async function* () { yield* chunks; })() };
    }
  })();
  const reader = makeZip(entries).getReader();
  try {
    // The last chunk is the end of central directory record.
    let last = /** @type {Uint8Array} */ ((await reader.read()).value);
    for (let next; (next = (await reader.read()).value); last = next) yield last;
    yield* zip64End(last, count);
    yield last;
  } finally {
    await entries.return();
  }
}

/**
 * client-zip 2.6 writes the ZIP64 end records only beyond 4 GiB. Without them, the file count stops
 * at 65,535, and some readers omit the other files. See PKWARE's APPNOTE 6.3, 4.3.14 to 4.3.16.
 * @param {Uint8Array} end @param {number} count
 */
function* zip64End(end, count) {
  const [size, offset] = [12, 16].map((at) => new DataView(end.buffer).getUint32(at, true));
  if (count < 0xffff || offset === 0xffff_ffff) return;
  const records = new DataView(new ArrayBuffer(76));
  // Signatures, versions (4.5) and the number of disks.
  for (const [at, value] of [[0, 0x0606_4b50], [12, 0x002d_002d], [56, 0x0706_4b50], [72, 1]]) {
    records.setUint32(at, value, true);
  }
  for (const [at, value] of [[4, 44], [24, count], [32, count], [40, size], [48, offset], [64, offset + size]]) {
    records.setBigUint64(at, BigInt(value), true);
  }
  yield new Uint8Array(records.buffer);
}
