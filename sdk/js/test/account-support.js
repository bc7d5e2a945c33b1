// What the tests of accounts share.

import { Rhizome } from '../src/index.js';
import { NativePod } from './native.js';
import { until } from './support/wait.js';

/** A host, and a function that creates sign-up links there. */
export async function signupHost(t) {
  const host = await NativePod.host(t);
  const newLink = (limits) => host.ask('admin.signup.create', { per_address: 100, ...limits });
  const tenants = async () => (await host.ask('admin.tenant.list', {})).tenants;
  return { host, newLink, tenants };
}

/** Resolves with the opened pod, which the test's end closes. */
export async function closing(t, opening) {
  const pod = await opening;
  t.after(() => pod.close());
  return pod;
}

/** An account with a confirmed kit, in memory or in `folder`. */
export async function newAccount(t, link, folder) {
  const pod = await closing(t, Rhizome.open(folder));
  const kit = await pod.account.kit();
  await pod.account.signUp(link);
  await pod.account.confirmKit(kit);
  return { pod, kit, signIn: (as, folder) => closing(t, Rhizome.signIn(folder, { link, kit, as })) };
}

/** Waits until the host has all changes and attachments of a pod or a space. */
export const uploaded = (replica) => until('the host has everything', async () => {
  return (await replica.status()).settled && (await replica.pendingAttachments()) === 0;
});

export const bytesOf = async (replica, file) => Buffer.from(await (await replica.downloadAttachment(file)).arrayBuffer());

/** Runs both sides of linking as the user would, and resolves with the result of `join`. */
export async function linkDevice(link, join, type = (digits) => digits) {
  let [showCode, showDigits] = [];
  const digits = new Promise((resolve) => (showDigits = resolve));
  const offer = new Promise((resolve) => (showCode = resolve));
  const joined = offer.then(({ code, address }) => join({ code, address, showDigits }));
  return (await Promise.all([joined, link({ showCode, askDigits: () => digits.then(type) })]))[0];
}

/** The `join` of `linkDevice` for a native pod. */
export const joinOn = (pod) => async ({ code, address, showDigits }) => {
  const request = { code, name: 'laptop', kind: 'laptop', at: [address] };
  for await (const { digits, error } of pod.lines('device.join', request)) {
    if (error) throw new Error(JSON.stringify(error));
    if (digits) showDigits(digits);
  }
};
