// A release's Fediverse account opens whole, and keeps its key, its followers and its signed-in app.

import assert from 'node:assert/strict';
import { verify } from 'node:crypto';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { releasesSince } from '../../../sdk/js/test/compat/releases.js';
import { untilOk } from '../../../sdk/js/test/support/wait.js';
import { signIn } from '../../fediverse/social/test/support/host.js';
import { isolate } from '../../fediverse/social/test/support/namespace.js';
import { delivered, postponeSnapshot, readHosted, readStored, startFollowers, startHost } from './compat/fediverse.js';
import { HOST, Recording, assertContains } from './compat/recording.js';

const skip = await isolate();

for (const release of releasesSince('250cd8e3')) {
  test(`an account of ${release} opens in its pod and on its host, and posts again`, { skip }, async (t) => {
    const [recording, followers] = [await Recording.open(t, release, 'fediverse'), await startFollowers()];
    const { stored, hosted, token } = recording.expected;
    const home = await recording.start('home');
    assert.deepEqual(await readStored(recording, home), stored);
    await home.stop();
    const host = await assertHost(recording);
    await home.start();
    await untilOk('the pod has synced', () => home.run('social', 'sync'));
    (release === '250cd8e3' ? assertCompleted : assert.deepEqual)(await readStored(recording, home), stored);
    assertContains(await readHosted(token), corrected(hosted));
    await assertPosts(recording, home, host, followers);
  });

  test(`an account of ${release} returns from the host backup`, { skip }, async (t) => {
    const recording = await Recording.open(t, release, 'fediverse');
    await recording.restoreHost();
    postponeSnapshot(recording);
    const [, home] = [await startHost(recording), await recording.start('home')];
    await assert.rejects(readHosted(recording.expected.token), /401/, 'the app may have been signed out since');
    const { token } = await untilOk('the app signs in again', () => signIn(home));
    assertContains(await readHosted(token), corrected(recording.expected.hosted));
  });

  test(`an account of ${release} returns from its pod to a host that lost it`, { skip }, async (t) => {
    const [recording, followers] = [await Recording.open(t, release, 'fediverse'), await startFollowers()];
    rmSync(recording.path(HOST, 'records/social'), { recursive: true });
    const [host, home] = [await startHost(recording), await recording.start('home')];
    await host.run('admin', 'social', 'enable', 'pods.test', '--yes');
    await home.run('data', 'set', 'notes/connected', 'n=1', '--wait', 'confirmed', '--timeout', '60s');
    await home.run('social', 'restore', ...recording.words);
    const posts = ({ lists, pictures }) => [pictures, lists.statuses.filter((it) => !it.reblog).map((it) => [it.uri, it.visibility, it.content])];
    assert.deepEqual(posts(await readHosted((await signIn(home)).token)), posts(corrected(recording.expected.hosted)));
    await assertPosts(recording, home, host, followers);
  });
}

/** 250cd8e3 did not link hashtags. For an unlabelled mention of the account, it reported no user name, and the actor id as its page. */
function corrected(hosted) {
  const { id, username, url } = hosted.account;
  const link = '<a href="https://social.pods.test/tags/bees" class="mention hashtag" rel="tag">#<span>bees</span></a>';
  return JSON.parse(JSON.stringify(hosted), (key, it) => {
    if (key === 'content') return it.replace('#bees', link);
    return it?.id === id && it.username === '' ? { ...it, username, url } : it;
  });
}

/** 250cd8e3 left a follower's direct message on the host. The first sync adds it, and changes nothing else. */
function assertCompleted(found, recorded) {
  const isRecorded = ({ path }) => recorded.documents.some((it) => it.path === path);
  assert.deepEqual({ ...found, documents: found.documents.filter(isRecorded) }, recorded);
  const [message, marker, ...others] = found.documents.filter((it) => !isRecorded(it));
  assert.deepEqual([message.fields.author, message.fields.post.html], ['https://fan.mock.test/actor', '<p>Received directly</p>']);
  assert.deepEqual([marker.path, others], [`synced/${message.path.replace('/', '-')}`, []]);
}

async function assertHost(recording) {
  postponeSnapshot(recording);
  const host = await startHost(recording);
  assertContains(await readHosted(recording.expected.token), corrected(recording.expected.hosted));
  return host;
}

/** Each follower receives a new post that the recorded key has signed, and no earlier activity. */
async function assertPosts(recording, pod, host, followers) {
  const { publicKeyPem } = recording.expected.hosted.actor.publicKey;
  for (const follower of followers) follower.respond = (_, request) => (isSigned(request, publicKeyPem) ? 202 : 401);
  await pod.run('social', 'post', 'Later');
  await Promise.all(followers.map((follower) => follower.gets('Create')));
  await delivered(host);
  for (const { received } of followers) {
    assert.deepEqual(received.map(({ type, object }) => [type, object.content]), [['Create', '<p>Later</p>']]);
  }
}

function isSigned({ headers, url }, key) {
  const parameter = (name) => headers.signature.match(`${name}="([^"]+)"`)[1];
  const values = { ...headers, '(request-target)': `post ${url}` };
  const signed = parameter('headers').split(' ').map((name) => `${name}: ${values[name]}`).join('\n');
  return verify('sha256', Buffer.from(signed), key, Buffer.from(parameter('signature'), 'base64'));
}
