// A Windows computer under Wine, in a prefix of its own. `prepare.sh` builds what it runs.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));
export const BUILT = resolve(ROOT, process.env.CARGO_TARGET_DIR ?? 'target', 'windows');

export const PROFILE = String.raw`C:\users\ana`;
export const PROGRAMS = String.raw`${PROFILE}\AppData\Local\Programs\Rhizome`;

const TIMEOUT_MS = 10 * 60_000;

export class Wine {
  // The container of `prepare.sh` can write only below /tmp.
  #top = mkdtempSync('/tmp/rhizome-wine-');
  #runs = 0;

  /** Creates the prefix. The null display driver lets programs have windows without a screen. */
  async install() {
    await this.start('wineboot', '--init').ended;
    await this.run('reg', 'add', String.raw`HKCU\Software\Wine\Drivers`, '/v', 'Graphics', '/d', 'null', '/f');
    await this.powerOff();
    await this.powerOn();
  }

  /** Starts Wine's own processes, which would otherwise inherit the output of the next program. */
  async powerOn() {
    await this.#spawn(['wineserver', '--persistent']).ended;
    await this.run('cmd', '/c', 'exit');
  }

  /** Saves the registry, and ends every process of this prefix. */
  async powerOff() {
    await this.#spawn(['wineserver', '--kill']).ended;
    await this.#spawn(['wineserver', '--wait']).ended;
  }

  async destroy() {
    await this.powerOff();
    // Debian's Wine keeps its socket in a temporary folder that this file names.
    const record = join(this.#top, 'prefix/wineserver');
    const socketFolder = existsSync(record) && readFileSync(record, 'utf8').match(/^wine-\w+/)?.[0];
    if (socketFolder) rmSync(join('/tmp', socketFolder), { recursive: true, force: true });
    rmSync(this.#top, { recursive: true, force: true, maxRetries: 5 });
  }

  /**
   * Where a path on drive C is on this machine.
   * @param {string} path
   */
  local(path) {
    return join(this.#top, 'prefix/drive_c', path.slice(3).replaceAll('\\', '/'));
  }

  /**
   * @param {string} path
   * @param {string | Uint8Array} contents
   */
  write(path, contents) {
    mkdirSync(dirname(this.local(path)), { recursive: true });
    writeFileSync(this.local(path), contents);
    return path;
  }

  /** @param {string[]} words */
  start(...words) {
    return this.#spawn(['wine', ...words]);
  }

  /**
   * Runs a program, which must succeed, and returns its output.
   * @param {string[]} words
   */
  async run(...words) {
    const { ended, output, errors } = this.start(...words);
    const code = await ended;
    if (code !== 0) throw new Error(`${words.join(' ')} exited with ${code}:\n${output()}${errors()}`);
    return output();
  }

  /**
   * The ids of the processes that run a program.
   * @param {string} name
   */
  async processes(name) {
    const rows = (await this.run('tasklist', '/fo', 'csv', '/nh')).split('\n').map((row) => row.split('"'));
    return rows.filter((row) => row[1] === name).map((row) => row[3]);
  }

  /**
   * Output goes to files, because a background process would keep a pipe open.
   * @param {string[]} words
   */
  #spawn(words) {
    this.#runs += 1;
    const files = ['out', 'err'].map((ending) => join(this.#top, `${this.#runs}.${ending}`));
    const descriptors = files.map((file) => openSync(file, 'a'));
    const env = {
      PATH: '/usr/local/bin:/usr/bin:/bin',
      HOME: this.#top,
      USER: 'ana',
      LANG: 'C.UTF-8',
      WINEPREFIX: join(this.#top, 'prefix'),
      WINEDEBUG: '-all',
      WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe=',
    };
    const options = { cwd: this.#top, env, timeout: TIMEOUT_MS };
    const child = spawn(join(BUILT, 'with-wine'), words, { ...options, stdio: ['ignore', ...descriptors] });
    descriptors.forEach((descriptor) => closeSync(descriptor));
    const [output, errors] = files.map((file) => () => readFileSync(file, 'utf8'));
    return { ended: once(child, 'exit').then(([code]) => code), output, errors };
  }
}
