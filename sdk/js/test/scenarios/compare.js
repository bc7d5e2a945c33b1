// Compares the outcomes of two plays of a scenario, apart from ids and times.

import { mapLeaves, stringify } from './json.js';

/** Keys whose strings are derived from random keys or from the clock. */
const ID_KEYS = /^(author|change|(committed|state)_hash|cursor|device(_id)?|event|group|id|link|member|next|order|parents|part|paths|receipt|space|token|version)$/;
/** Some of those keys also hold names and paths, which are compared. */
const ID = /[a-z0-9]{12}|^[a-z0-9]{8,}$|^rhizome-space:/;
const TIME_KEYS = /_ms$|_us$|^time$/;

/** One line for each place where the records differ. Keys in `racy` depend on timing. */
export function differences(pod, replica, racy = []) {
  const [left, right] = [pod, replica].map((records) => normalize(records, racy));
  return left.slice(0, right.length).flatMap((outcome, index) => differ(outcome, right[index], `${pod[index].label} `));
}

/** Replaces each id with the place of its first use, so that equal ids must be equal on both sides. */
function normalize(records, racy) {
  const firstUses = new Map();
  const hideRacy = (key, value) => (racy.includes(key) ? typeof value : value);
  return records.map(({ outcome = null }, index) =>
    mapLeaves(JSON.parse(JSON.stringify(outcome, hideRacy)), (leaf, key) => {
      if (typeof leaf === 'number' && TIME_KEYS.test(key)) return 'a time';
      if (typeof leaf !== 'string' || !ID_KEYS.test(key) || !ID.test(leaf)) return leaf;
      if (!firstUses.has(leaf)) firstUses.set(leaf, `the ${key} of step ${index + 1}`);
      return firstUses.get(leaf);
    }),
  );
}

function differ(pod, replica, path) {
  const isObject = (value) => value !== null && typeof value === 'object';
  if (isObject(pod) && isObject(replica) && pod.length === replica.length && pod.error === replica.error) {
    return Object.keys({ ...pod, ...replica }).flatMap((key) => differ(pod[key], replica[key], `${path}.${key}`));
  }
  const show = (value) => (value === undefined ? 'nothing' : stringify(value));
  return pod === replica ? [] : [`${path}: the pod has ${show(pod)}, the replica ${show(replica)}`];
}
