// A real Chromium, and pages of a site that serves this package as it lies here.

import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { extname, join, normalize } from 'node:path';
import { fileURLToPath } from 'node:url';
import { TIMEOUT_MS } from '../support/wait.js';
import { fullProgram, program } from './launch.js';
import { ChromiumProcess } from './process.js';

const PACKAGE = fileURLToPath(new URL('../..', import.meta.url));

const TYPES = {
  '.css': 'text/css',
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.mjs': 'text/javascript',
  '.svg': 'image/svg+xml',
  '.wasm': 'application/wasm',
  '.webmanifest': 'application/manifest+json',
};

/** A name that somebody else owns, and leads to this computer. */
export const FOREIGN_NAME = 'rebinding.example';

const BLANK = '<!doctype html><title>Rhizome</title>';

/** A download URL that misses the service worker must fail without leaving the machine. */
const NETWORK = [`--host-resolver-rules=MAP ${FOREIGN_NAME} 127.0.0.1, MAP *.invalid ~NOTFOUND`, '--no-proxy-server'];

export { program };

/** Serves a folder, under the content security `policy` that an address names; `close` ends it. */
export async function site(folder = PACKAGE) {
  const server = createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url, 'http://localhost');
    const path = normalize(pathname === '/' ? '/index.html' : pathname);
    const found = await readFile(join(folder, path)).catch(() => undefined);
    const bytes = found ?? (pathname === '/' ? BLANK : undefined);
    const type = TYPES[extname(path)] ?? TYPES['.html'];
    if (searchParams.has('policy')) response.setHeader('content-security-policy', searchParams.get('policy'));
    // A sandbox has an origin of its own.
    response.setHeader('access-control-allow-origin', '*');
    response.writeHead(bytes === undefined ? 404 : 200, { 'content-type': type }).end(bytes);
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  const close = () => {
    server.closeAllConnections();
    server.close();
  };
  return { origin: `http://localhost:${server.address().port}`, close };
}

/** The process that the tests of one file share. */
let shared;

export class Browser {
  /** The process, unless it is shared. */
  #own;

  /** An empty context in the shared browser, for the pages of a folder. Its storage is in memory. */
  static async start(t, folder) {
    const browser = await Browser.#serving(t, folder);
    shared ??= new ChromiumProcess(program, NETWORK);
    browser.connection = await shared.connect();
    browser.context = await browser.newContext();
    return browser;
  }

  /**
   * A process of its own, with storage on disk. `isFull` selects the whole browser instead of the
   * headless shell. With `isPublic`, it treats the loopback site as one on the internet.
   */
  static async withProfile(t, folder, { isFull = false, isPublic = false } = {}) {
    const browser = await Browser.#serving(t, folder);
    const args = [...NETWORK, 'about:blank'];
    if (isPublic) args.push(`--ip-address-space-overrides=127.0.0.1:${new URL(browser.site.origin).port}=public`);
    browser.#own = new ChromiumProcess(isFull ? fullProgram : program, args);
    await browser.launch();
    return browser;
  }

  static async #serving(t, folder) {
    const browser = Object.assign(new Browser(), { site: await site(folder) });
    t.after(async () => {
      await browser.#own?.stop();
      await browser.connection?.close();
      browser.site.close();
      browser.#own?.remove();
    });
    return browser;
  }

  get #process() {
    if (!this.#own) throw new Error('cannot stop or start the shared browser; use Browser.withProfile');
    return this.#own;
  }

  /** Another person's browser: a context with its own storage. */
  async newContext(options) {
    const context = await this.connection.newContext({ viewport: null, ...options });
    context.setDefaultTimeout(TIMEOUT_MS);
    return context;
  }

  async launch() {
    this.connection = await this.#process.connect();
    [this.context] = this.connection.contexts();
    this.context.setDefaultTimeout(TIMEOUT_MS);
  }

  /** Ends it as `kill -9` does. */
  async kill() {
    await this.#process.stop();
    await this.connection.close();
  }

  /** Ends it as a person does, so that it keeps its service workers, and starts it again. */
  async restart() {
    const session = await this.connection.newBrowserCDPSession();
    await this.#process.stop(() => void session.send('Browser.close').catch(() => {}));
    await this.connection.close();
    await this.launch();
  }

  /** Holds all of its processes while something is done, as a closed lid does. */
  async asleep(meanwhile) {
    this.#process.signal('SIGSTOP');
    await meanwhile().finally(() => this.#process.signal('SIGCONT'));
  }

  /** A tab with the package loaded as `sdk`, under a content security `policy` if there is one. */
  async tab(policy) {
    const page = await this.context.newPage();
    page.on('pageerror', (error) => console.error(`in the page: ${error.stack}`));
    await page.goto(policy ? `${this.site.origin}/?${new URLSearchParams({ policy })}` : this.site.origin);
    await page.evaluate(async () => {
      globalThis.sdk = await import('/src/index.js');
      globalThis.open = async (name = 'test') => {
        globalThis.rhizome = await sdk.Rhizome.open(name);
        globalThis.db = rhizome.connect('org.example.test');
      };
    });
    return page;
  }
}
