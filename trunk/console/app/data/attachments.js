// Reading, listing and adding a document's attachments.

/** @import { Backend, Ref, Transfer } from '../types.js' */
/** @import { Attachment } from '../model/values.js' */
import { size } from '../model/format.js';
import { row } from '../ui/blocks.js';
import { button } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { saveFile, withTransfer } from '../ui/files.js';

/** The page hashes a new attachment in memory. */
const ATTACH_BYTES_MAX = 250e6;

/**
 * Returns the content of each wanted attachment, or `undefined` if no connected device has it.
 * @type {(backend: Backend, ref: Ref, all: Attachment[], wanted: Attachment[]) => Promise<(Blob | undefined)[]>}
 */
export function readAttachments(backend, ref, all, wanted) {
  const direct = backend.attachments;
  if (!direct) return readByTransfer(backend, ref, all, wanted);
  return Promise.all(wanted.map((file) => direct.read(file.reference)));
}

/** @type {typeof readAttachments} */
const readByTransfer = (backend, ref, all, wanted) =>
  withTransfer(backend, async (transfer) => {
    // The pod writes a file once even if several fields refer to it.
    const names = new Map();
    await backend.call(
      'file.save',
      { ...ref, to: `${transfer.id}/files` },
      { onEvent: ({ field, file }) => names.set(all.find((one) => one.field === field)?.link, file) },
    );
    return Promise.all(
      wanted.map(({ link }) => (names.has(link) ? transfer.download(`files/${names.get(link)}`) : undefined)),
    );
  });

/** @type {(backend: Backend, ref: Ref, all: Attachment[], file: Attachment) => Promise<void>} */
export async function downloadAttachment(backend, ref, all, file) {
  const [content] = await readAttachments(backend, ref, all, [file]);
  if (!content) throw new Error(`${file.name} is not on this device. Bring a device that has it online.`);
  saveFile(file.name, content);
}

/** @type {(backend: Backend, ref: Ref, all: Attachment[]) => Node | false} */
export function attachmentList(backend, ref, all) {
  return (
    all.length > 0 &&
    h(
      'div.card',
      all.map((file) =>
        row(
          'notes',
          file.name,
          `${file.type} · ${size(file.bytes)}`,
          button('', () => downloadAttachment(backend, ref, all, file), {
            kind: 'quiet',
            icon: 'download',
            label: `Download ${file.name}`,
          }),
        ),
      ),
    )
  );
}

/** @param {Backend} backend @param {File} file */
export async function storeAttachment(backend, file) {
  const { name, size: bytes } = file;
  if (bytes > ATTACH_BYTES_MAX) throw new Error(`${name} is larger than ${size(ATTACH_BYTES_MAX)}.`);
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', await file.arrayBuffer()));
  const sha256 = digest.toHex();
  const mediaType = file.type || 'application/octet-stream';
  /** @param {Transfer} transfer */
  const store = async (transfer) => {
    await transfer.upload('file', file);
    return backend.call('file.store', {
      from: `${transfer.id}/file`,
      bytes,
      sha256,
      media_type: mediaType,
      name,
    });
  };
  const { reference } = await (backend.attachments?.store(file) ?? withTransfer(backend, store));
  return { reference, sha256, mediaType };
}
