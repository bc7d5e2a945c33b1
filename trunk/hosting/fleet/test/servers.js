// The infrastructure around a fleet, all on loopback: MinIO, a faulty proxy and a load balancer.

import { spawn, spawnSync } from 'node:child_process';
import { createHash, createHmac } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { untilOk as until } from '../../../../sdk/js/test/support/wait.js';
import { freePort } from '../../../console/test/ports.js';

export { freePort };

export const CREDENTIALS = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'testtest' };
export const hasMinio = !spawnSync('minio', ['--version']).error;

const children = new Set();
const root = mkdtempSync(join(tmpdir(), 'rz-fleet-'));
process.once('exit', (code) => {
  children.forEach((child) => child.kill('SIGKILL'));
  if (code === 0) rmSync(root, { recursive: true, force: true, maxRetries: 5 });
  else console.error(`The folders and logs are in ${root}`);
});

export const folder = (name) => mkdtempSync(join(root, `${name}-`));

export function start(...command) {
  const child = spawn(...command);
  children.add(child);
  return child.once('exit', () => children.delete(child));
}

export async function kill(child) {
  if (children.has(child) && child.kill('SIGKILL')) await once(child, 'exit');
}

export { until };

const sha256 = (text) => createHash('sha256').update(text).digest('hex');

/** Signs the lines of a canonical request with AWS Signature Version 4. */
export function sign(secret, scope, date, lines) {
  const parts = [...scope.split('/'), ['AWS4-HMAC-SHA256', date, scope, sha256(lines.join('\n'))].join('\n')];
  return parts.reduce((key, part) => createHmac('sha256', key).update(part).digest(), `AWS4${secret}`).toString('hex');
}

/** Serves the empty bucket `rhizome`. */
export class Minio {
  dir = folder('minio');
  bucket = join(this.dir, 'data/rhizome');

  constructor(credentials = Object.values(CREDENTIALS)) {
    this.credentials = credentials;
  }

  async start() {
    mkdirSync(this.bucket, { recursive: true });
    this.address ??= `127.0.0.1:${await freePort()}`;
    this.url = `http://${this.address}`;
    const [MINIO_ROOT_USER, MINIO_ROOT_PASSWORD] = this.credentials;
    const settings = { MINIO_UPDATE: 'off', MINIO_BROWSER: 'off', MINIO_CI_CD: 'on' };
    const env = { PATH: process.env.PATH, HOME: this.dir, MINIO_ROOT_USER, MINIO_ROOT_PASSWORD, ...settings };
    const args = ['server', '--address', this.address, '-S', 'certs', 'data'];
    this.process = start('minio', args, { cwd: this.dir, env, stdio: 'ignore' });
    await until('MinIO is ready', async () => (await fetch(`${this.url}/minio/health/cluster`)).ok);
  }

  /** Temporary credentials, in the form that an AWS credential process prints. */
  async assumeRole() {
    const [[id, secret], body] = [this.credentials, 'Action=AssumeRole&Version=2011-06-15'];
    const [date, names] = [new Date().toISOString().replace(/[-:]|\.\d+/g, ''), 'host;x-amz-date'];
    const scope = `${date.slice(0, 8)}/us-east-1/sts/aws4_request`;
    const lines = ['POST', '/', '', `host:${this.address}`, `x-amz-date:${date}`, '', names, sha256(body)];
    const authorization = `AWS4-HMAC-SHA256 Credential=${id}/${scope}, SignedHeaders=${names}, `
      + `Signature=${sign(secret, scope, date, lines)}`;
    const headers = { authorization, 'x-amz-date': date, 'content-type': 'application/x-www-form-urlencoded' };
    const xml = await (await fetch(this.url, { method: 'POST', headers, body })).text();
    const fields = xml.matchAll(/<(AccessKeyId|SecretAccessKey|SessionToken)>([^<]+)/g);
    return Object.fromEntries([...fields].map((match) => match.slice(1)));
  }

  stop() {
    return kill(this.process);
  }
}

/**
 * An HTTP proxy for MinIO. `fault(request)` may wait, change the headers, or return 'refuse', 'lose'
 * (forward the request, but respond with an error), or the `status` and S3 `code` of an error.
 * `take()` returns the traffic of volumes since its previous call.
 */
export async function proxy(t, minio) {
  const empty = () => ({ PUT: 0, GET: 0, DELETE: 0, ranges: 0, uploaded: 0, downloaded: 0 });
  let traffic = empty();
  const server = createServer(async (incoming, response) => {
    const fault = await server.fault?.(incoming);
    if (fault === 'refuse') return response.writeHead(403).end();
    if (fault?.status) {
      const body = fault.code && `<Error><Code>${fault.code}</Code><Message>injected</Message></Error>`;
      return incoming.resume().on('end', () => response.writeHead(fault.status).end(body));
    }
    const { method, headers } = incoming;
    const forwarded = request(minio.url + incoming.url, { method, headers, agent: false }, (reply) => {
      if (incoming.url.includes('volumes')) {
        traffic[method] += 1;
        traffic.ranges += headers.range ? 1 : 0;
        traffic.uploaded += Number(headers['content-length'] ?? 0);
        traffic.downloaded += Number(reply.headers['content-length'] ?? 0);
      }
      if (fault === 'lose') reply.resume().on('end', () => response.writeHead(503).end());
      else reply.pipe(response.writeHead(reply.statusCode, reply.headers));
    });
    return incoming.pipe(forwarded.on('error', () => response.destroy()));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const take = () => {
    const taken = traffic;
    traffic = empty();
    return taken;
  };
  return Object.assign(server, { take, url: `http://127.0.0.1:${server.address().port}` });
}

/** A UDP load balancer. `target(port)` chooses the node's port for a device's port. */
export async function balancer(t, target) {
  const [front, flows] = [createSocket('udp4'), new Map()];
  front.on('message', (datagram, { port }) => {
    if (!flows.has(port)) {
      const flow = createSocket('udp4').bind(0, '127.0.0.1');
      flows.set(port, flow.on('message', (reply) => front.send(reply, port, '127.0.0.1')));
    }
    if (target(port)) flows.get(port).send(datagram, target(port), '127.0.0.1');
  });
  await once(front.bind(0, '127.0.0.1'), 'listening');
  t.after(() => [front, ...flows.values()].forEach((socket) => socket.close()));
  return `127.0.0.1:${front.address().port}`;
}
