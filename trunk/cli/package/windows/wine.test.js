// The Windows installer and programs under Wine, with a Linux pod. `cargo verify windows` runs it.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { eventually, passes, until } from '../../../../sdk/js/test/support/wait.js';
import { Pod, ROOT, folderWith } from '../../../console/test/pod.js';
import { call } from '../../../hosting/admin/test/support.js';
import { BUILT, PROFILE, PROGRAMS, Wine } from './wine.js';

const RHIZOME = `${PROGRAMS}\\rhizome.exe`;
const DATA = `${PROFILE}\\AppData\\Local\\rhizome\\data`;
const OLD_DATA = `${PROFILE}\\AppData\\Roaming\\rhizome\\data`;
const FOLDER = `${PROFILE}\\Documents\\Ana's Füles`;
const CURRENT = 'HKCU\\Software\\Microsoft\\Windows\\CurrentVersion';
const FORBIDDEN = ['a:b.txt', 'aux.c', 'dot.', 'why?/inner.txt', 'back\\slash'];

/** Unit tests that need streams, inherited access lists, or a creation time, which Wine does not keep. */
const NEED_REAL_WINDOWS = ['not_under_wine', 'put_back_with_its_old_date'];

const wine = new Wine();
before(() => wine.install());
after(() => wine.destroy());

const rhizome = async (...words) => JSON.parse((await wine.run(RHIZOME, '--json', ...words)).trim().split('\n').at(-1)).data;
const exists = (path) => fs.existsSync(wine.local(path));
const loginEntries = () => wine.run('reg', 'query', `${CURRENT}\\Run`);

async function install(version) {
  const script = join(ROOT, 'trunk/cli/package/windows/build.sh');
  execFileSync(script, ['--quick', '--binaries', BUILT, '--version', version, '--out', wine.local('C:\\setup')]);
  await wine.run(`C:\\setup\\rhizome-${version}-setup.exe`, '/S');
  assert.ok((await wine.run('reg', 'query', `${CURRENT}\\Uninstall\\Rhizome`)).includes(version));
}

/** The hash of each file below `top`, by path. */
function tree(top, without = []) {
  const paths = fs.readdirSync(top, { recursive: true }).filter((path) => !path.startsWith('.rhizome') && !without.includes(path));
  const files = paths.filter((path) => fs.lstatSync(join(top, path)).isFile());
  return Object.fromEntries(files.map((path) => [path, createHash('sha256').update(fs.readFileSync(join(top, path))).digest('hex')]));
}

for (const name of ['system', 'store', 'directory']) {
  test(`the unit tests of ${name} pass`, async (t) => {
    const program = wine.write(`C:\\tests\\${name}.exe`, fs.readFileSync(join(BUILT, `rhizome_${name}.test.exe`)));
    fs.cpSync(join(ROOT, 'root/store/fixtures'), wine.local('C:\\tests\\fixtures'), { recursive: true });
    const output = await wine.run('cmd', '/c', 'cd', '/d', 'C:\\tests', '&&', program, ...NEED_REAL_WINDOWS.flatMap((filter) => ['--skip', filter]));
    assert.match(output, /test result: ok\. [1-9]/);
    t.diagnostic(output.match(/test result.*/)[0]);
  });
}

