// A computer with the Debian package and a whole desktop: window manager, panel, portal and Chromium.

import { execFileSync } from 'node:child_process';
import { chmod, mkdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { FRUGAL } from '../../../../sdk/js/test/browser/flags.js';
import { driver, fullProgram, hasSandbox } from '../../../../sdk/js/test/browser/launch.js';
import { TIMEOUT_MS, until, untilOk } from '../../../../sdk/js/test/support/wait.js';
import { DESKTOP, Tab } from '../../../console/test/browser.js';
import { PROGRAM, ROOT, folderWith } from '../../../console/test/pod.js';
import { Desktop, missing } from '../desktop.js';

export const skip = missing('chromium', 'dex', 'dpkg-shlibdeps', 'openbox', 'xdotool', 'xfce4-panel');

const RETURNS_PER_TYPING = 40;

const WATCHER = 'org.kde.StatusNotifierWatcher';

const PANEL = `<channel name="xfce4-panel" version="1.0">
  <property name="configver" type="int" value="2"/>
  <property name="panels" type="array"><value type="int" value="1"/>
    <property name="panel-1" type="empty">
      <property name="position" type="string" value="p=6;x=0;y=0"/>
      <property name="plugin-ids" type="array"><value type="int" value="1"/></property>
    </property>
  </property>
  <property name="plugins" type="empty"><property name="plugin-1" type="string" value="systray"/></property>
</channel>`;

/** Builds the .deb, unless RHIZOME_DEB names one, and installs it below a new root. Returns its `usr`. */
export async function install() {
  const run = (program, ...args) => execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' }).trim();
  const [root, out] = [await folderWith('root'), await folderWith('dist')];
  const flags = ['--binary', PROGRAM, '--prebuilt-wasm', '--quick', '--out', out];
  const deb = process.env.RHIZOME_DEB ?? run(join(ROOT, 'trunk/cli/package/build.sh'), ...flags).split('\n').at(-1);
  await mkdir(join(root, 'var/lib/dpkg'), { recursive: true });
  run('dpkg', `--root=${root}`, `--log=${root}/log`, '--force-depends,not-root,bad-path', '--install', deb);
  return join(root, 'usr');
}

export class Computer {
  static async create(t, usr, files = {}) {
    // The shell starts this Chromium, which also lets the test operate it.
    const flags = [...FRUGAL, '--remote-debugging-port=0', '--disable-background-networking', '--password-store=basic'];
    if (!hasSandbox) flags.push('--no-sandbox');
    const script = `#!/bin/sh\nexec ${fullProgram} ${flags.join(' ')} --user-data-dir="$HOME/browser" "$@"`;
    const programs = await folderWith('bin', { chromium: script });
    await chmod(join(programs, 'chromium'), 0o700);
    const panel = { '.config/xfce4/xfconf/xfce-perchannel-xml/xfce4-panel.xml': PANEL };
    const desktop = await Desktop.create(t, [programs, join(usr, 'bin')], { ...panel, ...files });
    return Object.assign(new Computer(), { desktop, usr });
  }

  path(name) {
    return join(this.desktop.home, name);
  }

  /** The panel starts last, as it may at a real login. */
  async logIn() {
    const { desktop } = this;
    await rm(this.path('browser/DevToolsActivePort'), { force: true });
    await desktop.logIn();
    desktop.start('openbox');
    desktop.start('dex', '--autostart', '--search-paths', this.path('.config/autostart'));
    desktop.start('xfce4-panel', '--disable-wm-check', '--sm-client-disable');
    await desktop.waitForService(WATCHER);
  }

  /** Waits until the panel has the icon. */
  async findTray() {
    this.tray = await this.desktop.tray();
    const items = () => this.desktop.property(WATCHER, '/StatusNotifierWatcher', WATCHER, 'RegisteredStatusNotifierItems');
    await untilOk('the panel has the icon', async () => (await items()).includes(`'${this.tray.name}/`));
  }

  async startFromMenu() {
    this.desktop.start('dex', join(this.usr, 'share/applications/rhizome.desktop'));
    await this.findTray();
    return this.window();
  }

  /** Takes the window that the shell has opened. */
  async window() {
    // Playwright can hang if it attaches during the first navigation, so this waits for the sign-in.
    const origin = await untilOk('the console has signed in', async () => {
      const origin = `http://127.0.0.1:${parseInt(await readFile(this.path('browser/DevToolsActivePort')))}`;
      const targets = await (await fetch(`${origin}/json/list`)).json();
      return targets.some(({ url }) => url.includes('/#/')) && origin;
    });
    this.browser = await (await driver()).connectOverCDP(origin, { timeout: TIMEOUT_MS });
    const [page] = this.browser.contexts()[0].pages();
    page.setDefaultTimeout(TIMEOUT_MS);
    await page.setViewportSize(DESKTOP);
    await page.emulateMedia({ reducedMotion: 'reduce' });
    this.tab = Object.assign(new Tab(), { page, look: { viewport: DESKTOP, colorScheme: 'light' } });
    page.on('pageerror', (error) => this.tab.errors.push(error.stack));
    return this.tab;
  }

  /** Types a path into the portal's folder dialog. */
  async pick(dir) {
    const xdotool = (...args) => this.desktop.run('xdotool', ...args);
    const find = () => xdotool('search', '--onlyvisible', '--name', 'Choose a folder for Rhizome').catch(() => '');
    const dialog = await until('the folder dialog opens', find);
    const type = async () => {
      await xdotool('windowactivate', '--sync', dialog);
      await xdotool('key', 'alt+Home', 'ctrl+l', 'ctrl+a');
      await xdotool('type', `${dir}/`);
    };
    // GTK ignores Return until it has looked the path up, and its completion can garble fast typing.
    let presses = 0;
    await until('the folder dialog closes', async () => {
      if (!(await find())) return true;
      await (presses++ % RETURNS_PER_TYPING ? xdotool('key', 'Return') : type());
    });
  }

  async shutDown() {
    await this.browser.close();
    await this.desktop.shutDown();
  }
}
