// Node processes that share a bucket behind one address, and the devices of their tenants.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { NativePod, program, skip as noProgram } from '../../../../sdk/js/test/native.js';
import { settled } from '../../../../sdk/js/test/support/barrier.js';
import { addLog } from '../../../../sdk/js/test/support/logs.js';
import { TIMEOUT_MS } from '../../../../sdk/js/test/support/wait.js';
import { CREDENTIALS, balancer, folder, freePort, hasMinio, kill, start, until } from './servers.js';

export const skip = noProgram || (!hasMinio && 'minio is not installed');
export const APP = 'org.example.fleet';

export class Pod extends NativePod {
  static async prepare(t, name, settings = {}) {
    const pod = Object.assign(new Pod(), { folder: folder(name), port: await freePort() });
    const network = { RHIZOME_LAN: 'false', RHIZOME_LISTEN: `127.0.0.1:${pod.port}` };
    const { RHIZOME_TIMING } = process.env;
    pod.env = { RHIZOME_TIMING, HOME: pod.folder, RHIZOME_DIR: pod.folder, RHIZOME_LOG: 'info', ...CREDENTIALS, ...network, ...settings };
    t.after(() => pod.kill());
    return pod;
  }

  async run() {
    const log = openSync(`${this.folder}.log`, 'a');
    this.process = start(this.program ?? program, ['run'], { env: this.env, stdio: ['ignore', log, log] });
    addLog(this.folder, () => this.log());
    await until('the pod starts', () => this.process.exitCode !== null || this.ask('pod.ping', {}));
    if (this.process.exitCode !== null) throw new Error(this.log().slice(-600));
    return this;
  }

  log() {
    return readFileSync(`${this.folder}.log`, 'utf8');
  }

  kill() {
    return kill(this.process);
  }

  /** Runs a command, and resolves with its data. */
  async command(line) {
    const args = ['--json', '--yes', '--no-start', ...line.split(' ')];
    const child = start(this.program ?? program, args, { env: this.env, stdio: ['ignore', 'pipe', 'inherit'] });
    const last = JSON.parse((await text(child.stdout)).trim().split('\n').at(-1));
    if (last.error) throw new Error(`${line}: ${JSON.stringify(last.error)}`);
    return last.data;
  }

  /** Calls a streaming method. The result reads up to the next event of a kind. */
  events(method, body) {
    const stream = this.lines(method, body);
    return async (kind) => {
      for (;;) {
        const { value } = await stream.next();
        if (value.error) throw new Error(`${method}: ${JSON.stringify(value.error)}`);
        if (value.event === kind) return value;
      }
    };
  }

  /** Publishes a site with this front page and other files. */
  async publish(name, page, files = {}) {
    const pages = folder(name);
    Object.entries({ 'index.html': page, ...files }).forEach(([file, text]) => writeFileSync(join(pages, file), text));
    return (await this.command(`site publish ${pages} --name ${name}`)).site;
  }

  /** Writes a new document, and records it once it is confirmed. */
  async confirm(timeout = TIMEOUT_MS) {
    const path = `notes/${randomUUID()}`;
    const request = { app: APP, path, fields: { path }, wait: 'committed', timeout_ms: timeout };
    assert.match((await this.ask('data.set', request)).durability, /committed|pinned/);
    this.confirmed.push(path);
  }

  /** Writes continuously. The result stops that, and resolves with the error that ended it, if any. */
  load() {
    let isWanted = true;
    const write = async () => {
      while (isWanted) await this.confirm();
    };
    const ended = write().catch((error) => error);
    return () => {
      isWanted = false;
      return ended;
    };
  }

  progresses(writes = 10) {
    const goal = this.confirmed.length + writes;
    return until('more writes are confirmed', () => this.confirmed.length >= goal);
  }

  hasVoters(count) {
    return until(`${count} voters`, async () => {
      const { voters, committed_all: isSettled } = (await this.ask('status', {})).order;
      return isSettled && voters.length === count && voters.includes('cloud');
    });
  }

