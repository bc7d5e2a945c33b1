// Migration to a bucket, and the host's features through a node that does not own the tenant.

import assert from 'node:assert/strict';
import { existsSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { Rhizome } from '../../../../sdk/js/src/index.js';
import { statusOf, visit } from '../../../sites/links/test/support.js';
import { get } from '../../../sites/site/test/support.js';
import { APP, Fleet, move, skip } from './fleet.js';
import { CREDENTIALS, Minio, folder, proxy, sign, until } from './servers.js';

/** Removes a header from a request, and signs it again (AWS Signature Version 4). */
function strip({ method, url, headers }, name) {
  if (!headers[name]) return;
  delete headers[name];
  const [, scope, signed] = headers.authorization.match(/Credential=\w+\/([^,]+), ?SignedHeaders=([^,]+)/);
  const names = signed.split(';').filter((other) => other !== name);
  const lines = [method, url, '', ...names.map((it) => `${it}:${headers[it]}`), '', names.join(';')];
  lines.push(headers['x-amz-content-sha256']);
  const signature = sign(CREDENTIALS.AWS_SECRET_ACCESS_KEY, scope, headers['x-amz-date'], lines);
  headers.authorization = headers.authorization.replace(signed, names.join(';')).replace(/\w+$/, signature);
}

const tenants = async (node) => {
  const { tenants: all } = await node.ask('admin.tenant.list', {});
  return Object.fromEntries(all.map((tenant) => [tenant.label, tenant]));
};

describe('a host on a bucket', { skip }, () => {
  const minio = new Minio();
  before(() => minio.start());
  after(() => minio.stop());

  test('refuses a server that ignores conditions, another host and a wrong secret', async (t) => {
    const front = await proxy(t, minio);
    const fleet = await Fleet.create(t, front.url);
    const host = await fleet.host();
    await fleet.migrate(host);
    for (const header of ['If-None-Match', 'If-Match']) {
      front.fault = (request) => strip(request, header.toLowerCase());
      await assert.rejects(fleet.node(), new RegExp(`does not honor ${header}`));
      await assert.rejects(fleet.migrate(await fleet.host()), new RegExp(`does not honor ${header}`));
    }
    front.fault = undefined;
    await assert.rejects(fleet.migrate(await fleet.host()), /already holds a host/);
    await assert.rejects(fleet.migrate(await fleet.host({ AWS_SECRET_ACCESS_KEY: 'wrong' })), /SignatureDoesNotMatch: /);
    writeFileSync(fleet.file, readFileSync(fleet.file, 'utf8').replace(/\w{64}/, '0'.repeat(64)));
    await assert.rejects(fleet.node(), /wrong secret/);
    rmSync(join(host.folder, 'host-storage.json'));
    await assert.rejects(host.run(), /cannot read .*host-storage.json/);
  });

  test('is migrated completely, although the first attempt fails and the host runs again', async (t) => {
    const front = await proxy(t, minio);
    const fleet = await Fleet.create(t, front.url);
    const host = await (await fleet.host()).run();
    const [ana, ben] = await Promise.all(['Ana', 'Ben'].map((name) => fleet.tenant(name, host)));
    const { url } = await host.command('admin invite create');
    await host.command('admin tenant quota Ana 5MiB');
    await ben.stop();
    await host.command('admin tenant remove Ben');
    await assert.rejects(fleet.migrate(host), /host is running/);
    await host.stop();
    let entries = 0;
    front.fault = (request) => request.method === 'PUT' && request.url.includes('/tenants/') && ++entries > 1 && 'refuse';
    await assert.rejects(fleet.migrate(host), /RZ-0730/);
    front.fault = undefined;
    assert.equal((await host.command('admin storage status')).kind, 'disk');
    await move(ana, await host.run());
    await ana.confirm();
    await Promise.all([ana.kill(), host.kill()]);
    const { copied, unchanged, unused_folder: unused } = await fleet.migrate(host);
    assert.deepEqual([copied, unchanged, readdirSync(unused).length], [2, 1, 2]);

    const [fresh] = await Promise.all([fleet.node(), host.run()]);
    assert.equal((await tenants(fresh)).Ana.quota_bytes, 5 << 20);
    assert.ok((await fresh.command('admin invite list')).invitations.some((it) => it.url === url));
    await fleet.recover(ana, fresh);
    await fresh.command('admin tenant restore Ben');
    await (await ben.run()).confirm();
    const status = await host.command('admin storage status');
    assert.deepEqual([status.tenants, status.nodes.length], [2, 2]);
  });

  test('serves every feature through any node', async (t) => {
    const [fleet, first, second] = await Fleet.start(t, minio.url);
    const [ana, ben] = await Promise.all([fleet.tenant('Ana', first), fleet.tenant('Ben', second)]);

    await t.test('linking through the relay', async () => {
      const phone = await fleet.link(ana, second, 'phone', fleet.address);
      await phone.isComplete();
      await phone.stop();
    });

    await t.test('a browser', async (step) => {
      const admitter = ana.events('device.link', {});
      const address = `ws://127.0.0.1:${second.port}`;
      const showDigits = async (digits) =>
        ana.ask('device.link.confirm', { session: (await admitter('asking')).session, digits });
      const code = `https://app.example/#link=${(await admitter('code')).words}&at=${address}`;
      // As if a balancer sent all of this browser's connections to the second node.
      const Direct = WebSocket;
      globalThis.WebSocket = class extends Direct {
        constructor(url, ...rest) {
          super(address + new URL(url).pathname, ...rest);
        }
      };
      step.after(() => (globalThis.WebSocket = Direct));
      const browser = await Rhizome.join(undefined, { code, showDigits });
      step.after(() => browser.close());
      await admitter('done');
      await browser.connect(APP).doc('notes/browser').set({ n: 1 });
      await until("the browser's write arrives", () => ana.ask('data.get', { app: APP, path: 'notes/browser' }));
    });

    await t.test('a site', async () => {
      const source = folder('site');
      writeFileSync(join(source, 'index.html'), 'Hello');
      await ana.command(`site publish ${source} --name blog`);
      const origin = `http://blog.localhost:${second.port}`;
      await until('the other node serves the site', async () => (await get(origin)).text === 'Hello');
    });

    await t.test('a link', async () => {
      await ana.command('data set menus/a body=Soup');
      const { id, url } = (await ana.command('link create --note menus/a')).link;
      const other = url.replace(/:\d+/, `:${second.port}`);
      assert.equal(String((await visit(other)).files.get('Untitled.md')), 'Soup');
      await second.command(`admin link disable ${id}`);
      assert.equal(await statusOf(url), 451);
      await ana.command(`link revoke ${id}`);
      assert.equal(await statusOf(other), 404);
    });

    await t.test('spaces, handles and proposals', async () => {
      assert.equal((await ana.command('space create Trip')).hosted, true);
      await ana.command('data set notes/plan text=Rome --space Trip --wait committed');
      const { handle } = await ben.command('space handle ben');
      await ana.command(`space invite Trip --role reader --to ${handle}`);
      await ana.stop();
      await ben.command(`space accept ${(await ben.command('space inbox')).items[0].id}`);
      await until('Ben reads the space', () => ben.command('data get notes/plan --space Trip'));
      const changes = join(folder('proposal'), 'changes.json');
      writeFileSync(changes, '[{"op":"delete","path":"notes/plan"}]');
      await ben.command(`proposal create ${changes} --title Cancel --space Trip`);
      await Promise.all([first.kill(), ben.stop()]);
      await move(ana, second);
      await until('the proposal survives its node', async () => (await ana.command('proposal list')).proposals.length);
      await ana.command('data set notes/plan text=Oslo --space Trip --wait committed');
      await first.run();
    });

    await t.test('recovery, and adding the host again', async () => {
      const laptop = await fleet.recover(ben, first);
      await laptop.command('peer remove cloud');
      await laptop.addHost(first);
      await laptop.hasVoters(1);
      await laptop.confirm();
      // The next owner needs the new key, and replays the reform that removed the old one.
      await second.stop();
      await laptop.confirm();
      await Promise.all([laptop.stop(), second.run()]);
    });

    await t.test('administration', async () => {
      const shows = (holds) => until(`the other node shows ${holds}`, async () => holds(await tenants(second)));
      await first.command('admin tenant quota Ana 7MiB');
      await first.command('admin tenant rename Ana Anna');
      await shows((all) => all.Anna.quota_bytes === 7 << 20);
      assert.ok((await tenants(first)).Anna.bytes > 0);
      await first.command('admin tenant remove Anna');
      await shows((all) => all.Anna.removed_ms && all['space of Ana'].removed_ms);
      await second.command('admin tenant restore Anna');
      await move(ana, first);
      await ana.confirm();
      await ana.command('data set notes/plan text=Bern --space Trip --wait committed');
      for (const name of ['Anna', 'Ben']) await first.command(`admin tenant remove ${name} --now`);
      await shows((all) => Object.keys(all).length === 0);
      const volumes = join(minio.bucket, fleet.prefix, 'volumes');
      for (const volume of readdirSync(volumes)) {
        assert.ok(!existsSync(join(volumes, volume, 'log', '1'.padStart(20, '0'))), 'only fences stay');
      }
    });
    assert.doesNotMatch(first.log() + second.log(), /ALARM|panicked/);
  });
});
