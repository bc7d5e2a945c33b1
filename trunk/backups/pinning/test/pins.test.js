// `rhizome pin` with real pods and real storage servers.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { PHONE, Tab, launch, skip as noBrowser } from '../../../console/test/browser.js';
import { PROGRAM, Pod, folderWith, until } from '../../../console/test/pod.js';
import { Minio } from '../../../hosting/fleet/test/servers.js';
import { lacks, startKubo, startPinningService } from './servers.js';

/** Both of its chunks are too large for a pack. */
const PHOTO = randomBytes(1_600_000);
const SECRET = 'correct-horse-battery';

const fileWith = async (text) => join(await folderWith('file', { text }), 'text');

/** All files below a folder, largest first. */
const filesIn = (folder) =>
  readdirSync(folder, { recursive: true })
    .map((name) => join(folder, name))
    .filter((path) => statSync(path).isFile())
    .sort((one, other) => statSync(other).size - statSync(one).size);

/** The number of loose and packed blocks. A pack's name starts with its count. */
const blocksIn = (folder) =>
  filesIn(folder)
    .filter((path) => !path.includes('roots'))
    .reduce((sum, path) => sum + (parseInt(basename(path), 10) || 1), 0);

const runPin = async (pod, ...args) => (await pod.run('pin', ...args)).pins[0].last;
const warnings = async (pod) => JSON.stringify((await pod.run('status')).warnings ?? []);

async function fails(command, pattern) {
  const output = await command.then(() => 'it succeeded', ({ stdout, stderr }) => stdout + stderr);
  assert.match(output, pattern);
  assert.ok(!output.includes(SECRET), output);
}

/** Has more blocks than an audit samples. */
async function laptopWithData(t) {
  const pod = await Pod.withIdentity(t);
  const files = { 'photo.png': PHOTO };
  for (let n = 0; n < 20; n++) files[`icon${n}.png`] = randomBytes(5000);
  files['Trip.md'] = Object.keys(files).map((name) => `![[${name}]]`).join('\n');
  await pod.run('import', 'auto', await folderWith('vault', files));
  return Object.assign(pod, { words: await fileWith((await pod.run('recovery', 'kit')).words) });
}

async function addAndUpdate(pod, ...target) {
  const first = await runPin(pod, 'add', 'spare', ...target);
  assert.ok(first.bytes_uploaded > PHOTO.length && first.blocks_audited < first.blocks, JSON.stringify(first));
  await pod.run('data', 'set', 'plans/late', 'text=written later');
  const second = await runPin(pod, 'sync');
  assert.notEqual(second.root, first.root);
  assert.ok(second.bytes_uploaded < 50_000 && second.blocks_damaged === 0, JSON.stringify(second));
  return second;
}

/** The blocks of the removed device are copied at the target, and make a complete backup. */
async function addAsReplacement(pod, ...target) {
  const first = await runPin(pod, 'add', 'spare', ...target);
  assert.ok(first.bytes_uploaded < 50_000, JSON.stringify(first));
  const { blocks, blocks_audited, blocks_damaged } = await runPin(pod, 'verify', 'spare');
  assert.deepEqual([blocks_audited, blocks_damaged], [blocks, 0]);
  return first;
}

/** Makes three backups, keeps two, and restores the older one by its date. */
async function restoreByDate(t, pod, ...target) {
  for (const day of [1, 2, 3]) {
    await pod.run('data', 'set', 'plans/day', `text=day ${day}`);
    await runPin(pod, 'add', 'spare', ...target, '--keep', '2');
  }
  const [empty, kit] = [await Pod.empty(t), ['--words-file', pod.words]];
  const { backups } = await empty.run('pin', 'history', ...target, ...kit);
  assert.equal(backups.length, 2);
  const retire = (await pod.run('status')).devices.flatMap(({ id }) => ['--retire', id]);
  const restore = ['pin', 'restore', ...target, ...kit, ...retire, '--at', new Date(backups[1].created_ms).toISOString()];
  const { stderr } = await promisify(execFile)(PROGRAM, [...restore, '--json', '--no-start', '--dir', empty.dir]);
  assert.ok(stderr.includes(`add --dir ${empty.dir} to each command`), stderr);
  assert.match(await empty.output(['data', 'get', 'plans/day']), /day 2/);
}