/** Each step needs the ones before it. */
const STEPS = {
  async 'installs for one user, and keeps keys out of the roaming profile'() {
    wine.write(`${PROFILE}\\AppData\\Roaming\\rhizome\\config\\config.toml`, '[pod]\nlan = false\n');
    await install('0.0.1');
    assert.ok((await loginEntries()).includes(`"${PROGRAMS}\\rhizome-desktop.exe" --background`));
    assert.ok(exists(`${PROFILE}\\AppData\\Roaming\\Microsoft\\Windows\\Start Menu\\Programs\\Rhizome.lnk`));
    assert.match(await wine.run(RHIZOME, '--version'), /^rhizome /);
  },

  async 'links to a Linux pod and syncs documents'({ linux }) {
    const offer = await call(linux, 'device.link');
    const code = wine.write('C:\\code.txt', [(await offer('code')).words].flat().join(' '));
    const at = `127.0.0.1:${fs.readFileSync(join(linux.dir, 'port'))}`;
    const joining = wine.start(RHIZOME, '--json', 'device', 'join', '--code-file', code, '--name', 'windows', '--at', at);
    const [, digits] = await passes('it shows digits', () => joining.output().match(/"digits": ?"([^"]+)"/) ?? assert.fail(joining.output() + joining.errors()));
    await linux.run('device', 'link', '--session', (await offer('asking')).session, '--digits', digits);
    await offer('done');
    assert.equal(await joining.ended, 0);
    assert.ok(exists(`${DATA}\\transport.key`) && !exists(OLD_DATA));
    await rhizome('data', 'set', 'notes/windows', 'text=Grüße');
    await linux.run('data', 'set', 'notes/linux', 'n=1');
    await eventually(async () => (await linux.run('data', 'get', 'notes/windows')).document.fields.text, 'Grüße');
    await eventually(async () => (await rhizome('data', 'get', 'notes/linux')).document.fields.n, 1);
  },

  async 'syncs a real tree both ways'({ linux, here, there, agree }) {
    fs.cpSync(join(ROOT, 'docs'), join(here, 'docs'), { recursive: true });
    fs.cpSync(join(ROOT, 'trunk/folders'), join(there, 'sources'), { recursive: true });
    await linux.run('folder', 'add', here, '--name', 'Files');
    await passes('the folder is known', async () => assert.equal((await rhizome('folder', 'list')).folders.length, 1));
    await rhizome('folder', 'add', FOLDER, '--name', 'Files', '--yes');
    await agree();
    assert.ok(Object.keys(tree(there)).length > 150);
    assert.equal((await rhizome('folder', 'list')).folders[0].dir, FOLDER);

    fs.renameSync(join(there, 'docs/guide'), join(there, 'docs/manual'));
    fs.rmSync(join(there, 'docs/limits.md'));
    fs.appendFileSync(join(here, 'sources/folder/Cargo.toml'), '# edited\n');
    fs.renameSync(join(here, 'docs/glossary.md'), join(here, 'docs/Glossary.md'));
    await agree();
    const paths = tree(there);
    assert.ok(paths['docs/manual/install.md'] && paths['docs/Glossary.md'] && !paths['docs/limits.md']);
    assert.match(fs.readFileSync(join(there, 'sources/folder/Cargo.toml'), 'utf8'), /# edited/);
  },

  async 'reports forbidden names, and never deletes them elsewhere'({ here, there, agree }) {
    fs.mkdirSync(join(here, 'names/why?'), { recursive: true });
    [...FORBIDDEN, 'fine.txt'].forEach((name) => fs.writeFileSync(join(here, 'names', name), name));
    await passes('they are reported', async () => {
      const { skipped } = (await rhizome('folder', 'list')).folders[0];
      const isReported = (name) => skipped.some(({ path, reason }) => path === `names/${name}` && /forbidden/.test(reason));
      assert.deepEqual(FORBIDDEN.filter((name) => !isReported(name)), [], JSON.stringify(skipped));
    });
    await agree();
    fs.rmSync(join(there, 'names'), { recursive: true });
    await agree();
    assert.deepEqual(Object.keys(tree(join(here, 'names'))).sort(), FORBIDDEN.toSorted());
  },

  async 'keeps an edit that has the old size and time'({ here, there, agree }) {
    const edit = (top, text) => {
      fs.writeFileSync(join(top, 'vault.bin'), `\0${text}`);
      fs.utimesSync(join(top, 'vault.bin'), 1e9, 1e9);
    };
    edit(there, 'one');
    await agree();
    await rhizome('stop');
    edit(there, 'two');
    fs.writeFileSync(join(here, 'vault.bin'), '\0from Linux');
    await agree();
    const copies = fs.readdirSync(here).filter((name) => name.startsWith('vault'));
    assert.deepEqual(copies.map((name) => fs.readFileSync(join(here, name), 'utf8')).sort(), ['\0from Linux', '\0two']);
  },

  async 'survives kills during transfers'({ here, there, agree }) {
    for (const round of [1, 2, 3]) {
      await rhizome('data', 'set', `kills/${round}`, `n=${round}`);
      const [pod] = await wine.processes('rhizome.exe');
      const name = (side, n) => `kill-${round}-${side}-${n}`;
      for (let n = 0; n < 30; n += 1) {
        fs.writeFileSync(join(here, name('linux', n)), randomBytes(50_000));
        fs.writeFileSync(join(there, name('windows', n)), randomBytes(50_000));
      }
      const written = { ...tree(here, FORBIDDEN.map((it) => `names/${it}`)), ...tree(there) };
      const staging = join(there, '.rhizome/tmp');
      await until('files arrive', () => fs.readdirSync(staging).length > 0 || fs.existsSync(join(there, name('linux', 0))));
      await wine.run('taskkill', '/f', '/pid', pod);
      await eventually(() => wine.processes('rhizome.exe'), []);
      assert.equal((await rhizome('data', 'get', `kills/${round}`)).document.fields.n, round);
      await agree();
      assert.deepEqual(tree(there), written);
    }
    const { findings } = await rhizome('doctor');
    assert.deepEqual(findings.filter(({ level }) => level === 'problem'), []);
  },

  async 'restores a backup'({ linux, there }) {
    const words = wine.write('C:\\words.txt', [(await linux.run('recovery', 'kit')).words].flat().join(' '));
    fs.mkdirSync(wine.local('C:\\Backup'));
    await rhizome('pin', 'add', 'disk', 'C:\\Backup');
    await rhizome('pin', 'verify', 'disk');
    const restored = (...rest) => rhizome('--dir', 'C:\\Restored', ...rest);
    await restored('pin', 'restore', 'C:\\Backup', '--words-file', words, '--offline', '--yes');
    assert.equal((await restored('data', 'get', 'notes/windows')).document.fields.text, 'Grüße');
    fs.mkdirSync(wine.local('C:\\Again'));
    await restored('folder', 'add', 'C:\\Again', '--name', 'Files', '--yes');
    await eventually(() => tree(wine.local('C:\\Again')), tree(there));
  },

  async 'upgrades while pods run'({ here, agree }) {
    const running = await wine.processes('rhizome.exe');
    assert.equal(running.length, 2);
    await wine.run('reg', 'delete', `${CURRENT}\\Run`, '/v', 'Rhizome', '/f');
    fs.writeFileSync(wine.local(`${PROGRAMS}\\LICENSE-MIT`), 'old');
    await install('0.0.2');
    assert.notEqual(fs.readFileSync(wine.local(`${PROGRAMS}\\LICENSE-MIT`), 'utf8'), 'old');
    assert.ok(!exists(`C:\\Restored\\run\\rhizome.pipe`), 'the pod in another folder stopped cleanly');
    assert.doesNotMatch(await loginEntries(), /Rhizome/, "the user's choice stays");
    await until('the shell has started the pod', () => exists(`${DATA}\\run\\rhizome.pipe`));
    assert.equal((await wine.processes('rhizome-desktop.exe')).length, 1);
    fs.writeFileSync(join(here, 'upgraded.txt'), 'new');
    await agree();
  },

  async 'stops cleanly at logoff, and starts at login'() {
    // Wine 10 can hang if a program exits during a logoff and another is next, so each is alone.
    const logOff = async (program) => {
      assert.equal((await wine.processes(program)).length, 1);
      await wine.run('wineboot', '--end-session', '--force', '--kill');
      await eventually(() => wine.processes(program), []);
    };
    await rhizome('stop');
    await eventually(() => wine.processes('rhizome.exe'), []);
    await logOff('rhizome-desktop.exe');
    await rhizome('service', 'install');
    await rhizome('data', 'get', 'notes/windows');
    await logOff('rhizome.exe');
    assert.ok(!exists(`${DATA}\\run\\rhizome.pipe`), 'a killed pod leaves this file');
    await wine.run('wineboot');
    await until('the pod runs', () => exists(`${DATA}\\run\\rhizome.pipe`));
    assert.equal((await rhizome('service', 'status')).running, true);
  },

  async 'uninstalls and keeps the data'({ there }) {
    const files = tree(there);
    await wine.run(`${PROGRAMS}\\rhizome-desktop.exe`, '--login', 'on');
    await wine.run(`${PROGRAMS}\\uninstall.exe`, '/S');
    await until('the program is gone', () => !exists(PROGRAMS));
    assert.deepEqual(await wine.processes('rhizome.exe'), []);
    assert.doesNotMatch(await loginEntries(), /rhizome/i);
    await passes('it is not listed', () => assert.rejects(wine.run('reg', 'query', `${CURRENT}\\Uninstall\\Rhizome`)));
    assert.deepEqual(tree(there), files);
  },

  async 'finds a pod in the old location'({ here }) {
    fs.renameSync(wine.local(DATA), wine.local(OLD_DATA));
    await install('0.0.3');
    assert.equal((await rhizome('data', 'get', 'notes/windows')).document.fields.text, 'Grüße');
    assert.ok(!exists(DATA));
    FORBIDDEN.forEach((name) => assert.equal(fs.readFileSync(join(here, 'names', name), 'utf8'), name));
  },
};

test('a Windows computer', async (t) => {
  const linux = await Pod.withIdentity(t);
  const long = `${'a long directory name/'.repeat(14)}file.txt`;
  const here = await folderWith('Files', { 'é/写真.jpg': randomBytes(3 << 20), empty: '', [long]: 'deep' });
  const there = wine.local(FOLDER);
  // Wine misses events in older subdirectories; `sync` scans.
  const agree = () =>
    passes('both folders agree', async () => {
      await Promise.allSettled([rhizome('sync', '--timeout', '30s'), linux.run('sync', '--timeout', '30s')]);
      assert.deepEqual(tree(there), tree(here, FORBIDDEN.map((name) => `names/${name}`)));
    });
  for (const [name, step] of Object.entries(STEPS)) {
    let hasPassed = false;
    await t.test(name, async () => {
      await step({ linux, here, there, agree });
      hasPassed = true;
    });
    if (!hasPassed) break;
  }
});
