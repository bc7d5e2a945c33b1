// A release's calendars open whole, and calendar programs keep their passwords, ETags and sync tokens.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { releasesSince } from '../../../sdk/js/test/compat/releases.js';
import { eventually } from '../../../sdk/js/test/support/wait.js';
import { DEFAULT, FAMILY, addLogins, changesSince, connect, readCalendars } from './compat/calendars.js';
import { HOST, Recording, documents } from './compat/recording.js';

for (const release of releasesSince('250cd8e3')) {
  test(`calendars of ${release} open alone, survive an index rebuild and accept an edit`, async (t) => {
    const recording = await Recording.open(t, release, 'calendars');
    const [{ calendars, logins, token, changed }, home] = [recording.expected, await recording.start('home')];
    await eventually(() => documents(home, ...FAMILY), calendars.shared);
    assert.deepEqual(await readCalendars(home, logins), calendars);
    const dav = await connect(home, logins.own);
    assert.deepEqual((await changesSince(dav, token)).changed, changed);
    await home.run('doctor', '--rebuild');
    await eventually(() => documents(home, ...FAMILY), calendars.shared);
    assert.deepEqual(await readCalendars(home, logins), calendars);

    const { href, etag, text } = calendars.served.flatMap((it) => it.resources).find((it) => it.href === `${DEFAULT}choir.ics`);
    const edited = text.replace('Moved', 'Moved again');
    await dav('PUT', href, edited, { 'if-match': etag });
    assert.equal(await dav('GET', href), edited);
    assert.deepEqual((await documents(home)).map(({ path }) => path), calendars.own.map(({ path }) => path));
  });

  test(`calendars of ${release} return from the host backup`, async (t) => {
    const recording = await Recording.open(t, release, 'calendars');
    await recording.restoreHost();
    recording.expectLostVoter();
    const pod = await recording.restore('recovery', '--peer', (await recording.start(HOST)).listen);
    await eventually(() => documents(pod, ...FAMILY), recording.expected.calendars.shared);
    const logins = await addLogins(pod);
    await eventually(() => readCalendars(pod, logins), recording.expected.calendars);
  });
}
