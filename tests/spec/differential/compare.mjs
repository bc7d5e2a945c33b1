// What counts as the same answer.

/** How far sums may lie apart, relative to their size: the order of additions is not promised. */
const SUM_TOLERANCE = 1e-12;

/** One text for all equal values, whatever order their fields came in. */
export function canonical(value) {
  return JSON.stringify(value, (_, inner) => {
    const isMap = inner !== null && typeof inner === 'object' && !Array.isArray(inner);
    return isMap ? Object.fromEntries(Object.entries(inner).sort(byName)) : inner;
  });
}

function byName([one], [other]) {
  return one < other ? -1 : 1;
}

/** Says how two answers differ: `undefined` if they do not. */
export function difference(ours, theirs) {
  if (Boolean(ours.refused) !== Boolean(theirs.refused)) return 'refusal';
  if (ours.refused) return undefined;
  if (ours.snapshots) return snapshotsDifference(ours.snapshots, theirs.snapshots);
  if (ours.numbers) return sameNumbers(ours.numbers, theirs.numbers) ? undefined : 'numbers';
  const [mine, other] = [ours, theirs].map(({ documents }) => documents.map(canonical));
  if (canonical(mine) === canonical(other)) return undefined;
  if (canonical([...mine].sort()) === canonical([...other].sort())) return 'order';
  return 'documents';
}

function snapshotsDifference(ours, theirs) {
  if (ours.length !== theirs.length) return 'number of snapshots';
  const differs = (part) => ours.some((one, at) => canonical(one[part]) !== canonical(theirs[at][part]));
  const part = ['documents', 'changes'].find(differs);
  return part && `${part} of a snapshot`;
}

function sameNumbers(ours, theirs) {
  return ours.every((one, at) => {
    const other = theirs[at];
    const bothPlain = typeof one === 'number' && typeof other === 'number';
    if (!bothPlain) return canonical(one) === canonical(other);
    return Math.abs(one - other) <= SUM_TOLERANCE * Math.max(Math.abs(one), Math.abs(other));
  });
}