  /** Asserts that it has every confirmed write of its identity, and has seen no fork. */
  async isComplete() {
    assert.ok(this.confirmed.length > 0);
    for (const path of this.confirmed) {
      assert.deepEqual((await this.ask('data.get', { app: APP, path })).document.fields, { path });
    }
    assert.doesNotMatch(this.log(), /ALARM|panicked|rolled back/);
  }
}

export class Fleet {
  devices = [];
  prefix = randomUUID();
  heartbeatMs = 1000;

  static async create(t, endpoint) {
    const fleet = Object.assign(new Fleet(), { t, endpoint });
    fleet.address = await balancer(t, (port) => fleet.devices.findLast((it) => it.port === port)?.via.port);
    return fleet;
  }

  /** A new host with two running nodes. */
  static async start(t, endpoint) {
    const fleet = await Fleet.create(t, endpoint);
    await fleet.migrate(await fleet.host());
    // In turn, so that the second node knows the first without waiting for its next heartbeat.
    return [fleet, await fleet.node(), await fleet.node()];
  }

  async host(settings) {
    const host = await Pod.prepare(this.t, 'node', { RHIZOME_HOST: 'true', RHIZOME_ADVERTISE: this.address, ...settings });
    host.env.RHIZOME_BROWSERS = `127.0.0.1:${host.port}`;
    return host;
  }

  async migrate(host, ...flags) {
    const line = ['admin storage migrate', `s3://rhizome/${this.prefix}`, '--endpoint', this.endpoint, ...flags];
    const result = await host.command(line.join(' '));
    const settings = JSON.stringify({ ...JSON.parse(readFileSync(result.storage_file)), heartbeat_ms: this.heartbeatMs });
    this.file = join(folder('secret'), 'host-storage.json');
    [this.file, result.storage_file].forEach((file) => writeFileSync(file, settings));
    return result;
  }

  /** Starts a node from nothing but the storage file. */
  async node() {
    return (await this.host({ RHIZOME_STORAGE_FILE: this.file })).run();
  }

  /** A device whose datagrams the balancer sends to the node `via`. */
  async device(via, confirmed = []) {
    const device = Object.assign(await Pod.prepare(this.t, 'device'), { via, confirmed });
    // Set this to an earlier release's binary to test mixed versions.
    device.program = process.env.RHIZOME_DEVICE_PROGRAM;
    this.devices.push(device);
    return device.run();
  }

  async tenant(name, via) {
    const laptop = await this.device(via);
    await laptop.ask('identity.create', { name, device_name: 'laptop', kind: 'laptop' });
    laptop.words = (await laptop.ask('recovery.kit', {})).words;
    await laptop.ask('peer.add', { address: (await via.ask('admin.invite.create', { label: name })).url });
    await laptop.hasVoters(1);
    await laptop.confirm();
    await settled(laptop);
    return laptop;
  }

  /** Links a new device that dials `at`. */
  async link(laptop, via, kind, at = `127.0.0.1:${laptop.port}`) {
    const [device, admitter] = [await this.device(via, laptop.confirmed), laptop.events('device.link', {})];
    const newcomer = device.events('device.join', { code: (await admitter('code')).words, name: kind, kind, at: [at] });
    const [{ digits }, { session }] = await Promise.all([newcomer('digits'), admitter('asking')]);
    await laptop.ask('device.link.confirm', { session, digits });
    await Promise.all([newcomer('done'), admitter('done')]);
    await settled(laptop, device);
    return device;
  }

  /** Destroys the laptop, so that only the host has its data, and restores it from the 24 words. */
  async recover(laptop, via, retired = 'laptop') {
    await laptop.kill();
    const device = await this.device(via, laptop.confirmed);
    const request = { words: laptop.words, peer: this.address, name: `${retired} 2`, kind: 'laptop', retire: [retired] };
    await device.events('recovery.restore', request)('done');
    await device.isComplete();
    await device.confirm();
    return device;
  }
}

/** Reconnects a device through another node. */
export async function move(device, via) {
  await device.stop();
  await Object.assign(device, { via }).run();
}
