// Tenants with many file contents: what a node stores, and what it transfers.

import assert from 'node:assert/strict';
import { readdirSync, readlinkSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { Album } from './album.js';
import { Fleet, move, skip } from './fleet.js';
import { Minio, folder, proxy, until } from './servers.js';
import { skip as noSmallDisk, smallHost } from './small-disk.js';

/** The long run has 2 GiB of photos. */
const [DISK_MIB, PHOTOS] = process.env.RHIZOME_LONG ? [256, 716] : [80, 30];

const tenantOf = async (node) => (await node.ask('admin.tenant.list', {})).tenants[0];

function openPacks({ process: { pid } }) {
  const target = (fd) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`);
    } catch {
      return '';
    }
  };
  return readdirSync(`/proc/${pid}/fd`).map(target).filter((path) => /\.pack$|pack-cache/.test(path));
}

describe('a node reads file contents from the bucket on demand', { skip }, () => {
  const minio = new Minio();
  before(() => minio.start());
  after(() => minio.stop());

  async function create(t) {
    const front = await proxy(t, minio);
    return [front, Object.assign(await Fleet.create(t, front.url), { heartbeatMs: 2000 })];
  }

  test('a tenant is larger than the disks of its node and of the successor', { skip: noSmallDisk }, async (t) => {
    const [front, fleet] = await create(t);
    await fleet.migrate(await fleet.host());
    const small = async () => (await smallHost(fleet, DISK_MIB, { RHIZOME_STORAGE_FILE: fleet.file })).run();
    const [first, second, album] = [await small(), await small(), new Album().add(PHOTOS)];
    const laptop = await fleet.tenant('Ana', first);
    front.take();
    await album.upload(laptop);
    const upload = front.take();
    assert.ok(upload.uploaded < album.bytes * 1.02 && upload.downloaded < album.bytes * 0.01, JSON.stringify(upload));
    assert.ok(upload.PUT < (album.bytes / 1e9) * 1500, JSON.stringify(upload));
    assert.ok((await tenantOf(first)).bytes > album.bytes);
    assert.notEqual((await first.ask('admin.health', {})).checks.find((it) => it.name === 'disk').level, 'failing');

    // The laptop cannot upload anything again, so its acknowledged files must be in the bucket.
    await Promise.all([first.kill(), laptop.kill()]);
    await until('the node counts as dead', async () =>
      (await second.command('admin storage status')).nodes.filter((it) => it.alive).length === 1);
    const restored = await fleet.recover(laptop, second);
    await album.download(restored);
    const download = front.take();
    assert.ok(download.downloaded > album.bytes && download.downloaded < album.bytes * 2, JSON.stringify(download));
    assert.ok(download.uploaded < album.bytes * 0.01, JSON.stringify(download));
    await restored.confirm();
    t.diagnostic(JSON.stringify({ bytes: album.bytes, upload, download }));
  });

  test('no file contents are downloaded after a migration, a crash or a takeover', async (t) => {
    const [front, fleet] = await create(t);
    const [host, album] = [await (await fleet.host()).run(), new Album().add(7)];
    const laptop = await fleet.tenant('Ana', host);
    await album.upload(laptop);
    assert.deepEqual(openPacks(host), []);
    await Promise.all([laptop.stop(), host.stop()]);
    await fleet.migrate(host);
    const confirmsThrough = async (node) => {
      front.take();
      await move(laptop, node);
      await laptop.confirm();
      const traffic = front.take();
      assert.ok(traffic.ranges === 0 && traffic.downloaded < album.bytes * 0.01, JSON.stringify(traffic));
    };
    await confirmsThrough(await host.run());
    await host.kill();
    await confirmsThrough(await host.run());
    await host.stop();
    const node = await fleet.node();
    await confirmsThrough(node);

    let device = await fleet.recover(laptop, node);
    await album.download(device);
    assert.ok(front.take().downloaded < album.bytes * 1.1);
    assert.deepEqual(openPacks(node), []);
    await node.kill();
    device.words = laptop.words;
    device = await fleet.recover(device, await node.run(), 'laptop 2');
    await album.download(device);
    assert.equal(front.take().ranges, 0, 'the cache survives a crash');
  });

  test('the quota counts the contents that are only in the bucket', async (t) => {
    const [, fleet] = await create(t);
    await fleet.migrate(await fleet.host());
    const node = await (await fleet.host({ RHIZOME_STORAGE_FILE: fleet.file, RHIZOME_NODE_CACHE: '0B' })).run();
    const [laptop, album] = [await fleet.tenant('Ana', node), new Album().add(2)];
    await node.command('admin tenant quota Ana 11MB');
    await album.upload(laptop);
    await node.kill();
    await move(laptop, await node.run());
    album.add(4);
    await laptop.command('folder wait Album');
    await until('the host has taken what fits', async () => (await tenantOf(node)).bytes > 9e6);
    await until('the device knows that it is full', async () =>
      /out of storage space/.test(JSON.stringify(await laptop.ask('status', {}))));
    await laptop.confirm();
    assert.ok((await tenantOf(node)).bytes < 11e6);
  });

  test('a lost object stays known across nodes, is repaired cheaply, and backups work again', async (t) => {
    const [front, fleet] = await create(t);
    await fleet.migrate(await fleet.host());
    const volumes = join(minio.bucket, fleet.prefix, 'volumes');
    const largeObjects = () => readdirSync(volumes, { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('part.1') && statSync(join(volumes, path)).size > 500_000)
      .map((path) => join(volumes, path, '../..'));
    const [first, album] = [await fleet.node(), new Album().add(1)];
    const laptop = await fleet.tenant('Ana', first);
    const phone = await fleet.link(laptop, first, 'phone');
    await phone.stop();
    await album.upload(laptop);
    const [[lost], { id }] = [largeObjects(), await tenantOf(first)];
    const makeScrubDue = (node) => writeFileSync(join(node.folder, 'identities', id, 'scrub.json'),
      JSON.stringify({ version: 1, counted_ms: Date.now(), due_bytes: 1e9, next_pack: 0 }));
    const repairs = (node) => node.log().match(/found corrupt segments.*open\W+0/g)?.length ?? 0;
    const backsUp = async (node) => {
      const { identities, unreadable = [] } = await node.command(`admin backup create --to ${folder('backups')}`);
      assert.deepEqual([identities, unreadable], [1, []]);
    };
    // After a restart, files go to other packs.
    await first.stop();
    await move(laptop, await first.run());
    await album.add(5).upload(laptop);
    await laptop.stop();
    makeScrubDue(first);
    await first.stop();
    rmSync(lost, { recursive: true });

    const second = await fleet.node();
    await Object.assign(phone, { via: second }).run();
    await until('the scrub finds the loss', async () => (await tenantOf(second)).damaged);
    await until('the repair has ended', () => second.log().includes('found corrupt segments'));
    await phone.stop();
    await second.stop();
    const [third, before] = [await fleet.node(), largeObjects()];
    assert.ok((await tenantOf(third)).damaged);
    front.take();
    await Object.assign(laptop, { via: third }).run();
    await until('the next node repairs it', () => repairs(third) === 1);
    const traffic = front.take();
    assert.ok(traffic.downloaded < album.bytes / 2, JSON.stringify(traffic));
    assert.ok(!(await tenantOf(third)).damaged);
    await backsUp(third);

    // Only the node's cache has these blocks now.
    await laptop.stop();
    largeObjects().filter((it) => !before.includes(it)).forEach((it) => rmSync(it, { recursive: true, force: true }));
    makeScrubDue(third);
    await Object.assign(phone, { via: third }).run();
    await until('the node repairs it from its cache', () => repairs(third) === 2);
    await backsUp(third);
  });

  if (process.env.RHIZOME_LONG) test('reads that fail for over a minute are not damage', async (t) => {
    const [front, fleet] = await create(t);
    await fleet.migrate(await fleet.host());
    const [first, album] = [await fleet.node(), new Album().add(2)];
    const laptop = await fleet.tenant('Ana', first);
    await album.upload(laptop);
    await Promise.all([first.stop(), laptop.kill()]);
    front.fault = ({ headers }) => headers.range && { status: 404, code: 'NoSuchBucket' };
    const node = await fleet.node();
    const downloaded = fleet.recover(laptop, node).then((device) => album.download(device));
    await until('the node gives up', () => node.log().includes('NoSuchBucket'));
    front.fault = undefined;
    await downloaded;
    assert.doesNotMatch(node.log(), /damaged|corrupt/);
    assert.ok(!(await tenantOf(node)).damaged);
  });
});
