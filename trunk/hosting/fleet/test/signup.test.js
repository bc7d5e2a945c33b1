// Sign-up links and browser accounts on two nodes that share a bucket.

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rhizome } from '../../../../sdk/js/src/index.js';
import { LONG, runSteps } from '../../../console/test/steps.js';
import { APP, Fleet, skip } from './fleet.js';
import { Minio, folder, until } from './servers.js';

const via = (url, node) => url.replace(/\d+$/, node.port);
const tenantCount = async (node) => (await node.ask('admin.tenant.list', {})).tenants.length;

test('browser accounts work through any node', { skip }, async (t) => {
  const closeLater = (replica) => {
    replicas.push(replica);
    return replica;
  };
  const [minio, replicas] = [new Minio(), []];
  t.after(() => Promise.all(replicas.map((replica) => replica.close())));
  await minio.start();
  t.after(() => minio.stop());
  const [fleet, ...nodes] = await Fleet.start(t, minio.url);
  const steps = [raceForTheLastUse, throttle, signInAfterRevocation];
  if (LONG) steps.push(linkPodWithoutPublicNames, limitSpaces);
  await runSteps(t, steps, { fleet, nodes, closeLater });
});

async function raceForTheLastUse(world) {
  const { nodes, closeLater } = world;
  const { url } = await nodes[0].command('admin signup create chat --count 1 --quota 5MiB');
  const users = (await Promise.all(nodes.map(() => Rhizome.open()))).map(closeLater);
  const signUp = (user, n) => user.account.signUp(via(url, nodes[n])).then(() => 'ok', (it) => it.id);
  const outcomes = await Promise.all(users.map(signUp));
  assert.deepEqual(outcomes.toSorted(), ['RZ-0221', 'ok']);
  const won = outcomes.indexOf('ok');
  const [ana, ben, other] = [users[won], users[1 - won], nodes[1 - won]];
  assert.equal((await ben.account.devices()).length, 1);
  await until('the other node lists the tenant', () => tenantCount(other));
  const { tenants } = await other.ask('admin.tenant.list', {});
  assert.deepEqual(tenants.map((it) => it.quota_bytes), [5 << 20]);
  Object.assign(world, { ana, ben, other, link: via(url, other) });
}

async function throttle({ nodes: [first, second], ben, closeLater }) {
  const { url } = await first.command('admin signup create --count 9 --per-address 1');
  await ben.account.signUp(url);
  const { account } = closeLater(await Rhizome.open());
  await assert.rejects(account.signUp(via(url, second)), { id: 'RZ-0222', message: /your network/ });
  assert.deepEqual((await second.command('admin signup list')).links.map((it) => it.left), [0, 8]);
  assert.equal(await tenantCount(first), 2);
}

async function signInAfterRevocation({ ana, other, link, closeLater }) {
  const kit = await ana.account.kit();
  await ana.account.confirmKit(kit);
  await ana.connect(APP).doc('notes/a').set({ n: 1 });
  await other.command('admin signup revoke chat');
  await assert.rejects(closeLater(await Rhizome.open()).account.signUp(link), { id: 'RZ-0220' });
  const second = closeLater(await Rhizome.signIn(undefined, { link, kit }));
  const note = second.connect(APP).doc('notes/a');
  await until('the note arrives', async () => (await note.get()).data?.n === 1);
}

async function linkPodWithoutPublicNames({ fleet, ana, other }) {
  const pod = await fleet.device(other);
  const address = `ws://127.0.0.1:${other.port}`;
  let joining;
  await ana.account.link({
    showCode({ code }) {
      joining = pod.events('device.join', { code, name: 'pc', kind: 'laptop', at: [address] });
      joining.digits = joining('digits');
    },
    askDigits: async () => (await joining.digits).digits,
  });
  await joining('done');
  await until('the note arrives', () => pod.ask('data.get', { app: APP, path: 'notes/a' }));
  await assert.rejects(pod.command('space handle ana'), /offers no handles/);
  const site = folder('site');
  writeFileSync(join(site, 'index.html'), 'Hello');
  await assert.rejects(pod.command(`site publish ${site} --name blog`), /offers no sites/);
}

async function limitSpaces({ ben, other }) {
  for (let n = 0; n < 16; n++) await ben.spaces.create(`Space ${n}`);
  await assert.rejects(ben.spaces.create('One more'), /at most 16 spaces/);
  assert.equal(await tenantCount(other), 2 + 16);
  assert.equal((await ben.spaces.list()).length, 16);
}
