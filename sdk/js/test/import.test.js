// Importing the SDK needs nothing that Jest's jsdom lacks.

import assert from 'node:assert/strict';
import { test } from 'node:test';

test('without text codecs, the SDK imports and init() names the remedy', async () => {
  delete globalThis.TextEncoder;
  delete globalThis.TextDecoder;
  const { init } = await import('../src/index.js');
  await assert.rejects(init(), ({ message, hint }) => /jsdom/.test(message + hint));
});
