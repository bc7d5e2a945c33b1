// The list behind the Trash screen.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { load } from './load.js';

const { listTrash, PodError } = await load('app/trash/model.ts', 'app/model/error.js');

const entry = (path, until, version = `v${until}`) => ({
  path,
  kind: 'file',
  version,
  bytes: 1,
  until_ms: until,
});

async function listed(trash, filter = {}) {
  const answers = {
    'space.list': { spaces: [] },
    'space.bindings': { bindings: [] },
    'data.ls': { documents: [] },
    'files.folders': { folders: [{ name: 'docs' }] },
    'files.trash': trash,
  };
  const call = async (method, { path }) => {
    if (path === 'gone') throw new PodError({ code: 'not-found', message: 'no such path' });
    return answers[method];
  };
  const backend = { policies: {}, call };
  return (await listTrash(backend, { files: true, ...filter }, 10)).items;
}

test('a deleted file whose contents no device stores is marked as lost', async () => {
  const items = await listed({ entries: [entry('gone', 2), entry('kept', 1)], lost: ['v2'] });
  const marks = Object.fromEntries(items.map(({ title, isLost }) => [title, isLost]));
  assert.deepEqual(marks, { gone: true, kept: false });
});

test('a large deletion that took several sync rounds is one row, and a filter looks inside it', async () => {
  const round = (until) =>
    Array.from({ length: 150 }, (_, at) => entry(`${until}-${at}.jpg`, until, `${until} ${at}`));
  const trash = { entries: [...round(62_000), ...round(60_000), entry('a', 2), entry('b', 1)] };
  const titles = async (filter) => (await listed(trash, filter)).map(({ title }) => title);
  assert.deepEqual(await titles(), ['300 files', 'a', 'b']);
  assert.deepEqual(await titles({ query: '60000-149' }), ['60000-149.jpg']);
});

test('quick deletions are one row only if they removed a directory', async () => {
  const titles = async (directory) => {
    const entries = [entry(`${directory}/a`, 30), entry(`${directory}/day/b`, 10)];
    return (await listed({ entries })).map(({ title }) => title);
  };
  assert.deepEqual([await titles('gone'), await titles('kept')], [['gone'], ['a', 'b']]);
});
