// Makes a case smaller while it still fails in the same way.

/** Keys without which a request is no request. */
const NEEDED = new Set(['steps', 'indexed', 'write', 'query', 'aggregate', 'op', 'path', 'fields']);
for (const key of ['collection', 'field', 'value', 'values', 'where', 'order', 'numbers', 'listen']) {
  NEEDED.add(key);
}

/** Most tries: a case has a few hundred parts, and most go in the first rounds. */
const TRIES_MAX = 3_000;

/** The smallest case found for which `fails` holds. */
export async function shrink(test, fails) {
  let smallest = test;
  for (let tries = 0, shrunk = true; shrunk; ) {
    shrunk = false;
    // From the end, so that what is left keeps its place.
    for (const part of parts(smallest).reverse()) {
      const smaller = without(smallest, part);
      tries += 1;
      if (tries > TRIES_MAX) return smallest;
      if (smaller && (await fails(smaller))) [smallest, shrunk] = [smaller, true];
    }
  }
  return smallest;
}

/** The places of everything that can be left out. */
function parts(value, at = []) {
  if (value === null || typeof value !== 'object') return [];
  return Object.keys(value).flatMap((key) => {
    const removable = Array.isArray(value) || !NEEDED.has(key);
    const inner = parts(value[key], [...at, key]);
    return removable ? [[...at, key], ...inner] : inner;
  });
}

function without(test, part) {
  const copy = structuredClone(test);
  const last = part.at(-1);
  const parent = part.slice(0, -1).reduce((value, key) => value?.[key], copy);
  if (parent === null || typeof parent !== 'object' || !(last in parent)) return undefined;
  if (Array.isArray(parent)) parent.splice(Number(last), 1);
  else delete parent[last];
  return copy;
}
