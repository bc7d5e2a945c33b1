// What the owner of a note that is shared in place sees of its private original.

import { Notice } from '../../components/blocks.tsx';
import { Button, Form } from '../../components/controls.tsx';
import { openDialog } from '../../components/dialog.tsx';
import { useLive, useLoad } from '../../hooks/load.ts';
import { usePod } from '../../hooks/pod.ts';
import { findDocument } from '../../model/documents.js';
import { fieldsOf } from '../../model/values.js';
import { everyoneIn, listText } from '../../share/people.ts';
import { placeOf } from '../../share/places.ts';
import { Lines, Staying, useReview } from '../../share/review.tsx';
import type { Backend, Fields } from '../../types.js';
import { type Address, noteHref, refOf } from '../address.ts';
import type { NoteSession } from '../editing/session.ts';
import { useCatalog } from '../workspace.ts';
import { type Listed, type Plan, copyListed, entriesOf, listedAttachments, originOf, planNote } from './copy.ts';

/** Tells a user who has opened the original itself that its text is not private. */
export function SharingNotice({ address }: { address: Address }) {
  const { index, places } = useCatalog();
  const copy = index.get(address);
  const space = !address.space && copy?.original && places.get(copy.space)?.space;
  if (!space) return null;
  return (
    <Notice tone="plain">
      This is your original of a <a href={noteHref(copy)}>shared note</a>. Its text is visible to {everyoneIn(space)}.
    </Notice>
  );
}

const unshared = (plan: Plan, copy: Fields) => {
  const shared = new Set(entriesOf(copy).map(originOf));
  return listedAttachments(plan).filter(({ entry }) => !shared.has(originOf(entry)));
};

const nameOf = ({ file }: Listed) => file.source_path ?? file.path;

/** The original's text is shared already, so the files that its comments embed are candidates. */
const planLater = async (backend: Backend, note: string, include: Plan['include']) =>
  planNote(await placeOf(backend), note, [...include, 'comments', 'properties']);

/** The original's attachments that are new or changed since the owner's last approval. */
export function UnsharedAttachments({ session }: { session: NoteSession }) {
  const [context, { index }, { address, fields }] = [usePod(), useCatalog(), session];
  const note = address.space ? index.get(address)?.original?.path : undefined;
  const { value: own } = useLive(async () => note && findDocument(context.backend, refOf({ path: note })), [note]);
  const original = fieldsOf(own && own.fields);
  const shared = new Set(entriesOf(fields).map(originOf));
  const missing = entriesOf(original).map(originOf).filter((origin) => !shared.has(origin));
  // Listing reads the whole vault, so it waits until there is something to list.
  const load = async () => (note && missing.length > 0 ? planLater(context.backend, note, []) : undefined);
  const { value: plan } = useLoad(load, [note, missing.join()]);
  if (!note) return null;
  const waiting = plan ? unshared(plan, fields).map(nameOf) : [];
  const optional = (plan?.list.withheld ?? []).filter(({ include }) => include).map(({ path }) => path);
  const names = [...waiting, ...optional.filter((name) => missing.some((it) => it.includes(JSON.stringify(name))))];
  const review = () => openDialog(context, 'Share attachments', (close) => <Approval {...{ session, note, close }} />);
  return (
    <>
      {names.length > 0 && (
        <Notice tone="plain">
          <p>Only you have the current {listText(names)}.</p>
          {session.place?.writable && <Button onClick={review}>Share attachments</Button>}
        </Notice>
      )}
      {Boolean(original.frontMatter) && !fields.frontMatter && (
        <small>
          The properties of <a href={noteHref({ path: note })}>your original</a> are not shared.
        </small>
      )}
    </>
  );
}

function Approval({ session, note, close }: { session: NoteSession; note: string; close(): void }) {
  const { backend } = usePod();
  const review = useReview(async (include) => [await planLater(backend, note, include)]);
  const share = () =>
    review.approve(async ([plan]) => {
      const [from, to] = [await placeOf(backend), await placeOf(backend, session.address.space)];
      const { entries, refused } = await copyListed(from, to, plan, unshared(plan, session.fields));
      const isReplaced = (old: Fields) =>
        (old.copiedFrom || old.version) && old.target && entries.some(({ target }) => target === old.target);
      const operations = { $arrayUnion: entries, $arrayRemove: entriesOf(session.fields).filter(isReplaced) };
      for (const [operation, list] of Object.entries(operations).filter(([, it]) => it.length > 0)) {
        await to.backend.call('data.update', { ...refOf(session.address), fields: { attachments: { [operation]: list } } });
      }
      await session.sync();
      if (refused.length > 0) throw new Error(`Not shared: ${listText(refused)}.`);
      close();
    });
  const space = session.place?.space;
  return (
    <Form submit="Share" onSubmit={share} onCancel={close}>
      <div class="share-summary" aria-busy={!review.isReady || undefined}>
        <strong>These become visible to {space ? everyoneIn(space) : 'the others'}:</strong>
        <Lines lines={(review.lists ?? []).flatMap((plan) => unshared(plan, session.fields).map(nameOf))} />
      </div>
      <Staying review={review} fixed={['comments', 'properties']} />
    </Form>
  );
}
