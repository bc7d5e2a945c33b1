// Scripts: lists of lines such as `edit pod=laptop area=Vault file=0`. This module draws one from a
// seed, parses its lines, and shrinks a failing one.

import assert from 'node:assert/strict';
import { areasOf, isFolder } from './areas.js';
import { MARKERS_PER_TEXT } from './edits.js';
import { FAULTS } from './faults.js';
import { PLAIN_FOLDERS } from './modes.js';
import { Random } from './random.js';
import { STEPS } from './steps.js';
import { OWNERS } from './world.js';
import { YEARS } from './years.js';

export const ROWS = { ...STEPS, ...FAULTS, ...YEARS };

const COMPUTERS = Object.keys(OWNERS);

/** Each draws one argument, and may depend on those before it. */
const ARGUMENTS = {
  pod: (random) => ({ pod: random.pick(COMPUTERS) }),
  ana: (random) => ({ pod: random.pick(['laptop', 'desktop']) }),
  machine: (random) => ({ machine: random.pick([...COMPUTERS, 'host', 'host']) }),
  area: (random, { pod }) => ({ area: random.pick(areasOf(OWNERS[pod])) }),
  folder: (random, { pod }) => ({ area: random.pick(areasOf(OWNERS[pod]).filter(isFolder)) }),
  plainFolder: (random) => ({ area: random.pick(PLAIN_FOLDERS) }),
  dir: (random) => ({ dir: random.pick(['keep', 'old']) }),
  place: (random) => ({ dir: random.pick(['keep', 'keep/inner', 'old', 'old/inner']) }),
  count: (random) => ({ count: 1 + random.below(3) }),
  file: (random) => ({ file: random.below(6) }),
  line: (random) => ({ line: random.below(MARKERS_PER_TEXT) }),
  otherLine: (random) => ({ otherLine: random.below(MARKERS_PER_TEXT) }),
  period: (random) => ({ period: random.pick(['30d', '1y', 'forever']), space: random.below(2) }),
  force: (random) => ({ force: random.below(2) }),
  wait: (random) => ({ wait: random.below(2) }),
};

/**
 * Some steps matter only with others after them, which chance would rarely supply. One of the
 * alternatives follows, after up to `gapMax` other steps.
 */
const SEQUELS = {
  draft: { gapMax: 6, alternatives: ['revert pod=POD byTime=0', 'revert pod=POD byTime=1'] },
  copyDirectory: { gapMax: 8, alternatives: ['putBack pod=POD'] },
  copyPod: { gapMax: 6, alternatives: ['putBackPod pod=POD'] },
  pin: { gapMax: 4, alternatives: ['', 'losePin pod=POD'] },
  strand: {
    gapMax: 0,
    alternatives: ['', 'advise pod=laptop', 'corrupt machine=host', 'loseHost wait=1'],
  },
  evict: {
    gapMax: 0,
    alternatives: ['', ...['backup pod=POD', 'pin pod=POD', 'export pod=POD', 'direct'].map(
      (line) => `stop machine=host; ${line}`)],
  },
};

/** Each seed enables about half of the steps, which reaches deep combinations sooner. */
export function generate(seed, length) {
  const random = new Random(seed);
  const enabled = Object.keys(ROWS).filter((name) => ROWS[name].isAlways || random.oneIn(2));
  const weighted = enabled.flatMap((name) => Array(ROWS[name].weight).fill(name));
  const slots = [];
  for (let index = 0; index < length; index++) {
    if (slots[index]) continue;
    const [name, args] = [random.pick(weighted), {}];
    for (const kind of ROWS[name].args) Object.assign(args, ARGUMENTS[kind](random, args));
    slots[index] = [name, ...Object.entries(args).map((pair) => pair.join('='))].join(' ');
    if (SEQUELS[name]) addSequel(slots, index, random, SEQUELS[name], args.pod);
  }
  const caches = random.oneIn(3) ? COMPUTERS.map((pod) => `cache pod=${pod}`) : [];
  return [...caches, ...(random.oneIn(3) ? ['quota'] : []), ...slots.filter(Boolean)];
}

/** Fills the next free slots after the gap, even those beyond the seed's length. */
function addSequel(slots, index, random, { gapMax, alternatives }, pod) {
  let at = index + 1 + random.below(gapMax + 1);
  for (const line of random.pick(alternatives).split('; ').filter(Boolean)) {
    while (slots[at]) at++;
    slots[at] = line.replace('POD', pod);
  }
}

/** The lines of a script, without comments. */
export const linesOf = (text) =>
  text.split('\n').map((line) => line.replace(/#.*/, '').trim()).filter(Boolean);

export function parse(line, rows) {
  const [name, ...words] = line.split(/ +/);
  assert.ok(name === 'expect' || Object.hasOwn(rows, name), `unknown step: ${line}`);
  const pairs = words.map((word) => word.split('='));
  const typed = pairs.map(([key, value]) => [key, /^\d+$/.test(value) ? Number(value) : value]);
  return { name, args: Object.fromEntries(typed) };
}

/** Removes ever smaller ranges of lines for as long as `stillFails` resolves with true. */
export async function shrink(lines, stillFails) {
  for (let size = lines.length; size > 1; ) {
    size = Math.ceil(size / 2);
    for (let start = 0; start < lines.length; ) {
      const shorter = lines.toSpliced(start, size);
      if (await stillFails(shorter)) lines = shorter;
      else start += size;
    }
  }
  return lines;
}
