// The list pane: search, and notes by date, folder or tag.

import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { Empty, ErrorNotice, Icon, Notice } from '../../components/blocks.tsx';
import { Button, LinkButton, SearchBox } from '../../components/controls.tsx';
import { joinPath } from '../../files/names.ts';
import { usePod } from '../../hooks/pod.ts';
import { OWN_APP } from '../../model/documents.js';
import { baseName } from '../../model/format.js';
import { Results } from '../../search/results.tsx';
import { Warnings } from '../../share/mark.tsx';
import type { IconName } from '../../ui/icons.js';
import { href } from '../../ui/route.js';
import { Actions, shareFolder } from '../actions.tsx';
import { keyOf, noteHref } from '../address.ts';
import { type Entry, folderOf } from '../catalog/entry.ts';
import { type View, contentsOf, folderShown, isWithin, splitVaults } from '../catalog/views.ts';
import { useObserved } from '../observable.ts';
import { useCatalog, useWorkspace } from '../workspace.ts';
import { NoteItem, NoteSummary, Paged } from './items.tsx';

/** `current` is the key of the open note. */
type Props = { view: View; current?: string };

const TABS = { recent: 'Recent', folder: 'Folders', tag: 'Tags' };

const kindOf = (view: View) => ('folder' in view ? 'folder' : 'tag' in view ? 'tag' : 'recent');

const inVault = ({ vault }: View) => (vault ? { vault } : undefined);

export function NoteList({ view, current }: Props) {
  const [words, setWords] = useState('');
  const [isSelecting, setSelecting] = useState(false);
  const [{ folder }, viewKey] = [view, JSON.stringify(view)];
  useLayoutEffect(() => setWords(''), [viewKey]);
  const space = useCatalog().vaults.get(view.vault ?? '')?.space;
  const where = { ...(folder && { folder }), ...inVault(view), ...(space && { space }) };
  const create = href('notes', { mode: 'new', ...where });
  const tabs = Object.entries(TABS).map(([kind, name]) => (
    <button
      aria-pressed={kind === kindOf(view)}
      onClick={() => location.assign(href('notes', kind === 'recent' ? {} : { [kind]: '' }))}
    >
      {name}
    </button>
  ));
  return (
    <div class="list">
      <div class="toolbar">
        <h1 class="grow">Notes</h1>
        <Button kind="quiet" disabled={Boolean(words)} onClick={() => setSelecting(!isSelecting)}>
          {isSelecting ? 'Cancel' : 'Select'}
        </Button>
        <LinkButton kind="primary" icon="plus" label="New note" href={create}>New</LinkButton>
      </div>
      <SearchBox label="Search notes" value={words} onInput={setWords} />
      {!words.trim() && <div class="tabs">{tabs}</div>}
      <Problems />
      <nav class="items" aria-label="Notes" key={viewKey}>
        {words.trim() ? (
          <Results words={words} app={OWN_APP} collections={['notes']} />
        ) : (
          <Contents {...{ view, current, isSelecting }} />
        )}
      </nav>
      <LinkButton kind="quiet" icon="restore" href={href('trash')}>Recently deleted</LinkButton>
    </div>
  );
}

function Problems() {
  const [{ unfinished }, catalog] = [useObserved(useWorkspace()), useCatalog()];
  return (
    <>
      {Boolean(catalog.error) && <ErrorNotice error={catalog.error} retry={catalog.scan} />}
      <Warnings of={catalog.warnings} />
      {unfinished.map(({ id, address, title, notice, hasEdits }) => (
        <Notice key={id} tone="warn">
          <a href={noteHref(address, { mode: 'edit' })}>{title || 'Untitled'}</a>:{' '}
          {hasEdits ? 'Not saved yet.' : notice}
        </Notice>
      ))}
    </>
  );
}

