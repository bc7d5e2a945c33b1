// Pictures and other notes, shown inside a note.

import { useMemo, useState } from 'preact/hooks';
import { Loaded } from '../../components/blocks.tsx';
import { useLive, useRetry } from '../../hooks/load.ts';
import { size } from '../../model/format.js';
import { type Attachment, fieldsOf } from '../../model/values.js';
import type { Backend } from '../../types.js';
import { refOf } from '../address.ts';
import { findAttachment } from '../attachments.tsx';
import { type Entry, asText } from '../catalog/entry.ts';
import { withoutTitle } from '../markdown/plain.ts';
import { parseMarkdown, sectionOf } from '../markdown/tree.ts';
import { useCatalog } from '../workspace.ts';
import { Link, isWeb, splitTarget } from './link.tsx';
import { Markdown } from './markdown.tsx';
import { SourceContext, useSource, useSourceOf } from './source.ts';

const PICTURE_BYTES_MAX = 20e6;

/** Deeper embeds are links, which also ends cycles. */
const DEPTH_MAX = 1;

export function Embed({ target, label }: { target: string; label: string }) {
  const [source, { index, places }] = [useSource(), useCatalog()];
  // `![[photo.png|200]]` sets a width.
  const [, alt = label, width] = /^(.*?)(?:^|\|)(\d+)(?:x\d+)?$/.exec(label) ?? [];
  const link = <Link target={target}>{alt || target}</Link>;
  if (isWeb(target)) return <span class="blocked">Remote picture, not loaded: {link}</span>;
  const file = findAttachment(source.files, target);
  if (file) {
    if (!file.type.startsWith('image/')) return link;
    if (file.bytes <= PICTURE_BYTES_MAX) return <Picture {...{ file, alt, width }} />;
    return <span class="blocked">Over {size(PICTURE_BYTES_MAX)}, too large to show: {link}</span>;
  }
  const { name, section } = splitTarget(target);
  const note = name ? index.resolve(source, name) : index.get(source);
  const backend = places.get(note?.space)?.backend;
  if (!note || !backend || source.depth >= DEPTH_MAX) return link;
  return (
    <div class="embed">
      <small>{link}</small>
      <EmbeddedNote {...{ note, backend, section }} />
    </div>
  );
}

function Picture({ file, alt, width }: { file: Attachment; alt: string; width?: string }) {
  const { picture } = useSource();
  // No event announces that the file, or a device that has it, has arrived.
  const { value, error } = useRetry(useLive(() => picture(file), [picture, file.link]));
  const [broken, setBroken] = useState<string>();
  if (error || broken === file.link) {
    const cause = error instanceof Error ? error.message : 'this browser cannot read its format';
    return <span class="blocked">Cannot show {file.name}: {cause}</span>;
  }
  return (
    <img
      src={value}
      alt={alt || file.name}
      width={width}
      class={file.type.includes('svg') ? 'drawing' : ''}
      aria-busy={value ? undefined : true}
      onError={() => value && setBroken(file.link)}
    />
  );
}

function EmbeddedNote(props: { note: Entry; backend: Backend; section: string }) {
  const { note, backend, section } = props;
  const state = useLive(() => backend.call('data.get', refOf(note)), [note.path, note.space]);
  const fields = fieldsOf(state.value?.document.fields);
  const source = { ...useSourceOf(backend, note, fields), depth: useSource().depth + 1 };
  const all = useMemo(() => parseMarkdown(asText(fields.body)), [fields.body]);
  const nodes = section ? sectionOf(all, section) : withoutTitle(all, note.title);
  const empty = <small>{section ? 'The note has no such section.' : 'The note is empty.'}</small>;
  return (
    <SourceContext.Provider value={source}>
      <Loaded state={state}>{() => (nodes.length > 0 ? <Markdown nodes={nodes} /> : empty)}</Loaded>
    </SourceContext.Provider>
  );
}
