// Writes a ZIP archive as a stream, without compression. See PKWARE's APPNOTE 6.3, section 4.

/** @typedef {{ name: string, chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array> }} ZipFile */

/** A field with this value has its real one in a ZIP64 record. */
const IN_ZIP64 = 0xffff_ffff;

/** Version 4.5, with UTF-8 names, and sizes that follow the data. */
const [VERSION, FLAGS] = [45, 0x0808];

const CRC_TABLE = Uint32Array.from({ length: 256 }, (_, byte) => {
  for (let bit = 0; bit < 8; bit += 1) byte = byte & 1 ? 0xedb8_8320 ^ (byte >>> 1) : byte >>> 1;
  return byte;
});

/**
 * Every size is 64 bits wide, because none is known in advance.
 * @param {AsyncIterable<ZipFile>} files
 */
export async function* zip(files) {
  const [directory, time] = [/** @type {Uint8Array[]} */ ([]), dosTime(new Date())];
  let offset = 0;
  for await (const { name, chunks } of files) {
    const path = new TextEncoder().encode(name);
    const common = [2, VERSION, 2, FLAGS, 2, 0, 4, time];
    const sizes = [4, IN_ZIP64, 4, IN_ZIP64, 2, path.length];
    const header = record([4, 0x0403_4b50, ...common, 4, 0, ...sizes, 2, 20], path, [2, 1, 2, 16, 8, 0, 8, 0]);
    yield header;
    let [crc, size] = [0, 0];
    for await (const chunk of chunks) {
      [crc, size] = [crc32(chunk, crc), size + chunk.length];
      yield chunk;
    }
    const descriptor = record([4, 0x0807_4b50, 4, crc, 8, size, 8, size]);
    yield descriptor;
    const entry = [4, 0x0201_4b50, 2, VERSION, ...common, 4, crc, ...sizes, 2, 28, 10, 0, 4, IN_ZIP64];
    directory.push(record(entry, path, [2, 1, 2, 24, 8, size, 8, size, 8, offset]));
    offset += header.length + size + descriptor.length;
  }
  yield* directory;
  const [count, size] = [directory.length, directory.reduce((sum, { length }) => sum + length, 0)];
  yield record([4, 0x0606_4b50, 8, 44, 2, VERSION, 2, VERSION, 8, 0, 8, count, 8, count, 8, size, 8, offset]);
  yield record([4, 0x0706_4b50, 4, 0, 8, offset + size, 4, 1]);
  yield record([4, 0x0605_4b50, 4, 0, 2, 0xffff, 2, 0xffff, 4, IN_ZIP64, 4, IN_ZIP64, 2, 0]);
}

/**
 * Encodes little-endian fields, each given as its width in bytes and its value, around a name.
 * @param {number[]} fields @param {Uint8Array} name @param {number[]} extra
 */
function record(fields, name = new Uint8Array(), extra = []) {
  /** @param {number[]} all */
  const bytes = (all) => all.flatMap((width, at) => {
    return at % 2 ? [] : Array.from({ length: width }, (_, byte) => Math.floor(all[at + 1] / 256 ** byte) % 256);
  });
  return Uint8Array.from([...bytes(fields), ...name, ...bytes(extra)]);
}

/** @param {Uint8Array} bytes @param {number} before */
function crc32(bytes, before) {
  let crc = ~before;
  for (let at = 0; at < bytes.length; at += 1) crc = CRC_TABLE[(crc ^ bytes[at]) & 0xff] ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** @param {Date} now */
function dosTime(now) {
  const date = ((now.getFullYear() - 1980) << 9) | ((now.getMonth() + 1) << 5) | now.getDate();
  return ((date << 16) | (now.getHours() << 11) | (now.getMinutes() << 5) | (now.getSeconds() >> 1)) >>> 0;
}
