// Every program of the guide runs. Pieces of one are fenced as text.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

const GUIDE = new URL('../../../docs/guide/javascript.md', import.meta.url);

/** What programs import, and where that lies here. */
const ENTRIES = {
  "'@rhizome/sdk'": new URL('../src/index.js', import.meta.url),
  "'@rhizome/sdk/test'": new URL('../src/test/index.js', import.meta.url),
};

/** What the programs print, one after the other. */
const PRINTED = [
  '\nmilk\nmilk\n5 milk\n2 bread\n',
  '10\n',
  '',
  'true false\n',
  'update by boat JavaScript\nby train\n',
  'bold 3 5\nmap, tent, stove\n',
  'seat 12\n',
  'oat milk true committed\n',
];

test('the programs of the guide run and print what it says', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const programs = readFileSync(GUIDE, 'utf8').matchAll(/```js\n(.*?)```/gs);
  const printed = Array.from(programs, ([, program], n) => {
    const file = join(folder, `${n}.mjs`);
    const local = Object.entries(ENTRIES).reduce((text, [name, url]) => text.replace(name, `'${url}'`), program);
    writeFileSync(file, local);
    return execFileSync(process.execPath, [file], { cwd: folder, encoding: 'utf8' });
  });
  assert.deepEqual(printed, PRINTED);
});
