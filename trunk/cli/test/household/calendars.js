// The step that deletes a calendar. It starts from a healed household, and leaves no conflict.

import assert from 'node:assert/strict';
import { untilOk } from '../../../../sdk/js/test/support/wait.js';
import { calendar } from '../../../console/test/records.js';
import { verify } from './claims.js';
import { run } from './commands.js';
import { heal } from './heal.js';

/** @typedef {import('./world.js').World} World */

/**
 * Returns a function that sends a CalDAV request to the pod, also after a restart.
 * @param {World} world
 * @param {any} pod
 */
async function davClient(world, pod) {
  const { username, password } = await run(pod, 'dav add --calendars', world.uniqueName('client'));
  const headers = { authorization: `Basic ${btoa(`${username}:${password}`)}` };
  /** @type {(method: string, path: string, body?: string) => Promise<string>} */
  return async (method, path, body) => {
    const { address } = await untilOk('the app port opens', async () => {
      const apps = await pod.ask('app.list');
      return apps.address && apps;
    });
    const url = new URL(`/dav/calendars/${path}`, address);
    const response = await fetch(url, { method, headers, body });
    const text = await response.text();
    const isAbsent = method === 'GET' && response.status === 404;
    assert.ok(response.ok || isAbsent, `${pod.role}: ${method} ${path}: ${text}`);
    return text;
  };
}

/**
 * Deletes a calendar while Ana's other computer is off and has an unsent event for it. That event
 * must stay, another calendar must not change, and Trash must bring back the rest.
 * @param {World} world
 * @param {{ pod: any }} subject
 */
export async function deleteCalendar(world, { pod }) {
  await heal(world);
  const pods = [world.pods.laptop, world.pods.desktop];
  const other = pods.find((it) => it !== pod);
  const clients = await Promise.all(pods.map((it) => davClient(world, it)));
  const dav = (/** @type {any} */ on) => clients[pods.indexOf(on)];
  const [doomed, kept] = ['doomed', 'kept'].map((it) => world.uniqueName(it));
  /** @type {(on: any, id: string, title: string) => Promise<string>} */
  const put = (on, id, title) => {
    const lines = [`SUMMARY:${title}`, 'DTSTART:20270104T090000Z'];
    return dav(on)('PUT', `${id}/${title}.ics`, calendar('VEVENT', id + title, lines));
  };
  const titles = async (/** @type {any} */ on) => {
    const files = await Promise.all([doomed, kept].map((id) => dav(on)('GET', `${id}/`)));
    return files.flatMap((file) => file.match(/(?<=^SUMMARY:)\w+/gm)?.sort() ?? []);
  };
  for (const id of [doomed, kept]) await dav(pod)('MKCALENDAR', `${id}/`);
  await put(pod, doomed, 'early');
  await put(pod, kept, 'other');
  await verify(world, 'trashed', { pods, titles, expected: ['early', 'other'] });

  await Promise.all([pod, world.pods.host].map((it) => world.stop(it)));
  await put(other, doomed, 'late');
  await world.stop(other);
  await world.start(pod);
  await dav(pod)('DELETE', `${doomed}/`);
  await heal(world);
  await verify(world, 'trashed', { pods, titles, expected: ['late', 'other'] });

  await run(other, 'data undelete events');
  await verify(world, 'trashed', { pods, titles, expected: ['early', 'late', 'other'] });
  return doomed;
}
