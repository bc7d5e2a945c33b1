// A synced folder of incompressible files.

import assert from 'node:assert/strict';
import { createHash, randomBytes, randomUUID } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { settled } from '../../../../sdk/js/test/support/barrier.js';
import { TIMEOUT_MS, until } from '../../../../sdk/js/test/support/wait.js';
import { folder } from './servers.js';

export const PHOTO_BYTES = 3_000_000;

const digest = (bytes) => createHash('sha1').update(bytes).digest('hex');

export class Album {
  dir = folder('album');
  digests = new Map();
  bytes = 0;

  add(count, size = PHOTO_BYTES) {
    for (let left = count; left > 0; left -= 1) {
      const [name, bytes] = [`${randomUUID()}.jpg`, randomBytes(size)];
      writeFileSync(join(this.dir, name), bytes);
      this.digests.set(name, digest(bytes));
      this.bytes += size;
    }
    return this;
  }

  wait(what, look) {
    return until(what, look, { timeoutMs: TIMEOUT_MS + this.bytes / 1000 });
  }

  /** Saves the files on a device, and waits until its host has acknowledged them. */
  async upload(device) {
    this.added ??= await device.ask('folder.add', { dir: this.dir, name: 'Album' });
    await device.command('folder wait Album');
    await this.wait('the host has the files', async () => {
      const { safety } = await device.ask('status', {});
      return ['confirmed', 'kit'].includes(safety.cause) && !safety.risks?.length;
    });
    await settled(device);
  }

  /** Syncs the folder to another device, and compares every file. */
  async download(device) {
    if (!device.album) {
      await this.wait('the folder is listed', async () => (await device.ask('folder.list', {})).folders.length > 0);
      device.album = folder('copy');
      await device.ask('folder.add', { dir: device.album, name: 'Album' });
    }
    for (const [name, expected] of this.digests) {
      await this.wait(`${name} arrives`, () => existsSync(join(device.album, name)));
      assert.equal(digest(readFileSync(join(device.album, name))), expected);
    }
  }
}
