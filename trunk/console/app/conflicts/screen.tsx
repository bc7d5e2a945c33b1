// One list of conflicting edits and conflict copies, for private data and all spaces.

import { Card, Empty, ErrorNotice, Loaded, Notice, Page, Time } from '../components/blocks.tsx';
import { Dom } from '../components/bridge.tsx';
import { Button } from '../components/controls.tsx';
import { compare, diffView } from '../data/diff.js';
import { quarantine } from '../data/quarantine.js';
import { useSyncStatus } from '../files/sync-status.tsx';
import { useLive, useLoad } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { OWN_APP, listConflicts } from '../model/documents.js';
import { capitalize } from '../model/format.js';
import { fieldNames, fieldsOf, summary, titleOf, valueText } from '../model/values.js';
import { SharedMark, Warnings } from '../share/mark.tsx';
import { type Place, fromPlaces } from '../share/places.ts';
import { toast } from '../ui/dialog.js';
import { CopiesCard } from './copies.tsx';
import { type Choice, type Conflict, EDITED, canKeepBoth, readChoices, resolve } from './model.ts';
import { comparedFields, comparedName } from './records.ts';

type Listed = Conflict & { place: Place };

export function Conflicts() {
  const { backend } = usePod();
  const state = useLive(() => fromPlaces(backend, (place) => listConflicts(place.backend)), []);
  const sync = useSyncStatus();
  const folders = sync.folders?.filter((folder) => folder.conflicts > 0);
  return (
    <Page title="Conflicts" subtitle="When edits cannot be merged, all are kept until you choose.">
      <Loaded state={state}>
        {({ items, warnings }) => (
          <>
            <Warnings of={warnings} />
            {items.map((one) => (
              <ConflictCard key={`${one.place.space?.id} ${one.app} ${one.path}`} conflict={one} />
            ))}
            {Boolean(sync.error) && <ErrorNotice error={sync.error} />}
            {folders?.map((folder) => (
              <CopiesCard key={`${folder.space} ${folder.id}`} folder={folder} />
            ))}
            {items.length === 0 && folders?.length === 0 && (
              <div class="card">
                <Empty icon="good" title="No conflicts" detail="The edits here have merged." />
              </div>
            )}
          </>
        )}
      </Loaded>
      <Dom render={quarantine} />
    </Page>
  );
}

function ConflictCard({ conflict }: { conflict: Listed }) {
  const { app, path, fields, lost, place } = conflict;
  const revision = JSON.stringify([fields, lost]);
  const state = useLoad(() => readChoices(place.backend, conflict), [revision]);
  const title = titleOf(fields ?? state.value?.[0]?.others[0]?.value, path);
  return (
    <Card title={title} action={<SharedMark space={place.space} />}>
      <div class="padded stack">
        {app !== OWN_APP && <small>{`${app} · ${path}`}</small>}
        {!place.writable && <Notice tone="plain">Someone who can edit it must choose.</Notice>}
        <Loaded state={state}>
          {(all) => all.map((one) => <Versions key={one.field} conflict={conflict} choice={one} />)}
        </Loaded>
      </div>
    </Card>
  );
}

function Versions({ conflict, choice }: { conflict: Listed; choice: Choice }) {
  const { monitor } = usePod();
  const [{ field, current, others, combined }, { backend, writable }] = [choice, conflict.place];
  const action = (text: string, keep: Parameters<typeof resolve>[3]) => {
    const run = async () => {
      await resolve(backend, conflict, choice, keep).finally(() => monitor.refresh());
      toast('Conflict resolved');
    };
    const kind = keep === 'both' && combined !== undefined ? 'primary' : 'secondary';
    return (
      <Button kind={kind} disabled={!writable} onClick={run}>
        {text}
      </Button>
    );
  };
  const shown = (value: unknown) =>
    field || value === undefined ? value : documentText(comparedFields(conflict, value));
  return (
    <>
      {field && <h3>{field === 'body' ? 'Text' : capitalize(comparedName(conflict, field))}</h3>}
      <div class="columns versions">
        <div>
          <small>Current version</small>
          <Preview value={shown(current)} against={shown(others[0].value)} />
          {action(current === undefined ? 'Leave deleted' : 'Keep current', 'current')}
        </div>
        {others.map((other) => (
          <div key={other.lost.id}>
            <small>
              From {other.lost.device}, <Time ms={other.lost.at_ms} />
              {other.source === 'partial' && '. This may be only the part that they changed.'}
            </small>
            <Preview value={shown(other.value)} against={shown(current)} />
            {action('Use this version', other)}
          </div>
        ))}
        {canKeepBoth(choice) && (
          <div>
            <small>Together</small>
            {combined === undefined ? (
              <p class="muted">The current version stays, and each other one becomes a copy.</p>
            ) : (
              <Preview value={combined} against={current} />
            )}
            {action(others.length > 1 ? 'Keep all' : 'Keep both', 'both')}
          </div>
        )}
      </div>
    </>
  );
}

/** Shows `value`, and highlights what `against` lacks. */
function Preview({ value, against = value }: { value: unknown; against: unknown }) {
  const { backend } = usePod();
  const state = useLoad(() => compare(backend, against, value), [value, against]);
  if (value === undefined) return <p class="diff muted">Deleted</p>;
  return (
    <Loaded state={state}>
      {(parts) => (
        <Dom render={() => diffView(parts.filter((it) => it.change !== 'delete'))} deps={[parts]} />
      )}
    </Loaded>
  );
}

function documentText(value: unknown) {
  const { body, ...rest } = fieldsOf(value);
  const text = (it: unknown) => (fieldsOf(it).$timestamp ? summary(it) : valueText(it));
  const lines = fieldNames(rest)
    .filter((name) => name !== EDITED && !['', '[]', '{}'].includes(valueText(rest[name])))
    .map((name) => `${capitalize(name)}: ${text(rest[name])}`);
  return [valueText(body).trimEnd(), lines.join('\n')].filter(Boolean).join('\n\n');
}
