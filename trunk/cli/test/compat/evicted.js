// A folder with expired versions, whose pod has left all contents to its host.

import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { untilOk } from '../../../../sdk/js/test/support/wait.js';
import { HOST, Recording, documents, sha256 } from './recording.js';

export async function recordEvicted(t, out) {
  const recording = await Recording.create(t, { [HOST]: 24641, home: 24642 });
  const home = await recording.startTenant(await recording.start(HOST));
  const folder = (...words) => home.run('folder', ...words, '--yes');
  /** Writes random contents to some files, and deletes others. */
  async function edit(written, deleted = []) {
    for (const path of written) recording.write(`Papers/${path}`, randomBytes(5_000));
    for (const path of deleted) rmSync(recording.path('Papers', path));
    await folder('wait');
    await home.run('data', 'settle');
  }
  await folder('add', recording.path('Papers'));
  await folder('keep', 'Papers', '90d');
  await edit(['work/plan', 'work/expired', 'work/deleted', 'archive/scan']);
  const expired = (await folder('history', 'Papers/work/plan')).entries[0].version;
  await edit(['work/plan'], ['work/expired']);
  await untilOk('the old versions expire', () => folder('expire', 'Papers'));
  await edit(['work/plan'], ['work/deleted']);
  const [tree, contents] = [recording.tree('Papers'), await readContents(home)];
  await folder('cache', '0');
  await folder('only', 'Papers', 'work', '--force');
  await edit([], ['archive/scan']);
  await untilOk('the cache is empty', async () => {
    const cache = await folder('cache');
    return cache.on_demand && cache.cached_bytes === 0;
  });
  const views = { disk: recording.tree('Papers'), cache: await readCache(home), versions: await readVersions(home) };
  await recording.save(out, { expired, tree, contents, ...views });
}

export async function readCache(pod) {
  const { limit_bytes, cached_bytes, on_demand } = await pod.run('folder', 'cache');
  const [{ only, remote }] = (await pod.run('folder', 'status', 'Papers')).folders;
  return { limit_bytes, cached_bytes, on_demand, only, remote };
}

export async function readVersions(pod) {
  return {
    documents: await documents(pod),
    history: (await pod.ask('files.history', { folder: 'Papers', path: 'work/plan' })).entries,
    trash: (await pod.ask('files.trash', { folder: 'Papers' })).entries,
  };
}

/** The hash of each version's contents, whether it is current, replaced or deleted. */
export async function readContents(pod) {
  const hashes = {};
  for (const { path } of (await documents(pod)).filter(({ fields }) => fields.size > 0)) {
    const version = path.split('/').at(-1);
    hashes[version] = sha256(Buffer.from((await pod.ask('files.read', { folder: 'Papers', version })).data, 'base64'));
  }
  return hashes;
}
