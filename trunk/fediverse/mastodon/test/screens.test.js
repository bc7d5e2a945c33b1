// What apps and other servers read: lists, search, pages and settings, for every kind of viewer.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addAccount, startHost } from '../../social/test/support/host.js';
import { mastodonApi, until } from '../../social/test/support/internet.js';
import { Mock, PUBLIC, TYPE } from '../../social/test/support/mock.js';
import { isolate } from '../../social/test/support/namespace.js';
import { APP, png } from './support.js';

const skip = await isolate();
const ALL = ['public', 'unlisted', 'private', 'direct'];
const LOCAL = 'timelines/public?local=true';

const shownIn = (body) => ALL.filter((it) => JSON.stringify(body).includes(`only-${it}`));
const unsigned = (url) => fetch(url, { headers: { accept: TYPE }, redirect: 'manual' });
const idOf = async (viewer, other) => (await viewer.search(other.handle)).accounts[0].id;
const mention = (href) => ({ type: 'Mention', href });
const uris = (posts) => posts.map((it) => it.uri);

test('screens and settings', { skip }, async (t) => {
  const host = await startHost(t);
  const [ana, ben, far] = await Promise.all([addAccount(t, host), addAccount(t, host, 'ben'), Mock.start('far')]);
  await Promise.all([ana.stop(), ben.stop(), far.follow(ana), ana.follow(far.handle)]);
  const posts = [];
  for (const visibility of ALL) {
    const status = `@${far.handle} only-${visibility} #Bees #tag${visibility}`;
    posts.push(await ana.api('statuses', { status, visibility }));
  }
  const context = { host, ana, ben, far, posts };
  await t.test('a post is served at the URL of its page', () => pageUrls(context));
  await t.test('lists and search show only what the viewer may see', () => lists(context));
  await t.test('an app can act on the local timeline', () => localActions(context));
  await t.test('blocks and mutes apply to every list', () => hiding(context));
  await t.test('hashtags are whole words with working links', () => hashtags(context));
  await t.test('direct posts form conversations', () => conversations(context));
  await t.test('a post lists its open replies', () => replies(context));
  await t.test('threads and polls are fetched when an app opens them', () => refreshing(context));
  await t.test('replies and deletions reach a group', () => groups(context));
  await t.test('follow and mute settings take effect', () => relations(context));
  await t.test('other settings are kept or refused', () => settings(context));
  await t.test('the pod keeps the settings', () => synced(context));
  await t.test('the operator can require signatures', (t) => signedFetch(t, far));
});

async function pageUrls({ ana, far, posts }) {
  const stranger = await Mock.start('stranger');
  const unverifiable = (url) => stranger.fetch(url, undefined, { keyId: `${stranger.origin}/missing` });
  const viewers = [
    [(url) => far.fetch(url), [200, 200, 200, 200]],
    [(url) => stranger.fetch(url), [200, 200, 404, 404]],
    [unsigned, [200, 200, 404, 404]],
    [unverifiable, [200, 200, 401, 401]],
  ];
  for (const [get, expected] of viewers) {
    for (const [index, { url, uri }] of posts.entries()) {
      for (const target of [url, uri, `${uri}/replies`, `${uri}/likes`]) {
        const response = await get(target);
        assert.deepEqual([response.status, response.redirected], [expected[index], false], target);
        if (response.ok) assert.equal((await response.json()).id, target === url ? uri : target);
      }
    }
  }
  assert.equal((await (await unsigned(posts[0].account.url)).json()).id, ana.actor);
  await ana.api(`accounts/${await idOf(ana, stranger)}/block`, {});
  assert.equal((await stranger.fetch(posts[0].url)).status, 403);
}

