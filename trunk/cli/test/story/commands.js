// Runs `rhizome` as a user does. Only checks are repeated: a command must work the first time.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { PROGRAM, TIMEOUT_MS, folderWith } from '../../../console/test/pod.js';

export const TIMEOUT = ['--timeout', `${TIMEOUT_MS}ms`];

export const file = async (name, bytes) => join(await folderWith('file', { [name]: bytes }), name);

/** Runs the words of `command` with further arguments, and returns the result. */
export async function run(pod, command, ...args) {
  const output = await pod.output([...command.split(' '), ...args, '--yes']).catch((error) => {
    const { code, stdout, stderr } = error;
    throw new Error(`${pod.name}: ${command} exited with ${code}: ${stdout}${stderr}`);
  });
  const last = JSON.parse(output.trim().split('\n').at(-1));
  return last.data ?? last;
}

/** Starts a command that prints events. Returns a function that waits for the next with `field`. */
export function stream(pod, command, ...args) {
  const all = [...command.split(' '), ...args, '--json', '--no-start', '--dir', pod.dir];
  const child = spawn(PROGRAM, all, { stdio: ['ignore', 'pipe', 'ignore'], timeout: TIMEOUT_MS });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return async (field) => {
    for (;;) {
      const { value, done } = await lines.next();
      assert.ok(!done, `${command} ended without ${field}`);
      const event = JSON.parse(value);
      assert.ok(!event.error, value);
      if (field in event) return event;
    }
  };
}

/** Links a device. `enter` gives it the code, and returns the digits that it shows. */
export async function link(pod, enter) {
  const next = stream(pod, 'device link');
  const digits = await enter(await next('words'));
  await run(pod, 'device link --session', (await next('session')).session, '--digits', digits);
  await next('data');
}

export { passes as eventually } from '../../../../sdk/js/test/support/wait.js';

/** Destroys a machine with everything on its disk. */
export async function lose(pod) {
  await pod.stop('SIGKILL');
  await rm(pod.home, { recursive: true });
}
