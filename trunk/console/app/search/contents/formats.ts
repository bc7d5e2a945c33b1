// Which files have searchable text. A pod has the same rules, in trunk/folders/searching.

import { extension } from '../../files/names.ts';

const PLAIN = /^(txt|text|md|markdown|csv|tsv|log|json|xml|yaml|yml|toml|ini|rst|org|tex|srt|vtt)$/i;
const DERIVED = /^(pdf|docx|xlsx|pptx|odt|ods|odp)$/i;
const UNSUPPORTED = /^(doc|xls|ppt|rtf|pages|numbers|epub|html|htm)$/i;

export type Format = 'plain' | 'derived' | 'unsupported';

/** `undefined` for a hidden file, or one that is no document. */
export function formatOf(path: string): Format | undefined {
  if (/(^|\/)\./.test(path)) return undefined;
  if (PLAIN.test(extension(path))) return 'plain';
  if (DERIVED.test(extension(path))) return 'derived';
  return UNSUPPORTED.test(extension(path)) ? 'unsupported' : undefined;
}

/** What a file's pages are called, if it has any. */
export function pageName(path: string) {
  if (/\.pdf$/i.test(path)) return 'Page';
  if (/\.(pptx|odp)$/i.test(path)) return 'Slide';
  return /\.(xlsx|ods)$/i.test(path) ? 'Sheet' : undefined;
}

/** By the byte order mark, as UTF-8, or else as Windows-1252. The bytes may end inside a character. */
export function decodePlain(bytes: Uint8Array) {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return new TextDecoder('utf-16le').decode(bytes);
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return new TextDecoder('utf-16be').decode(bytes);
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: true });
  } catch {
    return new TextDecoder('windows-1252').decode(bytes);
  }
}
