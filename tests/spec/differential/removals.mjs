// Documents that leave a result, as they were in it.

import { canonical } from './compare.mjs';

/**
 * Passes the snapshots of a query with a limit on to `hear`. The client tells a removed document as it was,
 * unless the batch that changed it also pushed it beyond the limit: then it tells, and sorts it by, its new
 * fields. In such a snapshot the same removals are restated, and `excuse` hears of it.
 */
export function restatingRemovals(hear, excuse) {
  let before = [];
  return ({ documents, changes }) => {
    const removed = changes.filter(({ type }) => type === 'removed');
    const left = before.filter(({ path }) => removed.some((one) => one.path === path));
    const isAsItWas = ({ path, fields }) => left.map(canonical).includes(canonical({ path, fields }));
    const restate = (one, at) => ({ type: 'removed', oldIndex: before.indexOf(one) - at, newIndex: -1, ...one });
    const isChanged = !removed.every(isAsItWas);
    if (isChanged) excuse('changed and pushed beyond a limit');
    hear({ documents, changes: isChanged ? [...left.map(restate), ...changes.slice(removed.length)] : changes });
    before = documents;
  };
}
