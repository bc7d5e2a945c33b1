// The plot. Each step does what the guide named above its chapter tells users to do.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { restart } from '../../../console/test/phone.js';
import { folderWith } from '../../../console/test/pod.js';
import { png } from '../../../fediverse/mastodon/test/support.js';
import { startSnac } from '../../../fediverse/social/test/support/snac.js';
import { setRules } from './chat.js';
import { TIMEOUT, eventually, file, link, lose, run, stream } from './commands.js';
import {
  checkComputers, checkStatus, computers, connectPrograms, createIdentity, newComputer, work,
} from './computers.js';
import { edit, move, remove, save, waitForFolders } from './folders.js';
import { checkPhone, linkPhone, relinkPhone, startPhone, workOnPhone } from './phone.js';
import {
  actor, address, checkFediverse, checkFollows, checkSite, invitation, publishSite, startProvider,
} from './provider.js';

const CHECKS = [checkComputers, checkPhone, checkSite, checkFediverse, checkStatus];

export const CHAPTERS = [
  [setUpLaptop, inviteBen, goPublic, linkDesktop, addPhone, everyoneWorks('first'), ...CHECKS],
  [workOffline, usePhoneOffline, reconnect, ...CHECKS],
  [loseLaptop, replaceLaptop, everyoneWorks('replaced'), ...CHECKS],
  [moveProvider, followMove, everyoneWorks('moved'), ...CHECKS],
  [loseHost, replaceHost, recoverSpace, republish, reconnectDesktop, ...CHECKS],
  [loseEverything, restoreFromPin, findProvider, recoverSpace, republish, followAgain, relinkPhone],
  [everyoneWorks('restored'), ...CHECKS],
];

function everyoneWorks(label) {
  return async function everyoneWorks(story) {
    for (const pod of computers(story)) await work(story, pod, label);
  };
}

async function inviteToSpace({ laptop, ben }) {
  const { link } = await run(laptop, 'space invite Family --role writer');
  await run(ben, 'space join --as Ben', link);
}

async function holdingsWhere(pod, matches) {
  return (await run(pod, 'status')).holdings.filter(matches).map((it) => it.name).sort();
}

// setup.md, folders.md, spaces.md, sites.md, social.md, phone.md

async function setUpLaptop(story) {
  const laptop = await newComputer(story, 'Ana', 'laptop');
  const folders = { Vault: {}, Photos: {}, Blog: {}, Shared: {}, Letters: {} };
  Object.assign(story, { laptop, folders, trash: [], events: {}, messages: {}, posts: [] });
  story.words = { Ana: await createIdentity(laptop) };
  await startProvider(story, 'pods.test');
  await run(laptop, 'peer add', await invitation(story, 'Ana'));
  await run(laptop, 'space create Family');
  await setRules(laptop);
  await save(story, laptop, 'Vault', {
    'Diary.md': 'Monday: rain\nTuesday: wind\n',
    'Garden/Bees 🐝.md': '\ufeff---\r\ntags: [bees]\r\n---\r\n![](hive.png) [[Diary]]',
    'Garden/hive.png': png(),
    'Draft.md': 'An idea\n',
    '.obsidian/app.json': '{}',
  });
  const photos = { '2026/Rome.raw': randomBytes(1_200_000), 'blurred.raw': randomBytes(30_000) };
  await save(story, laptop, 'Photos', { ...photos, 'hive.png': png(), empty: '' });
  await save(story, laptop, 'Blog', { 'index.html': '<h1>Bees</h1>', 'img/hive.png': png() });
  const shared = { 'list.txt': 'milk\neggs\nrice\ntea\n', 'bill.pdf': randomBytes(30_000) };
  await save(story, laptop, 'Shared', shared);
  await connectPrograms(laptop);
}

async function inviteBen(story) {
  story.ben = await newComputer(story, 'Ben', 'ben');
  story.words.Ben = await createIdentity(story.ben);
  await run(story.ben, 'peer add', await invitation(story, 'Ben'));
  await inviteToSpace(story);
  await save(story, story.ben, 'Letters', { 'bank.txt': 'Dear bank' });
  await connectPrograms(story.ben);
}

async function goPublic(story) {
  await publishSite(story.laptop);
  await run(story.laptop, 'space handle ana');
  await run(story.laptop, 'social enable --name Ana');
  story.snac = await startSnac(story.t);
  story.sam = await story.snac.addUser('sam');
  await run(story.laptop, 'social follow', story.sam.handle);
  await story.sam.follow(actor(story));
  await checkFollows(story);
}

async function linkDesktop(story) {
  const desktop = (story.desktop = await newComputer(story, 'Ana', 'desktop'));
  let next;
  await link(story.laptop, async ({ words }) => {
    const flags = ['--at', address(story), '--code-file', await file('code', words)];
    next = stream(desktop, 'device join --name desktop --kind desktop', ...flags);
    return (await next('digits')).digits;
  });
  await next('data');
  await eventually('the desktop lists the folders', async () =>
    assert.match(JSON.stringify(await run(desktop, 'folder list')), /Shared/));
  await connectPrograms(desktop);
  story.disk = await folderWith('disk');
  await run(desktop, 'pin add disk --keep 30', story.disk);
}

async function addPhone(story) {
  await startPhone(story);
  await linkPhone(story, story.laptop);
}

// folders.md, notes.md

