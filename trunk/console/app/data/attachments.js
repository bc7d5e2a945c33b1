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

const BASE32 = 'abcdefghijklmnopqrstuvwxyz234567';

/**
 * Returns the content of each wanted attachment, or `undefined` if no connected device has it, or
 * the document no longer does.
 * @type {(backend: Backend, ref: Ref, wanted: Attachment[]) => Promise<(Blob | undefined)[]>}
 */
export function readAttachments(backend, ref, wanted) {
  const direct = backend.attachments;
  if (!direct) return readByTransfer(backend, ref, wanted);
  return Promise.all(wanted.map((file) => direct.read(file.reference)));
}

/** @type {typeof readAttachments} */
const readByTransfer = (backend, ref, wanted) =>
  withTransfer(backend, async (transfer) => {
    // Positions in a list change with every edit, so files are matched by their content id.
    const names = new Map();
    await backend.call(
      'file.save',
      { ...ref, to: `${transfer.id}/files` },
      { onEvent: ({ contents, file }) => names.set(contents?.link, file) },
    );
    /** @param {Attachment} file */
    const read = async (file) => {
      const name = names.get(contentId(file));
      const saved = name === undefined ? undefined : await transfer.download(`files/${name}`);
      // The pod puts a long note's front matter before its text.
      return saved && saved.size > file.bytes ? saved.slice(saved.size - file.bytes) : saved;
    };
    return Promise.all(wanted.map(read));
  });

/**
 * The CID as the pod prints it: `b`, and its bytes in lowercase base32.
 * @param {Attachment} file
 */
function contentId({ link }) {
  const bits = [...atob(JSON.parse(link).$bytes)].map((it) => it.charCodeAt(0).toString(2).padStart(8, '0'));
  const digits = bits.join('').match(/.{1,5}/g) ?? [];
  return `b${digits.map((it) => BASE32[parseInt(it.padEnd(5, '0'), 2)]).join('')}`;
}

/** @type {(backend: Backend, ref: Ref, file: Attachment) => Promise<void>} */
export async function downloadAttachment(backend, ref, file) {
  const [content] = await readAttachments(backend, ref, [file]);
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
          button('', () => downloadAttachment(backend, ref, file), {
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
