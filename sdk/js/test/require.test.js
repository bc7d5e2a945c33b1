// The package in a CommonJS program: no module of it may await anything while it is loaded.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

const PROGRAM = `const { Rhizome } = require('@rhizome/sdk');
  for (const entry of ['app', 'auth', 'field', 'firestore', 'firestore/lite', 'storage', 'test']) require('@rhizome/sdk/' + entry);
  Rhizome.open().then(async (rhizome) => {
    const notes = rhizome.connect('org.example.test').collection('notes');
    await notes.add({});
    console.log(await notes.count(), Rhizome === (await import('@rhizome/sdk')).Rhizome);
    await rhizome.close();
  });`;

test('require gives the same package as import', () => {
  const options = { cwd: new URL('..', import.meta.url), encoding: 'utf8' };
  assert.equal(execFileSync(process.execPath, ['--input-type=commonjs', '--eval', PROGRAM], options), '1 true\n');
});
