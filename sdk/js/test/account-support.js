// What the tests of accounts share.

import { NativePod } from './native.js';

/** A host, and a function that creates sign-up links there. */
export async function signupHost(t) {
  const host = await NativePod.host(t);
  const newLink = (limits) => host.ask('admin.signup.create', { per_address: 100, ...limits });
  const tenants = async () => (await host.ask('admin.tenant.list', {})).tenants;
  return { host, newLink, tenants };
}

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
