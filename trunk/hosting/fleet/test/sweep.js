// The operations of the fault sweep. `run` meets the fault, and is repeated without it if it fails.
// `prepare` and `check` never meet it.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { get } from '../../../sites/site/test/support.js';
import { Album } from './album.js';
import { initBucket } from './backups.js';
import { APP, Fleet } from './fleet.js';
import { CREDENTIALS, folder, until } from './servers.js';

const tenants = async (node) => (await node.ask('admin.tenant.list', {})).tenants;
const visit = (node, name, path) => get(`http://${name}.localhost:${node.port}`, path);

/** An unreadable tenant fails it, as exit code 9 would. */
async function backUp(node, to = folder('backups')) {
  const backup = await node.command(`admin backup create --to ${to} --keep 2`);
  if (backup.unreadable.length > 0) throw new Error(JSON.stringify(backup.unreadable));
  return backup;
}

async function newGuest(host) {
  await host.guest?.kill();
  host.guest = await host.fleet.device(host.node);
  await host.guest.ask('identity.create', { name: 'Ben', device_name: 'laptop', kind: 'laptop' });
  // A lost reply can use up one admission.
  host.invitation = await host.node.ask('admin.invite.create', { label: randomUUID(), count: 2 });
}

const admit = ({ guest, invitation }) => guest.ask('peer.add', { address: invitation.url });
const hasGuest = async ({ node, invitation }) => (await tenants(node)).some((it) => it.label === invitation.label);

async function publish(host) {
  host.page = randomUUID();
  host.site = await host.laptop.publish('shop', host.page);
}

/** A tenant with a folder on two devices, and with a table of block packs in its volume. */
async function newFamily({ fleet, node }) {
  const [writer, album] = [await fleet.tenant('Dora', node), new Album().add(1, 100_000)];
  await album.upload(writer);
  await writer.ask('snapshot.create', {});
  await writer.command('snapshot prune --forget-history');
  const reader = await fleet.link(writer, node, 'phone');
  await album.download(reader);
  await Promise.all([reader.stop(), writer.stop()]);
  return { writer, reader, album };
}

/** Adds a file that has two chunks. */
async function addPhoto(host) {
  host.family ??= await newFamily(host);
  await host.family.writer.run();
  host.family.album.add(1, 1_200_000);
}

/** Leaves the family's files in the bucket only, and makes the node open its volumes again. */
async function dropCaches({ node, family }) {
  await family.writer.stop();
  await node.stop();
  for (const name of readdirSync(join(node.folder, 'identities'))) {
    const remove = (file) => rmSync(join(node.folder, 'identities', name, file), { recursive: true, force: true });
    ['pack-cache', 'cache-stamp'].forEach(remove);
  }
  await node.run();
}

async function download({ node, family: { reader, album } }) {
  await album.download(await reader.run()).finally(() => reader.stop());
  assert.doesNotMatch(node.log(), /damaged|corrupt/);
}

