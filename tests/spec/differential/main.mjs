// Random cases on a pod and on Firestore's own client: any difference fails.
//
//   node main.mjs [--cases 500] [--seed 1] [--rhizome PATH | --package]
//
// With `--package` our side is the npm package in place of a pod.

import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { Client } from './firestore.mjs';
import { generate } from './generate.mjs';
import { known } from './known.mjs';
import { Pod } from './pod.mjs';
import { run } from './run.mjs';
import { shrink } from './shrink.mjs';
import { Tally } from './tally.mjs';

/** Cases under way at once: one waits for the pod while another computes. */
const LANES = 4;

/**
 * Cases after which both sides start anew: the client keeps every write for a service it never
 * meets, and the pod counts its apps at every request.
 */
const CASES_PER_START = 200;

/** Cases after which a long run says that it goes on. */
const CASES_PER_SIGN = 10_000;

/** Differences after which it stops: more would only repeat them. */
const DIFFERENCES_MAX = 5;

const BINARY = fileURLToPath(new URL('../../../target/debug/rhizome', import.meta.url));

const { values: options } = parseArgs({
  options: {
    cases: { type: 'string', default: '500' },
    package: { type: 'boolean', default: false },
    rhizome: { type: 'string', default: BINARY },
    seed: { type: 'string', default: '1' },
  },
});

const tally = new Tally();
const [first, end] = [Number(options.seed), Number(options.seed) + Number(options.cases)];
for (let seed = first; seed < end && !enough(); seed += CASES_PER_START) {
  await together(seed, Math.min(seed + CASES_PER_START, end));
  const done = seed - first + CASES_PER_START;
  if (done % CASES_PER_SIGN === 0) console.error(`${done} cases, ${tally.differences} differences`);
}
console.log(tally.summary());
process.exitCode = tally.differences > 0 ? 1 : 0;

function enough() {
  return tally.differences >= DIFFERENCES_MAX;
}

/** The cases of the seeds from `next` on, without `to`, on one pod. */
async function together(next, to) {
  // Importing the SDK needs its WebAssembly build, which a pod's run does not wait for.
  const pod = await (options.package ? (await import('./package.mjs')).Package.start() : Pod.start(options.rhizome, tmpdir()));
  const lane = async () => {
    const client = await Client.start();
    while (next < to && !enough()) {
      next += 1;
      await one(next - 1, { client, pod });
    }
    await client.stop();
  };
  try {
    await Promise.all(Array.from({ length: LANES }, lane));
  } finally {
    await pod.stop();
  }
}

async function one(seed, sides) {
  const test = generate(seed);
  tally.count('cases');
  const found = await run(test, { ...sides, tally }).catch((error) => {
    throw new Error(`seed ${seed} broke`, { cause: error });
  });
  if (!found) return;
  const rule = known(found);
  if (rule) return tally.know(rule);
  tally.differences += 1;
  await report(seed, test, found, sides);
}

async function report(seed, test, found, sides) {
  const quiet = { ...sides, tally: new Tally() };
  const fails = async (smaller) => {
    const again = await run(smaller, quiet).catch(() => undefined);
    return again && reason(again) === reason(found) && !known(again);
  };
  const smallest = await shrink(test, fails);
  const { at, kind, ours, theirs } = (await run(smallest, quiet)) ?? found;
  console.log(`seed ${seed}: ${kind} at step ${at}`);
  if (smallest.indexed) console.log('  the queries, once before the first write: indexes exist');
  for (const step of smallest.steps) console.log(`  ${JSON.stringify(step)}`);
  console.log(`  pod:       ${JSON.stringify(ours)}`);
  console.log(`  Firestore: ${JSON.stringify(theirs)}\n`);
}

/** What went wrong, without the names and values that a smaller case may do without. */
function reason({ kind, ours, theirs }) {
  const words = [kind, ours.refused, theirs.refused].join(' ');
  return words.replaceAll(/`[^`]*`|'[^']*'|[^ ]*\/[^ ]*|\d+/g, '');
}
