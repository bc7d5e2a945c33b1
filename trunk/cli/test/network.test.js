// Real pods behind NAT routers and firewalls.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { folderWith, until } from '../../console/test/pod.js';
import { SERVER, newInternet, skip } from './network.js';

const NO_UDP = 'meta l4proto udp drop';
// The first bit of a QUIC packet is set only during the handshake.
const HANDSHAKES_ONLY = 'meta l4proto udp @th,64,1 0 drop';
const CONFIRMED = ['--wait', 'confirmed', '--timeout', '2m'];

const httpsHost = (internet) =>
  internet.host(`--listen ${SERVER}:7733 --advertise pods.test:7733 --browsers ${SERVER}:443 ${internet.tlsFlags}`);

async function newUser(computer, options) {
  const pod = await computer.pod(options);
  await pod.run('init', '--name', 'Ana');
  return pod;
}

/** A laptop and a desktop behind two routers, linked through their host. */
async function twoHomes(t, router) {
  const internet = await newInternet(t);
  const [host, one, two] = await Promise.all([httpsHost(internet), internet.home(1, router), internet.home(2, router)]);
  const [laptop, desktop] = await Promise.all([newUser(one), two.pod()]);
  await laptop.addHost(host.invitation);
  await laptop.link(desktop);
  return { internet, host, laptop, desktop };
}

async function syncBothWays(one, other, collection, flags = []) {
  await one.run('data', 'set', `${collection}/a`, 'n=1', ...flags);
  await other.run('data', 'set', `${collection}/b`, 'n=2', ...flags);
  await Promise.all([other.has(`${collection}/a`), one.has(`${collection}/b`)]);
}

async function restore(from, to, peer) {
  const { words } = await from.run('recovery', 'kit');
  await to.stream(['recovery', 'restore', '--peer', peer, '--words-file', '-', '--name', 'new', '--yes'], [words].flat().join(' '))();
}

