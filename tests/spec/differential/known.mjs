// Differences that stay, by their names.

const KNOWN = {
  // The service refused such conditions once; today nothing matches them, here as there.
  'null and NaN are compared by < and >': ({ ours, theirs }) =>
    !ours.refused && /only perform '==' and '!=' comparisons on/.test(theirs.refused),
};

/** The name of the known difference that this one is. */
export function known(found) {
  return Object.keys(KNOWN).find((name) => KNOWN[name](found));
}
