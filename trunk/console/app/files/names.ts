// File names, and the types that the console can show.

export type Media = { kind: 'image' | 'video' | 'audio'; type: string };

const TYPES = new Map(
  Object.entries({
    'image/jpeg': 'jpg jpeg jpe jfif',
    'image/png': 'png',
    'image/gif': 'gif',
    'image/webp': 'webp',
    'image/avif': 'avif',
    'image/heic': 'heic heif hif',
    'image/bmp': 'bmp',
    'image/tiff': 'tif tiff',
    'image/svg+xml': 'svg',
    'video/mp4': 'mp4 m4v mov 3gp',
    'video/webm': 'webm mkv',
    'video/mpeg': 'mpg mpeg mts m2ts',
    'video/x-msvideo': 'avi',
    'video/x-ms-wmv': 'wmv',
    'audio/mpeg': 'mp3',
    'audio/mp4': 'm4a',
    'audio/ogg': 'ogg opus',
    'audio/wav': 'wav',
    'audio/flac': 'flac',
  }).flatMap(([type, endings]) => endings.split(' ').map((ending) => [ending, type] as const)),
);

export const extension = (path: string) => /[^/]\.([^./]+)$/.exec(path)?.[1] ?? '';

export function mediaOf(path: string): Media | undefined {
  const type = TYPES.get(extension(path).toLowerCase());
  return type ? { kind: type.split('/')[0] as Media['kind'], type } : undefined;
}

/** Whether few browsers can decode a picture, so that its preview is shown instead. */
export const needsPreview = (path: string) =>
  /^image\/(heic|tiff)$/.test(mediaOf(path)?.type ?? '');

export const joinPath = (...parts: string[]) => parts.filter(Boolean).join('/');

export const parentOf = (path: string) => path.split('/').slice(0, -1).join('/');

/** `a.jpg`, `a (2).jpg`, and so on. */
export function numbered(path: string, number: number) {
  if (number === 1) return path;
  const ending = extension(path) && `.${extension(path)}`;
  return `${path.slice(0, path.length - ending.length)} (${number})${ending}`;
}