describe('connectivity', { skip, concurrency: 3 }, () => {
  it('adds a host, links, syncs and shares without UDP, then returns to UDP', async (t) => {
    const { host, laptop, desktop } = await twoHomes(t, { filter: NO_UDP });
    const checking = laptop.run('netcheck');
    await syncBothWays(laptop, desktop, 'notes', CONFIRMED);
    await Promise.all([laptop.usesPath('cloud', 'websocket'), laptop.usesPath('desktop', 'relayed')]);
    assert.match(laptop.text('status').stdout, /^cloud .* WebSocket$/m);

    const friend = await newUser(desktop.namespace);
    await laptop.run('space', 'create', 'Trip');
    await laptop.run('data', 'set', 'plans/rome', 'n=1', '--space', 'Trip');
    await friend.joinSpace(laptop, 'Trip');
    await friend.has('plans/rome', '--space', 'Trip');

    const { probes, advice } = await checking;
    assert.deepEqual(probes.map(({ address, error }) => [address, !error]), [[`${SERVER}:7733`, false], ['wss://pods.test', true]]);
    assert.match(advice[0], /UDP to cloud is blocked/);

    await host.stop('SIGKILL');
    await host.start();
    await syncBothWays(laptop, desktop, 'later');
    for (const pod of [laptop, desktop]) pod.namespace.filter('');
    await Promise.all([laptop.usesPath('cloud', 'direct'), laptop.usesPath('desktop', 'direct')]);
    await syncBothWays(laptop, desktop, 'last', CONFIRMED);
  });

  it('falls back when UDP stops, and recovers through a proxy', async (t) => {
    const internet = await newInternet(t);
    const [host, laptop] = await Promise.all([httpsHost(internet), internet.home(1).then(newUser)]);
    await laptop.addHost(host.invitation);
    laptop.namespace.filter(NO_UDP);
    // More datagrams than a tunnel queues.
    const text = randomBytes(500_000).toString('base64');
    const file = join(await folderWith('input', { 'large.json': JSON.stringify({ text }) }), 'large.json');
    await laptop.run('data', 'set', 'notes/large', '--from', file, '--wait', 'copied', '--timeout', '2m');
    await laptop.usesPath('cloud', 'websocket');

    await once(internet.spawn([process.execPath, fileURLToPath(new URL('connect-proxy.js', import.meta.url))]).stdout, 'data');
    const office = await internet.home(2, { filter: 'oifname wan th dport != 3128 drop' });
    const fresh = await office.pod({ env: { HTTPS_PROXY: 'http://pods.test:3128' } });
    await restore(laptop, fresh, 'pods.test:7733');
    assert.ok((await fresh.run('data', 'get', 'notes/large')).document.fields.text === text);

    const distrustful = await laptop.namespace.pod({ env: { SSL_CERT_FILE: undefined } });
    const { status, stdout } = distrustful.text('netcheck', 'wss://pods.test');
    assert.equal(status, 1);
    assert.match(stdout, /✘ pods.test over WebSocket: .*certificate/);
  });

  it('falls back when UDP passes only handshakes, and returns once it carries data', async (t) => {
    const internet = await newInternet(t);
    const [host, home] = await Promise.all([httpsHost(internet), internet.home(1, { filter: HANDSHAKES_ONLY })]);
    const laptop = await newUser(home);
    await laptop.addHost(host.invitation);
    await laptop.run('data', 'set', 'notes/a', 'n=1', ...CONFIRMED);
    await laptop.usesPath('cloud', 'websocket');
    const { probes, advice } = await laptop.run('netcheck');
    assert.deepEqual(probes.map(({ error }) => error ?? 'ok'), ['the handshake succeeds, but data does not get through', 'ok']);
    assert.match(advice[0], /UDP to cloud is blocked/);
    // The first attempt to return to UDP has failed by now, and has left the tunnel alone.
    assert.equal((await laptop.ask('status')).devices[1].path, 'websocket');
    home.filter('');
    await laptop.usesPath('cloud', 'direct');
    await laptop.run('data', 'set', 'notes/b', 'n=2', ...CONFIRMED);
  });

  it('punches through two NATs, and keeps syncing with the host off', async (t) => {
    const { host, laptop, desktop } = await twoHomes(t);
    await laptop.usesPath('desktop', 'direct');
    const { nat, listening, probes } = await laptop.run('netcheck');
    assert.deepEqual([nat, probes[0].observed], ['easy', listening.replace('0.0.0.0', '198.18.1.2')]);
    await syncBothWays(laptop, desktop, 'notes', CONFIRMED);
    await laptop.usesPath('desktop', 'direct');
    await host.stop('SIGKILL');
    await syncBothWays(laptop, desktop, 'later');
    assert.doesNotMatch(await laptop.output(['peer', 'list']), /198\.18\.2\.2/, 'observed addresses are not stored');
  });

  it('syncs through the host behind hard NATs', async (t) => {
    const { internet, laptop, desktop } = await twoHomes(t, { hard: true });
    await syncBothWays(laptop, desktop, 'notes', CONFIRMED);
    await internet.host(`--listen ${SERVER}:7734`);
    assert.equal((await laptop.run('netcheck', `${SERVER}:7733`, `${SERVER}:7734`)).nat, 'hard');
    await laptop.usesPath('desktop', 'relayed');
  });

  it('uses a plain WebSocket on another port for adding a host, linking and recovery', async (t) => {
    const [internet, via] = [await newInternet(t), `ws://${SERVER}:8080`];
    const host = await internet.host(`--listen ${SERVER}:7733 --browsers ${SERVER}:8080`);
    const [one, two, three] = await Promise.all([1, 2, 3].map((n) => internet.home(n, { filter: NO_UDP })));
    const [laptop, desktop, fresh] = await Promise.all([newUser(one), two.pod(), three.pod()]);
    await laptop.addHost(host.invitation, '--via', via);
    await laptop.link(desktop);
    await syncBothWays(laptop, desktop, 'notes', CONFIRMED);
    await restore(laptop, fresh, via);
    await fresh.has('notes/b');
  });

  it("knows the host's WebSocket address when `peer add` returns, also the second time", async (t) => {
    const internet = await newInternet(t);
    const [host, laptop] = await Promise.all([httpsHost(internet), internet.home(1).then(newUser)]);
    for (const address of [host.invitation, 'pods.test:7733']) {
      await laptop.run('peer', 'add', address);
      assert.deepEqual((await laptop.run('peer', 'list')).peers[0].addresses, ['pods.test:7733', 'wss://pods.test']);
    }
  });

  it('discovers, links and syncs with only link-local IPv6 addresses', async (t) => {
    const one = await (await newInternet(t)).attach('unused');
    const two = await one.attach('lan');
    one.sh('ip link delete dev wan');
    const hasAddress = (computer) => computer.sh('ip -6 address show scope link -tentative').includes('fe80');
    await until('the addresses are assigned', () => [one, two].every(hasAddress));
    const flags = ['--listen', '[::]:0'];
    const [laptop, desktop] = await Promise.all([newUser(one, { flags }), two.pod({ flags })]);
    await laptop.link(desktop, 'words');
    await syncBothWays(laptop, desktop, 'notes');
    assert.match((await laptop.run('peer', 'test', 'desktop')).steps[0].detail, /open to \[fe80:.*%\d+\]/);
  });
});
