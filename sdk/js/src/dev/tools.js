// The page that shows the devices of an app under development, what they hold and what they heard of
// each other, and changes their network.

import { table } from './devices.js';
import { Documents } from './documents.js';
import { element, fill } from './element.js';
import { Events } from './events.js';

/** How often the devices are looked at, in milliseconds. */
const LOOK_MS = 500;

const part = (id) => document.querySelector(`#${id}`);

async function ask(path, asked) {
  const answer = await fetch(`/__rhizome/${path}`, { method: 'POST', body: JSON.stringify(asked ?? null) });
  return answer.json();
}

/** Asks the replica of a device; `undefined` if it has no answer. */
async function askDevice(...asked) {
  return JSON.parse((await ask('ask', asked)) ?? '{}').data;
}

const documents = new Documents(part('documents'), askDevice);
const events = new Events(part('events'), askDevice);

/** How often the devices were asked, and when last for a change. */
let [asks, changed] = [0, 0];

/** Looks at the devices, or changes them. What was asked before a change would put its switch back. */
async function look(path = 'devices', change) {
  const turn = (asks += 1);
  if (path !== 'devices') changed = turn;
  const devices = await ask(path, change);
  if (turn >= changed) show(devices);
  return devices;
}

function show(devices) {
  fill(part('devices'), ...table(devices, (...change) => look('network', change)));
  const grants = devices.flatMap(({ name, grants }) => grants.map((grant) => permission(name, grant)));
  fill(part('permissions'), ...grants);
  part('unasked').hidden = grants.length > 0;
}

/** What a pod lets an app do. */
function permission(device, { app, granted }) {
  const { read = [], write = [] } = granted ?? {};
  const rights = [read.length > 0 && `reads ${read.join(', ')}`, write.length > 0 && `writes ${write.join(', ')}`];
  const some = rights.filter(Boolean).join('; ') || 'reads and writes all of its documents';
  return element('li', {}, `${app} on ${device}: ${granted ? some : 'access revoked'}`);
}

part('anew').onclick = () => {
  if (confirm('Delete the data on all devices and start over?')) look('reset');
};

for (;;) {
  try {
    const open = (await look()).filter(({ hasPage, isOwn }) => hasPage && isOwn).map(({ name }) => name);
    await events.look(open, await documents.look(open));
  } catch (error) {
    // The dev server may be starting anew.
    console.warn(error);
  }
  await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
}