async function lists({ ana, ben, far, posts }) {
  const anonymous = mastodonApi(ana.origin);
  for (const api of [ana.api, ben.api, anonymous]) {
    for (const path of [LOCAL, 'timelines/public', 'timelines/tag/bEEs', 'timelines/tag/x?any[]=bees']) {
      assert.deepEqual(uris(await api(path)), [posts[0].uri], path);
    }
    for (const path of ['tagunlisted', 'tagdirect', 'bees?none[]=tagpublic', 'bees?all[]=x', 'bees?only_media=1', 'bees?remote=1']) {
      assert.deepEqual(await api(`timelines/tag/${path}`), [], path);
    }
  }
  await assert.rejects(anonymous(`timelines/tag/bees?${'none[]=x&'.repeat(32)}`), /422.*at most 32 hashtags/);
  assert.deepEqual(shownIn(await (await fetch(`${ana.origin}/tags/bees`)).text()), ['public']);
  for (const path of ['conversations', '/api/v2/search?q=only', `statuses/${posts[0].id}`]) await assert.rejects(anonymous(path), /401/);
  for (const query of ['ONLY', '#bees only']) {
    assert.deepEqual([shownIn(await ana.search(query)), shownIn(await ben.search(query))], [ALL, ['public']]);
  }
  assert.deepEqual(shownIn(await ana.api('/api/v2/search?q=only&type=statuses&offset=1&limit=2')), ['unlisted', 'private']);
  assert.deepEqual((await ben.search('#tag')).hashtags.map((it) => it.name), ['tagpublic']);
  assert.deepEqual((await ben.search('an')).accounts.map((it) => it.acct), [ana.handle]);
  assert.deepEqual(shownIn(await ben.api(`accounts/${posts[0].account.id}/statuses`)), ['public']);
  assert.deepEqual([shownIn(await ana.api('conversations')), await ben.api('conversations')], [['direct'], []]);
  for (const { id } of posts.slice(2)) await assert.rejects(ben.api(`statuses/${id}`), /404/);

  const tag = [{ type: 'Hashtag', name: '#wasps' }];
  const audiences = [{ to: [PUBLIC] }, { to: [], cc: [PUBLIC] }, { to: [far.profile.followers] }, { to: [ana.actor] }];
  for (const [index, audience] of audiences.entries()) await far.post(ana, `remote only-${ALL[index]}`, { tag, ...audience });
  for (const path of ['timelines/tag/wasps', 'timelines/public?remote=true']) {
    const shown = await Promise.all([ana.api, ben.api, anonymous].map(async (api) => shownIn(await api(path))));
    assert.deepEqual(shown, [['public'], [], []], path);
  }
  assert.deepEqual(uris(await ana.api(LOCAL)), [posts[0].uri]);
  assert.deepEqual([shownIn(await ana.search('remote')), shownIn(await ben.search('remote'))], [ALL, []]);
}

async function localActions({ ana, ben, posts }) {
  const { id, uri } = await ana.api('statuses', { status: 'Ephemeral', poll: { options: ['a', 'b'], expires_in: 600 } });
  await ana.api(`statuses/${id}/bookmark`, {});
  const [shown] = await ben.api(`${LOCAL}&limit=1`);
  assert.deepEqual([shown.uri, shown.bookmarked, shown.poll.voted, shown.account.acct], [uri, false, false, ana.handle]);
  assert.deepEqual(uris(await ben.api(`${LOCAL}&max_id=${shown.id}`)), [posts[0].uri]);
  const liked = await ben.api(`statuses/${shown.id}/favourite`, {});
  assert.deepEqual([liked.id, liked.favourited], [shown.id, true]);
  await ben.api(`polls/${shown.poll.id}/votes`, { choices: [1] });
  const reply = await ben.api('statuses', { status: 'Answer', in_reply_to_id: shown.id });
  assert.equal(reply.in_reply_to_id, shown.id);
  const { descendants } = await ben.api(`statuses/${shown.id}/context`);
  assert.deepEqual(descendants.map((it) => [it.id, it.in_reply_to_id]), [[reply.id, shown.id]]);
  await until('the like, vote and reply count', async () => {
    const [post] = await ben.api(LOCAL);
    return post.favourited && [post.favourites_count, post.replies_count, post.poll.options[1].votes_count].join() === '1,1,1';
  });
  await ana.api(`statuses/${id}`, undefined, 'DELETE');
  assert.deepEqual([uris(await ben.api('timelines/public')), (await ben.search('Ephemeral')).statuses], [[posts[0].uri], []]);
}

