// The command line of the household test. See README.md.

import { appendFileSync, readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { CLAIMS } from './claims.js';
import { play } from './play.js';
import { generate, linesOf, shrink } from './script.js';

const USAGE = 'run.js (--seed N [--steps N] | --script FILE) [--print] [--shrink] [--tally FILE]';

const [string, boolean] = [{ type: 'string' }, { type: 'boolean' }];
const source = { seed: string, steps: { ...string, default: '25' }, script: string };
const options = { ...source, print: boolean, shrink: boolean, tally: string };
const { values } = parseArgs({ options });

if ((values.seed === undefined) === (values.script === undefined)) {
  console.error(`usage: ${USAGE}`);
  process.exit(2);
}
const lines = values.script
  ? linesOf(readFileSync(values.script, 'utf8'))
  : generate(values.seed, Number(values.steps));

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
