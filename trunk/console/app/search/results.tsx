// One page of ranked results.

import { useRef, useState } from 'preact/hooks';
import { Empty, ErrorNotice, Loading } from '../components/blocks.tsx';
import { Button } from '../components/controls.tsx';
import { useLive } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { baseName, count } from '../model/format.js';
import { listedHits } from '../notes/hits.ts';
import { Warnings } from '../share/mark.tsx';
import type { Backend } from '../types.js';
import { type Range, afterTyping, highlight } from './common.tsx';
import { ContentResults, useContents } from './contents/results.tsx';
import { type Item, ItemRow, itemKey } from './item.tsx';
import { findByPhone } from './phones.ts';

const PAGE = 30;

interface Ranked {
  found: number;
  approximate?: boolean;
  unavailable?: string[];
  documents: (Item & {
    title?: string | null;
    excerpt: string;
    title_matches?: Range[];
    matches?: Range[];
  })[];
}

/** Without `app` and `collections`, everything is searched. */
type Query = { words: string; app?: string; collections?: string[] };

async function search(backend: Backend, query: Query, offset: number, signal: AbortSignal) {
  await afterTyping(signal);
  const request = { ...query, ranked: true, offset, limit: PAGE };
  const page: Ranked = await backend.call('data.search', request, { signal });
  const listed = new Set(page.documents.map(itemKey));
  const byPhone = offset === 0 && !query.app ? await findByPhone(backend, query.words) : [];
  const added = byPhone.filter((hit) => !listed.has(itemKey(hit)));
  const documents: Ranked['documents'] = [...added, ...(await listedHits(backend, page.documents))];
  const isShared = documents.some(({ space }) => space);
  const spaces = isShared ? (await backend.call('space.list', {})).spaces : [];
  return { ...page, documents, added: documents.length - page.documents.length, spaces };
}

export function Results(query: Query) {
  const [{ backend }, { words }] = [usePod(), query];
  const [paging, setPaging] = useState({ words, offset: 0 });
  const offset = paging.words === words ? paging.offset : 0;
  const state = useLive((signal) => search(backend, query, offset, signal), [words, offset]);
  const contents = useContents(words, !query.app && !query.collections);
  const shown = useRef(state.value);
  shown.current = state.value ?? shown.current;
  if (state.error) return <ErrorNotice error={state.error} retry={state.reload} />;
  if (!shown.current) return <Loading />;
  const { found, added, documents, spaces, approximate, unavailable = [] } = shown.current;
  const inFiles = contents.value?.found ?? 0;
  const total = [
    (found + added > 0 || inFiles === 0) &&
      `${count(found + added, 'result')}${approximate ? ' with a similar spelling' : ''}`,
    inFiles > 0 && `${count(inFiles, 'result')} inside files`,
  ];
  const unread = new Set([...unavailable, ...(contents.value?.unavailable ?? [])]);
  const isBusy = state.loading || contents.loading;
  const turn = (by: number) => {
    setPaging({ words, offset: offset + by });
    scrollTo(0, 0);
  };
  return (
    <>
      <Warnings of={[...unread].map((name) => `Space ${name} could not be searched.`)} />
      <small role="status">{isBusy ? 'Searching…' : total.filter(Boolean).join(', ')}</small>
      <div
        class="card results"
        aria-busy={state.loading || undefined}
        hidden={found + added === 0 && (inFiles > 0 || (contents.loading && !contents.value))}
      >
        {found + added === 0 && (
          <Empty icon="search" title="Nothing found" detail="Try fewer words." />
        )}
        {documents.map((hit) => (
          <ItemRow
            key={itemKey(hit)}
            item={hit}
            space={spaces.find(({ id }) => id === hit.space)}
            title={hit.title ? highlight(hit.title, hit.title_matches) : baseName(hit.path)}
            text={highlight(hit.excerpt, hit.matches)}
          />
        ))}
      </div>
      <div class="actions end">
        {offset > 0 && <Button onClick={() => turn(-PAGE)}>Previous</Button>}
        {offset + PAGE < found && <Button onClick={() => turn(PAGE)}>Next</Button>}
      </div>
      <ContentResults state={contents} />
    </>
  );
}
