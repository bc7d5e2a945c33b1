// The recorded releases; see tests/spec/compat/README.md.

import { fileURLToPath } from 'node:url';

export const RELEASES = ['d6b3d5f5', '30379e53'];

/** The flags of the recorded space's host. The browser's storage remembers its port. */
export const HOST = ['--host', '--listen', '127.0.0.1:24635', '--browsers', '127.0.0.1:24635'];

/** The path of a file that was recorded from a release's package. */
export const released = (release, name) => fileURLToPath(new URL(`../../../../tests/spec/compat/${release}/js/${name}`, import.meta.url));
