#!/usr/bin/env node
// Begins an app: copies one of the repository's examples, and has it use the published package.

import { cpSync, existsSync, readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

/** What there is to begin with, and which example it is. */
const TEMPLATES = { vanilla: 'todo/web', react: 'shopping/web', chat: 'chat/web', node: 'todo/node' };

const USAGE = `npm create @rhizome@latest NAME -- [--template ${Object.keys(TEMPLATES).join('|')}]

Creates a ready-to-run app in the folder NAME.`;

/** Installed and built files, and what an app wrote. */
const NOT_COPIED = ['node_modules', 'dist', 'data', 'package-lock.json'];

/** What git is to leave out. A template cannot bring the file: npm packs none of that name. */
const IGNORED = 'node_modules/\ndist/\n';

const here = (path) => fileURLToPath(new URL(path, import.meta.url));

/** Where a template lies: in the package, or in the repository. */
function source(template) {
  const packed = here(`templates/${template}`);
  return existsSync(packed) ? packed : here(`../../examples/${TEMPLATES[template]}`);
}

function copy(template, folder) {
  const from = source(template);
  cpSync(from, folder, { recursive: true, filter: (path) => !NOT_COPIED.includes(basename(path)) });
}

/** Gives the app its name, and the package as it is published with this one. */
function rename(folder) {
  const path = join(folder, 'package.json');
  const app = JSON.parse(readFileSync(path, 'utf8'));
  const { version } = JSON.parse(readFileSync(here('package.json'), 'utf8'));
  app.name = basename(resolve(folder)).toLowerCase().replace(/[^a-z0-9-]+/g, '-');
  app.dependencies['@rhizome/sdk'] = `^${version}`;
  writeFileSync(path, `${JSON.stringify(app, null, 2)}\n`);
}

function fail(message) {
  console.error(`${message}\n\n${USAGE}`);
  process.exit(2);
}

function read() {
  const options = { template: { type: 'string', default: 'vanilla' }, collect: { type: 'string' }, help: { type: 'boolean' } };
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    return fail(error.message);
  }
}

const { values, positionals } = read();
const [folder] = positionals;
if (values.help) {
  console.log(USAGE);
} else if (values.collect) {
  for (const template of Object.keys(TEMPLATES)) copy(template, join(values.collect, template));
} else if (!folder) {
  fail('Missing app name.');
} else if (positionals.length > 1) {
  // npm keeps `--template` for itself, and passes on what follows it.
  fail('Expected one app name. Put -- before any options.');
} else if (!Object.hasOwn(TEMPLATES, values.template)) {
  fail(`Unknown template ${values.template}.`);
} else if (existsSync(folder) && (statSync(folder).isFile() || readdirSync(folder).length > 0)) {
  fail(`Cannot create the app: ${folder} already exists and is not empty.`);
} else {
  copy(values.template, folder);
  rename(folder);
  writeFileSync(join(folder, '.gitignore'), IGNORED);
  const run = values.template === 'node' ? 'npm start' : 'npm run dev';
  const typed = /\s/.test(folder) ? `"${folder}"` : folder;
  console.log(`${folder} is ready. Next:\n\n  cd ${typed}\n  npm install\n  ${run}`);
}