export const OPERATIONS = {
  write: { run: ({ laptop }) => laptop.confirm() },

  upload: {
    prepare: addPhoto,
    run: ({ family }) => family.album.upload(family.writer),
    check: (host) => dropCaches(host).then(() => download(host)),
  },

  download: {
    async prepare(host) {
      await addPhoto(host);
      await host.family.album.upload(host.family.writer);
      await dropCaches(host);
    },
    run: download,
  },

  backup: {
    async run({ node }) {
      assert.equal((await backUp(node)).identities, (await tenants(node)).length);
    },
  },

  'bucket backup': {
    async prepare(host) {
      host.backups ??= (await initBucket(host.node, host.fleet.endpoint)).file;
      await host.laptop.confirm();
    },
    run: ({ node, backups }) => backUp(node, backups),
    async check({ node, backups }) {
      const listing = await node.command(`admin backup list ${backups}`);
      assert.deepEqual(listing.damaged, []);
      for (const { path } of listing.backups) {
        assert.ok((await node.command(`admin backup verify ${backups} --name ${basename(path)}`)).identities > 0);
      }
    },
  },

  'bucket restore': {
    async prepare(host) {
      host.archive ??= await initBucket(host.node, host.fleet.endpoint);
      host.archive.backup ??= await backUp(host.node, host.archive.file);
      host.target = await host.fleet.host();
    },
    async run({ target, archive }) {
      assert.equal((await target.command(`admin backup restore ${archive.file}`)).bytes, archive.backup.bytes);
    },
  },

  report: {
    prepare: ({ mirror }) => mirror.stop(),
    run: ({ mirror }) => mirror.start().then(() => mirror.next('synced')),
  },

  takeover: {
    async prepare({ node, laptop }) {
      await laptop.stop();
      await node.stop();
      rmSync(node.folder, { recursive: true });
    },
    async run({ node, laptop }) {
      await node.run();
      assert.ok([200, 503].includes((await visit(node, 'blog')).status));
      await (await laptop.run()).confirm();
    },
  },

  publish: {
    prepare: ({ laptop, site }) => site && laptop.ask('site.unpublish', { name: 'shop' }),
    run: publish,
    check: async ({ node, page }) => assert.equal((await visit(node, 'shop')).text, page),
  },

  unpublish: {
    prepare: publish,
    run: ({ laptop }) => laptop.ask('site.unpublish', { name: 'shop' }),
    check: async ({ node }) => assert.equal((await visit(node, 'shop')).status, 410),
  },

  visit: {
    prepare: publish,
    async run({ node, site }) {
      const paths = [`/ipfs/${site.root}?format=raw`, `/ipns/${site.key}?format=ipns-record`];
      for (const path of ['/', '/_rhizome/site.json', ...paths]) {
        const origin = `http://${paths.includes(path) ? '127.0.0.1' : 'shop.localhost'}:${node.port}`;
        assert.ok([200, 503].includes((await get(origin, path)).status), path);
      }
    },
  },

  admit: {
    prepare: newGuest,
    run: admit,
    async check({ guest }) {
      await guest.hasVoters(1);
      await guest.confirm();
    },
  },

  remove: {
    async prepare(host) {
      await newGuest(host);
      await admit(host);
      await host.guest.kill();
    },
    run: (host) => until('the tenant is deleted', async () => {
      if (await hasGuest(host)) await host.node.command(`admin tenant remove ${host.invitation.label} --now`);
      return !(await hasGuest(host));
    }),
  },

  pack: {
    async prepare({ laptop }) {
      await laptop.confirm();
      await laptop.ask('snapshot.create', {});
    },
    async run({ laptop }) {
      await laptop.command('snapshot prune --forget-history');
      await laptop.confirm();
    },
  },

  pin: {
    async prepare(host) {
      if (!host.pin) {
        await newGuest(host);
        const file = join(folder('credentials'), 's3');
        writeFileSync(file, Object.values(CREDENTIALS).join('\n'));
        const target = `s3://rhizome/pins --endpoint ${host.fleet.endpoint} --credentials ${file}`;
        host.pin = await host.guest.command(`pin add spare ${target} --keep 2`);
      }
      await host.guest.ask('data.set', { app: APP, path: 'notes/a', fields: { text: randomUUID() } });
    },
    async run({ guest }) {
      const [{ last, failure }] = (await guest.command('pin sync')).pins;
      if (failure) throw new Error(JSON.stringify(failure));
      assert.deepEqual([last.backups, last.blocks_damaged], [2, 0]);
    },
  },

  migrate: {
    async prepare(host) {
      const fleet = await Fleet.create(host.fleet.t, host.fleet.endpoint);
      if (!host.onDisk) {
        host.onDisk = await (await fleet.host()).run();
        await (await fleet.tenant('Cem', host.onDisk)).kill();
        await host.onDisk.stop();
      }
      host.moving = { fleet, node: await fleet.host() };
      cpSync(host.onDisk.folder, host.moving.node.folder, { recursive: true });
    },
    run: ({ moving }) => moving.fleet.migrate(moving.node),
    check: async ({ moving }) => assert.equal((await backUp(moving.node)).identities, 1),
  },
};

/** Asserts that every volume can be read, and that a new node has every confirmed write. */
export async function checkHost({ fleet, node, laptop }) {
  await backUp(node);
  await node.stop();
  await fleet.recover(laptop, await fleet.node());
}
