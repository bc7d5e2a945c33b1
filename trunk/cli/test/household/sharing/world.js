// A small household for links and shares. It starts with Ana's laptop and the host, and gains her
// desktop, the space and its members when a step needs them.

import { mkdirSync } from 'node:fs';
import { settled } from '../../../../../sdk/js/test/support/barrier.js';
import { until } from '../../../../console/test/pod.js';
import { SPACE } from '../areas.js';
import { run } from '../commands.js';
import { World, link } from '../world.js';
import { FOLDER, catchUp, change, modeOf, pathOn, write } from './disk.js';
import { Tree } from './tree.js';

/**
 * @typedef {import('./tree.js').Entry} Entry
 * @typedef {object} Outlet A link or a share.
 * @property {string} id
 * @property {import('./approval.js').Approval} approval
 * @property {string} [url] The address of a link.
 * @property {string} [target] The id of a share's folder in the space.
 */

const BEACON = 'Beacon/beacon.txt';

/** Directories come before their files. */
const PATHS = [
  'Beacon', BEACON,
  'Outbox', 'Outbox/scan.txt', 'Outbox/key.txt', 'Outbox/Inner', 'Outbox/Inner/list.txt',
  'Trip', 'Trip/plan.md', 'Trip/map.txt', 'Trip/route.txt',
  'Medical', 'Medical/map.txt', 'Medical/passport.txt',
  'Locked', 'Locked/diary.txt', 'Deleted', 'Deleted/draft.txt',
];

const PRIVATE_PATH = 'Outbox/key.txt';

/** The embeds of the note. The last names no file. */
const EMBEDS = [
  { name: 'map.txt', isCommented: false },
  { name: 'route.txt', isCommented: false },
  { name: 'passport.txt', isCommented: true },
  { name: 'ticket.txt', isCommented: false },
];

export class SharingWorld extends World {
  tree = new Tree();
  /** `ids` has the `file` id of each photo that was ever in it. */
  album = { title: 'Holiday', photos: new Set(), ids: new Map() };
  /** @type {Outlet[]} Also those that have ended. */
  outlets = [];
  /** The computer whose changes the other one may still lack. */
  writer;
  wasVault = false;
  /** The withdrawn markers for which a later member has searched. */
  searched = new Set();

  /** A file that only `settle` changes. Its arrival shows that the pods have seen earlier changes. */
  get beacon() {
    return this.tree.at(BEACON);
  }

  get anasComputers() {
    return this.computers.filter(({ person }) => person === 'Ana');
  }

  async setUp() {
    const [, laptop] = await Promise.all([this.newHost(), this.newComputer('laptop')]);
    const { tree } = this;
    this.pods.laptop = laptop;
    await this.createIdentity(laptop);
    await laptop.addHost(await this.invitation('Ana'), '--yes');
    await change(this, laptop, async () => {
      write(laptop, tree.root);
      for (const path of PATHS) {
        const [name, parent = ''] = path.split(/\/(?=[^/]*$)/).reverse();
        const entry = tree.add(tree.at(parent), name, name.endsWith('.md') ? EMBEDS : []);
        write(laptop, Object.assign(entry, { isPrivate: path === PRIVATE_PATH }));
      }
      await run(laptop, 'folder add', pathOn(laptop, tree.root));
    });
  }

  async addDesktop() {
    const { host, laptop } = this.pods;
    await this.start(host, laptop);
    const desktop = Object.assign(await this.newComputer('desktop'), { name: this.uniqueName('desktop') });
    this.pods.desktop = desktop;
    await link(laptop, desktop);
    await settled(laptop, desktop);
    await until('the desktop lists the folder', async () => (await desktop.ask('folder.list')).folders.length > 0);
    mkdirSync(pathOn(desktop, this.tree.root), { mode: modeOf(this.tree.root) });
    await run(desktop, 'folder add', pathOn(desktop, this.tree.root), '--name', FOLDER);
    this.writer = laptop;
    await catchUp(this, desktop);
  }

  /** Creates the space, with Ben in it. */
  async addBen() {
    const { host, laptop } = this.pods;
    await this.start(host, laptop);
    await run(laptop, 'space create', SPACE);
    this.pods.ben = await this.newMember('Ben');
  }

  /** A new person joins the space. @param {string} person */
  async newMember(person) {
    const pod = Object.assign(await this.newPod(person.toLowerCase()), { person });
    await run(pod, 'init --name', person);
    await pod.joinSpace(this.pods.laptop, SPACE);
    return pod;
  }

  /**
   * The entry with this path, where `.` is the top. A number chooses among those for which `isFit`
   * holds, and prefers what links and shares have to do with.
   * @param {string | number} which @param {(entry: Entry) => boolean} isFit
   */
  choose(which, isFit) {
    const { tree, beacon } = this;
    const isFree = (it) => it !== beacon && it !== beacon.parent && !tree.ignored.has(it.name);
    const all = tree.entries.filter((it) => isFree(it) && isFit(it));
    if (typeof which === 'string') return all.find(({ path }) => (path || '.') === (which || '.'));
    const approvals = this.outlets.map(({ approval }) => approval).filter((it) => !it.isWithdrawn);
    const sources = all.filter((entry) => approvals.some(({ source }) => source === entry));
    const listed = all.filter((entry) => approvals.some((it) => it.due().some(({ file }) => file === entry)));
    const preferred = [[sources, listed], [listed, sources], []][which % 3];
    const entries = preferred.find(({ length }) => length > 0) ?? all;
    return entries[Math.floor(which / 3) % entries.length];
  }
}
