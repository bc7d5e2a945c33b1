// The recorded releases; see tests/spec/compat/README.md.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

export const RELEASES = ['d6b3d5f5', '30379e53', '250cd8e3', 'aaf5e505'];

/** The release `first` and all later ones. */
export const releasesSince = (first) => RELEASES.slice(RELEASES.indexOf(first));

/** The port of the recorded browsers' host, which their storage remembers. */
export const HOST_PORT = 24635;

/** The flags of that host. */
export const HOST = ['--host', '--listen', `127.0.0.1:${HOST_PORT}`, '--browsers', `127.0.0.1:${HOST_PORT}`];

/** The path of a file that was recorded from a release's package. */
export const released = (release, name) => fileURLToPath(new URL(`../../../../tests/spec/compat/${release}/js/${name}`, import.meta.url));

export const readJson = (release, name) => JSON.parse(readFileSync(released(release, name), 'utf8'));

/** Calls a function of `account.js` in a page, which may have loaded a released package. */
export function inAccount(page, name, argument) {
  const url = `data:text/javascript,${encodeURIComponent(readFileSync(new URL('account.js', import.meta.url), 'utf8'))}`;
  return page.evaluate(async (call) => (await import(call.url))[call.name](call.argument), { url, name, argument });
}

/** The lock of a recording is the TCP port this far below its lowest port, as in the Rust tests. */
const LOCK_OFFSET = 100;

const locked = new Set();

/** Waits until no other process uses the recorded ports from `lowest` on, and holds them until exit. */
export async function lockPorts(lowest) {
  while (!locked.has(lowest)) {
    try {
      await once(createServer().listen(lowest - LOCK_OFFSET, '127.0.0.1').unref(), 'listening');
      locked.add(lowest);
    } catch (error) {
      if (error.code !== 'EADDRINUSE') throw error;
      await pause(100);
    }
  }
}
