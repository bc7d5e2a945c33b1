// The public API of shared spaces. `index.d.ts` documents it.

/** @import { Attachment, ConnectOptions, Status, TransferOptions, UploadOptions } from '../index.js' */
/** @import { Backend } from '../views/internal.js' */
/** @import { InviteOptions, Role, SpaceInfo, WriteRules } from './index.js' */
import { checkFunction, nameOf } from '../arguments.js';
import { downloadAttachment, streamAttachment, uploadAttachment } from '../attachments.js';
import { Database } from '../database.js';
import { Files } from '../files/files.js';
import { isolated, unheard } from '../isolated.js';
import { opaque } from '../opaque.js';
import { unconfirmed } from '../verdict.js';
import { inSpace } from './backend.js';
import { camelCase, requestFields } from './names.js';

/** The local API has no stream for membership changes. */
const POLL_MS = 1_000;

/** @type {(info: SpaceInfo) => SpaceInfo} */
const toInfo = (info) => ({ ...info, invites: info.invites.map(camelCase) });

export class Spaces {
  static {
    opaque(this);
  }

  #backend;

  /** @param {Backend} backend */
  constructor(backend) {
    this.#backend = backend;
  }

  /** @param {string} name @param {object} [options] */
  async create(name, options) {
    return this.#open('create', { name: nameOf('create(): name', name), ...requestFields('create', options, ['memberName']) });
  }

  /** @param {string} link @param {object} [options] */
  async join(link, options) {
    return this.#open('join', { link: nameOf('join(): link', link), ...requestFields('join', options, ['memberName', 'name']) });
  }

  /** @param {string} space */
  async open(space) {
    return this.#open('show', { space: nameOf('open(): space', space) });
  }

  async list() {
    /** @type {{ spaces: SpaceInfo[] }} */
    const { spaces } = await this.#backend.ask('space.list', '{}');
    return spaces.map(toInfo);
  }

  /** @param {(spaces: SpaceInfo[]) => void} listener @param {(error: unknown) => void} fail */
  watch(listener, fail = unheard) {
    checkFunction('watch(): listener', listener);
    let [last, isStopped] = ['', false];
    const poll = async () => {
      if (isStopped) return;
      try {
        const spaces = await this.list();
        const [before, now] = [last, JSON.stringify(spaces)];
        last = now;
        if (!isStopped && before !== now) isolated(() => listener(spaces));
      } catch (error) {
        const { code } = /** @type {{ code?: string }} */ (error);
        // Like any listener, it ends with a closed pod and outlasts a restarting one.
        if (isStopped || code === 'failed-precondition') return;
        if (code !== 'unavailable') return isolated(() => fail(error));
      }
      setTimeout(poll, POLL_MS).unref?.();
    };
    poll();
    return () => void (isStopped = true);
  }

  /** @param {string} verb @param {object} request */
  async #open(verb, request) {
    return new Space(this.#backend, await this.#backend.ask(`space.${verb}`, JSON.stringify(request)));
  }
}

export class Space {
  static {
    opaque(this);
  }

  #backend;

  /** @param {Backend} identity @param {SpaceInfo} info */
  constructor(identity, { id, name, member, warnings }) {
    this.#backend = inSpace(identity, id);
    this.id = id;
    this.name = name;
    this.member = member;
    this.warnings = warnings;
    this.files = new Files(this.#backend);
  }

  /** @param {string} app @param {ConnectOptions} [options] */
  connect(app, options) {
    const db = new Database(this.#backend, nameOf('connect(): app', app));
    return options?.schema || options?.lenses ? db.withSchema(options.schema, options.lenses) : db;
  }

  async info() {
    return toInfo(await this.#ask('show', {}));
  }

  /** @param {InviteOptions} [options] */
  async invite(options) {
    /** @type {{ link: string, confirmed: boolean }} */
    const { link, confirmed } = await this.#ask('invite', requestFields('invite', options, ['role', 'uses', 'expiresInS', 'baseUrl']));
    if (confirmed) return link;
    // Not enumerable, because errors get logged and the link is a secret.
    throw Object.defineProperty(unconfirmed('invite', "the space's host has not received it"), 'link', { value: link });
  }

  /** @param {string} invite */
  async uninvite(invite) {
    return toInfo(await this.#ask('uninvite', { invite }));
  }

  /** @param {string} member @param {Role} role */
  async setRole(member, role) {
    return toInfo(await this.#ask('role', { member, role }));
  }

  /** @param {string} app */
  async rules(app) {
    /** @type {{ rules: WriteRules }} */
    const { rules } = await this.#ask('rules.get', { app: nameOf('rules(): app', app) });
    return rules;
  }

  /** @param {string} app @param {WriteRules} rules @param {object} [options] */
  async setRules(app, rules, options) {
    const fields = requestFields('setRules', options, ['force']);
    // JSON would drop an undefined rule, and leave its collection open.
    const json = JSON.stringify(rules, (_, value) => value ?? null);
    await this.#ask('rules.set', { app: nameOf('setRules(): app', app), rules: JSON.parse(json), ...fields });
  }

  /** @param {string} member */
  async remove(member) {
    return toInfo(await this.#ask('remove', { member }));
  }

  /** @param {string} name */
  async rename(name) {
    this.name = toInfo(await this.#ask('rename', { name })).name;
  }

  /** @param {object} [options] */
  async leave(options) {
    await this.#ask('leave', requestFields('leave', options, ['force']));
  }

  /** @param {string} app @param {string} path */
  async bind(app, path) {
    return this.#ask('bind', { app, path });
  }

  /** @param {string} app @param {string} path @param {object} [options] */
  async unbind(app, path, options) {
    return this.#ask('unbind', { app, path, ...requestFields('unbind', options, ['noMerge']) });
  }

  status() {
    return this.#backend.status();
  }

  /** @param {(status: Status) => void} listener @param {(error: unknown) => void} [fail] */
  watchStatus(listener, fail) {
    return this.#backend._watchStatus(listener, true, fail);
  }

  /** @param {Blob | ArrayBuffer | ArrayBufferView} data @param {UploadOptions} [options] */
  uploadAttachment(data, options) {
    return uploadAttachment(this.#backend, data, options);
  }

  /** @param {Attachment} attachment @param {TransferOptions} [options] */
  downloadAttachment(attachment, options) {
    return downloadAttachment(this.#backend, attachment, options);
  }

  /** @type {import('../index.js').Rhizome['streamAttachment']} */
  streamAttachment(attachment, options) {
    return streamAttachment(this.#backend, attachment, options);
  }

  /** @returns {Promise<number>} */
  pendingAttachments() {
    return this.#backend.ask('attachment.pending', '{}');
  }

  /** @template T @param {string} verb @param {object} request @returns {Promise<T>} */
  #ask(verb, request) {
    return this.#backend.ask(`space.${verb}`, JSON.stringify(request));
  }
}
