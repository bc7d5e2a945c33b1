// Runs commands on a pod, and reads what it says about its folders and its safety.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { lines } from '../../../../sdk/js/test/support/api.js';
import { recentLogs } from '../../../../sdk/js/test/support/logs.js';
import { PROGRAM, TIMEOUT_MS } from '../../../console/test/pod.js';

/** The exit code of a command that did only part of its work. */
export const PARTIAL = 9;

/** The exit code of a change that the host has not confirmed. */
export const PENDING = 7;

const TIMED_OUT = 'RZ-0107';

/** Bounds the waits that a fault may keep from ending, such as one for a stopped host. */
export const BRIEF_WAIT_MS = 5_000;

/**
 * Runs the words of `command` with further arguments. Any exit code is a result, because the
 * product may refuse. A crash, a hang and an invalid command line are errors.
 */
export async function attempt(pod, command, ...args) {
  const all = [...command.split(' '), ...args, '--yes', '--json', '--no-start', '--dir', pod.dir];
  const env = { ...process.env, HOME: pod.home };
  const options = { env, timeout: TIMEOUT_MS, killSignal: 'SIGKILL' };
  const [error, stdout, stderr] = await new Promise((resolve) => {
    execFile(PROGRAM, all, options, (...results) => resolve(results)).stdin.end();
  });
  const [code, output] = [error ? error.code : 0, stdout + stderr];
  const last = stdout.trim().split('\n').at(-1);
  const summary = `${pod.role}: \`${command}\` ${error?.killed ? 'hung' : `exited with ${code}`}`;
  const report = `${summary}: ${output.slice(-2_000)}${error?.killed ? recentLogs() : ''}`;
  assert.ok([0, 1, 3, 4, 5, 6, 7, 8, PARTIAL, 10].includes(code) && last.startsWith('{'), report);
  const { data, warnings = [] } = JSON.parse(last);
  return { code, data, warnings, output, report };
}

/** Runs a command that must succeed, and returns its data. */
export async function run(pod, command, ...args) {
  const { code, data, report } = await attempt(pod, command, ...args);
  assert.ok(code === 0, report);
  return data;
}

/** Scans the pod's directories. Returns the status of its folders, or none if they stay busy. */
export async function scan(pod) {
  const request = { timeout_ms: BRIEF_WAIT_MS };
  for await (const { data, error } of lines(pod.dir, 'folder.wait', request)) {
    if (data) return data.folders;
    assert.ok(!error || error.id === TIMED_OUT, `${pod.role}: folder.wait: ${error?.message}`);
  }
  return [];
}

/** Scans, and returns whether the pod says that it has saved the whole directory. */
export async function isSaved(pod, area) {
  const folder = (await scan(pod)).find(({ name }) => name === area);
  const isIdle = folder?.state === 'idle' && folder.pending === 0;
  return isIdle && !folder.held && !folder.skipped.some(({ failed }) => failed);
}
