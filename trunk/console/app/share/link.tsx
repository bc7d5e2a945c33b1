// Creates a read-only link, which people without an account open in a browser.

import { useState } from 'preact/hooks';
import { Notice } from '../components/blocks.tsx';
import { Button, Field, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { usePod } from '../hooks/pod.ts';
import { count, dateTime } from '../model/format.js';
import { inSpace } from '../model/spaces.js';
import { cloudPeers } from '../sites/publish.tsx';
import type { Context, Methods } from '../types.js';
import { toast } from '../ui/dialog.js';
import { Leaving, Lines, Staying, listParts, totalText, useReview } from './review.tsx';
import './share.css';

type Created = Methods['link.create']['answer'];
export type LinkSource = Methods['link.create']['request']['source'];
export type LinkTarget = { title: string; source: LinkSource; space?: string; isDirectory?: boolean };

const DAY_S = 24 * 60 * 60;
const LIFETIMES = { 1: '1 day', 7: '7 days', 30: '30 days', 365: '1 year' };

export function openLinkDialog(context: Context, target: LinkTarget) {
  openDialog(context, `Link to ${target.title}`, (close) => <LinkDialog {...{ target, close }} />);
}

/** The way from a Share dialog to a link. */
export function LinkOffer(props: { context: Context; target?: LinkTarget; close(): void }) {
  const { context, target, close } = props;
  if (!target) return null;
  const open = () => {
    close();
    openLinkDialog(context, target);
  };
  return (
    <div class="share-offer">
      <small class="grow">Only to view or download? A link needs no account, and leaves this where it is.</small>
      <Button icon="links" onClick={open}>Get a link</Button>
    </div>
  );
}

export const copyLink = (url: string) => navigator.clipboard.writeText(url).then(() => toast('Copied'));

type Props = { target: LinkTarget; close(): void };

function LinkDialog(props: Props) {
  const { backend, monitor } = usePod();
  if (!backend.methods.has('link.create')) {
    return <p>This device cannot create links. Use Rhizome on a computer; its links open on any phone.</p>;
  }
  if (cloudPeers(monitor.status).length > 0) return <LinkForm {...props} />;
  return <p>A link works while your computer is off, so it needs a cloud peer. Add one under Devices.</p>;
}

function LinkForm({ target: { source, space, isDirectory }, close }: Props) {
  const { backend: own, monitor, signal } = usePod();
  const [backend, peers] = [space ? inSpace(own, space) : own, cloudPeers(monitor.status)];
  const isCollection = Boolean(isDirectory) || source.kind === 'album';
  const initial = { peer: peers[0].id, days: '30', password: '', follows: isCollection };
  const [choices, setChoices] = useState(initial);
  const choose = (changes: Partial<typeof initial>) => setChoices((old) => ({ ...old, ...changes }));
  const [sentBytes, setSentBytes] = useState<number>();
  const [created, setCreated] = useState<Created>();
  const { peer, days, password, follows } = choices;
  const review = useReview((include) => listParts([{ backend, source }], include));
  const create = () =>
    review.approve(async ([{ include, digest }]) => {
      const terms = { expires_in_s: Number(days) * DAY_S, password: password || undefined };
      const later = isCollection ? { snapshot: !follows } : { follow: follows };
      const request = { source, peer, include, digest, ...later, ...terms };
      setSentBytes(0);
      const call = backend.call('link.create', request, { signal, onEvent: ({ bytes }) => setSentBytes(bytes) });
      setCreated(await call.finally(() => setSentBytes(undefined)));
    });
  if (created) return <LinkResult {...created} close={close} />;
  return (
    <Form submit="Create link" isWaiting={!review.isReady} onSubmit={create} onCancel={close}>
      <div class="share-summary">
        {review.lists && <strong>Anyone with the link can see {totalText(review)}:</strong>}
        <Leaving review={review} />
        <small>An encrypted copy goes to your cloud storage.</small>
      </div>
      <Staying review={review} />
      <div class="columns">
        <Field label="Expires after">
          <select value={days} onChange={(event) => choose({ days: event.currentTarget.value })}>
            {Object.entries(LIFETIMES).map(([value, text]) => <option key={value} value={value}>{text}</option>)}
          </select>
        </Field>
        <Field label="Password">
          <input placeholder="Optional" autocomplete="off" spellcheck={false} value={password} onInput={(event) => choose({ password: event.currentTarget.value })} />
        </Field>
      </div>
      {peers.length > 1 && (
        <Field label="Cloud peer">
          <select value={peer} onChange={(event) => choose({ peer: event.currentTarget.value })}>
            {peers.map(({ id, name }) => <option key={id} value={id}>{name}</option>)}
          </select>
        </Field>
      )}
      <label class="check">
        <input type="checkbox" checked={follows} onChange={() => choose({ follows: !follows })} />
        {isCollection ? 'Also share later changes and additions' : 'Follow later edits'}
      </label>
      {!isCollection && (
        <small>
          {follows
            ? 'Whatever is saved in its place is published without asking you.'
            : 'The link shows this version. You can update it under Links.'}
        </small>
      )}
      {sentBytes !== undefined && <progress aria-label="Uploading" value={sentBytes} max={review.lists?.[0].list.bytes} />}
    </Form>
  );
}

export function LinkResult({ link, omitted, close }: Pick<Created, 'link' | 'omitted'> & { close(): void }) {
  const url = link?.url ?? '';
  const hint = `It works any number of times until ${dateTime(link?.expires_ms ?? 0)}. Revoke it under Links.`;
  return (
    <div class="stack">
      <Field label="Link" hint={hint}>
        <input readOnly value={url} onFocus={(event) => event.currentTarget.select()} />
      </Field>
      {link?.has_password && <p>Send the password another way.</p>}
      {omitted.length > 0 && (
        <Notice tone="warn">
          The link lacks {count(omitted.length, 'file')}:
          <Lines lines={omitted.map(({ path, reason }) => `${path}: ${reason}`)} />
        </Notice>
      )}
      <div class="actions end">
        <Button kind="primary" onClick={() => copyLink(url)}>Copy link</Button>
        <Button onClick={close}>Done</Button>
      </div>
    </div>
  );
}
