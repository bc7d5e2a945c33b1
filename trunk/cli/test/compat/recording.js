// Saves and opens the pod folders of one recording; see tests/spec/compat/README.md.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { lockPorts } from '../../../../sdk/js/test/compat/releases.js';
import { PROGRAM, Pod, ROOT, folderWith } from '../../../console/test/pod.js';
import { freePort } from '../../../console/test/ports.js';

/** The name of the host in each recording. */
export const HOST = 'store';

/** The files in a pod's folder that contain absolute paths. */
const PATH_LISTS = ['folders.json', 'pins.json'];

export const sha256 = (bytes) => createHash('sha256').update(bytes).digest('hex');

export class Recording {
  #t;
  #root;
  #ports;
  #pods = new Map();
  #command;

  /** An empty one. `ports` has the UDP port of each pod that will be saved. */
  static async create(t, ports) {
    await lockPorts(Math.min(...Object.values(ports)));
    const recording = new Recording();
    [recording.#t, recording.#root, recording.#ports] = [t, await folderWith('r'), ports];
    return recording;
  }

  /** A temporary copy, whose pods use the directories and pins of that copy. */
  static async open(t, release, name) {
    const source = join(ROOT, 'tests/spec/compat', release, name);
    const expected = JSON.parse(readFileSync(join(source, 'expected.json'), 'utf8'));
    const recording = await Recording.create(t, expected.ports);
    execFileSync('tar', ['--no-same-owner', '-xzf', join(source, 'folders.tar.gz')], { cwd: recording.#root, stdio: 'pipe' });
    const lists = Object.keys(expected.ports).flatMap((pod) => PATH_LISTS.map((file) => recording.path(pod, file)));
    for (const list of lists.filter((file) => existsSync(file))) {
      writeFileSync(list, readFileSync(list, 'utf8').replaceAll(expected.root, recording.#root));
    }
    return Object.assign(recording, { expected, words: ['--words-file', join(source, 'words.txt')] });
  }

  path(...parts) {
    return join(this.#root, ...parts);
  }

  write(path, contents) {
    mkdirSync(dirname(this.path(path)), { recursive: true, mode: 0o700 });
    writeFileSync(this.path(path), contents);
    return this.path(path);
  }

  /** The hash of each file below a directory, except those of `.rhizome`. */
  tree(directory) {
    const names = readdirSync(this.path(directory), { recursive: true }).filter((name) => !name.includes('.rhizome'));
    const files = names.sort().filter((name) => statSync(this.path(directory, name)).isFile());
    return Object.fromEntries(files.map((name) => [name, sha256(readFileSync(this.path(directory, name)))]));
  }

  /** Starts the pod of a folder, which is empty unless it was recorded. */
  async start(name, settings) {
    const listen = `127.0.0.1:${this.#ports[name] ?? (await freePort())}`;
    const all = Object.entries({ host: name === HOST, listen, advertise: [listen], ...settings });
    this.write(`${name}/config.toml`, ['[pod]', ...all.map(([key, value]) => `${key} = ${JSON.stringify(value)}`)].join('\n'));
    const pod = Object.assign(this.#pod(name), { listen });
    this.#pods.set(name, pod);
    this.#t.after(() => pod.stop());
    await pod.start();
    return pod;
  }

  /** Pods that start from now on wait only briefly for a space's voter, which will not respond. */
  expectLostVoter() {
    this.#command = ['env', 'RHIZOME_TIMING=lost_voter_ms=2000', PROGRAM];
  }

  /** Starts Ana's pod `home` as a new tenant of `host`. */
  async startTenant(host) {
    const home = await this.start('home');
    await home.run('init', '--name', 'Ana', '--device-name', 'home', '--kind', 'laptop');
    await home.addHost((await host.run('admin', 'invite', 'create')).url, '--yes');
    return home;
  }

  /** Starts the pod `new`, and runs `NOUN restore` there with the recorded words. */
  async restore(noun, ...source) {
    const pod = await this.start('new');
    await pod.run(noun, 'restore', ...source, ...this.words, '--name', 'new', '--yes');
    return pod;
  }

  /** Replaces the stopped host's folder with its recorded backup. */
  async restoreHost(backup = 'host-backup') {
    rmSync(this.path(HOST), { recursive: true });
    await this.#pod(HOST).run('admin', 'backup', 'restore', this.path(backup));
  }

  /** Backs the host up, stops the pods, and saves everything in the new folder `out`. */
  async save(out, expected, { hasHostBackup = true, whenStopped } = {}) {
    const { words } = await this.#pods.get('home').run('recovery', 'kit');
    if (hasHostBackup) await this.#pods.get(HOST).run('admin', 'backup', 'create', '--to', this.path('host-backup'));
    for (const pod of [...this.#pods.values()].reverse()) await pod.stop();
    await whenStopped?.();
    mkdirSync(out);
    writeFileSync(join(out, 'words.txt'), `${words}\n`);
    writeFileSync(join(out, 'expected.json'), `${JSON.stringify({ root: this.#root, ports: this.#ports, ...expected }, null, 1)}\n`);
    const flags = ['--format=posix', '--numeric-owner', '--owner=0', '--group=0', '--exclude=run'];
    execFileSync('tar', [...flags, '-czf', join(out, 'folders.tar.gz'), ...readdirSync(this.#root)], { cwd: this.#root });
  }

  #pod(name) {
    return Object.assign(new Pod(), { name, dir: this.path(name), flags: [], command: this.#command, home: this.#root });
  }
}

/** The documents that `data export` prints with `flags`. */
export async function documents(pod, ...flags) {
  const lines = (await pod.output(['data', 'export', ...flags])).trim().split('\n').map((line) => JSON.parse(line));
  const found = lines.filter((line) => line.fields).map(({ app, path, fields }) => ({ app, path, fields }));
  assert.ok(found.length > 0, `${pod.name} exports no document`);
  return found;
}

/** Asserts that two values are equal, except that objects in `found` may have more keys. */
export function assertContains(found, recorded) {
  assert.notEqual(recorded, undefined, 'no value was recorded');
  assert.deepEqual(withKeysOf(recorded, found), recorded);
}

function withKeysOf(recorded, found) {
  if (!(recorded instanceof Object && found instanceof Object)) return found;
  if (Array.isArray(found)) return found.map((item, at) => withKeysOf(recorded[at], item));
  return Object.fromEntries(Object.keys(recorded).map((key) => [key, withKeysOf(recorded[key], found[key])]));
}
