// The pod holds the owner's conversations, and the followers can leave for any server.

import assert from 'node:assert/strict';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { folderWith } from '../../../console/test/pod.js';
import { APP } from '../../mastodon/test/support.js';
import { refused } from '../../../sites/site/test/support.js';
import { addAccount, signIn, startHost } from '../../social/test/support/host.js';
import { until } from '../../social/test/support/internet.js';
import { Mock } from '../../social/test/support/mock.js';
import { isolate } from '../../social/test/support/namespace.js';

const skip = await isolate();

const sync = (pod) => until('the pod has synced', () => pod.run('social', 'sync'));
const directTo = ({ actor }) => ({ to: [actor], tag: [{ type: 'Mention', href: actor }] });
const actorOf = async (pod) => (await fetch(pod.actor, { headers: { accept: 'application/activity+json' } })).json();

async function received(pod) {
  const lines = (await pod.output(['data', 'export', ...APP])).trim().split('\n').map((line) => JSON.parse(line));
  return lines.filter((it) => it.fields && it.path.startsWith('received/')).map((it) => it.fields.post.html).sort();
}

/** Deletes the host with its disk, and restores the account on a new one at the same domain. */
async function replaceHost(t, host, pod) {
  const words = ['--words-file', join(await folderWith('kit', { words: (await pod.run('recovery', 'kit')).words }), 'words')];
  const { devices } = await pod.run('status');
  await host.stop();
  await rm(host.dir, { recursive: true });
  const next = await startHost(t);
  await pod.run('peer', 'add', (await next.run('admin', 'invite', 'create', '--for', 'ana')).url, '--yes');
  await pod.run('peer', 'remove', devices.find((it) => !it.this).id, ...words, '--yes');
  await until('the handle is claimed', () => pod.run('space', 'handle', 'ana'));
  await pod.run('social', 'restore', ...words);
  await signIn(pod);
  return next;
}

test('an account leaves its host', { skip }, async (t) => {
  let host = await startHost(t);
  const ana = await addAccount(t, host);
  const [fan, stranger, elsewhere] = await Promise.all(['fan', 'stranger', 'elsewhere'].map((name) => Mock.start(name)));
  await fan.follow(ana);
  const own = await ana.api('statuses', { status: 'Bees' });
  const secret = stranger.note('Secret', directTo(ana));

  await t.test('the pod gets the messages and replies of accounts that it does not follow', async () => {
    const regret = stranger.note('Regret', directTo(ana));
    for (const object of [secret, regret]) assert.equal(await stranger.send(ana, { type: 'Create', object }), 202);
    await fan.post(ana, 'Reply', { inReplyTo: own.uri });
    await fan.post(ana, 'Unrelated');
    await sync(ana);
    assert.deepEqual(await received(ana), ['Regret', 'Reply', 'Secret']);
    await stranger.send(ana, { type: 'Delete', object: regret.id });
    await stranger.send(ana, { type: 'Update', object: { ...secret, content: 'Secret, edited', updated: new Date() } });
    await sync(ana);
    assert.deepEqual(await received(ana), ['Reply', 'Secret, edited']);
  });

  await t.test('a move needs the alias, reports unreached followers, and can be undone', async () => {
    const move = (...args) => ana.run('social', 'move', ...args, '--yes');
    await refused(move(elsewhere.handle), /does not list .* as an alias/);
    await refused(move('nobody'), /not an account/);
    await refused(move(ana.handle), /your own account/);
    Object.assign(elsewhere.profile, { alsoKnownAs: [ana.actor], movedTo: fan.actor });
    await refused(move(elsewhere.handle), /has itself moved/);
    delete elsewhere.profile.movedTo;
    fan.respond = (activity) => (activity.type === 'Move' ? 503 : 202);
    await refused(move(elsewhere.handle), /"server":"fan\.mock\.test".*"waiting":1/);
    await assert.rejects(ana.api('statuses', { status: 'Here' }), /has moved/);
    await refused(ana.run('social', 'post', 'Here'), /has moved to/);
    await move('--undo');
    assert.ok(!(await actorOf(ana)).movedTo);
    await ana.api('statuses', { status: 'Here' });
    await host.idle();
    fan.respond = () => 202;
    const { account, waiting } = await move(elsewhere.actor);
    assert.deepEqual([account.moved_to, waiting], [elsewhere.actor, 0]);
    const moves = fan.received.filter((it) => it.type === 'Move');
    assert.deepEqual(moves.map((it) => [it.object, it.target]), [[ana.actor, elsewhere.actor]]);
    const page = await (await fetch(account.url)).text();
    assert.deepEqual([page.includes('has moved to'), page.includes('To follow')], [true, false]);
    await stranger.post(ana, 'Late', directTo(ana));
    await sync(ana);
  });

  await t.test('direct messages and the redirect survive a lost host', async () => {
    host = await replaceHost(t, host, ana);
    await host.idle();
    const [{ id, content, visibility, account }] = (await ana.search(secret.id)).statuses;
    assert.deepEqual([content, visibility, account.acct], ['Secret, edited', 'direct', stranger.handle]);
    const conversations = await ana.api('conversations');
    assert.deepEqual(conversations.map((it) => it.last_status.content).sort(), ['Late', 'Secret, edited']);
    assert.deepEqual((await ana.api(`statuses/${own.id}/context`)).descendants.map((it) => it.content), ['Reply']);
    assert.equal((await fetch(`${ana.origin}/api/v1/statuses/${id}`)).ok, false);
    assert.equal((await actorOf(ana)).movedTo, elsewhere.actor);
  });
});

test('a host that is restored from a backup', { skip }, async (t) => {
  const host = await startHost(t);
  const [ana, stranger] = [await addAccount(t, host, 'ana', '--quota', '2MiB'), await Mock.start('wordy')];

  await t.test('keeps a signed-out app signed out, and gets later messages back', async () => {
    const backup = join(await folderWith('backups'), 'host');
    await host.run('admin', 'backup', 'create', '--to', backup);
    await stranger.post(ana, 'Later', directTo(ana));
    await sync(ana);
    await ana.run('social', 'logout');
    await host.stop();
    const settings = await readFile(join(host.dir, 'config.toml'));
    await rm(host.dir, { recursive: true });
    await host.run('admin', 'backup', 'restore', backup);
    await writeFile(join(host.dir, 'config.toml'), settings);
    await host.start();
    await sync(ana);
    await assert.rejects(ana.api('preferences'), /401/);
    await signIn(ana);
    assert.deepEqual((await ana.api('conversations')).map((it) => it.last_status.content), ['Later']);
  });

  await t.test('leaves most of the quota to the owner, and reports the messages that it leaves out', async () => {
    for (let index = 0; index < 19; index++) assert.equal(await stranger.post(ana, 'word '.repeat(6_000), directTo(ana)), 202);
    const { unkept_messages: unkept } = await sync(ana);
    assert.ok(unkept > 0 && unkept < 19, `${unkept} are left out`);
    assert.match(JSON.stringify((await ana.run('status')).warnings), /exist only on the host/);
    await refused(ana.run('social', 'disable', '--confirm', ana.handle), /exist only on the host/);
    await ana.api('statuses', { status: '🐝'.repeat(5_000) });
    await ana.run('social', 'block', stranger.handle);
    assert.equal((await sync(ana)).unkept_messages, undefined);
    assert.equal((await ana.run('social', 'disable', '--confirm', ana.handle)).enabled, false);
  });
});
