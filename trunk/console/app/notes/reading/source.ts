// The note that is being rendered, for the links, pictures and checkboxes inside it.

import { createContext } from 'preact';
import { useContext, useMemo } from 'preact/hooks';
import { readAttachments } from '../../data/attachments.js';
import { type Attachment, attachmentsOf } from '../../model/values.js';
import type { Backend, Fields } from '../../types.js';
import { dataUrl } from '../../ui/files.js';
import { type Address, keyOf, refOf } from '../address.ts';
import { asText } from '../catalog/entry.ts';

export interface Source extends Address {
  file: string;
  backend: Backend;
  files: Attachment[];
  /** How many embeds enclose this note. */
  depth: number;
  picture(file: Attachment): Promise<string>;
  /** Absent if the note cannot be edited. */
  setTask?(line: number, isDone: boolean): void;
}

export const SourceContext = createContext<Source | undefined>(undefined);

export function useSource() {
  const source = useContext(SourceContext);
  if (!source) throw new Error('useSource() needs a SourceContext provider');
  return source;
}

export function useSourceOf(backend: Backend, address: Address, fields: Fields): Source {
  const [{ path, space }, files] = [address, attachmentsOf(fields)];
  const picture = useMemo(
    () => pictureLoader(backend, address),
    [keyOf(address), files.map(({ link }) => link).join()],
  );
  return { path, space, file: asText(fields.path), backend, files, depth: 0, picture };
}

/** Requests made together share one read, because the pod exports all of a note's files for it. */
function pictureLoader(backend: Backend, address: Address) {
  const wanted: Attachment[] = [];
  let batch: Promise<(Blob | undefined)[]>;
  const read = () => readAttachments(backend, refOf(address), wanted.splice(0));
  const urls = new Map<string, Promise<string>>();
  const load = async (file: Attachment) => {
    const at = wanted.push(file) - 1;
    if (at === 0) batch = new Promise((resolve) => setTimeout(resolve)).then(read);
    const content = (await batch)[at];
    if (!content) throw new Error('no connected device has it');
    return dataUrl(content, file.type);
  };
  return (file: Attachment) => {
    const url = urls.get(file.link) ?? load(file);
    urls.set(file.link, url);
    url.catch(() => urls.delete(file.link));
    return url;
  };
}
