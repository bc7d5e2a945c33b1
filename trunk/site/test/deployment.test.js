// Sites on a host with automatic HTTPS, and on several nodes that share a bucket.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { folderWith } from '../../console/test/pod.js';
import { Fleet, skip as noMinio } from '../../fleet/test/fleet.js';
import { Minio, until } from '../../fleet/test/servers.js';
import { request, skip as noPebble, startPebble } from '../../host/test/pebble.js';
import { get, site, startHost, tenant } from './support.js';

const blog = (text) => folderWith('blog', { 'index.html': text });

test('a site gets its own certificate', { skip: noPebble }, async (t) => {
  const { http, directory, root, ca } = await startPebble(t);
  const host = await startHost(t, { http, acme_directory: directory, acme_root: root });
  const [ana, name] = [await tenant(t, host), 'blog.sites.pods.localhost'];
  await host.run('admin', 'domain', 'add', 'pods.localhost');
  assert.equal((await site(ana, 'publish', await blog('one'))).site.url, `https://${name}:${host.port}`);
  const visit = () => request(`127.0.0.1:${host.port}`, name, '/', { ca });
  const { body, certificate } = await until('the certificate is issued', visit);
  assert.deepEqual([body, certificate.subjectaltname], ['one', `DNS:${name}`]);
});

test('any device publishes, and any node serves and takes down', { skip: noMinio }, async (t) => {
  const minio = new Minio();
  await minio.start();
  t.after(() => minio.stop());
  const [fleet, first, second] = await Fleet.start(t, minio.url);
  const serves = (node, text) =>
    until(`a node serves ${text}`, async () => (await get(`http://blog.localhost:${node.port}`)).text.startsWith(text));
  const laptop = await fleet.tenant('Ana', first);
  await laptop.command(`site publish ${await blog('one')}`);
  await serves(second, 'one');
  await laptop.confirm();
  const desktop = await fleet.link(laptop, second, 'desktop');
  await desktop.command(`site publish ${await blog('two')}`);
  await serves(second, 'two');
  await second.command('admin site takedown blog');
  await serves(first, '451');
  await first.kill();
  await second.command('admin site restore blog');
  await serves(second, 'two');
});