/** Destroys the pod, and restores it from the words and the target alone. */
async function loseAndRestore(t, lost, ...target) {
  const documents = await lost.output(['data', 'export']);
  assert.match(documents, /written later/);
  const retire = (await lost.run('status')).devices.flatMap(({ id }) => ['--retire', id]);
  await lost.stop();
  rmSync(lost.dir, { recursive: true });
  const pod = await Pod.empty(t);
  const restore = ['pin', 'restore', ...target, '--words-file', lost.words, '--offline', ...retire];
  const { stderr } = await promisify(execFile)(PROGRAM, [...restore, '--json', '--no-start', '--dir', pod.dir]);
  assert.match(stderr, /pins are not restored/);
  assert.equal(await pod.output(['data', 'export']), documents);
  const folder = await folderWith('files');
  await pod.run('data', 'files', '--to', folder);
  assert.ok(readFileSync(filesIn(folder)[0]).equals(PHOTO));
  return pod;
}

test('a folder', async (t) => {
  const [pod, disk] = [await laptopWithData(t), await folderWith('disk')];
  await pod.run('space', 'create', 'Band');
  await pod.run('data', 'set', 'songs/one', 'title=Overture', '--space', 'Band');
  const run = await addAndUpdate(pod, disk);
  const out = await folderWith('out');

  await t.test('holds one encrypted backup, which an idle pod does not change', async () => {
    await runPin(pod, 'verify');
    assert.equal(blocksIn(disk), run.blocks);
    assert.ok(filesIn(disk).length <= 6, 'two packs at most, two chunks, a root block and its marker');
    assert.ok(filesIn(disk).every((path) => !readFileSync(path).includes('written later')));
    const again = await runPin(pod, 'sync');
    assert.deepEqual([again.root, again.bytes_uploaded], [run.root, 0]);
  });

  await t.test('exports a valid backup file with a stable piece CID', async () => {
    const exported = async (name) => (await pod.run('pin', 'export', 'spare', join(out, name))).files[0];
    const [one, other] = [await exported('one.car'), await exported('other.car')];
    assert.match(one.piece_cid, /^bafkzcib/);
    assert.deepEqual([one.piece_cid, one.piece_bytes, one.bytes], [other.piece_cid, 2 ** 21, statSync(one.path).size]);
    const { attachments, file_damaged: isDamaged } = await pod.run('backup', 'verify', one.path);
    assert.deepEqual([attachments, isDamaged], [21, false]);
    await fails(exported('one.car'), /already exists/);
  });

  await t.test('is repaired by verify', async () => {
    const [path] = filesIn(disk);
    const original = readFileSync(path);
    writeFileSync(path, Buffer.from(original).reverse());
    await fails(pod.run('pin', 'export', 'spare', join(out, 'damaged.car')), /RZ-0851/);
    assert.ok(!existsSync(join(out, 'damaged.car')));
    const verified = await runPin(pod, 'verify');
    assert.deepEqual([verified.blocks_damaged, verified.blocks_audited], [1, verified.blocks]);
    assert.ok(readFileSync(path).equals(original));
  });

  await t.test('is audited on schedule, and one lost block triggers a full audit', async () => {
    await pod.stop();
    const [[lost, corrupt], settings] = [filesIn(disk), join(pod.dir, 'pins.json')];
    rmSync(lost);
    writeFileSync(corrupt, 'corrupt');
    writeFileSync(settings, readFileSync(settings, 'utf8').replace(/"at_ms": \d+/, '"at_ms": 1'));
    await pod.start();
    await until('status reports the repair', async () => (await warnings(pod)).includes('lost at least 2 of its blocks'));
  });

  await t.test('reports an unplugged disk, and leaves its mount point empty', async () => {
    renameSync(join(disk, 'rhizome-pins'), join(out, 'unplugged'));
    await fails(pod.run('pin', 'sync'), /is the disk connected/);
    assert.match(await warnings(pod), /pin spare failed/);
    assert.deepEqual(readdirSync(disk), []);
    renameSync(join(out, 'unplugged'), join(disk, 'rhizome-pins'));
  });

  await t.test('is shown and verified in the console', { skip: noBrowser }, async (t) => {
    const tab = await Tab.open(await launch(t), pod, PHONE);
    await tab.click('Review backups');
    await tab.sees(/^Failed$/);
    await tab.control('Verify: spare').evaluate((button) => button.closest('section').scrollIntoView());
    await tab.audit('pins-failed');
    await tab.click('Verify: spare');
    await tab.sees(/^Checked$/);
    assert.doesNotMatch(await warnings(pod), /pin spare/);
  });

  await t.test('is unaffected by invalid pins', async () => {
    for (const [args, pattern] of [
      [['spare', out], /another address/],
      [['other', disk], /already uses/],
      [['other', `${disk}/`], /already uses/],
      [['a b', out], /letters, digits/],
      [['other', join(pod.dir, 'pins')], /inside the pod/],
      [['other', out, '--every', '1s'], /at least a minute/],
      [['other', 'ftp://127.0.0.1'], /expected a folder/],
      [['other', 's3://backups'], /--credentials/],
      [['other', 's3://backups', '--credentials', SECRET], /cannot read/],
      [['other', `kubo:http://ana:${SECRET}@127.0.0.1:0`], /cannot have a password/],
    ]) {
      await fails(pod.run('pin', 'add', ...args), pattern);
    }
    assert.deepEqual((await pod.run('status')).pins.map(({ address }) => address), [disk]);
  });

  await t.test('restores the identity and its space, and is shared by devices', async (t) => {
    const otherKit = await fileWith(`${'abandon '.repeat(23)}art`);
    await fails(pod.run('pin', 'restore', disk, '--words-file', otherKit), /no backup for this recovery kit/);
    const restored = await loseAndRestore(t, pod, disk);
    const download = readdirSync(restored.dir).find((name) => name.startsWith('pin-restore-'));
    await restored.run('space', 'restore', '--yes', ...filesIn(join(restored.dir, download)));
    assert.match(await restored.output(['data', 'get', 'songs/one', '--space', 'Band']), /Overture/);

    const before = filesIn(disk).sort();
    const { root } = await addAsReplacement(restored, disk);
    const { backup, others } = await restored.run('pin', 'export', 'spare', join(out, 'newest.car'));
    assert.deepEqual([backup.root, others.length], [root, 1]);
    await restored.run('pin', 'remove', 'spare', '--delete', '--yes');
    assert.deepEqual(filesIn(disk).sort(), before);
  });
});

