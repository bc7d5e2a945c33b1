// Documents of the pod on this computer, for an app that the person lets in. Nothing is kept here:
// an app that should work without that pod opens one of its own (`Rhizome`).

import { Connection } from './connection.js';
import { Database } from './database.js';
import { RhizomeError } from './error.js';
import { Files } from './files/files.js';
import { isolated, soon } from './isolated.js';
import { devServer } from './neighbours.js';
import { opaque } from './opaque.js';
import { localNetworkCheck } from './platform/local-network.js';
import { Questions } from './questions.js';
import { Spaces } from './spaces/spaces.js';

/** Where a pod lets apps in. */
const ADDRESS = 'http://127.0.0.1:7717';

/** Where an app asks for it. */
const PATH = '/v1/consent';

/** How often, in milliseconds: the person looks at the page, and the pod may not listen yet. */
const PAUSE_MAX_MS = 1_000;

/** What the person types where only they can: it asks for the code, and shows the page that lets the app in. */
const COMMAND = 'rhizome app connect';

/** Six digits, which nobody knows who asks in the name of the app. */
const newCode = () => String(crypto.getRandomValues(new Uint32Array(1))[0] % 1_000_000).padStart(6, '0');

/**
 * Asks the person to let this app use documents of the pod on this computer, unless they did before:
 * collections to `read`, others to `write`, too; without any, all of the app's own. Resolves with
 * what they allowed, which may be less. `showCommand` gets what they type in a terminal to decide, and the
 * code that is asked for there.
 */
export async function requestAccess({ app, read, write, spaces, address = ADDRESS, token, renew, showCommand }) {
  if (!URL.canParse(address) || !/^(http|ws)s?:\/\//i.test(address)) {
    throw RhizomeError.invalid(`requestAccess(): address must be a URL such as ${ADDRESS}, got \`${address}\``);
  }
  const known = token ?? (renew ? undefined : kept(app));
  const code = newCode();
  let isShown = false;
  const show = () => {
    if (!isShown) showCommand?.(COMMAND, code);
    isShown = true;
  };
  // A pod that is down, or lets no app in any more, does not answer: the command helps with both.
  const access = known && (await Access.open(app, address, known, show));
  if (access) return access;
  show();
  const granted = await ask(address, { app, read, write, spaces, code });
  keep(app, granted.token);
  const opened = await Access.open(app, granted.address, granted.token);
  if (opened) return opened;
  const message = `requestAccess(): the user revoked access for ${app}`;
  throw new RhizomeError({ code: 'permission-denied', id: 'RZ-0102', message });
}

/** Waits until the person decides, however often the pod goes away meanwhile. */
function ask(address, request) {
  return new Promise((resolve, reject) => {
    const check = localNetworkCheck('requestAccess', address);
    let wasReached = false;
    const explain = () => wasReached || check().catch((error) => {
      connection.close();
      reject(error);
    });
    const told = {
      opened: (socket) => {
        wasReached = true;
        socket.send(JSON.stringify(request));
      },
      heard: (_, text) => {
        connection.close();
        const { ok, data, error } = JSON.parse(text);
        if (ok) resolve(data);
        else reject(new RhizomeError(error));
      },
      closed: explain,
      despaired: explain,
    };
    const connection = new Connection([address], told, { path: PATH, pauseMaxMs: PAUSE_MAX_MS, isAwaited: true });
  });
}

/** Browsers keep a token for the site; elsewhere it is the program's to keep. */
const storage = () => (typeof document === 'object' ? globalThis.localStorage : undefined);
const name = (app) => `rhizome:token:${app}`;
const kept = (app) => storage()?.getItem(name(app)) ?? undefined;
const keep = (app, token) => storage()?.setItem(name(app), token);

/** What a person lets an app use. */
export class Access {
  static {
    opaque(this);
  }

  #questions;
  #listeners = new Set();

  /** @private */
  constructor(app, token, questions) {
    /** What the app may use, as far as it may. */
    this.db = new Database(questions, app);
    /** The spaces that the app may use. */
    this.spaces = new Spaces(questions);
    /** Files in the synced folders that the user granted. */
    this.files = new Files(questions);
    /** What lets it in again: whoever has it may do the same. */
    this.token = token;
    this.#questions = questions;
    const tell = () => devServer()?.granted(app, questions.granted);
    questions.changed = () => {
      tell();
      this.#listeners.forEach(isolated);
    };
    tell();
  }

  /** @private `undefined`: the pod does not let this token in. `unanswered` is called if it has to be waited for. */
  static async open(app, address, token, unanswered) {
    const questions = new Questions(address, token, unanswered);
    return (await questions.ready) ? new Access(app, token, questions) : undefined;
  }

  /** What may be done with a collection: `'write'`, which is reading, too, `'read'`, or nothing. */
  may(collection) {
    const { granted } = this.#questions;
    if (!granted) return undefined;
    const { read, write } = granted;
    const covers = (one) => collection === one || collection.startsWith(`${one}/`);
    if ((read.length + write.length === 0 && collection?.[0] !== '/') || write.some(covers)) return 'write';
    return read.some(covers) ? 'read' : undefined;
  }

  /** Calls `listener` now and when the person sends the app away; returns what ends that. */
  watch(listener) {
    this.#listeners.add(listener);
    soon(() => this.#listeners.has(listener) && listener());
    return () => this.#listeners.delete(listener);
  }

  /** Ends the connection. The app stays let in. */
  close() {
    this.#questions.close();
  }
}
