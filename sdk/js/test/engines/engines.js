// Firefox, and WebKit, which Safari is made of. Playwright drives only its own builds of them, so these are
// started with a page that fetches what it is to do.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { site } from '../browser/chromium.js';
import { ending } from '../native.js';

const onPath = (...names) => {
  const folders = (process.env.PATH ?? '').split(delimiter);
  return folders.flatMap((folder) => names.map((name) => join(folder, name))).find(existsSync);
};

const firefox = onPath('firefox-esr', 'firefox');
const display = onPath('xvfb-run');
const webkit = (existsSync('/usr/lib') ? readdirSync('/usr/lib') : [])
  .map((machine) => join('/usr/lib', machine, 'webkit2gtk-4.1/MiniBrowser'))
  .find(existsSync);

/** It starts as usual however often it was killed, and what it asks of other computers leads nowhere. */
const FIREFOX_SETTINGS = `
  user_pref("toolkit.startup.max_resumed_crashes", -1);
  user_pref("network.proxy.type", 1);
  user_pref("network.proxy.socks", "127.0.0.1");
  user_pref("network.proxy.socks_port", 9);
`;

function firefoxWith(profile) {
  writeFileSync(join(profile, 'user.js'), FIREFOX_SETTINGS);
  return [firefox, '--headless', '--no-remote', '--profile', profile];
}

/** The command that starts each with a profile in a folder; nothing if it is not here. */
export const ENGINES = {
  Firefox: firefox && firefoxWith,
  WebKit: webkit && display && (() => [display, '--auto-servernum', webkit]),
};

/** A browser with a profile of its own, which outlives it. */
export class Browser {
  #command;
  #profile;
  #site;
  #process;
  /** Where the page fetches what to do, and its request that waits for that. */
  #server;
  #waiting;

  /** Starts one of [`ENGINES`]; the test's end ends it. */
  static async start(t, command) {
    const browser = new Browser();
    browser.#profile = await mkdtemp(join(tmpdir(), 'rhizome-browser-'));
    browser.#command = command(browser.#profile);
    browser.#site = await site();
    t.after(() => browser.#end());
    await browser.launch();
    return browser;
  }

  async launch() {
    // A new one each time: a page that is restored after a kill reaches nobody.
    this.#server = createServer().listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    const [program, ...args] = this.#command;
    const page = `${this.#site.origin}/test/engines/page.html#http://localhost:${this.#server.address().port}`;
    const env = { PATH: process.env.PATH, HOME: this.#profile, TMPDIR: this.#profile };
    // A group of its own, so that all of its processes end together.
    const child = spawn(program, [...args, page], { detached: true, env, stdio: 'ignore' });
    child.kill = () => process.kill(-child.pid, 'SIGKILL');
    this.#process = ending(child);
    await this.#answer();
  }

  /** Ends it as `kill -9` does. */
  async kill() {
    const ended = once(this.#process, 'exit');
    this.#process.kill();
    await ended;
    this.#server.close().closeAllConnections();
  }

  async #end() {
    await this.kill();
    this.#site.close();
    await rm(this.#profile, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  }

  async #answer() {
    const [request, response] = await once(this.#server, 'request');
    this.#waiting = response.setHeader('access-control-allow-origin', '*');
    const { value, error } = await json(request);
    if (error) throw new Error(`in the page: ${error}`);
    return value;
  }

  #ask(command) {
    this.#waiting.end(JSON.stringify(command));
    return this.#answer();
  }

  /** A tab with the package loaded as `sdk`. One function is evaluated at a time; what goes in and out is JSON. */
  async tab() {
    const tab = crypto.randomUUID();
    const evaluate = (script, given) => this.#ask({ tab, script: `(${script})(${JSON.stringify(given)})` });
    await evaluate(async () => {
      globalThis.sdk = await import('/src/index.js');
      globalThis.open = async (name = 'test') => {
        globalThis.rhizome = await sdk.Rhizome.open(name);
        globalThis.db = rhizome.connect('org.example.test');
      };
    });
    return { evaluate, close: () => this.#ask({ tab }) };
  }
}
