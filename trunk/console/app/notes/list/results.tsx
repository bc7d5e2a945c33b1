// Search results in the list pane.

import { Empty, Loaded } from '../../components/blocks.tsx';
import { useLive } from '../../hooks/load.ts';
import { usePod } from '../../hooks/pod.ts';
import { OWN_APP } from '../../model/documents.js';
import { count } from '../../model/format.js';
import { SharedMark } from '../../share/mark.tsx';
import { keyOf, noteHref } from '../address.ts';
import { useCatalog } from '../workspace.ts';
import { Paged } from './items.tsx';

const RESULTS_MAX = 200;
const TYPING_PAUSE_MS = 150;

export function Results({ words, current }: { words: string; current?: string }) {
  const [{ backend }, { places }] = [usePod(), useCatalog()];
  const request = { app: OWN_APP, collections: ['notes'], words, ranked: true, limit: RESULTS_MAX };
  const state = useLive(async (signal) => {
    await new Promise((resolve) => setTimeout(resolve, TYPING_PAUSE_MS));
    signal.throwIfAborted();
    return backend.call('data.search', request, { signal });
  }, [words]);
  const { documents = [], found = 0 } = state.value ?? {};
  const item = (hit: (typeof documents)[number] & { space?: string }) => (
    <a class="item" href={noteHref(hit)} aria-current={keyOf(hit) === current || undefined}>
      <strong class="clip">{hit.title || 'Untitled'}</strong>
      <small>{hit.excerpt}</small>
      <SharedMark space={places.get(hit.space)?.space} />
    </a>
  );
  const list = (
    <>
      <small class="group" role="status">{count(found, 'note')}</small>
      <Paged items={documents}>{item}</Paged>
    </>
  );
  const nothing = <Empty icon="search" title="No notes found" detail="Try other words." />;
  return <Loaded state={state}>{() => (found > 0 ? list : nothing)}</Loaded>;
}
