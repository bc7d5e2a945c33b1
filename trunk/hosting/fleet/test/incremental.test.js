// Incremental backups of a host on disk and of one in a bucket, to a folder and to a bucket.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { hold, initBucket, interrupt, measured, meter } from './backups.js';
import { Fleet, move, skip } from './fleet.js';
import { Minio, folder, proxy, until } from './servers.js';

const MIB = 1 << 20;
const PHOTOS = process.env.RHIZOME_LONG ? 100 : 8;
const PHOTO_BYTES = 3 * MIB;

const create = (to, flags = '--keep 2') => `admin backup create --to ${to} ${flags}`.trim();
const day = (backup) => Math.floor(backup.created_ms / 86_400_000);
const names = async (host, to) => (await host.command(`admin backup list ${to}`)).backups.map((it) => basename(it.path));

/** Stops the host once it has the photos, so that nothing changes any more. */
async function addPhotos({ host, ana, photos }, count) {
  await host.run();
  await ana.run();
  for (let n = 0; n < count; n++) writeFileSync(join(photos, `${readdirSync(photos).length}.jpg`), randomBytes(PHOTO_BYTES));
  await ana.command('folder wait');
  await ana.command('sync --once --timeout 600');
  await ana.confirm();
  await ana.stop();
  await host.stop();
}

async function setUp(t, minio, kind) {
  const front = await proxy(t, minio);
  const fleet = await Fleet.create(t, front.url);
  const [host, photos] = [await fleet.host(), folder('photos')];
  if (kind === 'bucket') await fleet.migrate(host);
  const ana = await fleet.tenant('Ana', await host.run());
  await ana.command(`folder add ${photos} --name photos`);
  await ana.stop();
  await host.stop();
  const { file, prefix } = await initBucket(host, front.url);
  const chunks = join(minio.bucket, prefix, 'backups/chunks');
  const scene = { minio, kind, front, fleet, host, ana, photos, chunks, file, places: [folder('backups'), file], count: meter(front) };
  await addPhotos(scene, PHOTOS);
  return scene;
}

/** Backs up, and adds the bucket traffic to the result. */
async function backUp({ host, count }, to, flags) {
  const stop = count();
  return { ...(await measured(host, create(to, flags))), ...stop() };
}

