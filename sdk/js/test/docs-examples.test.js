// The documentation's JavaScript examples type-check, and its Rust examples are doctests.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { ROOT, USER_PAGES, located, read, snippets, snippetsOf } from './support/pages.js';

const PACKAGE = join(ROOT, 'sdk/js');

/** The names that a fragment may use without declaring them. */
const CONTEXT = `
  type Sdk = typeof import('@rhizome/sdk');
  declare const Rhizome: Sdk['Rhizome'], requestAccess: Sdk['requestAccess'];
  declare const rhizome: import('@rhizome/sdk').Rhizome, account: typeof rhizome.account;
  declare const space: import('@rhizome/sdk').Space, db: import('@rhizome/sdk').Database;
  declare const todos: ReturnType<typeof db.collection>;
  declare const access: Awaited<ReturnType<typeof requestAccess>>;
  declare const code: string, key: string, link: string, newLink: string, token: string, words: string;
  declare const $derived, $props, askForWords, balances, doc, help;
  declare const show, showDigits, showSaveFilePicker, showStatus, showWords;
`;

const COMPILER_OPTIONS = {
  module: 'preserve',
  moduleDetection: 'force',
  target: 'esnext',
  jsx: 'preserve',
  strict: false,
  noEmit: true,
  skipLibCheck: true,
  types: [],
};

/** The examples' other packages are not installed. */
const OTHER_PACKAGE = /^TS(2307|2591): Cannot find (module|name) '(?!@rhizome\/|firebase)/;

/** The script of each example; of a component, only its `<script>` element. */
function scripts(found) {
  return found.flatMap((snippet) => {
    if (/^([jt]sx?|javascript|typescript)$/.test(snippet.language)) return [snippet];
    if (!/^(vue|svelte)$/.test(snippet.language)) return [];
    return [{ ...snippet, code: /<script.*?>(.*)<\/script>/s.exec(snippet.code)?.[1] ?? '' }];
  });
}

const constants = ({ code }) => Array.from(code.matchAll(/^const (\w+) =/gm), ([, name]) => name);

/** Example `n` as a module, which imports the other constants of its page's earlier examples. */
function moduleOf(examples, n) {
  const { page, code } = examples[n];
  const earlier = examples.slice(0, n).flatMap((other, from) => (other.page === page ? constants(other).map((name) => [name, from]) : []));
  const isDeclared = (name) => new RegExp(`^ *(declare|const|let|import) [^=\\n]*\\b${name}\\b`, 'm').test(CONTEXT + code);
  const imports = [...new Map(earlier)].filter(([name]) => !isDeclared(name)).map(([name, from]) => `import { ${name} } from './${from}';`);
  const marked = code.replace(/^.*\/\/ does not compile/gm, '// @ts-expect-error\n$&');
  return [marked, ...imports, `export { ${constants(examples[n])} };`].join('\n');
}

/** Compiles the examples in one run, as an app that has installed the package under both its names. */
function typeErrors(examples) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'rhizome-'));
  const write = (name, text) => writeFileSync(join(folder.path, name), text);
  mkdirSync(join(folder.path, 'node_modules/@rhizome'), { recursive: true });
  for (const name of ['@rhizome/sdk', 'firebase']) symlinkSync(PACKAGE, join(folder.path, 'node_modules', name), 'dir');
  write('tsconfig.json', JSON.stringify({ compilerOptions: COMPILER_OPTIONS }));
  write('context.d.ts', CONTEXT);
  for (const n of examples.keys()) write(`${n}.tsx`, moduleOf(examples, n));
  const compiler = [join(PACKAGE, 'node_modules/typescript/bin/tsc'), '--pretty', 'false'];
  const { stdout, stderr } = spawnSync(process.execPath, compiler, { cwd: folder.path, encoding: 'utf8' });
  return ((stdout + stderr).match(/^\S.*/gm) ?? []).flatMap((output) => {
    const [, n, offset, error] = /^(\d+)\.tsx\((\d+),\d+\): error (.*)/.exec(output) ?? [];
    if (!error) return [output];
    const { page, line } = examples[n];
    return OTHER_PACKAGE.test(error) ? [] : [located({ page, line: line + Number(offset) }, error)];
  });
}

/** The declarations are written by hand, so they do not prove that a module has an export. */
async function missingExports(examples) {
  const problems = [];
  for (const example of examples) {
    for (const [, list, entry] of example.code.matchAll(/import \{([^}]*)\} from ['"](?:@rhizome\/sdk|firebase)(.*?)['"]/g)) {
      const module = await import(`@rhizome/sdk${entry}`);
      const names = list.split(',').map((name) => name.trim().split(' ')[0]);
      const missing = names.filter((name) => name && name !== 'type' && !(name in module));
      problems.push(...missing.map((name) => located(example, `no export ${name}`)));
    }
  }
  return problems;
}

/** Examples that no compiler would see. */
function uncheckedExamples(found) {
  const doctests = ['sdk/rust/src/lib.rs', 'tests/it/src/lib.rs'].flatMap((path) => {
    return Array.from(read(path).matchAll(/"(\S+\.md)"/g), ([, page]) => join(dirname(path), page));
  });
  return found.flatMap((snippet) => {
    const { page, language, code } = snippet;
    if (language === 'text' && /^ *(import|const|let|await|use) .*[;{]/m.test(code)) return [located(snippet, 'code is fenced as text')];
    if (!/^(rust|rs)\b/.test(language)) return [];
    if (!['rust', 'rust,no_run'].includes(language)) return [located(snippet, `rustdoc does not compile ${language}`)];
    return doctests.includes(page) ? [] : [located(snippet, 'add the page to tests/it/src/lib.rs')];
  });
}

const sample = (language, ...lines) => snippets('sample.md', ['```' + language, ...lines, '```'].join('\n'));

test('every JavaScript example type-checks, and imports only what the package exports', async () => {
  const examples = scripts(snippetsOf(...USER_PAGES));
  assert.deepEqual([...typeErrors(examples), ...(await missingExports(examples))], []);
});

test('an unknown entry, export, member, option or name is reported', async () => {
  const imports = sample('vue', `<script setup>import { Rhizome, Rizome } from '@rhizome/sdk';</script>`);
  const uses = sample(
    'js',
    `import { h } from 'another-package';`,
    `import { a } from '@rhizome/sdk/absent';`,
    `await db.doc('a/b').remove();`,
    `await rhizome.spaces.create('Trip', { nickname: 'Ana' });`,
    `undeclared();`,
    `db.doc('a/b'); // does not compile`,
  );
  const lines = typeErrors(scripts([...imports, ...uses])).map((problem) => problem.split(': ')[0]);
  assert.deepEqual(lines, [2, 3, 4, 5, 6, 7].map((line) => `sample.md:${line}`));
  assert.deepEqual(await missingExports(scripts(imports)), ['sample.md:1: no export Rizome']);
});

test('no example escapes its compiler', () => {
  assert.deepEqual(uncheckedExamples(snippetsOf(...USER_PAGES)), []);
  const samples = [sample('text', 'const a = 1;'), sample('rust', 'a();'), sample('rust,ignore', 'a();')];
  assert.deepEqual(uncheckedExamples(samples.flat()), [
    'sample.md:1: code is fenced as text',
    'sample.md:1: add the page to tests/it/src/lib.rs',
    'sample.md:1: rustdoc does not compile rust,ignore',
  ]);
});
