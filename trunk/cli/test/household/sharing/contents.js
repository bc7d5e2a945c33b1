// The bytes of a version. Each marker is where real files have what it stands for.

import { readFileSync } from 'node:fs';
import { text } from '../oracle.js';

/** @typedef {import('./tree.js').Version} Version */

/** It has a position in its index, and another in the earlier index that an iPhone leaves. */
const MOVIE = new URL('../../../../documents/location/fixtures/stale-location.mov', import.meta.url);
const MOVIE_POSITION = '+48.8584+002.2945+035.000/';

/** Starts a message of the encoder, which is part of the first frame. */
const MOVIE_FRAME_TEXT = 'x264 - core 164 r3095';

const WRITERS = { '.txt': ({ shown }) => text([shown]), '.md': note, '.jpg': photo, '.mov': movie };

/** @param {string} extension @param {Version} version */
export function bytesOf(extension, { shown, hidden, embeds }) {
  return WRITERS[extension]({ shown, embeds, ...Object.fromEntries(hidden) });
}

function note({ shown, properties, comments, embeds }) {
  const lines = embeds.map(({ name, isCommented }) => (isCommented ? `%%![[${name}]]%%` : `![[${name}]]`));
  return text([`---\nsecret: ${properties}\n---\n${shown}`, `%%${comments}%%`, ...lines]);
}

/** A grey JPEG of one block. Its quantization table is a part that no cleaning can remove. */
function photo({ shown, locations }) {
  const segment = (type, ...parts) => {
    const body = Buffer.concat(parts.map((part) => Buffer.from(part, 'latin1')));
    return Buffer.concat([Buffer.of(0xff, type, 0, body.length + 2), body]);
  };
  const hex = (digits) => Buffer.from(digits.replaceAll(' ', ''), 'hex');
  // A TIFF header, a directory that points to the GPS directory, and GPSAreaInformation in that.
  const exif = hex('4d4d002a00000008 0001 8825 0004 00000001 0000001a 00000000' +
    '0001 001c 0007 0000001a 0000002c 00000000');
  const oneCode = [1, ...Array(15).fill(0), 0];
  return Buffer.concat([
    hex('ffd8'),
    segment(0xe1, 'Exif\0\0', exif, `ASCII\0\0\0${locations}`),
    segment(0xdb, [0], shown.padEnd(64)),
    segment(0xc0, hex('08 0008 0008 01 011100')),
    segment(0xc4, [0x00], oneCode, [0x10], oneCode),
    segment(0xda, hex('01 0100 00 3f 00')),
    hex('3f ffd9'),
  ]);
}

function movie({ shown, locations }) {
  const bytes = readFileSync(MOVIE, 'latin1')
    .replaceAll(MOVIE_POSITION, locations.padEnd(MOVIE_POSITION.length))
    .replace(MOVIE_FRAME_TEXT, shown.padEnd(MOVIE_FRAME_TEXT.length));
  return Buffer.from(bytes, 'latin1');
}
