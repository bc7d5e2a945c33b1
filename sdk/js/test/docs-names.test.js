// The commands, API methods and HTTP routes that the documentation names exist.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { test } from 'node:test';
import { program, skip } from './native.js';
import { ROOT, USER_PAGES, located, read, snippets, snippetsOf } from './support/pages.js';

const SHELLS = ['sh', 'shell', 'bash', 'console'];

/** Names of warnings and other text that only looks like a command. */
const NOT_COMMAND = /\(conflict |^(conflict copies|identity size|space of |import ')/;

/** The words of each simple command in a script, without quotes, comments and redirections. */
function simpleCommands(script) {
  const tokens = script.replaceAll('\\\n', ' ').matchAll(/#.*|\d?[<>]+&? *\S+|([\n|&;()])|((?:'[^']*'|"[^"]*"|[^\s|&;()<>])+)/g);
  const commands = [[]];
  for (const [, separator, word] of tokens) {
    if (separator) commands.push([]);
    if (word) commands.at(-1).push(word.replace(/'([^']*)'|"([^"]*)"/g, '$1$2'));
  }
  return commands;
}

/** The arguments of each call of the program. Prose may omit `rhizome` before one of its `nouns`. */
function calls({ language, code }, nouns) {
  if (language === 'inline' ? NOT_COMMAND.test(code) : !SHELLS.includes(language)) return [];
  return simpleCommands(code.replaceAll(' …', '')).flatMap((words) => {
    if (language === 'inline' && words.length > 1 && nouns.includes(words[0])) return [words];
    if (/^cargo run (--release )?-- /.test(words.join(' '))) return [words.slice(words.indexOf('--') + 1)];
    const at = words.findIndex((word, n) => word === 'rhizome' && words[n - 1] !== '-u');
    return at < 0 ? [] : [words.slice(at + 1)];
  });
}

/** With `--help` at the end, the program parses the arguments before it and does nothing. */
function help(words) {
  assert.ok(!words.includes('--'), `cannot check without running it: rhizome ${words.join(' ')}`);
  return spawnSync(program, words[0] === 'help' ? words : [...words, '--help'], { encoding: 'utf8' });
}

function unknownCommands(found) {
  const nouns = Array.from(help([]).stdout.split('Commands:')[1].matchAll(/^ {2}([a-z]+) {2}/gm), ([, noun]) => noun);
  const all = found.flatMap((snippet) => calls(snippet, nouns).map((words) => ({ snippet, words })));
  return [...Map.groupBy(all, ({ words }) => words.join(' '))].flatMap(([line, uses]) => {
    const { status, stderr } = help(uses[0].words);
    // Prose may name a flag without its value.
    const isAccepted = ({ language }) => status === 0 || (language === 'inline' && stderr.includes('a value is required'));
    const refused = uses.map(({ snippet }) => snippet).filter((snippet) => !isAccepted(snippet));
    return refused.map((snippet) => located(snippet, `rhizome ${line}: ${stderr.split('\n')[0]}`));
  });
}

const API = JSON.parse(read('docs/format/openapi.json'));
const METHODS = Object.keys(API.paths).map((path) => path.replace('/v1/', ''));
const NAMESPACES = new Set(METHODS.map((method) => method.split('.')[0]));

/** Names that look like methods, but are host names, keys of a JSON response or SDK members. */
const NOT_METHOD = /\.(invalid|example\.org)$|^data\.(safety\.level|warnings)$|^space\.(files|warnings)$/;

function unknownMethods(found) {
  return found.flatMap((snippet) => {
    const pattern = snippet.language === 'inline' ? /^([a-z_]+(?:\.[a-z_]+)+)$/g : /(?:\bask |\bmethod"?: ?["'])([a-z_.]+)/g;
    const names = Array.from(snippet.code.matchAll(pattern), ([, name]) => name);
    const isCall = (name) => snippet.language !== 'inline' || (NAMESPACES.has(name.split('.')[0]) && !NOT_METHOD.test(name));
    return names.filter((name) => isCall(name) && !METHODS.includes(name)).map((name) => located(snippet, `no method ${name}`));
  });
}

/** Routes other than methods are on several listeners, so this looks for them in the servers' code. */
function unknownRoutes(found) {
  const files = globSync('{root,trunk,trunk/*}/*/src/**/*.rs', { cwd: ROOT }).filter((path) => !/\btests\b/.test(path));
  const source = files.map((path) => read(path).split('#[cfg(test)]\nmod tests')[0]).join('');
  const exists = (route) => route in API.paths || source.includes(`"${route}"`);
  return found.flatMap((snippet) => {
    const pattern = /(?<=\b(?:GET|HEAD|POST|PUT|DELETE) )\/[\w./-]+|\/(?:v1|dav|_rhizome)\/[\w./-]+/g;
    // An uppercase segment is a placeholder.
    const routes = (snippet.code.match(pattern) ?? []).map((route) => route.replace(/\/([A-Z].*)?$/, ''));
    return routes.filter((route) => !exists(route)).map((route) => located(snippet, `no route ${route}`));
  });
}

const sample = (...lines) => snippets('sample.md', lines.join('\n'));

test('the program accepts every documented command line', { skip }, () => {
  // In other pages, inline code that starts with `rhizome` is often a key derivation label.
  const blocks = snippetsOf('docs/**/*.md').filter(({ language }) => language !== 'inline');
  assert.deepEqual([...new Set(unknownCommands([...snippetsOf(...USER_PAGES), ...blocks]))], []);
});

test('an unknown command, flag or value is reported', { skip }, () => {
  const problems = unknownCommands(sample(
    'Run `rhizome sattus`, `rhizome',
    'status --jsno` or `folder ad`, but not `folder add` or `cargo build`.',
    '```sh',
    `rhizome data set a/b 'c=d; e' > file   # rhizome comment`,
    'sudo -u rhizome rhizome admin tenants',
    'A=$(rhizome gateway tokens) && B=1 rhizome data set a/b \\',
    '  --wait never | cat',
    'cargo run -- opne',
    '```',
  ));
  assert.deepEqual(problems.map((problem) => problem.split(': ')[1]), [
    'rhizome admin tenants',
    'rhizome gateway tokens',
    'rhizome data set a/b --wait never',
    'rhizome opne',
    'rhizome sattus',
    'rhizome status --jsno',
    'rhizome folder ad',
  ]);
});

test('every documented API method and HTTP route exists', () => {
  const found = snippetsOf(...USER_PAGES);
  assert.deepEqual([...unknownMethods(found), ...unknownRoutes(found)], []);
});

test('an unknown method or route is reported', () => {
  const found = sample(
    '`data.get`, `data.fetch`, `index.html`, `GET /metrics`, `GET /figures`, `/dav/files/NAME/`',
    '```sh',
    'ask data.set; ask date.set; curl localhost/v1/data.get localhost/v1/data.put',
    '```',
    '```js',
    'say({ method: "data.watch" }, { method: "data.listen" });',
    '```',
  );
  assert.deepEqual([...unknownMethods(found), ...unknownRoutes(found)], [
    'sample.md:2: no method date.set',
    'sample.md:5: no method data.listen',
    'sample.md:1: no method data.fetch',
    'sample.md:2: no route /v1/data.put',
    'sample.md:1: no route /figures',
  ]);
});
