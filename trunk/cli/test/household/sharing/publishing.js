// The steps that approve and withdraw, and the faults that concern links.

import { readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { settled } from '../../../../../sdk/js/test/support/barrier.js';
import { statusOf } from '../../../../sites/links/test/support.js';
import { verify } from '../claims.js';
import { PENDING, attempt, run } from '../commands.js';
import { visitLink } from './audience.js';
import { collect } from './changes.js';
import { settle } from './checks.js';
import { createLink, createShare, isOpen, prepare, updateLink } from './outlets.js';

/** @typedef {import('./world.js').SharingWorld} World */

/** Another pod takes over a share once its work has waited this long. See docs/format/shares.md. */
const TAKEOVER_MS = 5 * 60_000;

const SOURCES = {
  any: () => true,
  directory: ({ isDirectory }) => isDirectory,
  file: ({ isDirectory, extension }) => !isDirectory && extension !== '.md',
  note: ({ extension }) => extension === '.md',
};

/** Choosing a private or locked path by name would include it. */
const isPlain = ({ tree }, entry) => !entry.isDeleted && tree.reasonsToWithhold(entry).length === 0;

/** A link without files is refused. */
const hasFiles = (world, entry) => world.tree.files.some((it) => it.isWithin(entry) && isPlain(world, it));

const chooseSource = (world, kind, path) => world.choose(path, (it) => SOURCES[kind](it) && hasFiles(world, it));

const includeOf = (word = 'nothing') => (word === 'nothing' ? [] : [word]);

function chooseOutlet({ outlets, beacon }, which, isFit) {
  const all = outlets.filter((it) => it.approval.source !== beacon.parent && isFit(it));
  return all[which % all.length];
}

/** @param {World} world */
export async function link(world, { pod, source: kind = 'any', path = 0, follow, snapshot, include }) {
  const { album } = world;
  if (kind === 'album' && album.photos.size === 0) await collect(world, { pod, path });
  const hasPhotos = [...album.photos].some((photo) => isPlain(world, photo));
  const source = kind === 'album' ? hasPhotos && album : chooseSource(world, kind, path);
  if (!source) return undefined;
  return createLink(world, pod, source, { follow: follow && !snapshot, snapshot, include: includeOf(include) });
}

/** @param {World} world */
export function share(world, { pod, source: kind = 'any', path, include }) {
  const source = chooseSource(world, kind, path);
  if (!source || isVaultNote(world, source)) return undefined;
  return createShare(world, pod, source, { include: includeOf(include) });
}

/** Only the console shares these with a space. */
const isVaultNote = ({ tree }, entry) => tree.isVault && SOURCES.note(entry);

/** Updates a link, or shares a path again. It prefers one that may have a question. @param {World} world */
export function update(world, { pod, which = 0 }) {
  const heirsOf = ({ approval: { source } }) => source.heirs?.filter(({ isDeleted }) => !isDeleted) ?? [];
  const isFit = (it) => isOpen(it) && [...(it.approval.source.photos ?? heirsOf(it))].some((entry) => isPlain(world, entry)) &&
    heirsOf(it).every((entry) => hasFiles(world, entry) && (it.url || !isVaultNote(world, entry)));
  const outlet = chooseOutlet(world, which, (it) => isFit(it) && it.approval.mayAsk) ?? chooseOutlet(world, which, isFit);
  if (!outlet) return undefined;
  if (outlet.url) return updateLink(world, pod, outlet);
  return createShare(world, pod, heirsOf(outlet).at(-(which % 2)), outlet.approval.terms);
}

/** With `wait`, the host is stopped meanwhile. @param {World} world */
export async function revoke(world, { pod, which = 0, wait }) {
  const outlet = chooseOutlet(world, which, (it) => it.url && isOpen(it));
  return outlet && revokeLink(world, pod, outlet, wait);
}

async function revokeLink(world, pod, outlet, wait) {
  await prepare(world, pod, outlet);
  if (wait) await world.stop(world.pods.host);
  const { code, report } = await attempt(pod, 'link revoke', outlet.id);
  if (code !== (wait ? PENDING : 0)) throw new Error(report);
  outlet.approval.withdraw();
  if (!wait) await verify(world, 'revoked', { status: () => statusOf(outlet.url) });
  return outlet.title;
}

/** A share that has stopped can still be withdrawn. @param {World} world */
export async function unshare(world, { pod, which = 0, withdraw }) {
  const isLatest = (outlet) => world.outlets.findLast(({ target }) => target === outlet.target) === outlet;
  const hasCopies = (it) => it.approval.isStopped && it.approval.due().length > 0 && isLatest(it);
  const outlet = chooseOutlet(world, which, (it) => it.target && (isOpen(it) || (withdraw && hasCopies(it))));
  if (!outlet) return undefined;
  // The members keep what they have, which is only known once the copy is up to date.
  if (!withdraw) await settle(world);
  await prepare(world, pod, outlet);
  const { code, report } = await attempt(pod, 'space unshare', outlet.id, ...(withdraw ? ['--withdraw'] : []));
  if (code !== 0 && !(withdraw && code === PENDING)) throw new Error(report);
  if (withdraw) outlet.approval.withdraw();
  else outlet.approval.stop();
  // The other computer may be the one that copies, and must learn of the end before the next change.
  if (world.pods.desktop) await settled(...world.anasComputers);
  return outlet.title;
}

/** @param {World} world */
export async function addDesktop(world) {
  if (world.pods.desktop) return undefined;
  await world.addDesktop();
  return 'linked';
}

/** The desktop is stolen, with the keys of all links, and Ana removes it. @param {World} world */
export async function loseDesktop(world) {
  const { laptop, desktop } = world.pods;
  if (!desktop) return undefined;
  await settle(world);
  await settled(laptop, desktop);
  await world.destroy(desktop);
  delete world.pods.desktop;
  world.writer = undefined;
  if (world.pods.ben) world.timeoutMs += TAKEOVER_MS;
  await run(laptop, 'device lost', desktop.name, '--confirm', desktop.name, ...world.words.Ana);
  for (const outlet of world.outlets.filter((it) => it.url && isOpen(it))) {
    if (outlet.approval.source === world.beacon.parent) await revokeLink(world, laptop, outlet);
    else outlet.approval.freeze();
  }
  return 'removed';
}

/** While the host is stopped, a block of a link is deleted or has a bit flipped. @param {World} world */
export async function damage(world, { which = 0, how }) {
  const { host } = world.pods;
  const outlet = chooseOutlet(world, which, (it) => it.url && isOpen(it) && !it.approval.mayAsk);
  if (!outlet) return undefined;
  await settle(world);
  await world.stop(host);
  const tenants = join(host.dir, 'records/link-data');
  const blocks = join(tenants, readdirSync(tenants)[0], outlet.id);
  const names = readdirSync(blocks).sort();
  const path = join(blocks, names[which % names.length]);
  const bytes = readFileSync(path);
  bytes[bytes.length >> 1] ^= 1;
  if (how === 'flip') writeFileSync(path, bytes);
  else rmSync(path);
  await world.start(...world.everyone);
  // The pod asks its host hourly, and when Ana lists her links because the visitor has complained.
  const problems = async () => {
    await world.pods.laptop.ask('link.list');
    return visitLink(outlet.url, true).then(() => [], (error) => [`${outlet.title}: ${error}`]);
  };
  await verify(world, 'repaired', { problems });
  return outlet.title;
}