async function hiding({ host, ana, ben, posts }) {
  const [anaId, benId] = [posts[0].account.id, await idOf(ana, ben)];
  const seen = async () => shownIn(await Promise.all([ben.api(LOCAL), ben.api('timelines/tag/bees'), ben.search('only')]));
  for (const [actor, id, verb] of [[ben, anaId, 'mute'], [ben, anaId, 'block'], [ana, benId, 'block']]) {
    await actor.api(`accounts/${id}/${verb}`, {});
    assert.deepEqual(await seen(), [], `${actor.handle} ${verb}s`);
    if (verb === 'block') await assert.rejects(ben.api(`statuses/${posts[0].id}`), /404/);
    await actor.api(`accounts/${id}/un${verb}`, {});
    assert.deepEqual(await seen(), ['public']);
  }
  await host.idle();
  await host.admin('suspend', ana.handle, '--reason', 'Test');
  assert.deepEqual(await seen(), []);
  await host.admin('resume', ana.handle);
}

async function hashtags({ ana, ben, far }) {
  const post = await ana.api('statuses', { status: '#विज्ञान #ทวิตล่ม' });
  assert.deepEqual(post.tags.map((it) => it.name), ['विज्ञान', 'ทวิตล่ม']);
  const { object } = await far.gets('Create', (it) => it.object.id === post.uri);
  assert.deepEqual([object.content, object.tag.map((it) => it.href)], [post.content, post.tags.map((it) => it.url)]);
  for (const { name, url } of post.tags) {
    assert.ok(post.content.includes(`href="${url}" class="mention hashtag"`));
    assert.ok((await (await fetch(url)).text()).includes(post.url));
    assert.deepEqual(uris(await ben.api(`timelines/tag/${name}`)), [post.uri]);
    assert.equal((await ben.api(`tags/${name}`)).url, url);
  }
}

async function conversations({ ana, ben }) {
  const send = (from, to, status, parent) => from.api('statuses', { status: `@${to.handle} ${status}`, visibility: 'direct', in_reply_to_id: parent?.id });
  const arrived = (at, { uri }) => until('it is listed', async () => (await at.api('conversations')).find((it) => it.last_status.uri === uri));
  const first = await arrived(ben, await send(ana, ben, 'one'));
  assert.deepEqual([first.unread, first.accounts.map((it) => it.acct)], [true, [ana.handle]]);
  for (const action of ['read', 'unread', 'read']) {
    await ben.api(`conversations/${first.id}/${action}`, {});
    assert.equal((await ben.api('conversations'))[0].unread, action === 'unread');
  }
  await assert.rejects(ana.api(`conversations/${first.id}/read`, {}), /404/);
  const answer = await arrived(ana, await send(ben, ana, 'two', first.last_status));
  assert.deepEqual((await ben.api('conversations')).map((it) => [it.id, it.unread]), [[first.id, false]]);
  await ben.api(`conversations/${first.id}`, undefined, 'DELETE');
  assert.deepEqual(await ben.api('conversations'), []);
  const again = await arrived(ben, await send(ana, ben, 'three', answer.last_status));
  assert.deepEqual([again.id, again.unread], [first.id, true]);
}

async function replies({ ana, far }) {
  const post = await ana.api('statuses', { status: 'Question' });
  const [open, closed] = [PUBLIC, ana.actor].map((to) => far.note('Answer', { inReplyTo: post.uri, to: [to] }));
  for (const object of [open, closed]) await far.send(ana, { type: 'Create', object });
  const own = await ana.api('statuses', { status: 'More', in_reply_to_id: post.id });
  await ana.api('statuses', { status: 'Aside', in_reply_to_id: post.id, visibility: 'private' });
  const { first, totalItems } = (await (await unsigned(post.uri)).json()).replies;
  assert.deepEqual([first.items.toSorted(), totalItems], [[open.id, own.uri], 2]);
  assert.deepEqual((await (await far.fetch(first.id)).json()).items, first.items);
}

