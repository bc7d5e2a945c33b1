// The open note: its toolbar, and the reader or the editor.

import { useLayoutEffect } from 'preact/hooks';
import { Badge, Empty, ErrorNotice, Loading, Notice, Time } from '../components/blocks.tsx';
import { Button, LinkButton } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { joinPath } from '../files/names.ts';
import { useAbortable, usePod } from '../hooks/pod.ts';
import { SharedMark } from '../share/mark.tsx';
import { currentRoute, href } from '../ui/route.js';
import { Actions } from './actions.tsx';
import { addressIn, keyOf, noteHref } from './address.ts';
import { Attachments } from './attachments.tsx';
import { homeOf } from './catalog/entry.ts';
import { folderShown } from './catalog/views.ts';
import { Checklist } from './checklist.tsx';
import { Editor } from './editing/editor.tsx';
import type { NoteSession } from './editing/session.ts';
import { History } from './history.tsx';
import { setTask } from './markdown/scan.ts';
import { useObserved } from './observable.ts';
import { Overlaps } from './overlaps/notice.tsx';
import { useHandover } from './position.ts';
import { Properties } from './properties/properties.tsx';
import { Backlinks, Reader } from './reading/reader.tsx';
import { SourceContext, useSourceOf } from './reading/source.ts';
import { SharingNotice, UnsharedAttachments } from './sharing/original.tsx';
import { untrash } from './trashed.ts';
import { useCatalog, useWorkspace } from './workspace.ts';

/** `back` is the address of the list. */
type Props = { session: NoteSession; back: string };

export function Note({ session, back, params }: Props & { params: URLSearchParams }) {
  const workspace = useWorkspace();
  const { address, place, fields, document, isNew, hasEdits, error, text } = useObserved(session);
  useAbortable((signal) => workspace.show(session, signal), []);
  useAddressBar(session, params);
  const source = useSourceOf(session.backend, address, fields);
  // An editor stays open when its note is deleted elsewhere.
  const canEdit = place?.writable && session.hasText && (isNew || document || text);
  const isEditing = params.has('mode') && (canEdit || hasEdits || session.onChanges);
  const handover = useHandover(Boolean(isEditing));
  if (!isEditing && !document && !hasEdits) {
    if (error) return <ErrorNotice error={error} retry={session.sync} />;
    return place ? <Missing back={back} /> : <Loading />;
  }
  const tick = (line: number, isDone: boolean) => session.edit(setTask(text, line, isDone));
  return (
    <SourceContext.Provider value={{ ...source, setTask: canEdit ? tick : undefined }}>
      <div class="note stack">
        {isEditing ? <EditorBar {...{ session, back }} /> : <ReaderBar {...{ session, back }} />}
        <Notices session={session} />
        {isEditing ? (
          <Editor {...{ session, handover }}>
            <Properties session={session} isEditing />
          </Editor>
        ) : (
          <Reader {...{ session, handover }} section={params.get('section')} />
        )}
        {isEditing && <Checklist session={session} isEditing />}
        <Attachments session={session} />
        <UnsharedAttachments session={session} />
        {!isEditing && <Backlinks address={address} />}
      </div>
    </SourceContext.Provider>
  );
}

/** Follows a note that was created or copied, so that a reload opens it. */
function useAddressBar({ address, isNew }: NoteSession, params: URLSearchParams) {
  useLayoutEffect(() => scrollTo(0, 0), []);
  useLayoutEffect(() => {
    const hasLeft = String(currentRoute().params) !== String(params);
    const isSame = keyOf(addressIn(params) ?? address) === keyOf(address);
    if (hasLeft || isNew || (isSame && params.get('mode') !== 'new')) return;
    location.replace(noteHref(address, params.has('mode') ? { mode: 'edit' } : {}));
  }, [keyOf(address), isNew, params]);
}

const Missing = ({ back }: { back: string }) => (
  <Empty icon="notes" title="This note does not exist" detail="It may have been deleted or moved.">
    <LinkButton href={back}>All notes</LinkButton>
    <LinkButton href={href('trash')}>Open Trash</LinkButton>
  </Empty>
);

function EditorBar({ session, back }: Props) {
  const done = async () => {
    await session.save();
    const isOpen = session.onChanges && !session.hasEdits;
    if (isOpen) location.replace(session.isNew ? back : noteHref(session.address));
  };
  const state = session.hasEdits ? 'Not saved yet' : session.isNew ? 'New note' : 'Saved';
  return (
    <div class="note-bar">
      <small class="grow">{state}</small>
      <SharedMark space={session.place?.space} />
      <Button kind="primary" onClick={done}>Done</Button>
    </div>
  );
}

function ReaderBar({ session, back }: Props) {
  const [context, { address, place }] = [usePod(), session];
  const { index, vaults } = useCatalog();
  const entry = index.get(address);
  const [folder, vault = ''] = entry ? [folderShown(entry), homeOf(entry).vault] : [''];
  const vaultName = vaults.get(vault)?.name ?? '';
  const inFolder = href('notes', { folder, ...(vaultName && { vault }) });
  const history = (close: () => void) => <History {...{ session, close }} />;
  const showHistory = () => openDialog(context, 'History', history, { shape: 'drawer' });
  const edit = () => location.replace(noteHref(address, { mode: 'edit' }));
  return (
    <>
      <div class="note-bar">
        <span class="grow note-back">
          <LinkButton kind="quiet" icon="back" label="All notes" href={back} />
        </span>
        <Button kind="quiet" icon="timeline" label="History" onClick={showHistory} />
        {place?.writable && entry && (
          <Actions notes={[entry]} onDeleted={() => location.replace(back)} />
        )}
        {place?.writable === false || !session.hasText ? (
          <Badge tone="warn">Read-only</Badge>
        ) : (
          <Button onClick={edit}>Edit</Button>
        )}
      </div>
      <small class="note-facts">
        {(folder || vaultName) && <a class="clip" href={inFolder}>{joinPath(vaultName, folder)}</a>}
        {entry && entry.editedMs > 0 && <Time ms={entry.editedMs} />}
        <SharedMark space={place?.space} />
      </small>
    </>
  );
}

function Notices({ session }: { session: NoteSession }) {
  const { notice, error, hasEdits, document, isNew } = session;
  const [isKept, { monitor }] = [useWorkspace().isKept(session), usePod()];
  const restore = () => untrash(session.backend, session.address.path).then(session.sync);
  return (
    <div class="stack" role="status">
      {notice && <Notice tone="warn">{notice}</Notice>}
      {Boolean(error) && !monitor.error && <ErrorNotice error={error} retry={session.sync} />}
      {Boolean(error) && hasEdits && (
        <Notice tone="warn">
          <p>
            {isKept ? 'Your text is kept in this browser' : 'Keep this tab open: it has your text'}
            , and will be saved as soon as possible.
          </p>
          {!monitor.error && <Button onClick={() => session.saveAsCopy()}>Save as a copy</Button>}
        </Notice>
      )}
      {!document && !isNew && !hasEdits && !notice && (
        <Notice tone="warn">This note was deleted or moved. Typing here makes a copy.</Notice>
      )}
      {session.fields.trashed === true && (
        <Notice tone="warn">
          <p>This note was in the trash when it was imported, so only Trash lists it.</p>
          {session.place?.writable && <Button onClick={restore}>Restore</Button>}
        </Notice>
      )}
      <SharingNotice address={session.address} />
      <Overlaps session={session} />
      {Boolean(document?.conflicts) && (
        <Notice tone="warn">
          This note has conflicting edits. <a href={href('conflicts')}>Compare them</a>
        </Notice>
      )}
    </div>
  );
}
