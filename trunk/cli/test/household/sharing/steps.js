// The steps of a script that starts with `sharing`, and how a seed draws them.
//
// `args` maps each argument to the values from which a seed picks. `path`, `to` and `which` take a
// number, and in a script the first two may also be paths.

import { FAULTS } from '../faults.js';
import { Random } from '../random.js';
import {
  add, collect, edit, embed, hide, jot, moveEntry, namesake, remove, rename, reuse, switchNotes,
} from './changes.js';
import { finish, inviteCleo, look, settle } from './checks.js';
import { addDesktop, damage, link, loseDesktop, revoke, share, unshare, update } from './publishing.js';
import { SharingWorld } from './world.js';

const NUMBERS = Array.from({ length: 60 }, (_, index) => index);
const [pod, path, to, which] = [['laptop', 'desktop'], NUMBERS, NUMBERS, NUMBERS];
const machine = ['laptop', 'desktop', 'host', 'host', 'ben'];
const [often, seldom] = [[0, 1], [0, 0, 0, 1]];

const kind = ['text', 'text', 'note', 'directory', 'photo', 'video'];
const source = ['directory', 'directory', 'file', 'note'];
const include = [...Array(10).fill('nothing'), 'comments', 'properties', 'locations', 'private', 'archived'];
const reusing = { how: ['rename', 'rename', 'delete'], pace: ['once', 'scanned', 'stopped'], same: often };

const STEPS = {
  link: {
    weight: 3,
    args: { pod, source: [...source, 'album'], path, follow: often, snapshot: [...seldom, 0, 0], include },
    run: link,
  },
  share: { weight: 2, args: { pod, source, path, include }, run: share },
  update: { weight: 3, args: { pod, which }, run: update },
  revoke: { weight: 1, args: { pod, which, wait: seldom }, run: revoke },
  unshare: { weight: 2, args: { pod, which, withdraw: [0, 1, 1] }, run: unshare },
  add: { weight: 4, args: { pod, to, kind, secret: seldom }, run: add },
  edit: { weight: 4, args: { pod, path, how: ['inPlace', 'atomic', 'slow'] }, run: edit },
  embed: { weight: 2, args: { pod, path, to, commented: often }, run: embed },
  namesake: { weight: 2, args: { pod, path, to, index: [0, 1, 2, 3, 4] }, run: namesake },
  rename: { weight: 3, args: { pod, path }, run: rename },
  move: { weight: 4, args: { pod, path, to }, run: moveEntry },
  delete: { weight: 3, args: { pod, path }, run: remove },
  reuse: { weight: 5, args: { pod, path, ...reusing }, run: reuse },
  hide: { weight: 2, args: { pod, path, how: ['private', 'ignored', 'Locked', 'Deleted'] }, run: hide },
  jot: { weight: 1, args: { pod }, run: jot },
  notes: { weight: 2, args: { pod }, run: switchNotes },
  collect: { weight: 1, args: { pod, path }, run: collect },
  visit: { weight: 4, args: {}, run: settle },
  inviteCleo: { weight: 0, args: {}, run: inviteCleo },
  addDesktop: { weight: 0, args: {}, run: addDesktop },
  loseDesktop: { weight: 1, args: {}, run: loseDesktop },
  damage: { weight: 1, args: { which, how: ['delete', 'flip'] }, run: damage },
  stop: { weight: 1, args: { machine }, run: FAULTS.stop.run },
  kill: { weight: 1, args: { machine }, run: FAULTS.kill.run },
};

export const SHARING = {
  rows: STEPS,
  World: SharingWorld,
  setUp: (world) => world.setUp().then(() => 'saved'),
  afterStep: look,
  finish,
  /** The laptop stands in for a desktop that Ana does not have. */
  perform(world, name, args) {
    const [pod, machine] = [world.pods[args.pod] ?? world.pods.laptop, world.pods[args.machine]];
    return args.machine && !machine ? undefined : STEPS[name].run(world, { ...args, pod, machine });
  },
};

/** Each seed has links, shares or both, approves early, and enables two thirds of the other steps. */
export function generateSharing(seed, length) {
  const random = new Random(`sharing ${seed}`);
  const draw = (name) => {
    const args = Object.entries(STEPS[name].args).map(([key, values]) => `${key}=${random.pick(values)}`);
    return [name, ...args].join(' ');
  };
  const outlets = random.pick([['link'], ['link'], ['share'], ['link', 'share']]);
  const hasDesktop = random.oneIn(3);
  const [hasLinks, hasShares] = ['link', 'share'].map((name) => outlets.includes(name));
  const needs = { link: hasLinks, revoke: hasLinks, damage: hasLinks, share: hasShares, unshare: hasShares, loseDesktop: hasDesktop };
  const enabled = Object.keys(STEPS).filter((name) => needs[name] ?? !random.oneIn(3));
  const weighted = enabled.flatMap((name) => Array(STEPS[name].weight).fill(name));
  const opening = [
    ...(hasDesktop ? ['addDesktop'] : []),
    ...(random.oneIn(2) ? ['notes'] : []),
    'add',
    ...Array.from({ length: 3 }, () => random.pick(outlets)),
  ];
  return ['sharing', ...[...opening, ...Array.from({ length }, () => random.pick(weighted))].map(draw)];
}
