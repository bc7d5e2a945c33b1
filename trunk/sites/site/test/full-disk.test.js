// A host whose folder is on a small file system.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { Fleet } from '../../../hosting/fleet/test/fleet.js';
import { folder } from '../../../hosting/fleet/test/servers.js';
import { skip, smallHost } from '../../../hosting/fleet/test/small-disk.js';
import { MIB } from './support.js';

test("neither a site nor a backup takes the space that tenants' writes need", { skip }, async (t) => {
  const fleet = await Fleet.create(t);
  const host = await smallHost(fleet, 72);
  const ana = await fleet.tenant('Ana', await host.run());
  await assert.rejects(ana.publish('blog', randomBytes(9 * MIB)), /RZ-0302.*disk is too full/);
  assert.deepEqual((await ana.command('site list')).sites, []);
  assert.equal((await ana.publish('blog', 'small')).state, 'published');
  await assert.rejects(host.command(`admin backup create --to ${host.disk}/backups`), /would fill the disk/);
  await host.command(`admin backup create --to ${folder('backups')}`);
  await ana.confirm();
});
