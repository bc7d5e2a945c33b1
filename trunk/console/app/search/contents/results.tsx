// The files whose text matches a search, and those that could not be searched.

import { useEffect, useRef, useState } from 'preact/hooks';
import { ErrorNotice, Notice } from '../../components/blocks.tsx';
import { Button } from '../../components/controls.tsx';
import { useLive } from '../../hooks/load.ts';
import { usePod } from '../../hooks/pod.ts';
import { FILES_APP } from '../../model/documents.js';
import { baseName, count } from '../../model/format.js';
import type { Api, Backend } from '../../types.js';
import { afterTyping, highlight } from '../common.tsx';
import { ItemRow } from '../item.tsx';
import { pageName } from './formats.ts';

const PAGE = 20;

/** The most results of one request. */
const LIMIT_MAX = 1000;

const REASONS: Record<Api['UnsearchedReason'], string> = {
  indexing: 'still being read',
  'over-budget': 'this device searches only the newest ones; search on your computer for all',
  pending: 'waiting for a computer with Rhizome to read the text',
  'missing-pdftotext': 'your computer needs the program pdftotext, from the package poppler-utils',
  unavailable: 'not on any connected device',
  damaged: 'damaged, or protected by a password',
  'too-large': 'too large',
  'no-text': 'no text, as in a scan',
  unsupported: 'a format that Rhizome cannot read',
  truncated: 'so long that only the beginning was searched',
};

/** With these, another device or a later search finds more. */
const PARTIAL: Api['UnsearchedReason'][] = ['indexing', 'over-budget', 'unavailable', 'missing-pdftotext'];

async function search(backend: Backend, words: string, limit: number, signal: AbortSignal) {
  await afterTyping(signal);
  const answer = await backend.call('files.search', { words, limit }, { signal });
  const isShared = answer.hits.some(({ space }) => space);
  return { ...answer, spaces: isShared ? (await backend.call('space.list', {})).spaces : [] };
}

/** Searches while `isWanted`, and repeats that until all text is indexed. */
export function useContents(words: string, isWanted: boolean) {
  const { backend } = usePod();
  const [paging, setPaging] = useState({ words, limit: PAGE });
  const limit = paging.words === words ? paging.limit : PAGE;
  const canSearch = isWanted && backend.methods.has('files.search');
  const state = useLive(async (signal) => (canSearch ? search(backend, words, limit, signal) : undefined), [words, limit]);
  const { value, reload } = state;
  useEffect(() => {
    if (value?.unsearched.some(({ reason }) => reason === 'indexing')) reload();
  }, [value, reload]);
  const shown = useRef(value);
  shown.current = value ?? shown.current;
  const more = limit < LIMIT_MAX ? () => setPaging({ words, limit: limit + PAGE }) : undefined;
  return { ...state, value: shown.current, more };
}

export function ContentResults({ state }: { state: ReturnType<typeof useContents> }) {
  if (state.error) return <ErrorNotice error={state.error} retry={state.reload} />;
  if (!state.value) return null;
  const { hits, found, unsearched, spaces } = state.value;
  return (
    <>
      {hits.length > 0 && (
        <section class="card results" aria-label="Inside files" aria-busy={state.loading || undefined}>
          <div class="card-head">
            <h2>Inside files</h2>
          </div>
          {hits.map(({ space, folder, folder_name, path, version, page, excerpt, matches }) => (
            <ItemRow
              key={`${space} ${folder} ${version}`}
              item={{ app: FILES_APP, path, space, file: { folder, path, page } }}
              space={spaces.find(({ id }) => id === space)}
              title={baseName(path)}
              text={highlight(excerpt, matches)}
              time={<span class="clip">{page ? `${folder_name} · ${pageName(path)} ${page}` : folder_name}</span>}
            />
          ))}
        </section>
      )}
      {hits.length < found && state.more && (
        <div class="actions end">
          <Button onClick={state.more}>More files</Button>
        </div>
      )}
      {unsearched.length > 0 && <Unsearched groups={unsearched} />}
    </>
  );
}

function Unsearched({ groups }: { groups: Api['Unsearched'][] }) {
  const lines = groups.map(({ reason, files }) => <div key={reason}>{`${count(files, 'file')}: ${REASONS[reason]}.`}</div>);
  if (groups.some(({ reason }) => PARTIAL.includes(reason))) {
    return <Notice tone="warn">These results are partial. Not searched inside:{lines}</Notice>;
  }
  return (
    <details class="muted">
      <summary>Not searched inside: {count(groups.reduce((sum, { files }) => sum + files, 0), 'file')}</summary>
      <small>{lines}</small>
    </details>
  );
}
