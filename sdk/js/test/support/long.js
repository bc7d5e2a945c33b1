// Further variants of a journey run only in nightly checks.

export const LONG = Boolean(process.env.RHIZOME_LONG);

/** The `skip` option of such a variant. */
export const nightly = !LONG && 'set RHIZOME_LONG=1';
