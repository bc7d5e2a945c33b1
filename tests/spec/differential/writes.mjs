// Writes in the words in which the client's cache does what the service does.

import { isMap, isOperation, namesOf } from './values.mjs';

/**
 * What to write in place of one operation on a document with the fields `current`; `excuse` hears
 * which rules it took.
 */
export function rewrite(operation, current, excuse) {
  if (operation.op === 'delete') return [operation];
  const kept = withoutIdleRemovals(operation, current, excuse);
  return [...clearances(operation, excuse), kept];
}

/** Whether the cache can take an operation as it is, whatever the document. */
export function isPlain({ op, fields, merge }) {
  if (op === 'delete') return true;
  if (op === 'set' && !merge) return !hasOperation(fields);
  const isDeep = ([at, data]) => replaces(data) || (data?.$delete && namesOf(at).length > 1);
  return !Object.entries(fields).some(isDeep);
}

/**
 * Whether operations follow another write to their document. The service does one after the other;
 * the cache does so only if each has a batch of its own.
 */
export function operatesAgain(batch) {
  const isAgain = (path, at) => batch.findIndex((other) => other.path === path) < at;
  return batch.some(({ path, fields }, at) => hasOperation(fields) && isAgain(path, at));
}

/**
 * Operations apply to the document as the write left it, without what it replaced. The cache adds
 * to what was there before, so that must go first.
 */
function clearances({ op, path, fields, merge }, excuse) {
  const replaced = op === 'set' ? [] : Object.keys(fields).filter((at) => replaces(fields[at]));
  const isReplaced = op === 'set' && !merge && hasOperation(fields);
  if (isReplaced || replaced.length > 0) excuse('operation on what the same write replaces');
  if (isReplaced) return [{ op: 'delete', path }];
  return replaced.map((at) => ({ op: 'update', path, fields: { [at]: { $delete: true } } }));
}

function replaces(data) {
  return isMap(data) && hasOperation(data);
}

/**
 * Removing a field that is not there changes nothing. The cache makes an empty map for it to be
 * missing in, in place of whatever was there.
 */
function withoutIdleRemovals(operation, current, excuse) {
  const { op, fields } = operation;
  const idle = () => excuse('removal inside of no map');
  if (op === 'set') return { ...operation, fields: merged(fields, current, idle) };
  const kept = Object.entries(fields).filter(([at, data]) => {
    const parent = namesOf(at).slice(0, -1).reduce((value, name) => value?.[name], current);
    return !data?.$delete || isMap(parent) || idle();
  });
  return { ...operation, fields: Object.fromEntries(kept) };
}

/** `data` that is merged into `current`. A map of nothing but idle removals goes with them. */
function merged(data, current, idle) {
  const kept = Object.entries(data).flatMap(([name, inner]) => {
    if (inner?.$delete && !isMap(current)) return idle() ?? [];
    if (!isMap(inner) || !hasOperation(inner)) return [[name, inner]];
    const rest = merged(inner, current?.[name], idle);
    return Object.keys(rest).length > 0 ? [[name, rest]] : [];
  });
  return Object.fromEntries(kept);
}

function hasOperation(data) {
  return isOperation(data) || (isMap(data) && Object.values(data).some(hasOperation));
}
