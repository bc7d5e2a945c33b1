// Two accounts on one host, for tests of a shared computer.

import { Rhizome } from '../src/index.js';
import { signupHost } from './account-support.js';
import { APP, eventually } from './spaces-support.js';

export const REFUSAL = { code: 'failed-precondition', message: /another account's data/ };

/** Each has a private note. Ana also owns the space Trip. `login` is the argument of `signIn`. */
export async function twoUsers(t) {
  const { url: link } = await (await signupHost(t)).newLink();
  const [ana, ben] = await Promise.all(['ana', 'ben'].map(async (name) => {
    const pod = await Rhizome.open();
    t.after(() => pod.close());
    const kit = await pod.account.kit();
    await pod.connect(APP).doc(`notes/${name}`).set({});
    await pod.account.signUp(link);
    await pod.account.confirmKit(kit);
    return { pod, login: { link, kit } };
  }));
  const trip = await ana.pod.spaces.create('Trip', { memberName: 'Ana' });
  await trip.connect(APP).doc('notes/plan').set({ body: 'Rome' });
  for (const one of [trip, ana.pod]) await untilSettled(one);
  return { ana, ben, trip, link };
}

export const untilSettled = (pod) => eventually(async () => (await pod.status()).settled, true);

/** The ids of a replica's notes, then the names of its spaces. Also runs in a page. */
export async function contents(pod = globalThis.rhizome) {
  const notes = await pod.connect('org.example.test').collection('notes').get();
  return [...notes.map(({ id }) => id), ...(await pod.spaces.list()).map(({ name }) => name)];
}
