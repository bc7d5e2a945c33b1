// Programs that were typed against a release compile with today's declarations.
// To add a release, run `released-types/record.js`.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { absolute, errorsIn } from './released-types/compiler.js';
import { usageOf } from './released-types/usage.js';

const RECORDS = 'test/released-types';

const read = (path) => readFileSync(absolute(path));
const recorded = (commit) => JSON.parse(gunzipSync(read(`${RECORDS}/${commit}.json.gz`)));

/** The release's own test programs, some of which import the package under Firebase's name. */
function programsOf(release, folder) {
  const paths = Object.keys(release).filter((path) => path.startsWith('test/'));
  const aliased = (path) => release[path].replaceAll("'firebase/", "'@rhizome/sdk/");
  return Object.fromEntries(paths.map((path) => [`${folder}/${path}`, aliased(path)]));
}

test('programs for every release and entry point compile', () => {
  const names = readdirSync(absolute(RECORDS));
  const commits = names.flatMap((name) => /^(\w+)\.json\.gz$/.exec(name)?.[1] ?? []);
  assert.ok(commits.length >= 3);
  const files = { 'test/types/auth.ts': `${read('test/types/auth.ts')}` };
  for (const commit of commits) {
    const release = recorded(commit);
    Object.assign(files, usageOf(release, commit), programsOf(release, commit));
  }
  const errors = errorsIn(files);
  assert.ok(errors.length === 0, errors.join('\n'));
});

test('each kind of breaking change is noticed', () => {
  const changes = {
    removedExport: ['const $: 1', 'const other: 1'],
    removedOption: ['interface $ { a?: 1; b?: 1 }', 'interface $ { a?: 1 }'],
    requiredOption: ['interface $ { a: 1 }', 'interface $ { a: 1; b: 1 }'],
    optionalField: ['interface $ { a: 1 }', 'interface $ { a?: 1 }'],
    removedParameter: ['function $(a?: 1): void', 'function $(): void'],
    requiredParameter: ['function $(a?: 1): void', 'function $(a: 1): void'],
    narrowerParameter: ['class $ { m(a: 1 | 2): void }', 'class $ { m(a: 1): void }'],
    narrowerResult: ['function $(): { a: 1 }', 'function $(): { a: 1; b: 1 }'],
    widerUnion: ['type $ = 1 | 2', 'type $ = 1 | 2 | 3'],
    typeOnlyClass: ['class $ { a: 1 }', 'interface $ { a: 1 }'],
    readonlyField: ['class $ { a: 1 }', 'class $ { readonly a: 1 }'],
  };
  const [before, after] = [0, 1].map((side) => {
    const declare = ([name, forms]) => `export ${forms[side].replace('$', name)}`;
    return { 'src/field.d.ts': Object.entries(changes).map(declare).join('\n') };
  });
  const manifest = { name: '@rhizome/sdk', exports: { './field': { types: 'src/field.d.ts' } } };
  const usage = usageOf({ ...before, 'package.json': JSON.stringify(manifest) }, 'sample');
  assert.deepEqual(errorsIn({ ...usage, ...before }), []);
  const errors = errorsIn({ ...usage, ...after }).join('\n');
  assert.deepEqual(Object.keys(changes).filter((name) => !errors.includes(name)), []);
});
