// The commands with which Ana approves a link or share, and what the model learns from them.

import { until, untilOk } from '../../../../../sdk/js/test/support/wait.js';
import { SPACE } from '../areas.js';
import { verify } from '../claims.js';
import { attempt, run } from '../commands.js';
import { isHostConnected } from '../status.js';
import { Approval } from './approval.js';
import { visitLink } from './audience.js';
import { catchUp, pathOn } from './disk.js';

/** @typedef {import('./world.js').SharingWorld} World */
/** @typedef {import('./world.js').Outlet} Outlet */

/** @param {Outlet} outlet */
export const isOpen = ({ approval }) => !approval.isWithdrawn && !approval.isStopped;

const flagsOf = ({ follow, snapshot, include = [] }) => [
  ...(follow ? ['--follow'] : []),
  ...(snapshot ? ['--snapshot'] : []),
  ...include.flatMap((kind) => (kind === 'locations' ? ['--originals'] : ['--include', kind])),
];

const titleOf = (source) => source.title ?? (source.path || 'the whole folder');

/** Brings a computer up to date and online, and waits until it knows `id`. @param {World} world */
export async function prepare(world, pod, { id, url } = {}) {
  await world.start(world.pods.host);
  await catchUp(world, pod);
  await until(`${pod.role} reaches the host`, () => isHostConnected(pod));
  if (!id || !world.pods.desktop) return;
  await world.start(...world.anasComputers);
  await until(`${pod.role} knows ${id}`, async () =>
    (await (url ? linksOn(pod) : sharesOn(pod))).some((it) => it.id === id && it.title));
}

const linksOn = async (pod) => (await pod.ask('link.list')).links;
const sharesOn = async (pod) => (await pod.ask('share.list')).shares;

/** @param {World} world @param {any} pod */
export async function createLink(world, pod, source, terms = {}) {
  await prepare(world, pod);
  const what = source.photos ? ['--album', source.title] : [pathOn(pod, source)];
  const { link: { id, url }, paths } = await run(pod, 'link create', ...what, ...flagsOf(terms));
  const approval = new Approval(world.tree).approve(source, terms, await listedIn(world, url, paths));
  world.outlets.push({ id, url, title: titleOf(source), approval });
  return `${titleOf(source)}: ${paths}`;
}

/**
 * Approves a link's source again. If its name was reused, the command's list says which is meant.
 * @param {World} world @param {any} pod @param {Outlet} outlet
 */
export async function updateLink(world, pod, outlet) {
  await prepare(world, pod, outlet);
  const { approval } = outlet;
  let { code, data, report } = await attempt(pod, 'link update', outlet.id);
  // A snapshot does not follow renames, and a pod that has lost the source asks for its path.
  const heir = approval.source.heirs?.find(({ isDeleted }) => !isDeleted);
  if (code !== 0 && heir && (approval.mayAsk || approval.terms.snapshot)) {
    const flags = approval.terms.include.flatMap((kind) => ['--include', kind]);
    ({ code, data, report } = await attempt(pod, 'link update', outlet.id, pathOn(pod, heir), ...flags));
  }
  if (code !== 0) throw new Error(report);
  const { link: { id, url, source: shown }, list: { files } } = data;
  const paths = files.map(({ path }) => path);
  const isListed = await listedIn(world, url, paths);
  const isShown = (it) => !it.isDeleted && (it.isDirectory ? it.path === shown.path : isListed(it));
  const source = approval.source.heirs?.find(isShown) ?? approval.source;
  if (id === outlet.id) {
    // A removed device knows the key, so the link may get nothing new at this address.
    if (!approval.isFrozen) approval.approve(source, approval.terms, isListed);
  } else {
    const next = new Approval(world.tree).approve(source, approval.terms, isListed);
    world.outlets.push({ id, url, title: titleOf(source), approval: next });
    approval.withdraw();
  }
  return `${titleOf(source)}: ${paths}`;
}

/** Checks that a link serves the paths that its command listed. Returns which files those are. */
async function listedIn(world, url, paths) {
  // The other computer may update the link meanwhile, which deletes its listing.
  const { files } = await untilOk('the link opens', () => visitLink(url));
  const [listed, served] = [paths, [...files.keys()]].map((it) => String(it.toSorted()));
  await verify(world, 'listed', { problems: () => (listed === served ? [] : [listed, served]) });
  return ({ version }) => [...files.values()].some((bytes) => bytes.includes(version.shown));
}

/** Shares a path. A share that has asked about it is answered, or replaced. @param {World} world */
export async function createShare(world, pod, source, { include = [] } = {}) {
  if (!world.pods.ben) await world.addBen();
  const earlier = world.outlets.filter((it) => it.target && isOpen(it));
  await prepare(world, pod, earlier.at(-1));
  await untilOk(`${pod.role} has the space`, () => pod.ask('files.folders', { space: SPACE }));
  const { id, source: { target } } = await run(pod, 'space share', SPACE, pathOn(pod, source), ...flagsOf({ include }));
  let outlet = world.outlets.find((it) => it.id === id);
  if (!outlet) world.outlets.push((outlet = { id, target, approval: new Approval(world.tree) }));
  outlet.title = titleOf(source);
  outlet.approval.approve(source, { follow: true, include, lacksNotes: true });
  const replaceable = earlier.filter((it) => it !== outlet && it.approval.source.heirs.includes(source));
  const shares = replaceable.length > 0 ? await sharesOn(pod) : [];
  for (const { id: old, approval } of replaceable) {
    if (!shares.some((it) => it.id === old && !it.stopped)) approval.stop();
  }
  return titleOf(source);
}

/** The ids of the links and shares that wait for Ana's answer. @param {World} world */
export async function questionsOf(world) {
  const doubtful = world.outlets.filter((it) => isOpen(it) && it.approval.mayAsk);
  const { laptop } = world.pods;
  const links = doubtful.some(({ url }) => url) ? await linksOn(laptop) : [];
  const shares = doubtful.some(({ target }) => target) ? await sharesOn(laptop) : [];
  return new Set([...links, ...shares].filter(({ question }) => question).map(({ id }) => id));
}
