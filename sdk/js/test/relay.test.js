// Linking through a cloud peer's relay, for JavaScript replicas and for pods.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Rhizome } from '../src/index.js';
import { NativePod, skip } from './native.js';

const NOTE = { app: 'org.example.relay', path: 'notes/a' };

/** Returns a function that reads a stream up to the next event of a kind. */
const events = (stream) => async (kind) => {
  for (;;) {
    const { value } = await stream.next();
    if (value.error) throw Object.assign(new Error(value.error.message), value.error);
    if (value.event === kind) return value;
  }
};

test('a newcomer that knows only the cloud peer', { skip }, async (t) => {
  const [host, laptop, desktop] = await Promise.all([NativePod.host(t), NativePod.start(t), NativePod.empty(t)]);
  await laptop.addHost(host);
  await laptop.ask('data.set', { ...NOTE, fields: { n: 1 }, wait: 'copied' });
  const start = async () => {
    const admitter = events(laptop.lines('device.link', {}));
    const { words: code, relays: at, phone } = await admitter('code');
    assert.deepEqual([at.length, phone], [1, { state: 'no-https' }]);
    return { admitter, code, join: (typed = code) => events(desktop.lines('device.join', { code: typed, at })) };
  };
  const approve = async (admitter, digits) =>
    laptop.ask('device.link.confirm', { session: (await admitter('asking')).session, digits: await digits });

  await t.test('is told about a wrong code, wrong digits and a used code', async () => {
    const { admitter, code, join } = await start();
    await assert.rejects(join(code.replace(/\d+/, (number) => (number % 99) + 1))('digits'), /not active/);
    const newcomer = join();
    const { digits } = await newcomer('digits');
    await assert.rejects(approve(admitter, digits.replace(/\d/, (digit) => 9 - digit)), /digits were wrong/);
    await assert.rejects(newcomer('done'), /digits were wrong/);
    await assert.rejects(join()('digits'), /not active/);
  });

  await t.test('can cancel, and joins over a WebSocket with a web link', async () => {
    const { peers } = await laptop.ask('peer.list', {});
    const at = peers[0].addresses.find((address) => address.startsWith('ws:'));
    const { admitter, code: words } = await start();
    const code = `https://app.example/#link=${words}&at=${at}`;
    await assert.rejects(Rhizome.join(undefined, { code, signal: AbortSignal.abort() }), { code: 'cancelled' });
    let showDigits, name;
    const approved = approve(admitter, new Promise((resolve) => (showDigits = resolve)));
    const phone = await Rhizome.join(undefined, { code, showDigits, onApproved: (identity) => (name = identity) });
    t.after(() => phone.close());
    await approved;
    await admitter('done');
    assert.deepEqual([name, (await phone.connect(NOTE.app).doc(NOTE.path).get()).data], ['Ana', { n: 1 }]);
  });

  await t.test('joins over QUIC although the cloud peer restarts', async () => {
    const { admitter, join } = await start();
    const newcomer = join();
    const [{ digits }, { session }] = await Promise.all([newcomer('digits'), admitter('asking')]);
    await host.stop();
    await laptop.ask('device.link.confirm', { session, digits });
    await host.run();
    await Promise.all([newcomer('done'), admitter('done')]);
    assert.deepEqual((await desktop.ask('data.get', NOTE)).document.fields, { n: 1 });
  });
});
