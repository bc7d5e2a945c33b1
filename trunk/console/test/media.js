// Photos and videos as cameras write them, made with ffmpeg, heif-enc and exiftool.

import { execFile, spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { folderWith } from './pod.js';

const missing = ['ffmpeg', 'heif-enc', 'heif-convert', 'exiftool', 'unzip'].find(
  (program) => spawnSync('sh', ['-c', `command -v ${program}`]).status !== 0,
);

export const skip = missing ? `${missing} is not installed` : false;

export const run = (cwd, program, ...args) => promisify(execFile)(program, args, { cwd });

/** `options` are separated by spaces. */
export const ffmpeg = (cwd, options, output) =>
  run(cwd, 'ffmpeg', '-v', 'error', ...options.split(' '), output);

/** Different grainy pictures, named `PREFIX1.jpg` and so on. Their thumbnails weigh what real ones do. */
export function pictures(cwd, prefix, count, size = '480x360') {
  const source = `testsrc2=size=${size}:rate=1,hue=H=t+${prefix.length},noise=alls=40:allf=t`;
  return ffmpeg(cwd, `-f lavfi -i ${source} -frames:v ${count} -q:v 3`, `${prefix}%d.jpg`);
}

/** Sets the capture dates of pictures, by name. */
export async function setDates(cwd, dates) {
  const tags = Object.entries(dates).map(([SourceFile, DateTimeOriginal]) => ({
    SourceFile,
    DateTimeOriginal,
  }));
  const path = join(await folderWith('tags'), 'tags.json');
  await writeFile(path, JSON.stringify(tags));
  await run(cwd, 'exiftool', '-q', '-overwrite_original', `-json=${path}`, ...Object.keys(dates));
}

/** Keeps the picture's EXIF data. */
export const toHeic = (cwd, from, to) =>
  run(cwd, 'heif-enc', '-p', 'preset=ultrafast', '-o', to, from);

export function video(
  cwd,
  name,
  { seconds, taken, codec = 'libx264 -preset ultrafast', filter = 'null' },
) {
  const sources = `-f lavfi -i testsrc2=size=320x240:rate=10,${filter} -f lavfi -i sine -t ${seconds}`;
  return ffmpeg(
    cwd,
    `${sources} -c:v ${codec} -g 10 -pix_fmt yuv420p -metadata creation_time=${taken}`,
    name,
  );
}
