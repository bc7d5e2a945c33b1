// A real host with one published site, and real mirrors. Each is behind a proxy that can misbehave.

import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, request as forward } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { gunzipSync, gzipSync } from 'node:zlib';
import { freePort } from '../../../console/test/host.js';
import { PROGRAM, TIMEOUT_MS, folderWith, until } from '../../../console/test/pod.js';
import { get, startHost, tenant } from '../../site/test/support.js';

export async function listen(t, handler) {
  const server = createServer(handler);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return Object.assign(server, { port: server.address().port });
}

/** Records requests. `tamper` may change a reply's decoded body, or set `reply.cut` to drop it halfway. */
async function startProxy(t, port) {
  const [sockets, proxy] = [[], { requests: [], tamper() {} }];
  const server = await listen(t, async (request, response) => {
    const { url: path, method, headers } = request;
    proxy.requests.push(path);
    try {
      const [upstream] = await once(request.pipe(forward({ host: '127.0.0.1', port, path, method, headers, agent: false })), 'response');
      const sent = await buffer(upstream);
      const isGzip = upstream.headers['content-encoding'] === 'gzip' && sent.length > 0;
      const reply = { path, status: upstream.statusCode, body: isGzip ? gunzipSync(sent) : Buffer.from(sent) };
      await proxy.tamper(reply);
      if (isGzip) reply.body = reply.body.equals(gunzipSync(sent)) ? sent : gzipSync(reply.body);
      delete upstream.headers['transfer-encoding'];
      response.writeHead(reply.status, { ...upstream.headers, 'content-length': reply.body.length });
      if (reply.cut) response.write(reply.body.subarray(0, reply.body.length / 2), () => response.destroy());
      else response.end(reply.body);
    } catch {
      response.destroy();
    }
  });
  server.on('connection', (socket) => sockets.push(socket));
  const bytesSent = () => sockets.reduce((sum, socket) => sum + socket.bytesWritten, 0);
  return Object.assign(proxy, { port: server.port, bytesSent });
}

export class World {
  mirrors = [];

  static async start(t, files) {
    const host = await startHost(t);
    const owner = await tenant(t, host);
    const [origin, folder] = [await startProxy(t, host.port), await folderWith('site', files)];
    const world = Object.assign(new World(), { host, owner, origin, folder, url: `http://blog.localhost:${origin.port}` });
    await world.publish();
    for (let count = 0; count < 3; count++) await world.#addMirror(t);
    await world.synced();
    return world;
  }

  async publish() {
    this.site = (await this.owner.run('site', 'publish', this.folder, '--name', 'blog', '--yes')).site;
    await this.synced();
  }

  async synced() {
    const running = this.mirrors.filter(({ child }) => !child.killed);
    await until('the mirrors have the site and are listed', async () => {
      const list = String(await this.get('/_rhizome/site.json'));
      return running.every(({ child, log, url }) => {
        if (child.exitCode !== null) throw new Error(`a mirror exited: ${log}`);
        return log.match(`synced.*${this.site.root}`) && list.includes(url);
      });
    });
  }

  /** Requests a path from the origin, without a browser. */
  async get(path) {
    return (await get(this.url, path)).body;
  }

  /** Returns and forgets the block requests to the origin and all mirrors. */
  takeBlockRequests() {
    const paths = [this.origin, ...this.mirrors].flatMap(({ requests }) => requests.splice(0));
    return new Set(paths.flatMap((path) => path.match(/(?<=ipfs\/)\w+/) ?? []));
  }

  async #addMirror(t) {
    const [port, { invite }] = [await freePort(), await this.owner.run('mirror', 'invite', 'blog')];
    const mirror = await startProxy(t, port);
    const url = `http://127.0.0.1:${mirror.port}`;
    const flags = ['--dir', await folderWith('mirror'), '--listen', `127.0.0.1:${port}`, '--url', url, '--json'];
    const child = spawn(PROGRAM, ['mirror', 'run', invite, ...flags], { stdio: ['ignore', 'pipe', 'pipe'] });
    const kill = () => child.kill('SIGKILL');
    process.once('exit', kill);
    t.after(kill);
    this.mirrors.push(Object.assign(mirror, { child, kill, url, log: '' }));
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (mirror.log += text));
  }
}

/** A page in a new browser profile. */
export async function newPage(browser, options) {
  const context = await browser.newContext(options);
  context.setDefaultTimeout(TIMEOUT_MS);
  return context.newPage();
}

/** Returns the heading of the page, after any bootstrap. */
export async function visit(page, url) {
  await page.goto(url, { waitUntil: 'commit' });
  return page.locator('h1').textContent();
}

/** Fetches from within the page. */
export const fetchIn = (page, path, options) =>
  page.evaluate(
    async ([path, options]) => {
      const response = await fetch(path, options);
      const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', await response.arrayBuffer()));
      return { status: response.status, hash: btoa(String.fromCharCode(...digest)), ...Object.fromEntries(response.headers) };
    },
    [path, options],
  );

export const hash = (bytes) => createHash('sha256').update(bytes).digest('base64');
