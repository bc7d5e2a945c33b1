// Makes real photos, videos and documents, and reads what pods derive from them.

import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const TOOLS = ['ffmpeg', 'ffprobe', 'exiftool', 'heif-enc', 'heif-convert', 'pdftotext'];

/** The path of an installed program, or an empty string. */
export const pathOf = (program) => `${spawnSync('sh', ['-c', `command -v ${program}`]).stdout}`.trim();

const absent = TOOLS.find((tool) => !pathOf(tool));
export const skip = absent ? `${absent} is not installed` : false;

export const sha256 = (bytes) => createHash('sha256').update(bytes).digest('hex');

/** Runs commands in an empty directory that has `files`, and returns the file `output`. */
function made(output, files, ...commands) {
  const cwd = mkdtempSync(join(tmpdir(), 'rhizome-media-'));
  try {
    for (const [name, bytes] of Object.entries(files)) writeFileSync(join(cwd, name), bytes);
    for (const [program, ...args] of commands) execFileSync(program, args, { cwd });
    return readFileSync(join(cwd, output));
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

const FFMPEG = ['ffmpeg', '-v', 'error'];

/** ffmpeg's arguments for a picture that is `left` on its left half and blue on its right. */
const halves = (size, left) =>
  [...FFMPEG, '-f', 'lavfi', '-i', `color=blue:${size}:r=10,drawbox=w=iw/2:c=${left}:t=fill`];

export const picture = (extension, size = '96x64', left = 'red') =>
  made(`a.${extension}`, {}, [...halves(size, left), '-frames:v', '1', `a.${extension}`]);

/** A clip of 1.5 seconds. `flags` apply to a second pass that only copies the stream. */
export const video = (extension, ...flags) =>
  made(
    `b.${extension}`,
    {},
    [...halves('96x64', 'red'), '-t', '1.5', '-pix_fmt', 'yuv420p', 'a.mp4'],
    [...FFMPEG, '-i', 'a.mp4', '-c', 'copy', ...flags, `b.${extension}`],
  );

export const tagged = (bytes, extension, ...tags) =>
  made(`a.${extension}`, { [`a.${extension}`]: bytes }, ['exiftool', '-q', '-n', ...tags, `a.${extension}`]);

export const heic = (jpeg) => made('a.heic', { 'a.jpg': jpeg }, ['heif-enc', '-o', 'a.heic', 'a.jpg']);

/** A PDF with one line on each page. Readers rebuild the missing cross-reference table. */
export function pdf(...lines) {
  const font = '<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>';
  const objects = [
    '<</Type/Catalog/Pages 2 0 R>>',
    `<</Type/Pages/Count ${lines.length}/Kids[${lines.map((_, at) => `${3 + 2 * at} 0 R`).join(' ')}]>>`,
    ...lines.flatMap((line, at) => {
      const text = `BT /F 12 Tf 20 100 Td (${line}) Tj ET`;
      return [
        `<</Type/Page/Parent 2 0 R/MediaBox[0 0 300 200]/Resources${font}/Contents ${4 + 2 * at} 0 R>>`,
        `<</Length ${text.length}>>\nstream\n${text}\nendstream`,
      ];
    }),
  ];
  const body = objects.map((object, at) => `${at + 1} 0 obj\n${object}\nendobj\n`).join('');
  return Buffer.from(`%PDF-1.4\n${body}trailer\n<</Root 1 0 R/Size ${objects.length + 1}>>\n%%EOF\n`);
}

/** The size of a JPEG, and whether its top right and bottom right corners are red or blue. */
export function looks(jpeg) {
  const ppm = execFileSync('ffmpeg', '-v error -f mjpeg -i - -c:v ppm -f image2pipe -'.split(' '), {
    input: jpeg,
    maxBuffer: 1e8,
  });
  const [header, width, height] = /^P6\n(\d+) (\d+)\n255\n/.exec(ppm.toString('latin1', 0, 32));
  const colour = (row) => (ppm[header.length + 3 * ((row + 1) * width - 1)] > 128 ? 'red' : 'blue');
  return `${width}x${height} ${colour(0)} ${colour(height - 1)}`;
}

/** A folder's packs as one pod has them. `place` is `{ folder, space }`, with the folder's id. */
export async function packsOf(pod, { folder, space }, collection = 'derived') {
  const query = { app: 'org.rhizome.files', collection: `folders/${folder}/${collection}`, space };
  const { documents } = await pod.ask('data.query', query);
  return documents.map(({ path, fields }) => ({ id: path.split('/').at(-1), ...fields }));
}

/** All entries of a folder. Each has `read`, which takes a slice or `[part]`. */
export async function entriesOf(pod, place) {
  return (await packsOf(pod, place)).flatMap(({ id, entries }) => {
    const read = async ([part, offset, length]) => {
      const { data } = await pod.ask('files.read', { ...place, version: `${id}.${part}`, offset, length });
      return Buffer.from(data, 'base64');
    };
    return JSON.parse(entries).map((entry) => ({ ...entry, read }));
  });
}
