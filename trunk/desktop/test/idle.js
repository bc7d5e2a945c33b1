// Measures the idle shell's memory and CPU: node trunk/desktop/test/idle.js [SECONDS]
// RHIZOME_PROGRAM selects the `rhizome` beside the shell.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { PROGRAM, folderWith } from '../../console/test/pod.js';
import { Desktop, missing } from './desktop.js';

const SECONDS = Number(process.argv[2] ?? 120);

const read = (pid, name) => readFileSync(`/proc/${pid}/${name}`, 'utf8');

const cpuNs = (pid) =>
  readdirSync(`/proc/${pid}/task`).reduce((sum, task) => sum + parseInt(read(pid, `task/${task}/schedstat`)), 0);

const megabytes = (pid, field) => (new RegExp(`${field}:\\s*(\\d+)`).exec(read(pid, 'status'))[1] * 1024) / 1e6;

test('the idle shell', { skip: missing() }, async (t) => {
  const desktop = await Desktop.create(t, [dirname(PROGRAM)]);
  await desktop.logIn();
  await desktop.rhizome('init', '--name', 'Ana');
  await desktop.rhizome('folder', 'add', await folderWith('Documents', { 'a.txt': 'a' }));
  desktop.start('rhizome-desktop', '--background');
  const tray = await desktop.tray();
  await tray.shows('Not safe yet');
  const before = cpuNs(tray.pid);
  await pause(SECONDS * 1000);
  const percent = (cpuNs(tray.pid) - before) / 1e7 / SECONDS;
  assert.ok(await tray.has('Open Documents'));
  t.diagnostic(`resident memory: ${megabytes(tray.pid, 'VmRSS').toFixed(1)} MB (goal: under 20)`);
  t.diagnostic(`CPU: ${percent.toFixed(3)} % of a core over ${SECONDS} s (goal: under 0.1)`);
});
