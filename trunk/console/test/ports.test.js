import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { test } from 'node:test';
import { freePort } from './ports.js';

test('a port that is in use only for UDP is skipped', async (t) => {
  const taken = (await freePort()) + 1;
  const socket = createSocket('udp4').bind(taken, '127.0.0.1');
  t.after(() => socket.close());
  if (await once(socket, 'listening').catch(() => false)) assert.ok((await freePort()) > taken);
  else t.skip('another process has the port');
});
