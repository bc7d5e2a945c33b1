// Host backups to a bucket, and commands whose traffic is counted.

import { once } from 'node:events';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { program } from '../../../../sdk/js/test/native.js';
import { folder, start } from './servers.js';

/** Prepares a new prefix for backups. Resolves with the bucket's file and that prefix. */
export async function initBucket(host, endpoint) {
  const [file, prefix] = [join(folder('secret'), 'backups.json'), `backups-${randomUUID()}`];
  await host.command(`admin backup init s3://rhizome/${prefix} --endpoint ${endpoint} --file ${file}`);
  return { file, prefix };
}

/** Counts the requests through a proxy by method, and the bytes in both directions. */
export function meter(proxy) {
  const [sockets, requests] = [[], []];
  proxy.on('connection', (socket) => sockets.push(socket)).on('request', ({ method }) => requests.push(method));
  const total = () => sockets.reduce((sum, socket) => sum + socket.bytesRead + socket.bytesWritten, 0);
  return () => {
    const [bytes, count] = [total(), requests.length];
    return () => ({ bytes: total() - bytes, requests: requests.slice(count) });
  };
}

/** Runs a command. `io` is what it read and wrote through system calls, by Linux's count. */
export async function measured(host, line) {
  const script = '"$0" "$@"; echo $?; cat /proc/$$/io';
  const args = ['-c', script, program, '--json', '--yes', '--no-start', ...line.split(' ')];
  const child = start('sh', args, { env: { ...host.env, PATH: process.env.PATH }, stdio: ['ignore', 'pipe', 'inherit'] });
  const lines = (await text(child.stdout)).split('\n');
  const at = lines.findIndex((it) => it.startsWith('rchar'));
  const io = Number(lines[at].split(' ')[1]) + Number(lines[at + 1].split(' ')[1]);
  return { ...JSON.parse(lines[at - 2]), code: Number(lines[at - 1]), io };
}

/** Starts a command, and kills it when `due` resolves. */
export async function interrupt(host, line, due) {
  const child = start(program, ['--yes', '--no-start', ...line.split(' ')], { env: host.env, stdio: 'ignore' });
  const exit = once(child, 'exit');
  await Promise.race([due, exit]);
  child.kill('SIGKILL');
  if ((await exit)[1] !== 'SIGKILL') throw new Error(`${line} ended by itself`);
}

/** Holds back the requests through a proxy that match, after `passing` of them, until `release`. */
export function hold(proxy, pattern, passing = 0) {
  let [arrive, release] = [];
  const [reached, released] = [new Promise((it) => (arrive = it)), new Promise((it) => (release = it))];
  proxy.fault = ({ method, url }) => {
    if (!pattern.test(`${method} ${url}`) || passing-- > 0) return undefined;
    arrive();
    return released;
  };
  return { reached, release };
}