/** Only one device runs at a time. */
async function workOffline(story) {
  const { host, laptop, desktop, ben } = story;
  await Promise.all([host, ...computers(story)].map((pod) => pod.stop()));
  await edit(story, laptop, 'Vault', 'Diary.md', 'rain', 'sun');
  await edit(story, desktop, 'Vault', 'Diary.md', 'wind', 'snow');
  await edit(story, laptop, 'Shared', 'list.txt', 'milk', 'oat milk');
  await edit(story, ben, 'Shared', 'list.txt', 'tea', 'coffee');
  await move(story, desktop, 'Shared', 'list.txt', 'shopping.txt');
  await move(story, desktop, 'Photos', '2026/Rome.raw', 'Rome.raw');
  await remove(story, laptop, 'Photos', 'blurred.raw');
  await remove(story, desktop, 'Vault', 'Draft.md');
  await remove(story, ben, 'Shared', 'bill.pdf');
  for (const pod of computers(story)) {
    await pod.start();
    await work(story, pod, 'offline');
    await pod.stop('SIGKILL');
  }
}

async function usePhoneOffline(story) {
  await restart(story.phone);
  await workOnPhone(story, 'offline');
  await restart(story.phone);
  await story.phone.sees('saved only here');
}

async function reconnect(story) {
  for (const pod of [story.host, ...computers(story)]) await pod.start();
}

// status.md, lost.md

/** The laptop's last files never leave it. `status` must name their folders. */
async function loseLaptop(story) {
  const { laptop } = story;
  const others = [story.host, story.desktop, story.ben];
  await Promise.all(others.map((pod) => pod.stop()));
  const doomed = { folders: { Photos: {}, Shared: {} } };
  for (const folder of Object.keys(doomed.folders)) {
    await save(doomed, laptop, folder, { 'train.raw': randomBytes(30_000) });
  }
  await waitForFolders(laptop);
  const named = await holdingsWhere(laptop, (it) => it.copies === 'single');
  assert.ok(named.includes('Photos') && named.includes('Family/Shared'), named.join());
  await lose(laptop);
  for (const pod of others) await pod.start();
}

async function replaceLaptop(story) {
  story.laptop = await newComputer(story, 'Ana', 'new-laptop');
  const restore = 'recovery restore --name new-laptop --kind laptop --retire laptop --peer';
  await run(story.laptop, restore, address(story), ...story.words.Ana);
  await connectPrograms(story.laptop);
}

// move.md

async function moveProvider(story) {
  const { laptop, words } = story;
  story.oldHost = story.host;
  await startProvider(story, 'new.test');
  const flags = [await invitation(story, 'Ana'), ...words.Ana];
  await assert.rejects(run(laptop, 'peer move', ...flags), /site.*blog/i);
  const copy = await folderWith('blog');
  await run(laptop, 'site clone blog', copy);
  await run(laptop, 'site unpublish blog');
  await run(laptop, 'site publish --name blog --peer cloud-2', copy);
  assert.deepEqual((await run(laptop, 'peer move', ...flags)).left_behind, []);
  await run(laptop, 'recovery test', ...words.Ana);
}

async function followMove(story) {
  for (const pod of [story.desktop, story.ben]) await run(pod, 'sync', ...TIMEOUT);
  await run(story.ben, 'peer move', await invitation(story, 'Ben'), ...story.words.Ben);
  await run(story.laptop, 'device lost Phone --confirm Phone', ...story.words.Ana);
  await linkPhone(story, story.laptop);
  await checkFollows(story);
  await lose(story.oldHost);
}

// move.md ("If the old provider is gone"), spaces.md ("Host failures"), social.md

async function loseHost(story) {
  await lose(story.host);
  await everyoneWorks('hostless')(story);
  await workOnPhone(story, 'hostless');
}

async function replaceHost(story, domain = story.host.domain) {
  await startProvider(story, domain);
  for (const pod of [story.laptop, story.ben]) {
    const { peers: [lost] } = await run(pod, 'peer list');
    await run(pod, 'peer add', await invitation(story, pod.person));
    await run(pod, 'peer remove', lost.device.name, ...story.words[pod.person]);
  }
}

async function recoverSpace(story) {
  await run(story.laptop, 'space reform Family');
  await inviteToSpace(story);
}

async function republish({ laptop, words }) {
  await publishSite(laptop);
  await run(laptop, 'space handle ana');
  await run(laptop, 'social restore', ...words.Ana);
}

/** The desktop reached the other devices only through the lost host. */
async function reconnectDesktop(story) {
  await eventually('status names the remedy', async () =>
    assert.match((await run(story.desktop, 'status')).state.action, /peer add NEW_ADDRESS/));
  await run(story.desktop, 'peer add', address(story));
}

// backup.md

/** Ana keeps only her phone, her recovery kit and the backup disk. */
async function loseEverything(story) {
  await run(story.desktop, 'pin sync');
  assert.deepEqual(await holdingsWhere(story.desktop, (it) => it.backup !== 'included'), ['blog']);
  await Promise.all([story.laptop, story.desktop, story.host].map(lose));
  delete story.desktop;
  await work(story, story.ben, 'alone');
  await workOnPhone(story, 'alone');
}

async function restoreFromPin(story) {
  story.laptop = await newComputer(story, 'Ana', 'last-laptop');
  const restore = 'pin restore --name last-laptop --retire new-laptop --retire desktop';
  await run(story.laptop, restore, story.disk, ...story.words.Ana);
  await connectPrograms(story.laptop);
}

async function findProvider(story) {
  await replaceHost(story, 'other.test');
}

/** Followers cannot be redirected from a domain that is gone. */
async function followAgain(story) {
  await story.sam.follow(actor(story));
  await checkFollows(story);
}
