// `account.export`: a ZIP archive in the layout of `rhizome export`, which a pod can import.

/** @import { OpenPod } from '../open-pod.js' */
/** @import { Attachment } from '../index.js' */
/** @import { ExportOptions } from './index.js' */
/** @import { Replica } from './steps.js' */
/** @import { ZipFile } from './zip.js' */
/** @typedef {typeof import('./archive.js')} Libraries */
/** @typedef {{ app: string, path: string, fields: string, replica: Replica }} Exported */
/** @typedef {{ app: string, path: string, space: string, unbinding?: boolean }} Binding */
import { downloadAttachment } from '../attachments.js';
import { RhizomeError } from '../error.js';
import { Files } from '../files/files.js';
import { TAGS, decode } from '../values.js';
import { spaceOf, step, until } from './steps.js';

/** Its documents are the versions of synced files, which are exported as folders instead. */
const FILES_APP = 'org.rhizome.files';

/** Leaves room for a number within the 255 bytes that file systems allow. */
const NAME_BYTES_MAX = 240;

const README = `# Rhizome export

These files are not encrypted. Each directory in spaces/ has the same layout.

- documents.jsonl: one document per line
- files/: their attachments, listed in attachments.jsonl
- folders/: the current files of synced folders
- MISSING.txt, if it exists: what could not be exported

To load the documents and attachments into a pod: rhizome data import documents.jsonl
`;

/** @param {string} text */
const utf8 = (text) => new TextEncoder().encode(text);