async function refreshing({ ana, far }) {
  const author = await Mock.start('author');
  const options = (totalItems) => ['a', 'b'].map((name) => ({ type: 'Note', name, replies: { totalItems } }));
  const poll = author.note('Boosted poll', { type: 'Question', oneOf: options(0) });
  const second = author.note('Second part', { inReplyTo: poll.id });
  poll.replies = { type: 'Collection', items: [second.id] };
  for (const note of [poll, second]) author.paths.set(new URL(note.id).pathname, note);
  await far.send(ana, { type: 'Announce', object: poll.id });
  const { reblog } = await ana.sees('Boosted poll');
  poll.oneOf = options(50);
  await until('the poll is refreshed', async () => (await ana.api(`polls/${reblog.poll.id}`)).votes_count === 100);
  await until('the thread is fetched', async () => uris((await ana.api(`statuses/${reblog.id}/context`)).descendants).includes(second.id));
}

async function groups({ ana, far }) {
  const group = await Mock.start('group');
  group.profile.type = 'Group';
  await far.post(ana, 'In a group', { audience: group.actor, cc: [group.actor] });
  const parent = await ana.sees('In a group');
  const aside = await ana.api('statuses', { status: `@${far.handle} Aside`, in_reply_to_id: parent.id, visibility: 'direct' });
  const reply = await ana.api('statuses', { status: `@${far.handle} Comment`, in_reply_to_id: parent.id });
  const created = await group.gets('Create');
  assert.deepEqual([created.object.id, created.audience, created.object.audience], [reply.uri, group.actor, group.actor]);
  assert.deepEqual([created.to, created.cc], [[PUBLIC], [far.actor, group.actor, `${ana.actor}/followers`]]);
  await far.gets('Create', (it) => it.object.id === aside.uri);
  for (const { id } of [aside, reply]) await ana.api(`statuses/${id}`, undefined, 'DELETE');
  const deleted = await group.gets('Delete');
  assert.deepEqual([deleted.object.id, deleted.to, deleted.cc, deleted.audience], [reply.uri, created.to, created.cc, group.actor]);
  const { to, cc } = await far.gets('Delete', (it) => it.object.id === aside.uri);
  assert.deepEqual([to, cc], [[far.actor], []]);
}

async function relations({ ana, far }) {
  const [one, two, troll] = await Promise.all(['one', 'two', 'troll'].map((name) => Mock.start(name)));
  const [id] = await Promise.all([one, two].map((mock) => ana.follow(mock.handle)));
  const home = async (text) => (await ana.api('timelines/home?limit=80')).filter((it) => it.content.includes(text));
  const publish = (mock, note) => mock.paths.set(new URL(note.id).pathname, note) && note.id;
  const popular = publish(troll, troll.note('Popular'));
  await one.send(ana, { type: 'Announce', object: popular });
  await ana.sees('Popular');
  for (const mock of [two, far]) await mock.send(ana, { type: 'Announce', object: popular });
  const boosters = async () => (await home('Popular')).map((it) => it.account.uri);
  assert.deepEqual(await boosters(), [one.actor]);
  await ana.api(`accounts/${id}/follow`, { reblogs: false });
  const relation = await ana.api(`accounts/${id}/follow`, { notify: true, languages: ['de'] });
  assert.deepEqual(['following', 'showing_reblogs', 'notifying', 'languages'].map((it) => relation[it]), [true, false, true, ['de']]);
  assert.deepEqual(await boosters(), [two.actor]);
  for (const language of ['de', 'en']) await one.post(ana, `Language ${language}`, { contentMap: { [language]: '' } });
  const notified = async (type) => (await ana.api(`notifications?account_id=${id}&types[]=${type}`)).map((it) => it.status.content);
  assert.deepEqual([await notified('status'), (await home('Language')).length], [['Language de'], 1]);

  assert.equal((await ana.api(`accounts/${id}/mute`, { notifications: false })).muting_notifications, false);
  await one.post(ana, 'Muted', { tag: [mention(ana.actor)] });
  assert.deepEqual([await notified('mention'), await home('Muted')], [['Muted'], []]);
  assert.equal((await ana.api(`accounts/${id}/mute`, {})).muting_notifications, true);
  assert.deepEqual(await notified('mention'), []);

  await ana.api(`accounts/${await idOf(ana, troll)}/block`, {});
  for (const tag of [[mention(troll.actor)], []]) await two.post(ana, 'Feeding', { inReplyTo: publish(troll, troll.note('Bait')), tag });
  await until('both replies are hidden', async () => (await home('Feeding')).length === 0);
}

