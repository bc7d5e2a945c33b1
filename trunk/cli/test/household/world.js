// The household: Ana's laptop and desktop, Ben's computer, and the host of both.

import { rm } from 'node:fs/promises';
import { settled } from '../../../../sdk/js/test/support/barrier.js';
import { call } from '../../../hosting/admin/test/support.js';
import { Pod, TIMEOUT_MS, until } from '../../../console/test/pod.js';
import { freeAddress } from '../../../console/test/ports.js';
import { Clock } from '../clock.js';
import { file } from '../story/commands.js';
import { AREAS, SPACE, areasOf, directory, isFolder } from './areas.js';
import { run } from './commands.js';
import { Oracle } from './oracle.js';

/** The owner of each computer. A replacement takes over the role of a lost one. */
export const OWNERS = { laptop: 'Ana', desktop: 'Ana', ben: 'Ben' };

export const AMPLE_QUOTA_BYTES = 2 ** 30;

// Pods inherit it. The default of ten minutes is longer than a claim may take.
process.env.RHIZOME_TIMING = `ancestor_ms=20000,${process.env.RHIZOME_TIMING ?? ''}`;

export class World {
  oracle = new Oracle();
  /** How often each claim was tested. */
  tested = new Map();
  /** How often each step applied. */
  applied = new Map();
  /** The computers and the host, by role. */
  pods = {};
  /** The flags that enter each person's recovery words. */
  words = {};
  /** The markers that edits wrote to each document. */
  recordValues = new Map();
  /** The copies of pods' folders that can be put back, by pod. */
  podCopies = new Map();
  /**
   * The albums that every holder of their area must have.
   * @type {{ title: string, area: string, hashes: string[] }[]}
   */
  albums = [];
  /** How long a claim may take to hold. */
  timeoutMs = TIMEOUT_MS;
  isQuotaTight = false;
  wasQuotaTight = false;
  /** Whether a fault has destroyed stored data. */
  hasLoss = false;
  /** The markers that the latest fault may have destroyed. Status must name those that it did. */
  atRisk = [];
  #created = new Set();
  #names = 0;

  get computers() {
    return Object.keys(OWNERS).flatMap((role) => this.pods[role] ?? []);
  }

  get everyone() {
    return [this.pods.host, ...this.computers];
  }

  /** Whether the host runs and accepts uploads. */
  get hasWorkingHost() {
    return this.pods.host.isUp && !this.isQuotaTight;
  }

  holdersOf(area) {
    return this.computers.filter((pod) => pod.areas.includes(area));
  }

  uniqueName(prefix) {
    return `${prefix}${++this.#names}`;
  }

  async setUp() {
    this.clock = await Clock.start();
    const addComputer = async (role) => (this.pods[role] = await this.newComputer(role));
    const starting = [this.newHost(), ...Object.keys(OWNERS).map(addComputer)];
    const [, laptop, desktop, ben] = await Promise.all(starting);
    for (const pod of [laptop, ben]) {
      await this.createIdentity(pod);
      await pod.addHost(await this.invitation(pod.person), '--yes');
    }
    await link(laptop, desktop);
    await settled(laptop, desktop);
    await run(laptop, 'space create', SPACE);
    await this.inviteBen();
    const created = new Set();
    for (const pod of this.computers) {
      for (const area of pod.areas.filter(isFolder)) {
        await (created.has(area) ? joinFolder : addFolder)(pod, area);
        created.add(area);
      }
    }
  }

  /** Starts an empty pod. Its address is fixed, so that pods find each other without the host. */
  async newPod(role, settings = {}) {
    const listen = settings.listen ?? (await freeAddress());
    const pod = await Pod.configured({ after() {} }, { ...settings, listen });
    this.#created.add(pod);
    return Object.assign(pod, { role, listen, isUp: true });
  }

  async newHost(listen) {
    listen ??= await freeAddress();
    return (this.pods.host = await this.newPod('host', { host: true, listen, browsers: listen }));
  }

  async newComputer(role) {
    const person = OWNERS[role];
    const folders = { only: new Map(), paused: new Set(), copies: new Map(), drafts: [] };
    const pod = await this.newPod(role);
    return Object.assign(pod, { person, name: role, areas: areasOf(person), ...folders });
  }

  async invitation(person) {
    return (await run(this.pods.host, 'admin invite create --quota 1GiB --for', person)).url;
  }

  async inviteBen() {
    const { link } = await run(this.pods.laptop, 'space invite --role writer', SPACE);
    await run(this.pods.ben, 'space join --as Ben', link);
  }

  async setQuota(bytes) {
    await this.pods.host.ask('admin.tenant.quota', { tenant: 'Ana', quota_bytes: bytes });
    this.isQuotaTight = bytes < AMPLE_QUOTA_BYTES;
    this.wasQuotaTight ||= this.isQuotaTight;
  }

  async start(...pods) {
    for (const pod of pods.filter(({ isUp }) => !isUp)) {
      await pod.start();
      pod.isUp = true;
    }
  }

  async stop(pod, signal) {
    pod.isUp = false;
    await pod.stop(signal);
  }

  /** Destroys a machine with its directories. */
  async destroy(pod) {
    await this.stop(pod, 'SIGKILL');
    // A decoder of the killed pod may still be writing.
    await rm(pod.home, { recursive: true, force: true, maxRetries: 5 });
    this.#created.delete(pod);
  }

  async close() {
    await Promise.all([...this.#created].map((pod) => this.destroy(pod)));
  }

  /** Status is not green until the recovery kit is confirmed. */
  async createIdentity(pod) {
    await run(pod, `init --name ${pod.person} --device-name ${pod.name} --kind laptop`);
    const { words, check_positions: positions } = await run(pod, 'recovery kit');
    const answers = positions.map((position) => `${position} ${words.split(' ')[position - 1]}\n`);
    await run(pod, 'recovery kit --answers-file', await file('answers', answers.join('')));
    this.words[pod.person] = ['--words-file', await file('words', words)];
  }
}

export async function link(admin, pod) {
  const offer = await call(admin, 'device.link');
  const code = (await offer('code')).words;
  const request = { code, name: pod.name, kind: 'desktop', at: [admin.listen] };
  const joining = await call(pod, 'device.join', request);
  const [{ digits }, { session }] = [await joining('digits'), await offer('asking')];
  await admin.ask('device.link.confirm', { session, digits });
  await Promise.all([offer('done'), joining('done')]);
}

function addFolder(pod, area) {
  return run(pod, 'folder add', directory(pod, area), ...(AREAS[area].flags ?? []));
}

export async function joinFolder(pod, area) {
  await until(`${pod.role} lists the folder ${area}`, async () =>
    (await pod.ask('folder.list')).folders.some(({ name }) => name === area));
  await addFolder(pod, area);
}