/** @param {OpenPod} pod @param {ExportOptions} options */
export async function exportArchive(pod, options = {}) {
  const { sha256, zip } = await loadLibraries();
  const exporter = new Exporter(pod, options, sha256);
  await exporter.prepare();
  const chunks = zip(exporter.files());
  return new ReadableStream({
    async pull(controller) {
      options.signal?.throwIfAborted();
      const { done, value } = await chunks.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: async () => void (await chunks.return()),
  });
}

/** @returns {Promise<Libraries>} */
function loadLibraries() {
  // eslint-disable-next-line @typescript-eslint/ban-ts-comment -- Absent until the first build.
  // @ts-ignore
  return import('../../wasm/rhizome_archive.js');
}

class Exporter {
  #pod;
  #options;
  #sha256;
  /** @type {string[]} */
  #missing = [];
  /** @type {Map<string, { name: string, replica: Replica }>} The spaces that can be read, by id. */
  #spaces = new Map();
  /** The paths in the archive, in lower case, because some file systems ignore the case. */
  #taken = new Set();

  /** @param {OpenPod} pod @param {ExportOptions} options @param {Libraries['sha256']} sha256 */
  constructor(pod, options, sha256) {
    this.#pod = pod;
    this.#options = options;
    this.#sha256 = sha256;
  }

  /** Waits until every replica has what its host has confirmed. */
  async prepare() {
    await this.#attempt('the latest private documents', () => untilComplete(this.#pod));
    for (const { id, name, state } of (await this.#pod.ask('space.list', '{}')).spaces) {
      const replica = spaceOf(this.#pod, id);
      if (!(await this.#attempt(`space ${name}`, () => replica.status()))) continue;
      this.#spaces.set(id, { name, replica });
      if (state !== 'removed') await this.#attempt(`the latest documents of space ${name}`, () => untilComplete(replica));
    }
  }

  /** @returns {AsyncGenerator<ZipFile>} */
  async *files() {
    yield { name: 'README.md', chunks: [utf8(README)] };
    yield* this.#replicaFiles('', this.#pod, this.#privateDocuments());
    for (const { name, replica } of this.#spaces.values()) {
      yield* this.#replicaFiles(`${this.#freePath('spaces/', name)}/`, replica, documents(replica));
    }
    if (this.#missing.length > 0) yield { name: 'MISSING.txt', chunks: [utf8(`${this.#missing.join('\n')}\n`)] };
  }

  /** The documents as apps see them: bound paths come from their spaces. */
  async *#privateDocuments() {
    /** @type {{ bindings: Binding[] }} */
    const { bindings } = await this.#pod.ask('space.bindings', '{}');
    const bound = bindings.filter(({ space, unbinding }) => !unbinding && this.#spaces.has(space));
    /** @param {Exported} document */
    const sourceOf = ({ app, path }) => bound.find((it) => it.app === app && `${path}/`.startsWith(`${it.path}/`))?.space;
    for (const source of [undefined, ...new Set(bound.map(({ space }) => space))]) {
      for await (const document of documents(source ? spaceOf(this.#pod, source) : this.#pod)) {
        if (sourceOf(document) === source) yield document;
      }
    }
  }

  /**
   * @param {string} root @param {Replica} replica @param {AsyncIterable<Exported>} all
   * @returns {AsyncGenerator<ZipFile>}
   */
  async *#replicaFiles(root, replica, all) {
    /** @type {Map<string, { attachment: Attachment, path: string, replica: Replica }>} */
    const attachments = new Map();
    const lines = async function* () {
      for await (const { app, path, fields, replica } of all) {
        for (const attachment of attachmentsIn(fields)) attachments.set(cidText(attachment.__blob__.link), { attachment, path, replica });
        yield utf8(`{"app":${JSON.stringify(app)},"fields":${fields},"path":${JSON.stringify(path)}}\n`);
      }
    };
    yield { name: `${root}documents.jsonl`, chunks: lines() };
    const [listed, { signal }] = [/** @type {Uint8Array[]} */ ([]), this.#options];
    for (const [link, { attachment, path, replica }] of attachments) {
      const blob = await this.#attempt(`an attachment of ${root}${path}`, () => downloadAttachment(replica, attachment, { signal }));
      if (!blob) continue;
      const [name, hash] = [this.#freePath(`${root}files/`, attachment.__blob__.name || link), this.#sha256.create()];
      yield { name, chunks: chunksOf(blob, hash) };
      listed.push(utf8(`${JSON.stringify({ file: name.slice(root.length), link, sha256: hash.digest().toHex() })}\n`));
    }
    if (listed.length > 0) yield { name: `${root}attachments.jsonl`, chunks: listed };
    yield* this.#folders(`${root}folders/`, new Files(replica));
  }

  /** @param {string} root @param {Files} files @returns {AsyncGenerator<ZipFile>} */
  async *#folders(root, files) {
    for (const { id, name } of await files.folders()) {
      const directories = new Map([['', `${this.#freePath(root, name)}/`]]);
      /** @param {string} path @returns {string} */
      const place = (path) => {
        const at = path.lastIndexOf('/');
        const parent = path.slice(0, Math.max(at, 0));
        const directory = directories.get(parent) ?? `${place(parent)}/`;
        directories.set(parent, directory);
        return this.#freePath(directory, path.slice(at + 1));
      };
      for (const entry of await files.list(id, undefined, { recursive: true })) {
        if (entry.kind === 'directory') continue;
        const download = () => files.download(id, entry, { signal: this.#options.signal });
        const blob = await this.#attempt(`${root}${name}/${entry.path}`, download);
        if (blob) yield { name: place(entry.path), chunks: chunksOf(blob) };
      }
    }
  }

  /**
   * Resolves with nothing if `read` fails and the caller accepts an incomplete export.
   * @template T @param {string} what @param {() => Promise<T>} read
   */
  async #attempt(what, read) {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof RhizomeError)) throw error;
      const [{ code, id }, { onMissing }] = [error, this.#options];
      const message = `the export lacks ${what}: ${error.message}`;
      if (!onMissing) throw new RhizomeError({ code, id, message, hint: 'try again online, or pass `onMissing`' });
      this.#missing.push(message);
      onMissing(message);
      return undefined;
    }
  }

  /**
   * An unused path in `directory`. Other people choose names, which must not act as paths, or plant
   * configuration.
   * @param {string} directory @param {string} wanted
   */
  #freePath(directory, wanted) {
    let name = wanted.normalize().replace(/[\p{Cc}<>:"/\\|?*]|[. ]$/gu, '_');
    name = name.replace(/^(?=\.|$|HEAD$|(con|prn|aux|nul|com\d|lpt\d)(\.|$))/i, '_');
    const [, stem, extension] = /** @type {string[]} */ (/^(.*?)(\.\w{1,8}|)$/su.exec(name));
    const characters = [...stem];
    while (utf8(characters.join('') + extension).length > NAME_BYTES_MAX) characters.pop();
    const plain = `${directory}${characters.join('')}`;
    let path = plain + extension;
    // The size is unique at once, also for thousands of files with one name.
    for (let number = this.#taken.size; this.#taken.has(path.toLowerCase()); number += 1) path = `${plain} ${number}${extension}`;
    this.#taken.add(path.toLowerCase());
    return path;
  }
}

/** @param {Replica} replica */
async function untilComplete(replica) {
  await until(replica, 'the latest changes', async () => true);
  const { damaged, outdated, overruled } = await replica.status();
  if (damaged) throw new RhizomeError({ code: 'data-loss', id: 'RZ-0301', message: 'its storage is damaged' });
  if (outdated || overruled) throw RhizomeError.precondition('this device no longer receives its changes');
}

/** @param {Replica} replica @returns {AsyncGenerator<Exported>} */
async function* documents(replica) {
  for (const app of await step(replica, 'export')) {
    for (let after; app !== FILES_APP && after !== null; ) {
      const page = await step(replica, 'export', { app, after });
      for (const [path, fields] of page.documents) yield { app, path, fields, replica };
      after = page.next;
    }
  }
}

/** @param {string} fields JSON text. */
function attachmentsIn(fields) {
  /** @type {Attachment[]} */
  const found = [];
  if (!fields.includes('"__blob__"')) return found;
  JSON.parse(fields, (_, value) => {
    if (value?.__blob__) found.push(decode(value, TAGS));
    return value;
  });
  return found;
}

/** @param {Blob} blob @param {{ update(bytes: Uint8Array): unknown }} [hash] */
async function* chunksOf(blob, hash) {
  for (let at = 0; at < blob.size; at += 1 << 20) {
    const chunk = new Uint8Array(await blob.slice(at, at + (1 << 20)).arrayBuffer());
    hash?.update(chunk);
    yield chunk;
  }
}

/** A CID in its usual text form: multibase base32. @param {Uint8Array} bytes */
function cidText(bytes) {
  const bits = Array.from(bytes, (byte) => byte.toString(2).padStart(8, '0')).join('');
  return `b${bits.replace(/.{1,5}/g, (group) => 'abcdefghijklmnopqrstuvwxyz234567'[parseInt(group.padEnd(5, '0'), 2)])}`;
}
