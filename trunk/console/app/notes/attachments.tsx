// Adds, lists and removes the files of a note.

import type { EditorView } from '@codemirror/view';
import { Row } from '../components/blocks.tsx';
import { Button, Form } from '../components/controls.tsx';
import { openDialog } from '../components/dialog.tsx';
import { downloadAttachment, storeAttachment } from '../data/attachments.js';
import { usePod } from '../hooks/pod.ts';
import { baseName, size } from '../model/format.js';
import { type Attachment, attachmentsOf, fieldsOf } from '../model/values.js';
import { refOf } from './address.ts';
import { asText, fold } from './catalog/entry.ts';
import type { NoteSession } from './editing/session.ts';
import { decode, removeLinks } from './markdown/scan.ts';

export function findAttachment(files: Attachment[], target: string) {
  const [path] = target.split('#');
  return (
    files.find((file) => path && [target, path].includes(decode(asText(file.target)))) ??
    files.find((file) => fold(file.name) === fold(baseName(path)))
  );
}

/** Stores files and links to them at the cursor. The editor may close meanwhile. */
export async function attachFiles(session: NoteSession, files: File[], view: EditorView) {
  for (const file of files) {
    const { name, size: bytes } = file;
    const { reference: content, sha256, mediaType } = await storeAttachment(session.backend, file);
    const target = `attachments/${sha256.slice(0, 8)}-${name.replace(/[^\p{L}\p{N}.]+/gu, '-')}`;
    const link = `[${name.replace(/[\\[\]<>*`$]/g, '\\$&')}](${target})\n`;
    const isOpen = view.dom.isConnected;
    const from = isOpen ? view.state.selection.main.to : session.text.length;
    const lineBreak = from > 0 && session.text[from - 1] !== '\n' ? '\n' : '';
    const insert = `${lineBreak}${mediaType.startsWith('image/') ? '!' : ''}${link}`;
    const changes = { from, insert };
    if (isOpen) view.dispatch({ changes, selection: { anchor: from + insert.length } });
    else await session.edit(changes);
    // The link is saved first, because a vault adds its own to an attachment that has none.
    await session.flush();
    const entry = { name, path: target, target, mediaType, bytes, content };
    await update(session, { $arrayUnion: [entry] });
  }
}

async function update(session: NoteSession, attachments: unknown) {
  await session.backend.call('data.update', { ...refOf(session.address), fields: { attachments } });
  await session.sync();
}

export function Attachments({ session }: { session: NoteSession }) {
  const context = usePod();
  const { fields, backend, address, place } = session;
  const files = attachmentsOf(fields);
  const entryOf = (file: Attachment) =>
    [fields.attachments].flat().find((entry) => fieldsOf(entry).content === file.reference);
  const remove = async (file: Attachment) => {
    await session.edit(removeLinks(session.text, (name) => findAttachment(files, name) === file));
    await update(session, { $arrayRemove: [entryOf(file)] });
  };
  const confirm = (file: Attachment) =>
    openDialog(context, `Remove ${file.name}?`, (close) => (
      <Form submit="Remove" onCancel={close} onSubmit={() => remove(file).then(close)}>
        <p>The file and its links are removed from this note. History can bring them back.</p>
      </Form>
    ));
  if (files.length === 0) return null;
  return (
    <section class="note-section">
      <h3>Attachments</h3>
      {files.map((file) => (
        <Row key={file.field} icon="attach" title={file.name} detail={size(file.bytes)}>
          <Button
            kind="quiet"
            icon="download"
            label={`Download ${file.name}`}
            onClick={() => downloadAttachment(backend, refOf(address), file)}
          />
          {place?.writable && entryOf(file) !== undefined && (
            <Button
              kind="quiet"
              icon="close"
              label={`Remove ${file.name}`}
              onClick={() => confirm(file)}
            />
          )}
        </Row>
      ))}
    </section>
  );
}
