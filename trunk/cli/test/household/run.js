// The command line of the household test. See README.md.

import { appendFileSync, readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { CLAIMS } from './claims.js';
import { play } from './play.js';
import { generate, linesOf, shrink } from './script.js';
import { generateSharing } from './sharing/steps.js';

const USAGE =
  'run.js (--seed N | --sharing N | --script FILE) [--steps N] [--print] [--shrink] [--tally FILE]';

const [string, boolean] = [{ type: 'string' }, { type: 'boolean' }];
const source = { seed: string, sharing: string, steps: string, script: string };
const options = { ...source, print: boolean, shrink: boolean, tally: string };
const { values } = parseArgs({ options });

const SOURCES = {
  seed: (seed) => generate(seed, Number(values.steps ?? 25)),
  sharing: (seed) => generateSharing(seed, Number(values.steps ?? 10)),
  script: (path) => linesOf(readFileSync(path, 'utf8')),
};
const [chosen, ...others] = Object.keys(SOURCES).filter((name) => name in values);
if (!chosen || others.length > 0) {
  console.error(`usage: ${USAGE}`);
  process.exit(2);
}
const lines = SOURCES[chosen](values[chosen]);

if (values.print) console.log(lines.join('\n'));
else process.exit((await holds()) ? 0 : 1);

async function holds() {
  const { tested, error, played, states } = await play(lines, console.log);
  const counts = Object.keys(CLAIMS).map((claim) => `${claim} ${tested.get(claim) ?? 0}`);
  console.log(`# claims tested: ${counts.join(', ')}`);
  if (values.tally) appendFileSync(values.tally, `${counts.join('\n')}\n`);
  if (!error) return true;
  console.error(error.claim ? error.message : error);
  console.error(states.join('\n'));
  if (values.shrink) console.log((await shrink(played, failsLike(error))).join('\n'));
  return false;
}

/** A failure is the same if it violates the same claim, or else has the same summary. */
function failsLike(original) {
  const kind = (error) => error.claim ?? error.message.split(':', 2).join();
  return async (shorter) => {
    const { error } = await play(shorter, () => {});
    const fails = error !== undefined && kind(error) === kind(original);
    console.log(`# ${shorter.length} steps ${fails ? 'still fail' : 'do not fail in that way'}`);
    return fails;
  };
}
