// One trash for documents and files, private and shared.

import { useRef, useState } from 'preact/hooks';
import { Badge, Empty, Loaded, Page, Row, Time } from '../components/blocks.tsx';
import { Button, SearchBox } from '../components/controls.tsx';
import { useLive } from '../hooks/load.ts';
import { usePod, useRoute } from '../hooks/pod.ts';
import { OWN_APP } from '../model/documents.js';
import { capitalize } from '../model/format.js';
import { Growing } from '../records/parts.tsx';
import { SharedMark, Warnings } from '../share/mark.tsx';
import type { Place } from '../share/places.ts';
import { emptyTrash } from '../storage/free.tsx';
import { toast } from '../ui/dialog.js';
import { href } from '../ui/route.js';
import { PAGE, type Trashed, listTrash } from './model.ts';
import './trash.css';

export function Trash() {
  const [context, { params }] = [usePod(), useRoute()];
  const { backend } = context;
  const [query, setQuery] = useState('');
  const [app, collection] = ['app', 'collection'].map((name) => params.get(name) ?? undefined);
  const [files, limit] = [params.has('files'), useRef(PAGE)];
  const load = () => listTrash(backend, { app, collection, files, query }, limit.current);
  const state = useLive(load, [app, collection, files, query]);
  const showMore = () => {
    limit.current += PAGE;
    return state.reload();
  };
  const empty = !app && backend.methods.has('console.folder.expire') && (
    <Button icon="trash" onClick={() => emptyTrash(context)}>
      Empty trash
    </Button>
  );
  return (
    <Page title="Trash" actions={empty}>
      <div class="toolbar trash-tools">
        <SearchBox label="Filter trash" value={query} onInput={setQuery} />
        <KindFilter collection={collection} />
      </div>
      <Loaded state={state}>
        {({ items, more, warnings }) => (
          <>
            <Warnings of={warnings} />
            <div class="card">
              {items.map((item) => (
                <TrashRow key={`${item.place.space?.id} ${item.id}`} {...item} />
              ))}
              {items.length === 0 && query && <Empty icon="search" title="Nothing matches" />}
              {items.length === 0 && !query && (
                <Empty icon="trash" title="Nothing deleted" detail="Deleted items appear here." />
              )}
            </div>
            {more && <Button onClick={showMore}>Show more</Button>}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function KindFilter({ collection }: { collection?: string }) {
  const kinds = new Map([[href('trash'), 'Everything']]);
  for (const name of ['notes', 'contacts', 'events', 'bookmarks'])
    kinds.set(href('trash', { app: OWN_APP, collection: name }), capitalize(name));
  kinds.set(href('trash', { files: '1' }), 'Files');
  if (collection) kinds.set(location.hash, capitalize(collection));
  return (
    <select
      aria-label="Show"
      value={location.hash}
      onChange={(event) => (location.hash = event.currentTarget.value)}
    >
      {[...kinds].map(([address, name]) => (
        <option key={address} value={address}>
          {name}
        </option>
      ))}
    </select>
  );
}

function TrashRow(item: Trashed & { place: Place }) {
  const { monitor, signal } = usePod();
  const { backend, space, writable } = item.place;
  const [isOpen, setOpen] = useState(false);
  const restore = async () => {
    await item.restore?.().finally(() => monitor.refresh());
    toast('Restored');
  };
  const fetchHistory = async () => {
    const { complete } = await backend.call('data.history.fetch', {}, { signal });
    await monitor.refresh();
    if (!complete) throw new Error('Some history is not on any connected device.');
  };
  const action = () => {
    if (!writable) return <small>View only</small>;
    if (item.restore) {
      return (
        <Button label={`Restore ${item.title}`} disabled={item.isLost} onClick={restore}>
          Restore
        </Button>
      );
    }
    if (!backend.methods.has('data.history.fetch')) return <small>Restore it on a computer</small>;
    return <Button onClick={fetchHistory}>Fetch history</Button>;
  };
  const toggle = isOpen ? 'Hide files' : 'Show files';
  const detail = (
    <>
      {item.origin} · Deleted <Time ms={item.deletedMs} />
      {space && item.by && ` by ${item.by}`} <SharedMark space={space} />
    </>
  );
  return (
    <>
      <Row icon={item.icon} title={item.title} detail={detail}>
        {item.isLost && <Badge tone="bad">Lost</Badge>}
        {item.parts && (
          <Button kind="quiet" label={`${toggle}: ${item.title}`} onClick={() => setOpen(!isOpen)}>
            {toggle}
          </Button>
        )}
        {action()}
      </Row>
      {isOpen && item.parts && <Parts parts={item.parts()} place={item.place} />}
    </>
  );
}

const Parts = ({ parts, place }: { parts: Trashed[]; place: Place }) => (
  <div class="trash-parts">
    <Growing items={parts}>
      {(shown) => shown.map((part) => <TrashRow key={part.id} {...part} place={place} />)}
    </Growing>
  </div>
);