test('damage on the device never costs the target its copy of an attachment', async (t) => {
  const [pod, disk, newDisk] = [await laptopWithData(t), await folderWith('disk'), await folderWith('disk')];
  const complete = await runPin(pod, 'add', 'spare', disk);
  await pod.stop();
  const [lost, kept] = filesIn(disk);
  const sample = readFileSync(lost).subarray(1000, 1032);
  const segment = filesIn(pod.dir).find((path) => readFileSync(path).includes(sample));
  const bytes = readFileSync(segment);
  bytes[bytes.indexOf(sample)] ^= 1;
  writeFileSync(segment, bytes);
  await pod.start();
  await fails(pod.run('pin', 'add', 'new', newDisk), /"left_out":[1-9]/);
  assert.equal((await runPin(pod, 'verify', 'spare')).left_out, 0);
  assert.ok(existsSync(lost));

  rmSync(lost);
  await fails(pod.run('pin', 'sync', 'spare'), /"left_out":[1-9]/);
  assert.ok(existsSync(kept));
  const partial = pod.run('pin', 'export', 'spare', join(newDisk, 'old.car'), '--root', complete.root, '--incomplete');
  await fails(partial, /"blocks_damaged":1/);
});

test('an S3 bucket restores, and its credentials stay private', { skip: lacks('minio') }, async (t) => {
  const minio = new Minio(['tester', SECRET]);
  t.after(() => minio.stop());
  const [pod] = await Promise.all([laptopWithData(t), minio.start()]);
  const target = ['s3://rhizome/ana', '--endpoint', minio.url, '--credentials'];
  await fails(pod.run('pin', 'add', 'spare', ...target, await fileWith(`nobody ${SECRET}`)), /RZ-0850/);
  assert.deepEqual((await pod.run('pin', 'list')).pins, []);
  target.push(await fileWith(`tester\n${SECRET}\n`));
  await addAndUpdate(pod, ...target);
  const changed = await pod.output(['pin', 'add', 'spare', 's3://rhizome/ana', '--every', '1h']);
  assert.ok(!(changed + (await pod.output(['status']))).includes(SECRET));
  assert.equal(statSync(join(pod.dir, 'pins.json')).mode & 0o077, 0);
  await restoreByDate(t, pod, ...target);
  await addAsReplacement(await loseAndRestore(t, pod, ...target), ...target);
});

