// The files of the PDF reader, which pages load only when they show a PDF.

import { createHash } from 'node:crypto';
import { readFileSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';

/** Character maps and symbol fonts. Few documents need this file. */
export const PDF_DATA = 'pdf-data.bin';

/** PDF.js imports them by these names. */
const DECODERS = ['jbig2_nowasm_fallback.js', 'openjpeg_nowasm_fallback.js'];

/** The system's fonts replace the other standard fonts. */
const FONTS = ['FoxitDingbats.pfb', 'FoxitSymbol.pfb'];

const NOTICES = [
  'cmaps/LICENSE',
  'standard_fonts/LICENSE_FOXIT',
  ...['JBIG2', 'OPENJPEG', 'PDFJS_JBIG2', 'PDFJS_OPENJPEG'].map((name) => `wasm/LICENSE_${name}`),
];

/** @param {Uint8Array} bytes */
const integrity = (bytes) => `sha256-${createHash('sha256').update(bytes).digest('base64')}`;

/**
 * Returns the reader's files by name, its sources and further licence texts, and the constant that
 * `app/pdf/load.ts` must be built with.
 * @param {(entry: string, define: Record<string, string>) => Promise<{ files: Map<string, Uint8Array>, inputs: string[] }>} compile
 * @param {string} packages The folder that contains `node_modules`.
 */
export async function bundlePdfReader(compile, packages) {
  const root = join(packages, 'node_modules/pdfjs-dist');
  /** @param {string} path */
  const read = (path) => readFileSync(join(root, path));
  const maps = readdirSync(join(root, 'cmaps')).filter((name) => name.endsWith('.bcmap'));
  const paths = [...maps.sort().map((name) => `cmaps/${name}`), ...FONTS.map((name) => `standard_fonts/${name}`)];
  const contents = paths.map(read);
  const data = Buffer.concat(contents);
  let end = 0;
  const ranges = contents.map(({ length }, at) => [basename(paths[at]), [(end += length) - length, length]]);
  const archive = { integrity: integrity(data), ranges: Object.fromEntries(ranges) };
  const reader = await compile('app/pdf/reader.ts', { PDF_DATA: JSON.stringify(archive) });
  /** @type {Map<string, Uint8Array>} */
  const files = new Map(DECODERS.map((name) => [name, read(`wasm/${name}`)]));
  files.set('pdf.js', [...reader.files.values()][0]);
  const hashes = Object.fromEntries([...files].map(([name, bytes]) => [name, integrity(bytes)]));
  return {
    files: files.set(PDF_DATA, data),
    inputs: reader.inputs,
    notices: NOTICES.map((path) => `pdfjs-dist/${path}\n\n${read(path)}`),
    define: { PDF_SCRIPTS: JSON.stringify(hashes) },
  };
}
