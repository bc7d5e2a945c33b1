// The cloud peer's public listener: certificates, routes and settings.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { newCertificate, skip, startHost } from './host.js';
import { Pod, folderWith } from './pod.js';

test('HTTPS serves only the app, for known names, and follows a renewal', { skip }, async (t) => {
  const app = await folderWith('app', { '../outside': 'private' });
  const host = await startHost(t, app);
  const defaults = { host: '127.0.0.1', port: host.port, servername: 'pods.test', ca: readFileSync(host.cert) };
  const request = async (path, options) => {
    const [response] = await once(get({ ...defaults, path, agent: false, ...options }), 'response');
    return `${response.statusCode} ${response.headers.location ?? ''}${await text(response)}`;
  };
  assert.match(await request('/app/'), /^404 .*not installed.*app_dir/s);
  writeFileSync(join(app, 'index.html'), 'the app');
  assert.equal(await request('/app/'), '200 the app');
  assert.equal(await request('/app'), '308 /app/');
  for (const path of ['/v1/status', '/app/../outside', '/app/..%2Foutside', '/app/%00']) {
    assert.equal(await request(path), '404 ', path);
  }
  await assert.rejects(request('/app/', { servername: 'other.test' }), /access denied/);

  for (const name of ['a.wasm', 'a.wasm.gz', 'a.wasm.br', 'old.wasm', 'old.wasm.gz']) {
    writeFileSync(join(app, name), name);
  }
  for (const [file, accepted, encoding, served] of [
    ['a.wasm', 'gzip, deflate, br, zstd', 'br', 'a.wasm.br'],
    ['a.wasm', 'gzip, br;q=0.5', 'gzip', 'a.wasm.gz'],
    ['a.wasm', 'br;q=0', undefined, 'a.wasm'],
    ['a.wasm', 'identity', undefined, 'a.wasm'],
    ['old.wasm', 'gzip, br', 'gzip', 'old.wasm.gz'],
  ]) {
    const options = { path: `/app/${file}`, agent: false, headers: { 'accept-encoding': accepted } };
    const [response] = await once(get({ ...defaults, ...options }), 'response');
    const headers = ['content-encoding', 'content-type', 'vary'].map((name) => response.headers[name]);
    assert.deepEqual([await text(response), ...headers], [served, encoding, 'application/wasm', 'accept-encoding']);
  }

  const renewed = await newCertificate();
  copyFileSync(renewed.cert, host.cert);
  assert.equal(await request('/app/'), '200 the app', 'the old pair serves until the key is replaced too');
  copyFileSync(renewed.key, host.key);
  assert.equal(await request('/app/', { ca: readFileSync(renewed.cert) }), '200 the app');
});

test('an unusable setting stops the start and is named', { skip }, async (t) => {
  const [{ cert, key }, other, browsers] = [await newCertificate(), await newCertificate(), '127.0.0.1:0'];
  for (const [settings, message] of [
    [{ browsers, tls_cert: cert }, /requires `tls_key`/],
    [{ tls_cert: cert, tls_key: key }, /requires `browsers`/],
    [{ browsers, tls_cert: key, tls_key: cert }, /holds no PEM certificate/],
    [{ browsers, tls_cert: cert, tls_key: other.key }, /`tls_key`: cannot use/],
    [{ trusted_proxies: ['proxy'] }, /`proxy` is not an IP address/],
    [{ console_url: 'http://static.test/' }, /`console_url`: expected/],
  ]) {
    await assert.rejects(Pod.configured(t, settings), message);
  }
});
