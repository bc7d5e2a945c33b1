// A note's versions. Saves in quick succession on one device count as one.

import { useState } from 'preact/hooks';
import { Loaded } from '../components/blocks.tsx';
import { Dom } from '../components/bridge.tsx';
import { Button } from '../components/controls.tsx';
import { compare, diffView } from '../data/diff.js';
import { useLoad } from '../hooks/load.ts';
import { dateTime } from '../model/format.js';
import { fieldsOf } from '../model/values.js';
import type { Api } from '../types.js';
import { toast } from '../ui/dialog.js';
import { refOf } from './address.ts';
import { asText } from './catalog/entry.ts';
import type { NoteSession } from './editing/session.ts';

const PAGE = 200;
const GROUP_MS = 120_000;

type Change = Api['HistoryEntry'];
type Props = { session: NoteSession; close(): void };

export function History(props: Props) {
  const [showsAll, setShowsAll] = useState(false);
  return (
    <>
      <label class="check">
        <input type="checkbox" checked={showsAll} onChange={() => setShowsAll(!showsAll)} />
        Show every save
      </label>
      <Page key={showsAll} {...props} showsAll={showsAll} />
    </>
  );
}

function Page(props: Props & { showsAll: boolean; before?: string }) {
  const { session, showsAll, before } = props;
  const [hasOlder, setHasOlder] = useState(false);
  const request = { ...refOf(session.address), limit: PAGE + 1, before };
  const state = useLoad(() => session.backend.call('data.history', request), []);
  const { entries = [], earlier = 0 } = state.value ?? {};
  const [page, next] = [entries.slice(0, PAGE), entries.at(PAGE)];
  const versions = showsAll ? page : lastOfEachGroup(page);
  const oldest = next?.event ?? (earlier > 0 ? 'checkpoint' : undefined);
  const list = () => (
    <>
      {versions.map((change, at) => (
        <Version
          {...props}
          change={change}
          previous={versions.at(at + 1)?.event ?? oldest}
          isLatest={at === 0 && !before}
        />
      ))}
      {hasOlder && <Page {...props} before={page[PAGE - 1].event} />}
      {next && !hasOlder && <Button onClick={() => setHasOlder(true)}>Show older</Button>}
      {!next && earlier > 0 && <small>Older versions are not on this device.</small>}
    </>
  );
  return <Loaded state={state}>{list}</Loaded>;
}

/** The note stays in the vault that it is in now. */
async function restoreVersion({ backend, address, fields }: NoteSession, event: string) {
  const request = { ...refOf(address), event };
  const then = fieldsOf((await backend.call('data.version', request)).fields);
  if (then.inVault === fields.inVault) return backend.call('data.restore', request);
  const { inVault, vault, path } = fields;
  return backend.call('data.set', { ...refOf(address), fields: { ...then, inVault, vault, path } });
}

/** `changes` has the newest first. */
function lastOfEachGroup(changes: Change[]) {
  const kept: Change[] = [];
  for (const change of changes) {
    const last = kept.at(-1);
    const isAlike = last?.device === change.device && last.kind === change.kind;
    if (!isAlike || last.at_ms - change.at_ms > GROUP_MS) kept.push(change);
  }
  return kept;
}

function Version(props: Props & { change: Change; previous?: string; isLatest: boolean }) {
  const { session, change, previous, isLatest } = props;
  const [{ backend, address }, [isOpen, setOpen]] = [session, useState(isLatest)];
  const read = async (event?: string) => {
    if (!event) return '';
    const version = await backend.call('data.version', { ...refOf(address), event });
    const { title, frontMatter, body } = fieldsOf(version.fields);
    return `${asText(title)}\n\n${asText(frontMatter)}${asText(body)}`;
  };
  const parts = useLoad(
    async () => (isOpen ? compare(backend, await read(previous), await read(change.event)) : []),
    [isOpen],
  );
  const restore = async () => {
    await session.flush();
    await restoreVersion(session, change.event);
    await session.sync();
    props.close();
    toast('Version restored');
  };
  const verb = change.kind === 'delete' ? 'Deleted' : previous ? 'Edited' : 'Created';
  const canRestore = !isLatest && change.kind !== 'delete' && session.place?.writable;
  return (
    <details class="version" open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <span class="grow">
          <strong>{verb} {address.space ? 'by' : 'on'} {change.device}</strong>
          <small>{dateTime(change.at_ms)}</small>
        </span>
      </summary>
      {isOpen && (
        <div class="stack">
          <Loaded state={parts}>{(it) => <Dom render={() => diffView(it)} deps={[it]} />}</Loaded>
          {canRestore && <Button onClick={restore}>Restore this version</Button>}
        </div>
      )}
    </details>
  );
}
