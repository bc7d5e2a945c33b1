// The app's only Trusted Types policy, which allows its two workers.

/** @typedef {{ createScriptURL(url: string): string }} Policy */

const { trustedTypes } = /** @type {{ trustedTypes?: { createPolicy(name: string, rules: Policy): Policy } }} */ (
  globalThis
);

/** @type {Policy} */
const rules = { createScriptURL: (name) => (name === 'rhizome_worker.js' ? name : 'worker.js') };
const policy = trustedTypes?.createPolicy('worker', rules) ?? rules;

/** @param {'worker.js' | 'rhizome_worker.js'} name */
export const scriptUrl = (name) => policy.createScriptURL(name);