async function survivesKills(scene) {
  const { host, front, file, chunks, places } = scene;
  // A batch has 4 to 16 chunks, and starts when the previous one is stored.
  const uploads = hold(front, /PUT .*backups\/chunks/, 16);
  await interrupt(host, create(file), uploads.reached);
  front.fault = undefined;
  assert.deepEqual(await names(host, file), []);
  const leftovers = readdirSync(chunks);
  assert.equal((await backUp(scene, file)).code, 0);
  assert.ok(leftovers.length >= 4);
  const unused = leftovers.filter((it) => !existsSync(join(chunks, it)));
  assert.ok(unused.length <= 1, 'the backup uses all earlier uploads but the manifest');

  if (scene.kind === 'bucket') {
    await interrupt(host, create(places[0]), hold(front, /GET .*\/packs\//, 1).reached);
    front.fault = undefined;
    assert.ok(existsSync(join(places[0], '.rhizome-unfinished')));
    assert.deepEqual(await names(host, places[0]), []);
  }
  assert.equal((await backUp(scene, places[0])).code, 0);
}

/** The first backup of a day in UTC also reads a share of the earlier files. */
async function backUpOnTheSameDay(scene, to) {
  const previous = (await scene.host.command(`admin backup list ${to}`)).backups.at(-1);
  const result = await backUp(scene, to);
  return day(result.data) === day(previous) ? result : backUp(scene, to);
}

async function copiesOnlyChanges(t, scene) {
  for (const to of scene.places) {
    const { data, io, bytes, requests } = await backUpOnTheSameDay(scene, to);
    t.diagnostic(`unchanged ${data.bytes} B to ${basename(to)}: ${io} B of I/O, ${bytes} B in ${requests.length} requests`);
    assert.ok(data.bytes > PHOTOS * PHOTO_BYTES && io + bytes < data.bytes / 100);
    assert.ok(requests.length <= 20, requests.join());
  }
  await addPhotos(scene, 1);
  for (const to of scene.places) {
    const previous = (await scene.host.command(`admin backup list ${to}`)).backups.at(-1);
    const { data, bytes, requests } = await backUp(scene, to);
    t.diagnostic(`one more photo to ${basename(to)}: ${data.copied_bytes} B copied, ${bytes} B in ${requests.length} requests`);
    assert.ok(data.copied_bytes > PHOTO_BYTES && data.copied_bytes < data.bytes / 2);
    // The download, the upload and reading it back. After midnight, earlier files are due too.
    assert.ok(bytes < 3 * data.copied_bytes + MIB + (day(data) === day(previous) ? 0 : previous.bytes));
    const kept = await names(scene.host, to);
    assert.deepEqual([kept.length, kept[1]], [2, basename(data.path)]);
    const older = await scene.host.command(`admin backup verify ${to} --name ${kept[0]}`);
    assert.ok(older.bytes < data.bytes - PHOTO_BYTES);
  }
}

/** Makes the only tenant unreadable. Returns a function that undoes the damage. */
function damage({ kind, host, minio, fleet }, id) {
  if (kind === 'disk') {
    const link = join(host.folder, 'identities', id, 'zzz');
    symlinkSync('nowhere', link);
    return () => rmSync(link);
  }
  const [entry, aside] = [join(minio.bucket, fleet.prefix, 'volumes'), join(folder('aside'), 'volumes')];
  const [volume] = readdirSync(entry);
  renameSync(join(entry, volume, 'head'), aside);
  return () => renameSync(aside, join(entry, volume, 'head'));
}

async function keepsAnUnreadableTenant(scene) {
  const { host, fleet, places } = scene;
  const [id] = readdirSync(join(host.folder, 'identities'));
  const undo = damage(scene, id);
  const ben = await fleet.tenant('Ben', await host.run());
  await ben.stop();
  for (const to of places) {
    const good = await host.command(`admin backup verify ${to}`);
    for (let round = 0; round < 2; round++) {
      const { code, data, warnings } = await backUp(scene, to, '--keep 1');
      assert.deepEqual([code, data.identities], [9, 2]);
      assert.deepEqual(data.unreadable.map((it) => [it.tenant, it.copy_ms]), [[id, good.created_ms]]);
      assert.match(warnings.join(), RegExp(`tenant ${id} was unreadable`));
    }
    assert.equal((await names(host, to)).length, 1);
    assert.equal((await measured(host, `admin backup verify ${to}`)).code, 9);
  }
  assert.match(JSON.stringify(await host.ask('admin.health', {})), /No backup is recorded/);
  await host.stop();
  undo();
  return ben;
}

async function restoreIntoBucket(fleet, front, file) {
  const node = await fleet.host();
  const restore = (prefix) => `admin backup restore ${file} --into s3://rhizome/${prefix} --endpoint ${fleet.endpoint}`;
  await assert.rejects(node.command(restore(fleet.prefix)), /already holds a host/);
  // The second tenant is on disk when the first one has left it.
  await interrupt(node, restore('restored'), hold(front, /PUT \/rhizome\/restored\/tenants/, 1).reached);
  front.fault = undefined;
  assert.equal(readdirSync(join(node.folder, '.rhizome-unfinished/identities')).length, 1);
  // The last request opens the bucket to nodes.
  await interrupt(node, restore('restored'), hold(front, /PUT \/rhizome\/restored\/cluster/).reached);
  front.fault = undefined;
  assert.ok(['node-id', 'host-storage.json.pending'].every((it) => existsSync(join(node.folder, it))));
  // As if it had been killed before it moved this file.
  renameSync(join(node.folder, 'transport.key'), join(node.folder, '.rhizome-unfinished/transport.key'));
  assert.equal((await measured(node, restore('restored'))).code, 9);
  assert.ok(['.rhizome-unfinished', 'host-storage.json.pending'].every((it) => !existsSync(join(node.folder, it))));
  assert.deepEqual(readdirSync(join(node.folder, 'identities')), []);
  assert.equal((await node.command('admin storage status')).tenants, 2);
  return node;
}

async function restores({ kind, fleet, front, ana, photos, file, places }, ben) {
  const fromFolder = await fleet.host();
  let host = await fleet.host();
  await interrupt(host, `admin backup restore ${file}`, hold(front, /GET .*backups\/chunks/, 5).reached);
  front.fault = undefined;
  assert.equal((await measured(host, `admin backup restore ${file}`)).code, 9);
  assert.equal((await measured(fromFolder, `admin backup restore ${places[0]}`)).code, 9);
  const packs = ({ folder: dir }) => readdirSync(dir, { recursive: true }).filter((it) => it.endsWith('.pack')).sort();
  assert.deepEqual(packs(fromFolder), packs(host));
  for (const pack of packs(host)) assert.ok(readFileSync(join(host.folder, pack)).equals(readFileSync(join(fromFolder.folder, pack))));

  if (kind === 'bucket') host = await restoreIntoBucket(fleet, front, file);
  await move(ben, await host.run());
  await ben.confirm();
  const [device, copy] = [await fleet.recover(ana, host), folder('copy')];
  await device.command(`folder add ${copy} --name photos`);
  for (const name of readdirSync(photos).filter((it) => it.endsWith('.jpg'))) {
    await until(`${name} returns`, () => readFileSync(join(copy, name)).equals(readFileSync(join(photos, name))));
  }
}

async function protectsTheBucket({ host, front, file, chunks, fleet }) {
  const key = readFileSync(join(host.folder, 'transport.key'));
  const objects = readdirSync(join(chunks, '..'), { recursive: true, withFileTypes: true }).filter((it) => it.isFile());
  const stored = objects.map((it) => readFileSync(join(it.parentPath ?? it.path, it.name)));
  assert.ok(stored.reduce((sum, it) => sum + it.length, 0) > PHOTOS * PHOTO_BYTES);
  assert.ok(stored.every((it) => !it.includes(key) && !it.includes('transport.key')));

  const { bucket } = JSON.parse(readFileSync(file));
  const init = (path) => host.command(`admin backup init ${bucket} --endpoint ${fleet.endpoint} --file ${path}`);
  await assert.rejects(init(join(folder('secret'), 'other.json')), /already holds backups/);
  await init(file);
  await assert.rejects(host.command(create(bucket)), /admin backup init/);

  // A run that another one overtakes commits nothing, and deletes nothing.
  const uploads = hold(front, /PUT .*backups\/chunks/);
  const overtaken = measured(host, create(file, '--keep 1'));
  await uploads.reached;
  front.fault = undefined;
  const { path } = await host.command(create(file, '--keep 1'));
  uploads.release();
  assert.match((await overtaken).error.message, /has taken over/);
  assert.equal((await host.command(`admin backup verify ${file}`)).path, path);

  // A lost chunk is uploaded again, and retention frees all that a full backup replaces.
  const old = readdirSync(chunks).filter((it) => it.endsWith('-1'));
  rmSync(join(chunks, old[0]), { recursive: true });
  await host.command(create(file, '--keep 1'));
  await host.command(`admin backup verify ${file}`);
  await host.command(create(file, '--keep 1 --full'));
  assert.equal(new Set(readdirSync(chunks).map((it) => it.split('-')[1])).size, 1);
  rmSync(join(chunks, readdirSync(chunks)[0]), { recursive: true });
  assert.equal((await measured(host, `admin backup verify ${file}`)).code, 8);
}

test('host backups are incremental', { skip: skip || (!existsSync('/proc/self/io') && 'needs /proc'), concurrency: true }, async (t) => {
  const minio = new Minio();
  t.after(() => minio.stop());
  await minio.start();
  await Promise.all(['disk', 'bucket'].map((kind) => t.test(`of a host on a ${kind}`, async (t) => {
    const scene = await setUp(t, minio, kind);
    await survivesKills(scene);
    await copiesOnlyChanges(t, scene);
    await restores(scene, await keepsAnUnreadableTenant(scene));
    if (kind === 'disk') await protectsTheBucket(scene);
  })));
});
