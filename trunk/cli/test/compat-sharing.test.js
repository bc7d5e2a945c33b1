// A release's links, shares, albums and derived results open whole, and keep following their sources.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { releasesSince } from '../../../sdk/js/test/compat/releases.js';
import { eventually, passes } from '../../../sdk/js/test/support/wait.js';
import { statusOf } from '../../sites/links/test/support.js';
import { readFolder, readLink } from './compat/contents.js';
import { HOST, Recording, assertContains, sha256 } from './compat/recording.js';
import { SOUP, WEB, readLinks, readOwner, readSpace } from './compat/sharing.js';

const space = 'Family';

for (const release of releasesSince('aaf5e505')) {
  test(`links, shares, albums and derived results of ${release} open alone, and follow later edits`, async (t) => {
    const recording = await Recording.open(t, release, 'sharing');
    const { expected } = recording;
    const host = await recording.start(HOST, WEB);
    await assertServed(expected);
    await host.stop();

    const ben = await recording.start('ben');
    await passes('Ben has the space', async () => assertContains(await readSpace(ben), expected.ben));
    await ben.stop();
    const home = await recording.start('home');
    await home.run('folder', 'wait');
    // `Trip/ü` is a private directory, so the withdrawal of its file waits for the host.
    expected.home.shares.find(({ title }) => title === 'Trip').state = 'waiting';
    await passes('Ana has everything', async () => assertContains(await readOwner(home), expected.home));
    await home.stop();

    for (const pod of [host, home, ben]) await pod.start();
    await eventually(() => readLinks(home), expected.listed);
    await assertFollows(recording, home, ben);
    await home.run('link', 'revoke', expected.links.file.id);
    assert.equal(await statusOf(expected.links.file.url), 404);
  });
}

async function assertServed({ links, refused, expired }) {
  for (const [name, link] of Object.entries(links)) assert.deepEqual(await readLink(link), link.served, name);
  for (const [status, url] of Object.entries(refused)) assert.equal(await statusOf(url), Number(status));
  await assert.rejects(readLink({ url: links.locked.url, password: 'wrong' }), /password is wrong/);
  // The host responds with 404 once it has deleted the link.
  assert.ok([410, 404].includes(await statusOf(expired)));
}

/** Edits reach the active links and shares, but neither the snapshot nor the stopped share. */
async function assertFollows(recording, home, ben) {
  const { links, note, ben: { files } } = recording.expected;
  for (const path of ['frozen.txt', 'Outbox/sent.txt']) recording.write(`Papers/${path}`, 'later\n');
  await home.run('folder', 'wait');
  recording.write('Papers/Trip/route.txt', 'by train\n');
  await ben.ask('text.edit', { space, path: note, field: 'body', text: `${SOUP}pepper\n` });
  await home.run('folder', 'wait');

  const edited = sha256('by train\n');
  links.directory.served.files['route.txt'].sha256 = edited;
  for (const served of [links.directory.served.files, files.Trip]) delete served['ü/empty'];
  await eventually(() => readLink(links.directory), links.directory.served);
  await eventually(() => readFolder(ben, 'Trip', space), { ...files.Trip, 'route.txt': edited });
  await eventually(() => readFileSync(recording.path('Vault/Soup.md'), 'utf8'), `${SOUP}pepper\n`);
  assert.deepEqual(await readFolder(ben, 'Outbox', space), files.Outbox);
  await assertServed(recording.expected);
}
