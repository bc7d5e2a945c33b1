// One-way, renamed and deleted folders, a replaced device, retentions, and backups of two dates.

import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { settled } from '../../../../sdk/js/test/support/barrier.js';
import { eventually } from '../../../../sdk/js/test/support/wait.js';
import { linkDevice } from '../../../hosting/admin/test/support.js';
import { FAMILY } from './calendars.js';
import { pick, readFolder } from './contents.js';
import { HOST, Recording } from './recording.js';

/** The flags of each folder on `home`. `office` syncs the first four both ways. */
const FOLDERS = { Sent: ['--send-only'], Card: ['--upload-only'], Music: ['--receive-only'], Drafts: [], Deleted: [], Erased: [] };

export async function recordLifecycle(t, out) {
  const recording = await Recording.create(t, { [HOST]: 24650, home: 24651, office: 24652 });
  const host = await recording.start(HOST);
  const home = await recording.startTenant(host);
  const office = await replaceDevice(t, recording, home);
  await home.run('space', 'create', 'Family');
  await home.run('snapshot', 'retention', '2y', '--yes');
  await home.run('snapshot', 'retention', 'forever', ...FAMILY);
  async function sync() {
    for (const pod of [home, office, home]) {
      await pod.run('folder', 'wait');
      await settled(home, office);
    }
  }

  for (const [name, flags] of Object.entries(FOLDERS)) {
    const [first, second] = name === 'Music' ? [office, home] : [home, office];
    for (const file of ['a', 'b']) recording.write(`${first.name}-disk/${name}/${file}`, randomBytes(3_000));
    for (const pod of ['Deleted', 'Erased'].includes(name) ? [first] : [first, second]) {
      await pod.run('folder', 'add', recording.path(`${pod.name}-disk`, name), ...(pod === home ? flags : []), '--yes');
      await settled(home, office);
    }
  }
  await sync();
  await home.run('pin', 'add', 'disk', recording.path('pin'), '--keep', '30');
  await host.run('admin', 'backup', 'create', '--to', recording.path('host-backup'));
  const earlier = await readFolders(home);

  rmSync(recording.path('home-disk/Card/a'));
  recording.write('office-disk/Sent/from-office', 'not written at home');
  recording.write('home-disk/Drafts/a', randomBytes(3_000));
  await home.run('folder', 'rename', 'Drafts', 'Letters');
  await home.run('folder', 'delete', 'Deleted', '--yes');
  await home.run('folder', 'delete', 'Erased', '--permanently', '--yes');
  await sync();
  await home.run('pin', 'sync');
  const [later, first] = (await home.run('pin', 'history', 'disk')).backups;
  const views = { home: await readDevice(home), office: await readDevice(office) };
  await recording.save(out, { earlier, dates: { earlier: first.root, later: later.root }, disks: readDisks(recording), ...views });
}

/** Links the device `old`, which writes a document, and replaces it with `office`. */
async function replaceDevice(t, recording, home) {
  const port = recording.write('home/port', home.listen.split(':')[1]);
  const pods = [];
  for (const name of ['old', 'office']) {
    pods.push(await linkDevice(t, home, 'laptop', await recording.start(name)));
    await home.run('device', 'rename', 'second', name);
  }
  const [old, office] = pods;
  await old.ask('data.set', { path: 'diary/1', fields: { by: 'old' }, wait: 'committed' });
  await settled(home, old, office);
  await home.run('device', 'replace', 'old', '--by', 'office', '--yes');
  await old.stop();
  for (const path of [port, old.dir]) rmSync(path, { recursive: true });
  await eventually(async () => (await readDevices(office)).map(({ name }) => name), ['cloud', 'home', 'office']);
  return office;
}

export const readDisks = (recording) => ({ home: recording.tree('home-disk'), office: recording.tree('office-disk') });

/** The hashes of the files, by folder name. */
async function readFolders(pod) {
  const files = {};
  for (const { name } of (await pod.ask('files.folders')).folders) files[name] = await readFolder(pod, name);
  return files;
}

async function readDevices(pod) {
  const { devices } = await pod.run('device', 'list');
  return pick(devices.toSorted((a, b) => a.name.localeCompare(b.name)), 'id', 'name', 'kind', 'trusted');
}

export async function readDevice(pod) {
  const retention = async (space) => pick([await pod.ask('snapshot.retention', { space })], 'days', 'undecided')[0];
  const { folders, deleted } = await pod.run('folder', 'list');
  return {
    folders: pick(folders, 'id', 'name', 'mode'),
    deleted: pick(deleted, 'id', 'name'),
    files: await readFolders(pod),
    devices: await readDevices(pod),
    diary: (await pod.ask('data.get', { path: 'diary/1' })).document.fields,
    retentions: [await retention(), await retention('Family')],
  };
}
