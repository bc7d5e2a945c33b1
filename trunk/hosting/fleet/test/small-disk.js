// Puts a host's folder on a small file system, in a mount namespace of its own.

import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { program } from '../../../../sdk/js/test/native.js';
import { folder, kill, start } from './servers.js';

const NAMESPACE = ['--user', '--map-root-user', '--mount'];

export const skip = spawnSync('unshare', [...NAMESPACE, 'mount', '-t', 'tmpfs', 'small', folder('probe')]).status !== 0
  && 'cannot mount a small disk here';

/** Prepares a host on a disk of that many MiB. Its `disk` is the mount point, as the host sees it. */
export async function smallHost(fleet, mebibytes, settings) {
  const disk = folder('disk');
  const host = await fleet.host({ PATH: process.env.PATH, RHIZOME_DIR: join(disk, 'host'), ...settings });
  const script = `mount -t tmpfs -o size=${mebibytes}m small ${disk} && echo ready && read _end`;
  const keeper = start('unshare', [...NAMESPACE, 'sh', '-c', script]);
  fleet.t.after(() => kill(keeper));
  await once(keeper.stdout, 'data');
  host.program = join(folder('program'), 'rhizome');
  const enter = `nsenter --target ${keeper.pid} --user --mount --preserve-credentials`;
  writeFileSync(host.program, `#!/bin/sh\nexec ${enter} '${program}' "$@"\n`, { mode: 0o755 });
  return Object.assign(host, { disk, folder: `/proc/${keeper.pid}/root${disk}/host` });
}