function Contents({ view, current, isSelecting }: Props & { isSelecting: boolean }) {
  const { index, revision, isComplete, error, vaults: known } = useCatalog();
  const { groups, notes, vaults } = useMemo(() => {
    const { entries, vaults } = splitVaults(index.entries, view, known);
    return { ...contentsOf(entries, view), vaults };
  }, [revision]);
  const kind = kindOf(view);
  const group = ({ name, size }: (typeof groups)[number]) => (
    <Group
      key={name}
      icon={kind === 'tag' ? 'hash' : 'folder'}
      name={baseName(name)}
      size={size}
      view={{ [kind]: name, ...inVault(view) }}
    />
  );
  const item = (note: Entry) => (
    <NoteItem key={keyOf(note)} note={note} isCurrent={keyOf(note) === current} />
  );
  return (
    <>
      <GroupHeading view={view} />
      {!isComplete && !error && <small class="group" aria-busy="true">Reading your notes…</small>}
      {vaults.map(({ id, name, size }) => (
        <Group key={id} icon="notes" {...{ name, size }} view={{ folder: '', vault: id }} />
      ))}
      <Paged items={groups}>{group}</Paged>
      {isSelecting ? <Selection notes={notes} /> : <Paged items={notes}>{item}</Paged>}
      {isComplete && vaults.length + groups.length + notes.length === 0 && <Nothing view={view} />}
    </>
  );
}

type GroupProps = { icon: IconName; name: string; size: number; view: Record<string, string> };

const Group = ({ icon, name, size, view }: GroupProps) => (
  <a class="item inline" href={href('notes', view)}>
    <Icon name={icon} />
    <span class="grow clip">{name}</span>
    <small>{size.toLocaleString()}</small>
  </a>
);

function GroupHeading({ view }: Props) {
  const [context, { catalog }] = [usePod(), useWorkspace()];
  const name = view.folder ?? view.tag ?? '';
  const vault = catalog.vaults.get(view.vault ?? '')?.name;
  if (!name && !vault) return null;
  const share = async () => {
    await catalog.current();
    const { entries } = splitVaults(catalog.index.entries, view, catalog.vaults);
    const notes = entries.filter((note) => !name || isWithin(folderShown(note), name));
    await shareFolder(context, notes, baseName(name) || (vault ?? ''));
  };
  const up = href('notes', { [kindOf(view)]: folderOf(name), ...(name && inVault(view)) });
  return (
    <div class="toolbar">
      <LinkButton kind="quiet" icon="back" label="Up one level" href={up} />
      <h2 class="grow clip">{view.tag ? `#${name}` : joinPath(vault ?? '', name)}</h2>
      {view.folder !== undefined && (
        <Button kind="quiet" icon="spaces" label="Share folder" onClick={share} />
      )}
    </div>
  );
}

function Selection({ notes }: { notes: Entry[] }) {
  const [keys, setKeys] = useState<string[]>([]);
  const chosen = notes.filter((note) => keys.includes(keyOf(note)));
  const item = (note: Entry) => {
    const key = keyOf(note);
    const toggled = keys.includes(key) ? keys.filter((it) => it !== key) : [...keys, key];
    return (
      <label key={key} class="item inline">
        <input type="checkbox" checked={keys.includes(key)} onChange={() => setKeys(toggled)} />
        <NoteSummary note={note} />
      </label>
    );
  };
  return (
    <>
      <div class="note-bar">
        <small class="grow" role="status">{chosen.length} selected</small>
        {chosen.length > 0 && <Actions notes={chosen} onDeleted={() => setKeys([])} />}
      </div>
      <Paged items={notes}>{item}</Paged>
    </>
  );
}

function Nothing({ view: { folder, tag, vault } }: Props) {
  const canImport = usePod().backend.methods.has('import.apply');
  if (folder || tag || vault) return <Empty icon="notes" title="No notes here" />;
  if (tag === '') return <Empty icon="hash" title="No tags yet" detail="Type a #tag in a note." />;
  return (
    <Empty icon="notes" title="No notes yet" detail="Write one, or bring in the notes you have.">
      {canImport && <LinkButton href={href('import')}>Import notes</LinkButton>}
    </Empty>
  );
}
