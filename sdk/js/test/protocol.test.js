// A replica and a real host that speak different protocols. `cargo verify upgrade` uses real releases.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Rhizome } from '../src/index.js';
import { PROTOCOL } from '../src/protocol.js';
import { closing, newAccount, signupHost, uploaded } from './account-support.js';
import { skip } from './native.js';
import { APP, dataOf, eventually } from './spaces-support.js';

/** The field `v` of a channel's first message, in DAG-CBOR. */
const NUMBER = Buffer.from([0x61, 0x76, PROTOCOL]);

/**
 * While `host.shift` is set, the host seems to be that many protocols ahead: it gets another number
 * and refuses it, and its close code is shifted.
 */
function shiftable(t) {
  const [host, { WebSocket }] = [{ shift: 0 }, globalThis];
  t.after(() => (globalThis.WebSocket = WebSocket));
  globalThis.WebSocket = class extends WebSocket {
    #shift = host.shift;

    send(packet) {
      const at = this.#shift ? Buffer.from(packet).indexOf(NUMBER, 32) : -1;
      super.send(at < 0 ? packet : packet.with(at + 2, 23));
    }

    get onclose() {
      return super.onclose;
    }

    set onclose(hear) {
      super.onclose = (event) => hear(event && { code: event.code + (event.code > 4000 ? this.#shift : 0), reason: event.reason });
    }
  };
  return host;
}

test('a replica names the side that needs an update, and then delivers its changes', { skip }, async (t) => {
  const [{ host, newLink }, protocol] = [await signupHost(t), shiftable(t)];
  const { url } = await newLink();
  const { pod, signIn } = await newAccount(t, url);
  const { name } = (await pod.account.devices()).find((device) => !device.this);
  host.options = ['--host', '--browsers', new URL((await pod.account.status()).address).host];
  const reconnect = async (shift) => {
    protocol.shift = shift;
    await host.stop();
    await host.run();
  };
  const versions = async () => {
    const { outdated, outdatedPeers } = await pod.status();
    return [outdated, outdatedPeers];
  };

  await reconnect(-1);
  await pod.connect(APP).doc('notes/plan').set({ body: 'Rome' });
  await eventually(versions, [undefined, [name]]);
  const older = { id: 'RZ-0210', message: /older version of Rhizome and needs an update/ };
  await assert.rejects(signIn(), older);
  await assert.rejects((await closing(t, Rhizome.open())).account.signUp(url), older);
  const { safety } = await pod.ask('replica.overview', JSON.stringify({ sync: await pod.status() }));
  assert.equal(safety.sentence, `${name} needs an update to sync again.`);

  await reconnect(1);
  await eventually(versions, [true, undefined]);
  await assert.rejects(signIn(), { id: 'RZ-0210', message: /this app needs an update/ });

  await reconnect(0);
  await eventually(versions, [undefined, undefined]);
  await uploaded(pod);
  const other = await signIn();
  await eventually(() => dataOf(other.connect(APP)), { body: 'Rome' });
});
