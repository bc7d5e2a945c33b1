// The state of the shares of a private folder, directory or file, and how they end.

import { useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Button, Done, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { useLive } from '../hooks/load.ts';
import { usePod } from '../hooks/pod.ts';
import { capitalize, count } from '../model/format.js';
import { Check } from '../records/editor.tsx';
import type { Backend, Methods, Space } from '../types.js';
import type { Include, Part } from './copy-files.ts';
import { listText, otherReaders } from './people.ts';
import { Leaving, Lines, Staying, listParts, totalText, useReview } from './review.tsx';

export type FileShare = Methods['share.stop']['answer'] & { source: { kind: 'files' } };

/** A phone has none: only a pod follows originals. */
export async function listFileShares(backend: Backend) {
  const { shares } = backend.methods.has('share.list')
    ? await backend.call('share.list', {})
    : { shares: [] };
  return shares.filter((share): share is FileShare => share.source.kind === 'files');
}

/** The list of a share in place. A vault's notes are shared from Notes, and stay behind here. */
export async function listShared(part: Part, include: Include[]) {
  const [{ list, ...approval }] = await listParts([part], include);
  const notes = list.files.filter(({ version }) => !version);
  const shared = {
    files: list.files.filter(({ version }) => version),
    count: list.count - notes.length,
    bytes: notes.reduce((rest, { bytes }) => rest - bytes, list.bytes),
    withheld: [...list.withheld, ...notes.map(({ path }) => ({ path, reason: 'share it from Notes' }))],
    withheld_count: list.withheld_count + notes.length,
    removed: [] as Include[],
  };
  return [{ ...approval, list: { ...list, ...shared } }];
}

export function FileShareStatus({ folder, path }: { folder: string; path: string }) {
  const { backend } = usePod();
  const { value = [], reload } = useLive(async () => {
    const shares = (await listFileShares(backend)).filter(
      ({ source }) => source.folder === folder && source.path === path,
    );
    const spaces = shares.length > 0 ? (await backend.call('space.list', {})).spaces : [];
    return shares.map((share) => ({ share, space: spaces.find(({ id }) => id === share.space) }));
  }, [folder, path]);
  return (
    <>
      {value.map((it) => (
        <Status key={it.share.id} {...it} onChanged={reload} />
      ))}
    </>
  );
}

type Props = { share: FileShare; space?: Space; onChanged(): Promise<void> };

function Status(props: Props) {
  const context = usePod();
  const { title, stopped, question, problem, left_out: leftOut, copies, state } = props.share;
  const name = props.space?.name ?? 'a space';
  const stop = () =>
    openDialog(context, `Stop sharing ${title}?`, (close) => <StopForm {...props} close={close} />);
  const resume = () =>
    openDialog(context, `Share ${title} as it is now?`, (close) => (
      <ResumeForm {...props} close={close} />
    ));
  return (
    <Notice tone={question || problem || leftOut.length > 0 ? 'warn' : 'plain'}>
      <p>
        {title} {stopped ? 'was' : 'is'} shared with {name}. {describe(props.share)}
      </p>
      {!stopped && leftOut.length > 0 && (
        <>
          <p>
            These files are left out.
            {leftOut.some(({ include }) => include) && ' To send them as they are, share again.'}
          </p>
          <Lines lines={leftOut.map(({ path, reason }) => `${path} (${reason})`)} />
        </>
      )}
      <div class="actions">
        {!stopped && question && <Button onClick={resume}>Check and continue</Button>}
        {!stopped && <Button onClick={stop}>Stop sharing</Button>}
        {stopped && state !== 'withdrawing' && copies !== 0 && (
          <Button onClick={stop}>Delete the shared copies</Button>
        )}
      </div>
    </Notice>
  );
}

const sentence = (text: string) => capitalize(text).replace(/\.?$/, '.');

function describe({ state, stopped, problem, question, reason, remains }: FileShare) {
  if (stopped) return [reason, remains].flatMap((it) => (it ? sentence(it) : [])).join(' ');
  if (question) return `Nothing new is shared: ${question}.`;
  if (state === 'stalled') return `The shared copy is not up to date: ${problem}.`;
  if (state === 'active') return 'Changes follow while your computer is online.';
  return state === 'copying' ? 'Copying…' : 'Waiting for your computer.';
}

function StopForm({ share, space, onChanged, close }: Props & { close(): void }) {
  const { backend } = usePod();
  const [withdraw, setWithdraw] = useState(true);
  const [remains, setRemains] = useState<string>();
  const readers = space ? otherReaders(space) : share.readers;
  const who = listText([...readers, `anyone who joins ${space?.name ?? 'the space'} later`]);
  const copies = typeof share.copies === 'number' ? count(share.copies, 'file') : 'the files';
  const stop = async () => {
    const stopped = await backend.call('share.stop', { id: share.id, withdraw });
    await onChanged();
    if (stopped.remains) setRemains(sentence(stopped.remains));
    else close();
  };
  if (remains) return <Done close={close}><p>{remains}</p></Done>;
  return (
    <Form submit="Stop sharing" onSubmit={stop} onCancel={close}>
      <p>Your original stays, and its changes are no longer shared.</p>
      {!share.stopped && (
        <Check label="Also delete the shared copies" value={withdraw} set={setWithdraw} />
      )}
      <p>
        {withdraw
          ? `This deletes ${copies} for ${who}. They cannot be restored from Trash.`
          : `${capitalize(who)} can still see ${copies}.`}
      </p>
      <p>
        {share.edited > 0 && `The ${count(share.edited, 'file')} that others changed, `}
        {share.edited > 0 ? 'files' : 'Files'} that others added, and whatever they have saved
        elsewhere, stay with them.
      </p>
    </Form>
  );
}

function ResumeForm({ share, space, onChanged, close }: Props & { close(): void }) {
  const { backend } = usePod();
  const source = { kind: 'path', folder: share.source.folder, path: share.source.path } as const;
  const review = useReview((include) => listShared({ backend, source }, include), share.include);
  const resume = () =>
    review.approve(async ([{ include, digest }]) => {
      await backend.call('share.create', { space: share.space, source, include, digest });
      await onChanged();
      close();
    });
  return (
    <Form submit="Share" isWaiting={!review.isReady} onSubmit={resume} onCancel={close}>
      {share.question && <Notice tone="warn">{sentence(share.question)}</Notice>}
      <div class="share-summary">
        {review.lists && (
          <strong>
            Everyone in {space?.name ?? 'the space'} can then see {totalText(review)}:
          </strong>
        )}
        <Leaving review={review} />
      </div>
      <Staying review={review} />
    </Form>
  );
}
