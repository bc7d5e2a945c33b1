// Compares the CPU time of exporting notes with small attachments to that of importing them.
// Linux only. See `docs/benchmarks.md`.
//
// Usage: node tests/bench/export.mjs PATH-TO-RHIZOME [NOTES]

import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

const [program, notes = '5000'] = process.argv.slice(2);
if (!program) throw new Error('usage: node tests/bench/export.mjs PATH-TO-RHIZOME [NOTES]');

const ATTACHMENT_BYTES = 2000;
const TICKS_PER_SECOND = 100;
// The fields of /proc/PID/stat for user time. System time follows each.
const [OWN_TIME, CHILDREN_TIME] = [14, 16];

const folder = mkdtempSync(join(tmpdir(), 'rhizome-export-'));
const [dir, vault, out] = [join(folder, 'pod'), join(folder, 'vault'), join(folder, 'out')];
const options = ['run', '--no-lan', '--listen', '127.0.0.1:0', '--dir', dir];
const pod = spawn(program, options, { stdio: 'ignore' });
const exited = once(pod, 'exit');

/** @param {number | undefined} pid @param {number} field */
function cpuSeconds(pid, field) {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').replace(/\(.*\)/, '-').split(' ');
  return (Number(fields[field - 1]) + Number(fields[field])) / TICKS_PER_SECOND;
}

/** Runs a command, and returns its CPU time plus the pod's. @param {string[]} words */
const run = (...words) => {
  const used = () => cpuSeconds(pod.pid, OWN_TIME) + cpuSeconds(process.pid, CHILDREN_TIME);
  const before = used();
  execFileSync(program, [...words, '--dir', dir, '--no-start'], { stdio: 'pipe' });
  return used() - before;
};

try {
  const pictures = Array.from({ length: Number(notes) }, () => randomBytes(ATTACHMENT_BYTES));
  mkdirSync(vault);
  for (const [n, picture] of pictures.entries()) {
    writeFileSync(join(vault, `${n}.md`), `# Note ${n}\n\n![](${n}.png)\n`);
    writeFileSync(join(vault, `${n}.png`), picture);
  }
  while (pod.exitCode === null && !existsSync(join(dir, 'run/rhizome.sock'))) await pause(50);
  run('init', '--name', 'Bench');
  const imported = run('import', 'markdown', vault);
  // The index flush after the import counts for neither command.
  await pause(3000);
  const exported = run('export', out);
  for (const [n, picture] of pictures.entries()) {
    const copy = readFileSync(join(out, `notes/vault/${n}.png`));
    if (!copy.equals(picture)) throw new Error(`${n}.png was exported with other contents`);
  }
  const cells = [imported, exported, exported / imported].map((it) => it.toFixed(2));
  console.log('| attachments | import, CPU s | export, CPU s | ratio |\n| --- | --- | --- | --- |');
  console.log(`| ${notes} | ${cells.join(' | ')} |`);
} finally {
  pod.kill();
  await exited;
  rmSync(folder, { recursive: true });
}
