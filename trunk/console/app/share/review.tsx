// Shows what would leave through a link or share, and what stays behind unless the owner includes it.

import { useRef, useState } from 'preact/hooks';
import { ErrorNotice, Loading, Notice } from '../components/blocks.tsx';
import { Done } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { useLoad } from '../hooks/load.ts';
import { count, size } from '../model/format.js';
import type { Context } from '../types.js';
import type { Approval, Include, List, Omitted, Part } from './copy-files.ts';
import { listText } from './people.ts';
import './share.css';

const LISTED_MAX = 6;

const CHOICES: Record<Include, string> = {
  private: 'Include files that are marked private',
  ignored: 'Include files that this folder ignores',
  archived: 'Include locked, deleted and archived items',
  comments: 'Include the hidden comments in notes',
  properties: 'Include the properties of notes, such as tags',
  locations: 'Keep the locations in photos, videos and other files',
};

const NAMES: Record<Include, string> = {
  private: 'private files',
  ignored: 'ignored files',
  archived: 'locked, deleted or archived items',
  comments: 'comments',
  properties: 'properties',
  locations: 'locations',
};

/** Such as "comments and locations". */
export const includedText = (include: Include[]) => listText(include.map((it) => NAMES[it]));

export interface Review<T extends Listed = Listed> {
  include: Include[];
  setInclude(include: Include[]): void;
  /** The choices without which the form cannot be sent. */
  required?: Include[];
  /** While they load, those for the previous choices. */
  lists?: T[];
  /** Whether `lists` are for `include`, so that they can be approved. */
  isReady: boolean;
  error: unknown;
  reload(): Promise<void>;
  /** Runs an action on the lists. If it fails they are loaded again, as they may have changed. */
  approve<R>(action: (lists: T[]) => Promise<R>): Promise<R>;
}

type Listed = { list: List };

export const listParts = (parts: Part[], include: Include[]) =>
  Promise.all(
    parts.map(async ({ backend, source }): Promise<Approval & Listed> => {
      const list = await backend.call('files.outgoing', { source, include });
      return { backend, source, include, digest: list.digest, list };
    }),
  );

/** Loads lists for the owner's choices, and again when those or `deps` change. */
export function useReview<T extends Listed>(
  load: (include: Include[]) => Promise<T[]>,
  initial: Include[] = [],
  deps: unknown[] = [],
): Review<T> {
  const [include, setInclude] = useState(initial);
  const { value, error, reload } = useLoad(() => load(include), [include, ...deps]);
  const shown = useRef(value);
  shown.current = value ?? shown.current;
  const approve = async <R,>(action: (lists: T[]) => Promise<R>) => {
    if (!value) throw new Error('Wait until the files are listed.');
    return action(value).catch(async (failure: unknown) => {
      await reload();
      throw failure;
    });
  };
  const isReady = value !== undefined;
  return { include, setInclude, lists: shown.current, isReady, error, reload, approve };
}

/** The first few lines, and the others on request. `total` also counts those that are not given. */
export function Lines({ lines, total = lines.length }: { lines: string[]; total?: number }) {
  const rows = lines.map((line, at) => <li key={at}>{line}</li>);
  return (
    <>
      <ul>{rows.slice(0, LISTED_MAX)}</ul>
      {total > LISTED_MAX && (
        <details>
          <summary>and {(total - LISTED_MAX).toLocaleString()} more</summary>
          <ul>{rows.slice(LISTED_MAX)}</ul>
          {total > rows.length && <small>Only {rows.length.toLocaleString()} are listed.</small>}
        </details>
      )}
    </>
  );
}

const sum = (review: Review, of: (list: List) => number) =>
  (review.lists ?? []).reduce((total, { list }) => total + of(list), 0);

/** Such as "3 files (2 MB)". */
export const totalText = (review: Review) =>
  `${count(sum(review, (it) => it.count), 'file')} (${size(sum(review, (it) => it.bytes))})`;

/** A name in a note can stand for a file anywhere in its folder, so an attachment shows which. */
export const describeFile = ({ path, bytes, target, source_path }: List['files'][number]) =>
  `${path} (${size(bytes)})${target && source_path ? `, from ${source_path}` : ''}`;

/** The files that leave. */
export function Leaving({ review }: { review: Review }) {
  if (review.error !== undefined) return <ErrorNotice error={review.error} retry={review.reload} />;
  if (!review.lists) return <Loading />;
  const lines = review.lists.flatMap(({ list }) => list.files.map(describeFile));
  return <Lines lines={lines} total={sum(review, (it) => it.count)} />;
}

/** The choices that would change these lists. */
function applicable(lists: List[]): Include[] {
  return lists.flatMap(({ files, count: total, withheld, removed }) => {
    // Only the text of a note is read for the list, not that of a Markdown file.
    const isCut = total > files.length;
    const hasMarkdown = files.some((it) => it.version && /\.(md|markdown|mdx)$/i.test(it.path));
    const hasOther = files.some(({ path }) => !/\.(md|markdown|mdx|txt)$/i.test(path));
    return [
      ...withheld.flatMap(({ include }) => include ?? []),
      ...removed,
      ...(isCut || hasMarkdown ? (['comments', 'properties'] as const) : []),
      ...(isCut || hasOther ? (['locations'] as const) : []),
    ];
  });
}

interface Props {
  review: Review;
  /** Choices that cannot be changed here. */
  fixed?: Include[];
  disabled?: boolean;
}

/** What stays behind, and a checkbox for each kind. */
export function Staying({ review, fixed = [], disabled }: Props) {
  const { include, setInclude } = review;
  const lists = (review.lists ?? []).map(({ list }) => list);
  const withheld = lists.flatMap((it) => it.withheld).map((it) => `${it.path} (${it.reason})`);
  const total = sum(review, (it) => it.withheld_count);
  // Once a kind is included, the lists no longer name it.
  const offered = useRef(new Set<Include>()).current;
  for (const kind of [...applicable(lists), ...include]) offered.add(kind);
  const implied = [...new Set(lists.flatMap((it) => it.include))].filter(
    (kind) => !offered.has(kind) && !fixed.includes(kind),
  );
  const toggle = (kind: Include) =>
    setInclude(include.includes(kind) ? include.filter((it) => it !== kind) : [...include, kind]);
  const kinds = (Object.keys(CHOICES) as Include[]).filter(
    (kind) => offered.has(kind) && !fixed.includes(kind),
  );
  return (
    <>
      {implied.length > 0 && (
        <Notice tone="warn">
          What you chose is among your {includedText(implied)}. It is shared because you chose it.
        </Notice>
      )}
      {total > 0 && (
        <div class="share-summary">
          <strong>Left out: {count(total, 'file')}</strong>
          <Lines lines={withheld} total={total} />
        </div>
      )}
      {kinds.map((kind) => (
        <label key={kind} class="check">
          <input
            type="checkbox"
            checked={include.includes(kind)}
            required={review.required?.includes(kind)}
            disabled={disabled}
            onChange={() => toggle(kind)}
          />
          {CHOICES[kind]}
        </label>
      ))}
    </>
  );
}

/** Reports the files that turned out to be impossible to clean. */
export function showOmitted(context: Context, omitted: Omitted[]) {
  if (omitted.length === 0) return;
  openDialog(context, `Left out: ${count(omitted.length, 'file')}`, (close) => (
    <Done close={close}>
      <div class="share-summary">
        <Lines lines={omitted.map(({ path, reason }) => `${path} (${reason})`)} />
      </div>
      <p>To send a file whose location cannot be removed, share it again and keep the locations.</p>
    </Done>
  ));
}
