// Usage: node sdk/js/test/released-types/record.js COMMIT
// Stores a release's manifest, declarations and typed test programs as `COMMIT.json.gz`.

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';

const RECORDED = /^(package\.json|src\/.*\.d\.ts|test\/types\/\w+\.ts)$/;

const commit = process.argv[2];
const cwd = new URL('../..', import.meta.url);
const git = (...words) => execFileSync('git', words, { cwd, encoding: 'utf8' });

const paths = git('ls-tree', '-r', '--name-only', commit).split('\n');
const read = (path) => [path, git('show', `${commit}:./${path}`)];
const files = Object.fromEntries(paths.filter((path) => RECORDED.test(path)).map(read));
writeFileSync(new URL(`${commit}.json.gz`, import.meta.url), gzipSync(JSON.stringify(files)));
