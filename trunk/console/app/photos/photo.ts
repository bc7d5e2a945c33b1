// A photo or video as the screen shows it: once per hash, and with its Live Photo video.

import type { Derived } from '../files/derived.ts';
import type { Folder } from '../files/folder.ts';
import { extension, mediaOf } from '../files/names.ts';
import type { Version } from '../files/queries.ts';
import { localTime, monthOf } from './dates.ts';

export interface Located {
  folder: Folder;
  entry: Version;
}

export interface Photo extends Located {
  derived?: Derived;
  taken: string;
  isFavorite: boolean;
  isArchived: boolean;
  /** Its copies in shared albums. */
  copies?: { space: string; sha256: string }[];
  /** The video of a Live Photo. */
  motion?: Photo;
}

/** One month of a grid. `photos` has fewer than `count` until the month is loaded. */
export interface Section {
  month: string;
  count: number;
  photos: Photo[];
}

/** The photos of a grid and its viewer. */
export interface Feed {
  sections: Section[];
  /** Names the months that the grid or the viewer needs. */
  show(user: 'grid' | 'viewer', months: string[]): void;
  photosOf(month: string): Promise<Photo[]>;
}

/** A longer or, while its duration is unknown, larger video is not part of a Live Photo. */
const MOTION_MAX = { ms: 6000, bytes: 15e6 };

/** Hidden directories, and Synology's, hold other programs' thumbnails. */
const HIDDEN = /(^|\/)(\.|@eaDir\/)/;

/** Cameras' RAW files, and other formats without a decoder. They get a tile without a picture. */
const UNDECODED = /\.(dng|cr[23w]|nef|nrw|arw|raf|orf|rw2|pef|srw|jxl)$/i;

export function isMedia(path: string) {
  const media = mediaOf(path);
  if (HIDDEN.test(path)) return false;
  return media ? media.kind !== 'audio' && media.type !== 'image/svg+xml' : UNDECODED.test(path);
}

export const isVideo = ({ entry }: Located) => mediaOf(entry.path)?.kind === 'video';

export const keyOf = ({ entry }: Located) => entry.sha256;

/** The photos, and the videos of the Live Photos among them. */
export const withMotion = (photos: Photo[]) =>
  photos.flatMap((it) => (it.motion ? [it, it.motion] : it));

function stemOf({ folder, entry: { path } }: Located) {
  return `${folder.space}/${folder.id}/${path.slice(0, -extension(path).length).toLowerCase()}`;
}

function mayBeMotion({ entry, derived }: Photo) {
  const ms = derived?.durationMs;
  const isShort = ms === undefined ? entry.bytes <= MOTION_MAX.bytes : ms <= MOTION_MAX.ms;
  return isShort && /\.(mov|mp4)$/i.test(entry.path);
}

/** An original stands for its copies. */
function withoutCopies(all: Photo[]) {
  const copies = new Set(
    all.flatMap((it) => (it.folder.space ? [] : (it.copies ?? []))).map((it) => `${it.space}/${it.sha256}`),
  );
  return all.filter(({ folder, entry }) => !copies.has(`${folder.space}/${entry.sha256}`));
}

/** Pairs Live Photos, keeps the first of equal files, and sorts the newest first. */
export function arrange(photos: Photo[]): Photo[] {
  const all = withoutCopies(photos);
  const videos = new Map(all.filter(mayBeMotion).map((it) => [stemOf(it), it]));
  const [shown, paired] = [new Map<string, Photo>(), new Set<string>()];
  for (const photo of all) {
    const motion = /\.(hei[cf]|jpe?g)$/i.test(photo.entry.path)
      ? videos.get(stemOf(photo))
      : undefined;
    const first = shown.get(keyOf(photo));
    const isBetter =
      !first || (motion && !first.motion && first.folder.space === photo.folder.space);
    if (!isBetter) continue;
    shown.set(keyOf(photo), { ...photo, motion });
    if (motion) paired.add(keyOf(motion));
  }
  const keyed = [...shown.values()]
    .filter((photo) => !paired.has(keyOf(photo)))
    .map((photo) => ({
      photo,
      order: `${monthOf(photo.taken)} ${localTime(photo.taken)} ${photo.entry.path}`,
    }));
  return keyed.sort((a, b) => (a.order < b.order ? 1 : -1)).map(({ photo }) => photo);
}

/** A feed of photos that are all loaded and in order. */
export function feedOf(photos: Photo[]): Feed {
  const months = new Map<string, Section>();
  for (const photo of photos) {
    const month = monthOf(photo.taken);
    const section = months.get(month) ?? { month, count: 0, photos: [] };
    section.count = section.photos.push(photo);
    months.set(month, section);
  }
  return {
    sections: [...months.values()],
    show() {},
    photosOf: async (month) => months.get(month)?.photos ?? [],
  };
}

export const uniqueFiles = <T extends Located>(files: T[]) => [
  ...new Map(files.map((it) => [keyOf(it), it])).values(),
];
