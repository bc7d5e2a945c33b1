// A real Chromium, and pages of a site that serves this package as it lies here.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { delimiter, extname, join, normalize } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { FRUGAL } from './flags.js';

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

/** Where Chromium is; `undefined`: nowhere. */
export const program = (process.env.PATH ?? '')
  .split(delimiter)
  .flatMap((folder) => ['chromium', 'chromium-browser', 'google-chrome'].map((name) => join(folder, name)))
  .find((path) => existsSync(path));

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

/** A browser with a profile of its own, which outlives it. */
export class Browser {
  /** Starts one, for the pages of a folder. With `isPublic`, it treats that loopback site as one on the internet. */
  static async start(t, folder, { isPublic = false } = {}) {
    const browser = new Browser();
    browser.isPublic = isPublic;
    browser.profile = await mkdtemp(join(tmpdir(), 'rhizome-chromium-'));
    browser.site = await site(folder);
    t.after(async () => {
      await browser.kill();
      browser.site.close();
      await rm(browser.profile, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
    });
    await browser.launch();
    return browser;
  }

  async launch() {
    const port = join(this.profile, 'DevToolsActivePort');
    await rm(port, { force: true });
    const data = `--user-data-dir=${this.profile}`;
    const names = `--host-resolver-rules=MAP ${FOREIGN_NAME} 127.0.0.1, MAP *.invalid ~NOTFOUND`;
    const args = ['--no-sandbox', '--headless', '--no-first-run', '--remote-debugging-port=0', data, names];
    // A download URL that misses the service worker must fail without leaving the machine.
    args.push('--no-proxy-server');
    if (this.isPublic) args.push(`--ip-address-space-overrides=127.0.0.1:${new URL(this.site.origin).port}=public`);
    // A group of its own, so that all of its processes end together.
    const apart = { detached: true, stdio: 'ignore' };
    this.process = spawn(program, [...args, ...FRUGAL, 'about:blank'], apart);
    let written;
    while (!(written = await readFile(port, 'utf8').catch(() => ''))) await pause(20);
    const [number] = written.split('\n');
    this.connection = await chromium.connectOverCDP(`http://127.0.0.1:${number}`);
    [this.context] = this.connection.contexts();
  }

  /** Ends it as `kill -9` does. */
  async kill() {
    const ended = once(this.process, 'exit');
    process.kill(-this.process.pid, 'SIGKILL');
    await ended;
    await this.connection?.close();
  }

  /** Ends it as a person does, so that it keeps its service workers, and starts it again. */
  async restart() {
    const ended = once(this.process, 'exit');
    const session = await this.connection.newBrowserCDPSession();
    session.send('Browser.close').catch(() => {});
    await ended;
    await this.connection.close();
    await this.launch();
  }

  /** Holds all of its processes while something is done, as a closed lid does. */
  async asleep(meanwhile) {
    process.kill(-this.process.pid, 'SIGSTOP');
    await meanwhile().finally(() => process.kill(-this.process.pid, 'SIGCONT'));
  }

  /** A tab with the package loaded as `sdk`. */
  async tab() {
    const page = await this.context.newPage();
    page.on('pageerror', (error) => console.error(`in the page: ${error.stack}`));
    await page.goto(this.site.origin);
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
