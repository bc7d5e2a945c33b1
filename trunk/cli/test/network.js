// A private internet of network namespaces, with nftables routers and real pods. It has no
// interface in the machine's own namespace, and ends with the processes that hold it.

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { settled } from '../../../sdk/js/test/support/barrier.js';
import { captureLog } from '../../../sdk/js/test/support/logs.js';
import { PROGRAM, Pod, folderWith, until } from '../../console/test/pod.js';

export const SERVER = '203.0.113.1';

const missing = ['unshare', 'nsenter', 'ip', 'nft', 'openssl'].find((tool) => spawnSync(tool, ['-h']).error);
const isPermitted = () => spawnSync('unshare', ['-Urnm', 'sh', '-ec', 'ip link add type veth; nft add table t']).status === 0;
export const skip = missing ? `${missing} is not installed` : !isPermitted() && 'network namespaces are not permitted';

class Namespace {
  /** Runs `command`, which unshares the network, and waits until it has done so. */
  static async create(t, [program, ...args], env) {
    const holder = spawn(program, [...args, 'sh', '-ec', 'ip link set lo up; echo; exec cat']);
    t.after(() => holder.kill());
    await once(holder.stdout, 'data');
    const enter = ['-t', String(holder.pid), '-U', '-n', '-m', '--preserve-credentials'];
    return Object.assign(new Namespace(), { t, pid: holder.pid, enter, env });
  }

  sh(script) {
    return execFileSync('nsenter', [...this.enter, 'sh', '-ec', script], { encoding: 'utf8' });
  }

  spawn(command, env) {
    const { PATH, RHIZOME_TIMING } = process.env;
    const child = spawn('nsenter', [...this.enter, ...command], { env: { PATH, RHIZOME_TIMING, ...this.env, ...env } });
    this.t.after(() => child.kill('SIGKILL'));
    return child;
  }

  /** A new namespace whose interface `wan` is connected to the interface `name` of this one. */
  async attach(name) {
    const child = await Namespace.create(this.t, ['nsenter', ...this.enter, 'unshare', '-n'], this.env);
    this.sh(`ip link add name ${name} type veth peer name wan netns ${child.pid}; ip link set dev ${name} up`);
    child.sh('ip link set dev wan up');
    return child;
  }

  /** Like `attach`, with this namespace as the gateway of the /24 network `prefix`. */
  async route(name, prefix) {
    const child = await this.attach(name);
    this.sh(`ip address add ${prefix}.1/24 dev ${name}; echo 1 > /proc/sys/net/ipv4/ip_forward`);
    child.sh(`ip address add ${prefix}.2/24 dev wan; ip route add default via ${prefix}.1`);
    return child;
  }

  /** A computer behind a NAT router whose public address is `198.18.N.2`. */
  async home(n, { hard = false, filter = '' } = {}) {
    const router = await this.route(`home${n}`, `198.18.${n}`);
    const computer = await router.route('lan', `10.0.${n}`);
    router.sh(`nft 'table ip router {
      chain post { type nat hook postrouting priority 100; oifname wan masquerade ${hard ? 'fully-random' : ''}; }
      chain in { type filter hook input priority 0; iifname wan drop; }
      chain through { type filter hook forward priority 0; }
    }'`);
    computer.filter = (rule) => router.sh(`nft flush chain ip router through; nft add rule ip router through ${rule || 'accept'}`);
    computer.filter(filter);
    return computer;
  }

  async pod({ flags = ['--no-lan', '--listen', '0.0.0.0:0'], env } = {}) {
    const dir = await folderWith('pod', { 'apps.json': '{"version":1,"port":0,"apps":[]}' });
    const pod = Object.assign(new NetworkPod(), { dir, flags, env, namespace: this });
    await pod.start();
    return pod;
  }

  /** A host. `flags` is one string. */
  async host(flags) {
    const host = await this.pod({ flags: ['--no-lan', '--host', ...flags.split(' ')] });
    return Object.assign(host, { invitation: (await host.run('admin', 'invite', 'create')).url });
  }
}

/** The namespace of the servers, `pods.test`. Pods trust the certificate in its `tlsFlags`. */
export async function newInternet(t) {
  const folder = await folderWith('internet', { hosts: `${SERVER} pods.test\n` });
  const [cert, key] = [join(folder, 'cert.pem'), join(folder, 'key.pem')];
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pods.test
    -addext subjectAltName=DNS:pods.test -addext basicConstraints=critical,CA:FALSE`;
  execFileSync('openssl', [...request.split(/\s+/), '-keyout', key, '-out', cert], { stdio: 'pipe' });
  const internet = await Namespace.create(t, ['unshare', '-Urnm', '--propagation', 'private'], { SSL_CERT_FILE: cert });
  internet.sh(`ip address add ${SERVER}/32 dev lo; mount --bind '${folder}/hosts' /etc/hosts`);
  return Object.assign(internet, { tlsFlags: `--tls-cert ${cert} --tls-key ${key}` });
}

/** Commands reach it over its Unix socket, which works across network namespaces. */
class NetworkPod extends Pod {
  async start() {
    this.child = this.namespace.spawn([PROGRAM, 'run', '--dir', this.dir, ...this.flags], this.env);
    const log = captureLog(this.dir, this.child);
    await until('the pod responds', () => {
      if (this.child.exitCode !== null) throw new Error(`the pod exited: ${log()}`);
      return this.ask('status').catch(() => false);
    });
  }

  async stop(signal = 'SIGTERM') {
    this.child.kill(signal);
    await once(this.child, 'exit');
  }

  /** The exit status and the output for people. */
  text(...args) {
    return spawnSync(PROGRAM, [...args, '--no-start', '--dir', this.dir], { encoding: 'utf8' });
  }

  /** Starts a command. The returned function waits for a named event, or else for the result. */
  stream(args, input) {
    const child = this.namespace.spawn([PROGRAM, ...args, '--json', '--no-start', '--dir', this.dir]);
    child.stdin.end(input);
    child.stderr.pipe(process.stderr);
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    return async (event = 'done') => {
      for (let line = await lines.next(); !line.done; line = await lines.next()) {
        const message = JSON.parse(line.value);
        if (message.error) throw new Error(line.value);
        if (message.event === event) return message;
      }
      throw new Error(`${args.join(' ')} ended without the event ${event}`);
    };
  }

  /** Links `other` as "desktop", with the text of the QR code or with the `words` alone. */
  async link(other, form = 'qr_text') {
    const admitting = this.stream(['device', 'link']);
    const code = (await admitting('code'))[form];
    const joining = other.stream(['device', 'join', '--code-file', '-', '--name', 'desktop'], code);
    const [{ digits }, { session }] = await Promise.all([joining('digits'), admitting('asking')]);
    await this.run('device', 'link', '--session', session, '--digits', digits);
    await joining();
    await settled(this, other);
  }

  usesPath(name, path) {
    const matches = (device) => device.name === name && device.path === path;
    return until(`the path to ${name} is ${path}`, async () => (await this.ask('status')).devices.some(matches));
  }

  has(...args) {
    return until(`${args[0]} arrives`, async () => (await this.run('data', 'get', ...args).catch(() => {}))?.document);
  }
}
