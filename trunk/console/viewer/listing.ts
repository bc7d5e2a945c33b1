// The listing of a link. Anyone can send a link, so nothing in it is trusted.

const LAYOUTS = ['file', 'folder', 'note', 'album'] as const;

/** An encrypted byte string. */
export interface Stored {
  key: string;
  bytes: number;
}

export interface SharedFile extends Stored {
  /** Safe to show, to save and to put in an archive. */
  path: string;
  caption: string;
  /** What a note's text calls this attachment. */
  target: string;
  thumbnail?: Stored;
  preview?: Stored;
}

export interface Listing {
  layout: (typeof LAYOUTS)[number];
  title: string;
  files: SharedFile[];
  /** The number of files that the sender's device left out. */
  omitted: number;
  /** Whether the sender chose to publish comments or properties. Earlier links may hold some. */
  showsHiddenText: boolean;
}

/** Control characters, and those that turn the direction of writing to disguise an extension. */
const UNSAFE = /[\p{Cc}\p{Bidi_Control}\\]/gu;

const text = (value: unknown) => (typeof value === 'string' ? value : '');
const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0;
const invalid = () => new Error('This link is damaged, or needs a newer viewer.');

export const safeName = (name: string) => name.replace(UNSAFE, '_').replaceAll('/', '_');

/** Windows drops trailing dots and spaces, and reads `C:` as a drive. */
const safePart = (part: string) => safeName(part).replace(/^[. ]*$/, '_').replace(/^([a-z]):/i, '$1_');

export function parseStored(value: unknown): Stored {
  const { key, bytes } = Object(value);
  if (!/^[\da-f]{64}$/.test(text(key)) || !isCount(bytes)) throw invalid();
  return { key, bytes };
}

function parseFile(value: unknown): SharedFile {
  const { path, caption, target, thumbnail, preview } = Object(value);
  return {
    ...parseStored(value),
    path: text(path).split('/').map(safePart).join('/'),
    caption: text(caption),
    target: text(target),
    thumbnail: thumbnail ? parseStored(thumbnail) : undefined,
    preview: preview ? parseStored(preview) : undefined,
  };
}

/** Making names safe can make two equal, and a download would then keep only one. */
function withDistinctPaths(files: SharedFile[]) {
  const numbers = new Map(files.map(({ path }) => [path, 0]));
  return files.map((file) => {
    let [path, number] = [file.path, (numbers.get(file.path) ?? 0) + 1];
    while (number > 1 && numbers.has(path)) {
      path = file.path.replace(/(\.[^./]*)?$/, (extension) => ` (${number})${extension}`);
      if (numbers.has(path)) number += 1;
    }
    numbers.set(path, 1).set(file.path, number);
    return { ...file, path };
  });
}

export function parseListing(value: unknown): Listing {
  const { v, layout, title, files, omitted, hidden_text } = Object(value);
  if (v !== 1 || !Array.isArray(files)) throw invalid();
  return {
    layout: LAYOUTS.find((it) => it === layout) ?? 'folder',
    title: text(title).replace(UNSAFE, ' ').trim() || 'Shared with you',
    files: withDistinctPaths(files.map(parseFile)),
    omitted: isCount(omitted) ? omitted : 0,
    showsHiddenText: hidden_text === true,
  };
}
