// When the visitor and the members look, and which claims that tests.

import { until } from '../../../../../sdk/js/test/support/wait.js';
import { statusOf } from '../../../../sites/links/test/support.js';
import { verify } from '../claims.js';
import { browseFolder, browseSpace, rummage, visitLink } from './audience.js';
import { catchUp, change, write } from './disk.js';
import { excess, lacking } from './judge.js';
import { createLink, createShare, isOpen, questionsOf } from './outlets.js';

/** @typedef {import('./world.js').SharingWorld} World */
/** @typedef {import('./world.js').Outlet} Outlet */

const NOTHING = { files: new Map(), extras: [] };

const linksOf = ({ outlets }) => outlets.filter(({ url }) => url);
const sharesOf = ({ outlets }) => outlets.filter(({ target }) => target);

/** The markers that the approvals of all shares give to the space. */
const inSpace = (world, kind) => sharesOf(world).flatMap(({ approval }) => approval[kind]());

/**
 * The visitor downloads every link, and Ben every folder. Neither may ever get a marker that was not
 * approved. Returns each place with its outlets, and its download or the error that prevented it.
 * @param {World} world
 */
export async function look(world, isFresh = false) {
  const places = [];
  if (!world.pods.host.isUp) return places;
  for (const link of linksOf(world).filter(isOpen)) {
    const download = await visitLink(link.url, isFresh).catch((error) => error);
    places.push({ name: `the link to ${link.title}`, outlets: [link], download });
  }
  if (world.pods.ben?.isUp) places.push(...(await foldersOfBen(world)));
  const problems = () => places.filter(({ download }) => download.files).flatMap(({ name, outlets, download }) =>
    prefixed(name, excess(world.tree, download, outlets.flatMap(({ approval }) => approval.approved()))));
  if (places.length > 0) await verify(world, 'approved', { problems });
  return places;
}

const prefixed = (name, problems) => problems.map((it) => `${name}: ${it}`);

async function foldersOfBen(world) {
  const folders = await browseSpace(world.pods.ben).catch((error) => error);
  if (folders instanceof Error) return [{ name: 'the space', outlets: sharesOf(world), download: folders }];
  const ids = new Set([...folders.keys(), ...sharesOf(world).map(({ target }) => target)]);
  return [...ids].map((id) => {
    const outlets = sharesOf(world).filter(({ target }) => target === id);
    const name = `Ben's copy of [${outlets.map(({ title }) => title)}]`;
    return { name, outlets, download: folders.get(id) ?? NOTHING };
  });
}

/**
 * Ends all faults, and waits until links and shares show exactly what they should.
 * @param {World} world
 */
export async function settle(world) {
  await world.start(...world.everyone);
  for (const pod of world.anasComputers) await catchUp(world, pod);
  if (world.outlets.length === 0) return undefined;
  await awaitBeacon(world);
  const inspect = (judge, isFresh) => async () => {
    const [places, asking] = [await look(world, isFresh), await questionsOf(world)];
    return places.flatMap((place) =>
      prefixed(place.name, place.download.files ? judge(world, place, asking) : [String(place.download)]));
  };
  await verify(world, 'whole', { problems: inspect(unserved, true) });
  await verify(world, 'gone', { problems: inspect(overserved, false) });
  for (const { url } of linksOf(world).filter((it) => !isOpen(it))) {
    await verify(world, 'withdrawn', { status: () => statusOf(url) });
  }
  return `${world.outlets.filter(isOpen).length} links and shares`;
}

/** Only a pod that has cause to ask, and does, may hold files back. */
function unserved(_, { outlets, download }, asking) {
  // A later share of the same source takes over the copies of a stopped one.
  const current = outlets.filter((it) => isOpen(it) || it === outlets.at(-1));
  const serving = current.filter(({ id, approval }) => !(approval.mayAsk && asking.has(id)));
  return serving.flatMap(({ approval }) => lacking(approval, download));
}

function overserved({ tree }, { outlets, download }, asking) {
  return excess(tree, download, outlets.flatMap(({ id, approval }) => approval.allowed(asking.has(id))));
}

/**
 * A leak has no event to wait for. So the beacon changes, and has its own link and share, which the
 * pods update in the same passes as the others.
 * @param {World} world
 */
async function awaitBeacon(world) {
  const { beacon, tree, pods: { laptop } } = world;
  const isBeacon = (outlet) => outlet.approval.source === beacon.parent && isOpen(outlet);
  const [links, shares] = [linksOf(world), sharesOf(world)];
  if (links.some(isOpen) && !links.some(isBeacon)) await createLink(world, laptop, beacon.parent);
  if (shares.length > 0 && !shares.some(isBeacon)) await createShare(world, laptop, beacon.parent);
  await change(world, laptop, () => {
    tree.edit(beacon);
    return write(laptop, beacon).path;
  });
  for (const { url, target, approval } of world.outlets.filter(isBeacon)) {
    const download = () => (url ? visitLink(url) : browseFolder(world.pods.ben, target));
    const hasArrived = async () => lacking(approval, await download()).length === 0;
    await until('the beacon arrives', hasArrived, { mayReject: true, timeoutMs: world.timeoutMs });
  }
}

/** Cleo joins the space, and searches it for what was withdrawn before. @param {World} world */
export async function inviteCleo(world) {
  const retrievable = inSpace(world, 'retrievable');
  const withdrawn = new Set(inSpace(world, 'approved')).difference(new Set(retrievable));
  if (withdrawn.isSubsetOf(world.searched)) return undefined;
  await settle(world);
  const cleo = await world.newMember(world.uniqueName('Cleo'));
  const download = await rummage(cleo);
  await verify(world, 'later', { problems: () => excess(world.tree, download, inSpace(world, 'retrievable')) });
  await world.destroy(cleo);
  world.searched = withdrawn;
  return `${withdrawn.size} withdrawn markers`;
}

/** @param {World} world */
export async function finish(world) {
  await settle(world);
  // The pass that published the beacon may have had other links still to do.
  if (!(await inviteCleo(world))) await settle(world);
  if (world.pods.ben) {
    const download = await rummage(world.pods.ben);
    await verify(world, 'exported', { problems: () => excess(world.tree, download, inSpace(world, 'approved')) });
  }
  return 'settled';
}
