// Base64 text that an app passes to the SDK.

import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { Bytes } from '../src/firestore/types.js';
import { encode } from '../src/values.js';

test('Base64 may lack its padding and contain line breaks', () => {
  for (const text of ['+/8=', '+/8', '+/\r\n8=\n']) {
    assert.deepEqual(Bytes.fromBase64String(text).toUint8Array(), Uint8Array.of(251, 255), text);
  }
});

test('invalid Base64 is refused with the name of the function', () => {
  const message = /^Bytes\.fromBase64String\(\): the argument is not valid Base64/;
  for (const text of ['!', 'A', 'QQ=', 'QQ==QQ==', '-_8=', 'é', undefined]) {
    assert.throws(() => Bytes.fromBase64String(text), { code: 'invalid-argument', message }, `${text}`);
  }
});

test('a Buffer, a view and an array of another realm are encoded alike', () => {
  const view = Uint8Array.of(0, 251, 255, 0).subarray(1, 3);
  for (const bytes of [Buffer.from([251, 255]), view, runInNewContext('Uint8Array.of(251, 255)')]) {
    assert.deepEqual(JSON.parse(encode(bytes)), { $bytes: '+/8=' });
  }
});
