// The pods behind the instances of this program: instances of one storage share one, also those of
// another copy of this module, as servers and test runners evaluate modules anew.

import { OpenPod } from '../open-pod.js';
import { platform } from '../platform.js';
import '../platform/preload.js';
import { inSpace } from '../spaces/backend.js';
import { FirestoreError } from './error.js';

const open = (globalThis[Symbol.for('@rhizome/sdk/firestore pods')] ??= new Map());

/** By storage, the end of closing its pod, which whoever wants it again waits for. */
const closing = (globalThis[Symbol.for('@rhizome/sdk/firestore closing')] ??= new Map());

/** The pod of a storage, which is a name, or `undefined` for memory. */
export function share(name, instance) {
  const known = open.get(name) ?? { pod: opened(name), instances: new Set() };
  known.instances.add(instance);
  open.set(name, known);
  // What failed is tried again by whoever needs it next.
  known.pod.catch(() => open.get(name) === known && open.delete(name));
  return connected(known);
}

async function opened(name) {
  if (closing.has(name)) await closing.get(name);
  const { openSeat } = await platform();
  return new OpenPod(await openSeat(name));
}

/** The backend for the `space` setting: a name, an id, or an invite link, which is longer than any name. */
export async function enterSpace(pod, { space, memberName }) {
  const isLink = /^rhizome-space:|^https?:.*#|#.{64}/s.test(space);
  const [method, request] = isLink ? ['space.join', { link: space, member_name: memberName }] : ['space.show', { space }];
  const { id, warnings } = await pod.ask(method, JSON.stringify(request));
  for (const warning of warnings) if (warning.startsWith("the invite's")) console.warn(`Rhizome: ${warning}`);
  return inSpace(pod, id);
}

/** Whether the pod has connections, now that an instance wants them, or does not any more. */
export async function reconsider(name) {
  const known = open.get(name);
  if (known) await connected(known);
}

async function connected({ pod, instances }) {
  const rhizome = await pod;
  await rhizome._setOnline([...instances].some(({ _isOnline }) => _isOnline));
  return rhizome;
}

/** One instance less; without any it is closed, and what was in memory is gone. */
export async function leave(name, instance) {
  const known = open.get(name);
  if (!known?.instances.delete(instance)) return;
  if (known.instances.size > 0) {
    await connected(known);
    return;
  }
  open.delete(name);
  await beforeReopening(name, known.pod.then((pod) => pod.close(), () => {}));
}

/** Deletes the pod of a storage that no instance uses. */
export async function erase(name) {
  if (open.has(name)) {
    throw new FirestoreError('failed-precondition', 'the data is in use; await terminate() on every instance first');
  }
  if (name === undefined) return;
  await beforeReopening(name, Promise.all([platform(), closing.get(name)]).then(([here]) => here.erase(name)));
}

async function beforeReopening(name, closed) {
  const over = closed.catch(() => {}).then(() => closing.get(name) === over && closing.delete(name));
  closing.set(name, over);
  await closed;
}
