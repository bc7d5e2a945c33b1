// A release's host in a bucket serves its tenants' files, and returns from its backup in a bucket.

import assert from 'node:assert/strict';
import { cpSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { releasesSince } from '../../../sdk/js/test/compat/releases.js';
import { eventually } from '../../../sdk/js/test/support/wait.js';
import { hasMinio } from '../../hosting/fleet/test/servers.js';
import { readLink } from './compat/contents.js';
import { HOST, Recording } from './compat/recording.js';
import { WEB, readStored, serveBucket } from './compat/volumes.js';

const skip = !hasMinio && 'minio is not installed';

for (const release of releasesSince('aaf5e505')) {
  test(`files in a bucket of ${release} are served by its node, an empty node and a restored host`, { skip }, async (t) => {
    const recording = await Recording.open(t, release, 'volumes');
    const { link, files, versions } = recording.expected;
    await serveBucket(t, recording);
    /** The device has no contents, so all of them come from the host. */
    async function assertServes(startDevice) {
      const host = await recording.start(HOST, WEB);
      assert.deepEqual(await readLink(link), link.served);
      const pod = await startDevice(host);
      await eventually(() => readStored(pod), { files, versions });
      await pod.stop();
      await host.stop();
      rmSync(pod.dir, { recursive: true });
    }
    cpSync(recording.path('home'), recording.path('copy'), { recursive: true });
    await assertServes(() => recording.start('home'));

    const storage = readFileSync(recording.path(HOST, 'host-storage.json'));
    rmSync(recording.path(HOST), { recursive: true });
    recording.write(`${HOST}/host-storage.json`, storage);
    await assertServes((host) => recording.restore('recovery', '--peer', host.listen));

    await recording.restoreHost('backups.json');
    renameSync(recording.path('copy'), recording.path('home'));
    await assertServes(() => recording.start('home'));
  });
}
