// Nightly: several nodes, several domains, retries and quotas.

import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { Fleet } from '../../../hosting/fleet/test/fleet.js';
import { CREDENTIALS, Minio } from '../../../hosting/fleet/test/servers.js';
import { addAccount, routeDomain, startHost } from './support/host.js';
import { until } from './support/internet.js';
import { Mock } from './support/mock.js';
import { isolate } from './support/namespace.js';

const skip = process.env.RHIZOME_LONG ? await isolate('minio') : 'set RHIZOME_LONG=1';

const posts = (mock) => mock.received.filter((it) => it.type === 'Create');

test('a node dies during delivery, and nothing acknowledged is lost', { skip }, async (t) => {
  const minio = new Minio();
  await minio.start();
  Object.assign(process.env, CREDENTIALS);
  const fleet = await Fleet.create(t, minio.url);
  await fleet.migrate(await fleet.host());
  const settings = { storage_file: fleet.file, tick_interval_s: 0 };
  const first = await startHost(t, 'pods.test', settings);
  const ana = await addAccount(t, first);
  await ana.stop();
  const second = await startHost(t, 'pods.test', settings);
  t.after(() => minio.stop());
  const followers = await Promise.all([0, 1, 2, 3, 4, 5].map((index) => Mock.start(`follower${index}`)));
  await Promise.all(followers.map((it) => it.follow(ana)));
  await second.idle();

  const stalled = [];
  followers.slice(3).forEach((it) => (it.respond = (activity) => new Promise(() => stalled.push(activity.id))));
  await routeDomain('pods.test', first.port);
  assert.equal(await followers[0].post(ana, 'Acknowledged', { to: [ana.actor] }), 202);
  const one = await ana.api('statuses', { status: 'One' });
  await until('three deliveries are in flight', () => stalled.length === 3);
  await routeDomain('pods.test', second.port);
  const two = await ana.api('statuses', { status: 'Two' });
  await first.stop('SIGKILL');

  followers.forEach((it) => (it.respond = () => 202));
  const uris = (mock) => [...new Set(posts(mock).map((it) => it.object.id))];
  await until('the other node takes over', async () => (await second.tick()) && followers.every((it) => uris(it).length === 2));
  followers.forEach((it) => assert.deepEqual([uris(it), posts(it)[0].id], [[one.uri, two.uri], stalled[0]]));
  assert.equal((await ana.api('notifications'))[0].status.content, 'Acknowledged');
});

test('one host with two domains', { skip }, async (t) => {
  const host = await startHost(t, 'pods.test', { tick_interval_s: 1 });
  await routeDomain('other.test', host.port);
  await host.run('admin', 'domain', 'add', 'other.test');
  await host.admin('enable', 'other.test');
  const ana = await addAccount(t, host);
  const namesake = await addAccount(t, host, 'ana', '--domain', 'other.test', '--quota', '1MiB');
  await namesake.stop();
  const down = await Mock.start('down');
  await down.follow(ana);

  await t.test('namesakes are separate accounts, and federate', async () => {
    assert.equal(namesake.handle, 'ana@other.test');
    await namesake.follow(ana.handle);
    const { url, uri } = await ana.api('statuses', { status: 'Next door' });
    assert.equal((await namesake.sees('Next door')).account.acct, 'ana@pods.test');
    assert.equal((await namesake.search(url)).statuses[0].uri, uri);
    const { links } = await (await fetch('https://other.test/.well-known/nodeinfo')).json();
    assert.equal((await (await fetch(links[0].href)).json()).usage.users.total, 1);
    await host.idle();
  });

  await t.test('the timer retries after a restart, and omits a deleted post', async () => {
    let attempts = 0;
    Object.assign(down, { received: [], respond: () => ++attempts && 503 });
    const regret = await ana.api('statuses', { status: 'Regret' });
    await until('a delivery fails', () => attempts > 0);
    await ana.api(`statuses/${regret.id}`, undefined, 'DELETE');
    await ana.api('statuses', { status: 'Late' });
    await host.stop('SIGKILL');
    down.respond = () => 202;
    await host.start();
    assert.equal((await down.gets('Create')).object.content, '<p>Late</p>');
  });

  await t.test('a full quota refuses posts, and deleting frees it', async () => {
    const [written, status] = [[], '🐝'.repeat(5000)];
    await assert.rejects(async () => {
      while (written.length < 40) written.push(await namesake.api('statuses', { status }));
    }, /quota/);
    for (const { id } of written.slice(0, 2)) await namesake.api(`statuses/${id}`, undefined, 'DELETE');
    await namesake.api('statuses', { status });
  });

  await t.test('one address is rate-limited, and others are not', async () => {
    const head = 'GET /users/ana/outbox HTTP/1.1\r\nHost: social.pods.test\r\n';
    const socket = connect(host.port, '127.0.0.1');
    socket.write(`${`${head}\r\n`.repeat(1000)}${head}Connection: close\r\n\r\n`);
    assert.match(await text(socket), /^HTTP\/1.1 200.*HTTP\/1.1 429/s);
    assert.equal(await down.post(ana, 'Hello'), 202);
  });

  await t.test('deleting an account tells its followers', async () => {
    await ana.run('social', 'disable', '--confirm', ana.handle);
    await down.gets('Delete', (it) => it.object === ana.actor);
    await until('the account is gone', async () => (await fetch(ana.actor)).status === 404);
    assert.equal((await namesake.api('accounts/verify_credentials')).following_count, 0);
  });
});
