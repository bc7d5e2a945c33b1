// Records the stored data of the release in $RHIZOME_PROGRAM; see tests/spec/compat/README.md.
// Usage: node record.js OUT_DIR. Recordings that exist are never replaced.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { isolate } from '../../../fediverse/social/test/support/namespace.js';
import { recordCalendars } from './calendars.js';
import { recordEvicted } from './evicted.js';
import { recordFediverse } from './fediverse.js';
import { recordLifecycle } from './lifecycle.js';
import { recordSharing } from './sharing.js';
import { recordVolumes } from './volumes.js';

assert.equal(await isolate(), false);

const RECORDERS = {
  evicted: recordEvicted,
  calendars: recordCalendars,
  fediverse: recordFediverse,
  sharing: recordSharing,
  lifecycle: recordLifecycle,
  volumes: recordVolumes,
};

for (const [name, record] of Object.entries(RECORDERS)) {
  const out = resolve(process.argv[2], name);
  test(name, { skip: existsSync(out) }, (t) => record(t, out));
}