async function settings({ ana, far, posts }) {
  const poll = { options: ['a', 'b'], expires_in: 600, hide_totals: true };
  const post = await ana.api('statuses', { status: 'Secret ballot', poll });
  await far.post(ana, undefined, { name: 'a', inReplyTo: post.uri, to: [ana.actor] });
  const { options, voters_count } = await ana.api(`polls/${post.id}`);
  assert.deepEqual([options.map((it) => it.votes_count), voters_count], [[null, null], 1]);
  assert.deepEqual((await (await unsigned(post.uri)).json()).oneOf[0].replies, { type: 'Collection' });
  assert.doesNotMatch(await (await fetch(post.url)).text(), /<meter/);

  const profile = { fields_attributes: [{ name: '', value: 'https://ana.test/' }], source: { language: 'sv', sensitive: true } };
  const me = await ana.api('accounts/update_credentials', profile, 'PATCH');
  const actor = await (await unsigned(ana.actor)).json();
  for (const html of [me.fields[0].value, actor.attachment[0].value, await (await fetch(me.url)).text()]) {
    assert.match(html, /href="https:\/\/ana.test\/" rel="me /);
  }
  const form = new FormData();
  form.set('file', new Blob([png()]), 'a.png');
  form.set('focus', '-0.5,1');
  const picture = await ana.api('statuses', { media_ids: [(await ana.api('media', form)).id] });
  assert.deepEqual([picture.language, picture.sensitive, picture.media_attachments[0].meta.focus], ['sv', true, { x: -0.5, y: 1 }]);
  assert.deepEqual((await (await unsigned(picture.uri)).json()).attachment[0].focalPoint, [-0.5, 1]);

  const [status, account_id] = [`@${far.handle} x`, await idOf(ana, far)];
  const refused = [
    ['statuses', { status, local_only: true }, /local-only/],
    ['statuses', { status, quoted_status_id: post.id }, /quoted/],
    ['statuses', { status, content_type: 'text/markdown' }, /plain text/],
    ['statuses', { status, language: 'not a language' }, /language/],
    ['statuses', { status, allowed_mentions: [] }, /also be sent to far@/],
    [`statuses/${posts[0].id}`, { status, visibility: 'direct' }, /visibility cannot/, 'PUT'],
    [`statuses/${posts[0].id}/reblog`, { visibility: 'unlisted' }, /not public/],
    [`accounts/${account_id}/mute`, { duration: 60 }, /timed mutes/],
    ['accounts/update_credentials', { indexable: true }, /search/, 'PATCH'],
    ['reports', { account_id, comment: 'x'.repeat(1501) }, /1500 characters/],
    ['markers', { home: { last_read_id: 'x' } }, /marker/],
  ];
  for (const [path, body, reason, method] of refused) {
    await assert.rejects(ana.api(path, body, method), (error) => /: 422/.test(error) && reason.test(error));
  }
}

async function synced({ ana, far }) {
  await ana.api(`accounts/${await idOf(ana, far)}/mute`, { notifications: false });
  await ana.start();
  await ana.run('social', 'sync');
  const kept = { mutes: /"keeps_notifications":true/, follows: /"hides_boosts":true/, posts: /"focus":\[-50,100\]/ };
  for (const [collection, setting] of Object.entries(kept)) assert.match(JSON.stringify(await ana.run('data', 'ls', collection, ...APP)), setting);
}

async function signedFetch(t, far) {
  const host = await startHost(t, 'other.test', { social_signed_fetch: true });
  const cy = await addAccount(t, host, 'cy');
  const { url, uri } = await cy.api('statuses', { status: 'Signed' });
  for (const target of [url, uri]) assert.deepEqual([(await unsigned(target)).status, (await far.fetch(target)).status], [401, 200]);
  assert.deepEqual([(await unsigned(cy.actor)).status, (await fetch(url)).status], [200, 200]);
}
