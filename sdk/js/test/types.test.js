// The types of a Firestore app, with nothing installed but this package under Firebase's name.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import * as app from '../src/firestore/app.js';
import * as firestore from '../src/firestore/index.js';
import * as lite from '../src/firestore/lite.js';

const here = (path) => fileURLToPath(new URL(path, import.meta.url));

const COMPILER = here('../node_modules/typescript/bin/tsc');
const FIREBASE = here('../../../tests/spec/differential/node_modules/@firebase');

/** Names that only Firebase's own packages use. */
const INNER = ['_AutoId', '_FieldPath', 'ensureFirestoreConfigured'];

/** What the compiler says of an app that has the package under a `name`; `paths` leads its imports. */
function compiled(t, paths, { file = 'app.ts', name = 'firebase', options } = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'rhizome-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  cpSync(here(`types/${file}`), join(folder, 'app.ts'));
  for (const part of ['package.json', 'src']) {
    cpSync(here(`../${part}`), join(folder, 'node_modules', name, part), { recursive: true });
  }
  const how = { module: 'esnext', moduleResolution: 'bundler', target: 'es2022', lib: ['es2022', 'dom'], types: [] };
  const compilerOptions = { ...how, strict: true, noEmit: true, skipLibCheck: Boolean(paths?.['firebase/app']), paths };
  Object.assign(compilerOptions, options);
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['app.ts'] }));
  const { status, stdout, stderr } = spawnSync(process.execPath, [COMPILER, '-p', folder], { encoding: 'utf8' });
  return status === 0 ? '' : stdout || `it ended with ${status}: ${stderr}`;
}

const skip = !existsSync(COMPILER) && 'TypeScript is not installed';

test('an app that has only this package has its types', { skip }, (t) => {
  assert.equal(compiled(t), '');
});

test("the package's own API has types, and so has the alias of the guide", { skip }, (t) => {
  const [, paths] = /`"paths": (.*?)`/.exec(readFileSync(here('../../../docs/guide/firestore.md'), 'utf8'));
  assert.equal(compiled(t, JSON.parse(paths), { file: 'native.ts', name: '@rhizome/sdk' }), '');
});

test('`User` and `Auth` are fully typed', { skip }, (t) => {
  assert.equal(compiled(t, undefined, { file: 'auth.ts', name: '@rhizome/sdk' }), '');
});

test('a misspelt field does not compile', { skip }, (t) => {
  const options = { skipLibCheck: true };
  const paths = { vue: [here('../node_modules/vue')] };
  assert.equal(compiled(t, paths, { file: 'schema.ts', name: '@rhizome/sdk', options }), '');
});

test('every entry has types for resolvers that ignore `exports`', () => {
  const { exports, types, typesVersions } = JSON.parse(readFileSync(here('../package.json')));
  for (const [entry, paths] of Object.entries(exports)) {
    const found = entry === '.' ? types : typesVersions['*'][entry.slice(2)]?.[0];
    assert.equal(found, paths.types, entry);
  }
});

const alone = !existsSync(FIREBASE) && 'Firebase is not installed';

test("they say what Firebase's own say", { skip: skip || alone }, (t) => {
  const firestore = join(FIREBASE, 'firestore/dist');
  const paths = {
    'firebase/app': [join(FIREBASE, 'app/dist/app-public.d.ts')],
    'firebase/firestore': [join(firestore, 'index.d.ts')],
    'firebase/firestore/lite': [join(firestore, 'lite/index.d.ts')],
  };
  assert.equal(compiled(t, paths), '');
});

test('whatever the types promise is there, and the other way round', () => {
  for (const [name, module] of Object.entries({ app, index: firestore })) {
    const text = readFileSync(here(`../src/firestore/${name}.d.ts`), 'utf8');
    const promised = text.matchAll(/^export (?:abstract )?(?:class|const|function) (\w+)/gm);
    const names = Object.keys(module).filter((one) => !INNER.includes(one));
    assert.deepEqual([...new Set(Array.from(promised, ([, one]) => one))].sort(), names.sort());
  }
  const [, listed] = /^export \{([^}]+)\}/m.exec(readFileSync(here('../src/firestore/lite.d.ts'), 'utf8'));
  const promised = listed.split(',').map((one) => one.trim().split(' as ').at(-1));
  assert.deepEqual(promised.filter(Boolean).sort(), Object.keys(lite).sort());
});
