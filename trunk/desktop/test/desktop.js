// A user's home folder and desktop session: Xvfb, a private D-Bus and a notification server.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { until, untilOk } from '../../../sdk/js/test/support/wait.js';
import { folderWith } from '../../console/test/pod.js';

const BUS = ['org.freedesktop.DBus', '/org/freedesktop/DBus'];

/** The reason to skip a test that needs a session and `others`, if there is one. */
export function missing(...others) {
  const has = (name) => process.env.PATH.split(delimiter).some((dir) => existsSync(join(dir, name)));
  const absent = ['Xvfb', 'dbus-daemon', 'gdbus', 'dunst', ...others].find((name) => !has(name));
  return absent !== undefined && `${absent} is not installed`;
}

function procFile(pid, name) {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return '';
  }
}

export class Desktop {
  #notifications = '';

  /** `programs` are folders that come first on the session's PATH. */
  static async create(t, programs, files) {
    const [home, runtime] = [await folderWith('my home', files), await folderWith('run')];
    const env = {
      HOME: home,
      XDG_RUNTIME_DIR: runtime,
      PATH: [...programs, process.env.PATH].join(delimiter),
      LANG: 'C.UTF-8',
      NO_AT_BRIDGE: '1',
      RHIZOME_LAN: 'false',
      RHIZOME_CONSOLE_DIR: process.env.RHIZOME_CONSOLE_DIR,
    };
    const desktop = Object.assign(new Desktop(), { home, env });
    t.after(() => desktop.shutDown());
    return desktop;
  }

  async logIn() {
    // Only an abstract socket: in a network namespace, Xvfb would replace the file of a real display.
    const sockets = ['-displayfd', '1', '-nolisten', 'tcp', '-nolisten', 'unix'];
    const screen = this.start('Xvfb', ...sockets, '-screen', '0', '1280x900x24', '-noreset');
    this.env.DISPLAY = `:${String(await once(screen.stdout, 'data')).trim()}`;
    const address = (this.env.DBUS_SESSION_BUS_ADDRESS = `unix:path=${this.env.XDG_RUNTIME_DIR}/bus`);
    await once(this.start('dbus-daemon', '--session', '--print-address', `--address=${address}`).stdout, 'data');
    this.#notifications = '';
    this.start('stdbuf', '-oL', 'dunst', '-print').stdout.on('data', (text) => (this.#notifications += text));
    await this.waitForService('org.freedesktop.Notifications');
  }

  /** Ends the processes that inherited this session's private runtime folder, also the pod. */
  async shutDown() {
    const mark = `XDG_RUNTIME_DIR=${this.env.XDG_RUNTIME_DIR}\0`;
    const own = () => readdirSync('/proc').filter((pid) => /^\d+$/.test(pid) && procFile(pid, 'environ').includes(mark));
    const asked = new Set();
    await until('the session has ended', () => {
      const pids = own();
      for (const pid of pids.filter((it) => !asked.has(it))) {
        asked.add(pid);
        try {
          process.kill(Number(pid));
        } catch (error) {
          if (error.code !== 'ESRCH') throw error;
        }
      }
      return pids.length === 0;
    });
  }

  start(program, ...args) {
    const child = spawn(program, args, { env: this.env, cwd: this.home, stdio: ['ignore', 'pipe', 'ignore'] });
    child.stdout.resume().unref();
    return child;
  }

  async run(program, ...args) {
    return (await promisify(execFile)(program, args, { env: this.env, cwd: this.home })).stdout.trim();
  }

  /** Runs a command of `rhizome`, and returns the data of its result. */
  async rhizome(...args) {
    return JSON.parse((await this.run('rhizome', '--json', ...args)).split('\n').at(-1)).data;
  }

  call(name, path, method, ...args) {
    return this.run('gdbus', 'call', '--session', '-d', name, '-o', path, '-m', method, ...args);
  }

  property(name, path, type, property) {
    return this.call(name, path, 'org.freedesktop.DBus.Properties.Get', type, property);
  }

  waitForService(name) {
    const isUp = async () => (await this.call(...BUS, 'org.freedesktop.DBus.NameHasOwner', name)).includes('true');
    return until(`${name} runs`, isUp);
  }

  /** The title and body of each notification since the login. */
  get notifications() {
    const all = this.#notifications.matchAll(/summary: '(.*)'\n\tbody: '([^]*?)'\n\t/g);
    return [...all].map(([, title, body]) => `${title}: ${body}`);
  }

  notified(pattern) {
    return until(`a notification matches ${pattern}`, () => this.notifications.find((it) => pattern.test(it)));
  }

  /** Waits until the shell is on the bus. */
  tray() {
    return untilOk('the shell is on the bus', async () => {
      for (const name of (await this.call(...BUS, 'org.freedesktop.DBus.ListNames')).match(/:[\d.]+/g)) {
        const owner = await this.call(...BUS, 'org.freedesktop.DBus.GetConnectionUnixProcessID', name).catch(() => '');
        const pid = Number(/ (\d+)/.exec(owner)?.[1]);
        if (procFile(pid, 'comm') === 'rhizome-desktop\n') return new Tray(this, name, pid);
      }
    });
  }
}

/** The tray icon, used as a panel uses it. */
class Tray {
  constructor(desktop, name, pid) {
    Object.assign(this, { desktop, name, pid });
  }

  #menu(method, ...args) {
    return this.desktop.call(this.name, '/MenuBar', `com.canonical.dbusmenu.${method}`, ...args);
  }

  /** Opening the menu makes the shell ask the pod at once. */
  openMenu() {
    return this.#menu('AboutToShow', '0');
  }

  shows(text) {
    return untilOk(`the tray shows “${text}”`, async () => {
      await this.openMenu();
      const tip = await this.desktop.property(this.name, '/StatusNotifierItem', 'org.kde.StatusNotifierItem', 'ToolTip');
      if (tip.includes(text)) return true;
      throw new Error(tip.slice(tip.lastIndexOf(']')));
    });
  }

  /** Clicks an item. A click on a menu that has just changed is ignored, so this waits for `done`. */
  choose(label, done) {
    return untilOk(`“${label}” has worked`, async () => {
      if (await done()) return true;
      await this.openMenu();
      const items = (await this.#menu('GetLayout', '0', '1', '[]')).matchAll(/\((\d+), \{(.*?)\}/g);
      const [, id] = [...items].find(([, , properties]) => properties.includes(`<'${label}'>`));
      await this.#menu('Event', id, 'clicked', '<0>', '0');
    });
  }

  async has(label) {
    return (await this.#menu('GetLayout', '0', '1', '[]')).includes(`<'${label}'>`);
  }
}
