// JSON that keeps the spelling of numbers, because `1.0` and `1` are different document values.

const TOKEN = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;

/** A number that JavaScript would print differently becomes `{ $number: text }`. */
export function parse(text) {
  const isKept = (token) => token.startsWith('"') || String(Number(token)) === token;
  return JSON.parse(text.replace(TOKEN, (token) => (isKept(token) ? token : `{"$number":"${token}"}`)));
}

export const stringify = (value) => JSON.stringify(value).replace(/\{"\$number":"([^"]*)"\}/g, '$1');

/** Copies `value`, with `replace(leaf, key)` in place of each string, number and boolean. */
export function mapLeaves(value, replace, key = '') {
  if (value === null) return value;
  if (Array.isArray(value)) return value.map((item) => mapLeaves(item, replace, key));
  if (typeof value !== 'object') return replace(value, key);
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, mapLeaves(item, replace, name)]));
}