test('IPFS', { skip: lacks('ipfs') }, async (t) => {
  const [kubo, provider] = await Promise.all([startKubo(t), startKubo(t)]);

  await t.test('kubo restores after garbage collection, when the device and its host are gone', async (t) => {
    const [pod, host] = await Promise.all([laptopWithData(t), Pod.configured(t, { host: true })]);
    await pod.addHost((await host.run('admin', 'invite', 'create')).url);
    const { root } = await addAndUpdate(pod, `kubo:${kubo.api}`);
    assert.deepEqual(await kubo.pins(), [root]);
    await host.stop();
    await pod.run('data', 'set', 'plans/offline', 'text=the host never saw this');

    await kubo.call('pin/rm', { arg: root });
    await kubo.call('repo/gc');
    assert.ok((await runPin(pod, 'sync')).blocks_damaged > 0);
    await restoreByDate(t, pod, `kubo:${kubo.api}`);
    await kubo.call('repo/gc');
    await loseAndRestore(t, pod, `kubo:${kubo.api}`);
  });

  await t.test('a pinning service keeps the previous backup until the new one is pinned', async (t) => {
    const [pod, service] = await Promise.all([laptopWithData(t), startPinningService(t, provider, SECRET)]);
    const [address, nodes] = [`service:${service.url}`, ['--kubo', kubo.api, '--gateway', provider.gateway]];
    await fails(pod.run('pin', 'add', 'spare', address, ...nodes, '--credentials', await fileWith(`${SECRET}x`)), /401/);
    const target = [address, '--credentials', await fileWith(SECRET)];
    const previous = await addAndUpdate(pod, ...target, ...nodes);

    await kubo.call('repo/gc');
    await pod.run('data', 'set', 'plans/last', 'text=the last change');
    service.isFailing = true;
    await fails(pod.run('pin', 'sync'), /quota exceeded/);
    assert.deepEqual(await provider.pins(), [previous.root]);
    service.isFailing = false;
    const { root } = await runPin(pod, 'verify');
    assert.deepEqual([await provider.pins(), service.requests.size], [[root], 1]);
    await restoreByDate(t, pod, ...target);

    await Promise.all([kubo.call('repo/gc'), provider.call('repo/gc')]);
    await loseAndRestore(t, pod, ...target);
  });
});
