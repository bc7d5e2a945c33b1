// The programs and commands of the guides to schemas and reducers run, and print what follows `→`.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { test } from 'node:test';
import { emptyFolder } from './browser/build.js';
import { NativePod, program, skip } from './native.js';
import { TODO, TOTAL, cli, file } from './views-support.js';

const GUIDES = ['schemas', 'reducers'];

function code(guide, language) {
  const blocks = readFileSync(file(`docs/guide/${guide}.md`), 'utf8').matchAll(/```(\w+)\n(.*?)```/gs);
  const text = [...blocks].flatMap(([, name, block]) => (name === language ? [block] : [])).join('');
  return { text, printed: Array.from(text.matchAll(/→ (.*\n)/g), ([, line]) => line).join('') };
}

for (const guide of GUIDES) {
  test(`the program of the ${guide} guide runs`, () => {
    const { text, printed } = code(guide, 'js');
    const options = { input: text, cwd: file('sdk/js'), encoding: 'utf8' };
    assert.equal(execFileSync(process.execPath, ['--input-type=module'], options), printed);
  });
}

test('their commands run, and the generated types compile', { skip }, async (t) => {
  const [pod, cwd] = [await NativePod.start(t), emptyFolder(t)];
  const write = (name, text) => writeFileSync(join(cwd, name), text);
  const first = JSON.stringify({ ...TODO, streams: { costs: { paid: { cents: 'int!' } } } });
  write('todo-1.json', first);
  write('todo-2.json', first.replace('"text":', '"title":').replace(':1', ':2'));
  cpSync(TOTAL, join(cwd, 'total.wasm'));
  cli(pod, 'schema', 'add', join(cwd, 'todo-1.json'));
  const { status, data } = cli(pod, 'schema', 'check', join(cwd, 'todo-2.json'));
  assert.deepEqual([status, data.lens.ops], [6, [{ in: 'todos', move: ['title', 'text'] }]]);
  const env = { ...process.env, PATH: dirname(program) + delimiter + process.env.PATH, RHIZOME_DIR: pod.folder };
  for (const { text, printed } of GUIDES.map((guide) => code(guide, 'sh'))) {
    assert.ok(execFileSync('sh', ['-ec', text], { cwd, env, stdio: 'pipe' }).includes(`\n${printed}`));
  }
  write('app.mts', `import { type Database, reduce } from ${JSON.stringify(file('sdk/js/src/index.js'))};
    import type { Collections, Streams } from './todo.js';
    declare const db: Database;
    const from = [db.stream<Streams['costs']>('costs')];
    reduce({ name: 'n', version: 1, from, init: 0, on: { paid: (sum, { data }) => sum + data.cents } });
    // @ts-expect-error
    from[0].emit('paid', { cents: '1' });
    // @ts-expect-error
    db.collection<Collections['todos']>('todos').add({ text: 'Milk' });`);
  const flags = ['--strict', '--noEmit', '--skipLibCheck', '--module', 'nodenext', 'app.mts'];
  execFileSync(process.execPath, [file('sdk/js/node_modules/typescript/bin/tsc'), ...flags], { cwd, encoding: 'utf8' });
});
