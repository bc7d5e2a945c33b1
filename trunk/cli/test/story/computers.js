// The computers: their set-up, a round of work in every feature, and the check of all their data.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Pod } from '../../../console/test/pod.js';
import { freePort } from '../../../console/test/ports.js';
import { addEvent, checkCalendar, connectCalendar } from './calendar.js';
import { checkChat, connectChat, sendMessage } from './chat.js';
import { TIMEOUT, eventually, file, run } from './commands.js';
import { addFolders, checkFolders, checkTrash, save, waitForFolders } from './folders.js';
import { post } from './provider.js';

const FOLDERS = { Ana: ['Vault', 'Photos', 'Blog', 'Shared'], Ben: ['Letters', 'Shared'] };

export const computers = ({ laptop, desktop, ben }) => [laptop, desktop, ben].filter(Boolean);

export async function newComputer({ t }, person, name) {
  const pod = await Pod.configured(t, { appPort: await freePort() });
  return Object.assign(pod, { person, name, folders: FOLDERS[person] });
}

/** Creates an identity and confirms its recovery kit. Returns the flags that enter the words. */
export async function createIdentity(pod) {
  await run(pod, `init --name ${pod.person} --device-name ${pod.name} --kind laptop`);
  const { words, check_positions: positions } = await run(pod, 'recovery kit');
  const answers = positions.map((position) => `${position} ${words.split(' ')[position - 1]}\n`);
  await run(pod, 'recovery kit --answers-file', await file('answers', answers.join('')));
  return ['--words-file', await file('words', words)];
}

export async function connectPrograms(pod) {
  await addFolders(pod);
  await connectCalendar(pod);
  await connectChat(pod);
}

export async function work(story, pod, label) {
  const id = `${label}-${pod.name}`;
  for (const folder of pod.folders.filter((name) => name !== 'Blog')) {
    const note = { [`${id}.md`]: `Grüße, ${id}\r\n` };
    const photo = { [`${id}.raw`]: randomBytes(30_000) };
    await save(story, pod, folder, folder === 'Vault' ? note : photo);
  }
  await addEvent(story, pod, id);
  await sendMessage(story, pod, id, 'Hello');
  // Only its author may replace this message, also from a restored device.
  if (pod !== story.desktop) await sendMessage(story, pod, pod.person, id);
  if (pod === story.laptop) await post(story, pod, id);
  await waitForFolders(pod);
}

export async function checkComputers(story) {
  for (const pod of computers(story)) {
    for (const check of [checkFolders, checkChat, checkCalendar, checkTrash]) {
      await check(story, pod);
    }
  }
}

export async function checkStatus(story) {
  for (const pod of computers(story)) {
    await run(pod, 'data settle', ...TIMEOUT);
    await eventually(`the status of ${pod.name}`, async () => {
      const { holdings, warnings = [] } = await run(pod, 'status');
      assert.deepEqual([holdings.filter((it) => it.copies !== 'elsewhere'), warnings], [[], []]);
    });
  }
}
