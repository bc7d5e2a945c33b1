// The shell with a real pod, with and without a desktop session.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { appendFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { untilOk } from '../../../sdk/js/test/support/wait.js';
import { Tab, launch, skip as noBrowser } from '../../console/test/browser.js';
import { PROGRAM, folderWith } from '../../console/test/pod.js';
import { runSteps } from '../../console/test/steps.js';
import { Desktop, missing } from './desktop.js';

test('the shell follows the pod', { skip: missing() || noBrowser }, async (t) => {
  const desktop = await Desktop.create(t, [dirname(PROGRAM)]);
  await desktop.logIn();
  const shell = desktop.start('rhizome-desktop', '--background');
  const tray = await desktop.tray();
  await runSteps(t, [offerLogin, pauseFolders, remind, reportBackupOnce, reportStop], { t, desktop, tray, shell });
});

test('without a display, bus or portal, the shell still starts the pod, which outlives it', async (t) => {
  const desktop = await Desktop.create(t, [dirname(PROGRAM)]);
  const shell = desktop.start('rhizome-desktop');
  await untilOk('the pod runs', () => desktop.rhizome('identity', 'list', '--no-start'));
  await assert.rejects(desktop.run('rhizome-desktop', '--pick-folder'), { code: 3, stderr: /cannot show a folder dialog/ });
  await assert.rejects(desktop.run('rhizome-desktop', '--login', 'status'), { code: 3, stderr: /no desktop/ });
  assert.equal(await desktop.run('rhizome-desktop', '--login', 'off'), 'off');
  await desktop.run('rhizome-desktop', '--background');
  assert.equal(shell.exitCode, null);
  shell.kill('SIGKILL');
  assert.ok(await desktop.rhizome('init', '--name', 'Ana', '--no-start'));
});

async function offerLogin({ t, desktop, tray }) {
  await tray.shows('Not set up yet');
  const entry = join(desktop.home, '.config/autostart/rhizome-desktop.desktop');
  const link = async () => (await desktop.rhizome('open', '--no-browser')).url;
  const tab = await Tab.open(await launch(t), { link });
  await tab.sees('Start Rhizome when you log in');
  await tab.audit('welcome-login');
  await tab.click('Turn on start at login');
  await tab.sees('Rhizome starts when you log in');
  await appendFile(entry, 'Hidden=true\n');

  await desktop.rhizome('init', '--name', 'Ana');
  await tab.sees('sync and backups stop');
  await tab.audit('home-login');
  await tab.go('Settings');
  await tab.click('Turn on start at login');
  await tab.sees('Rhizome starts when you log in');
  await tab.audit('settings-login');
  await tab.click('Turn off start at login');
  await tab.sees('sync and backups stop');
  assert.ok(!existsSync(entry));
  await tab.page.close();
  await tray.shows('Not safe yet');
}

async function pauseFolders({ desktop, tray }) {
  await desktop.rhizome('space', 'create', 'Family');
  await desktop.rhizome('folder', 'add', await folderWith('tax_papers', { 'a.txt': 'a' }));
  await desktop.rhizome('folder', 'add', await folderWith('Trips', { 'b.txt': 'b' }), '--space', 'Family');
  const paused = async () => (await desktop.rhizome('folder', 'list')).folders.filter((it) => it.state === 'paused').length;
  await tray.choose('Pause folder sync', async () => (await paused()) === 2);
  await tray.shows('Folder sync is paused');
  assert.ok(await tray.has('Open tax__papers'));
  await tray.choose('Resume folder sync', async () => (await paused()) === 0);
}

async function remind({ desktop, tray }) {
  const event = (title, minutes, ...lines) => {
    const start = new Date(Date.now() + minutes * 60_000).toISOString().replace(/[-:]|\.\d+/g, '');
    const alarm = ['BEGIN:VALARM', 'ACTION:DISPLAY', 'DESCRIPTION:Reminder', 'TRIGGER:-PT1H', 'END:VALARM'];
    return ['BEGIN:VEVENT', `UID:${title}`, `SUMMARY:${title}`, `DTSTART:${start}`, ...lines, ...alarm, 'END:VEVENT'];
  };
  const add = async (events, ...flags) => {
    const text = ['BEGIN:VCALENDAR', 'VERSION:2.0', ...events.flat(), 'END:VCALENDAR', ''].join('\r\n');
    await desktop.rhizome('import', 'calendar', join(await folderWith('ics', { 'a.ics': text }), 'a.ics'), ...flags);
    await tray.openMenu();
  };
  const weekly = event('Choir', 30 - 7 * 24 * 60, 'RRULE:FREQ=WEEKLY', 'LOCATION:<b>Hall</b> & yard');
  await add([weekly, event('Later', 300), event('Over', -300)]);
  await desktop.notified(/^Choir: (Today|Tomorrow) at \d\d:\d\d\n&lt;b&gt;Hall&lt;\/b&gt; &amp; yard$/);
  await add([event('Dinner', 30)], '--space', 'Family');
  await desktop.notified(/^Dinner: /);
  const start = { $timestamp: new Date(Date.now() + 600_000).toISOString() };
  await desktop.rhizome('data', 'set', 'events/call', JSON.stringify({ title: 'Call', start, reminders: [15] }));
  await tray.openMenu();
  await desktop.notified(/^Call: /);
}

async function reportBackupOnce({ desktop, tray }) {
  const disk = await folderWith('disk');
  await desktop.rhizome('pin', 'add', 'disk', disk);
  await rm(disk, { recursive: true });
  await appendFile(disk, 'not a folder');
  await assert.rejects(desktop.rhizome('pin', 'sync'));
  await tray.openMenu();
  await desktop.notified(/^A backup failed: /);
}

async function reportStop({ desktop, tray, shell }) {
  await desktop.rhizome('stop');
  await tray.shows('Not running');
  await tray.openMenu();
  await desktop.notified(/^Rhizome is not running/);
  const titles = desktop.notifications.map((it) => it.split(':')[0]);
  assert.deepEqual(titles, ['Choir', 'Dinner', 'Call', 'A backup failed', 'Rhizome is not running']);
  await tray.choose('Quit and stop syncing', () => shell.exitCode !== null);
  assert.equal(shell.exitCode, 0);
}
