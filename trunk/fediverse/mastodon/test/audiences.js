// Every visibility against every route and viewer.

import assert from 'node:assert/strict';
import { Mock, TYPE } from '../../social/test/support/mock.js';

const ALL = ['public', 'unlisted', 'private', 'direct'];
const OPEN = ALL.slice(0, 2);

const shownIn = (text) => ALL.filter((visibility) => text.includes(`only-${visibility}`));

/** The visibilities of the posts that appear in any of the responses. */
async function shown(get, urls) {
  let text = '';
  for (const url of urls) {
    const response = await get(url);
    assert.ok([200, 401, 403, 404].includes(response.status), `${url}: ${response.status}`);
    text += await response.text();
  }
  return shownIn(text);
}

/** `neighbour` is another account on the host, and `follower` a mock that follows `ana`. */
export async function checkAudiences(ana, neighbour, follower) {
  const [named, stranger, blocked] = await Promise.all(['named', 'stranger', 'blocked'].map((name) => Mock.start(name)));
  await blocked.follow(ana);
  await ana.api(`accounts/${(await ana.search(blocked.handle)).accounts[0].id}/block`, {});
  const posts = [];
  for (const visibility of ALL) {
    const poll = { options: [`only-${visibility}`, 'no'], expires_in: 600 };
    posts.push(await ana.api('statuses', { status: `@${named.handle} only-${visibility}`, visibility, poll, in_reply_to_id: posts[0]?.id }));
  }
  for (const { id } of posts.slice(2)) await assert.rejects(ana.api(`statuses/${id}/reblog`, {}), /422/);

  const { account } = posts[0];
  const [objects, pages] = [posts.map((it) => it.uri), posts.map((it) => it.url)];
  const { first } = await (await stranger.fetch(`${ana.actor}/outbox`)).json();
  for (const [viewer, audience] of [[named, ALL], [follower, ALL.slice(0, 3)], [stranger, OPEN], [blocked, []]]) {
    const get = (url) => viewer.fetch(url);
    assert.deepEqual(await shown(get, objects), audience, viewer.handle);
    assert.deepEqual(await shown(get, [...objects, first, ...pages]), audience, viewer.handle);
  }
  assert.deepEqual(await shown((url) => fetch(url, { headers: { accept: TYPE } }), [...objects, first, ...pages]), OPEN);
  for (const urls of [[account.url], pages, objects]) {
    assert.deepEqual(await shown((url) => fetch(url, { headers: { accept: 'text/html' } }), urls), OPEN);
  }

  const routes = posts.flatMap(({ id, uri }) => [
    `v2/search?resolve=true&q=${uri}`,
    `v1/polls/${id}`,
    ...['', '/context', '/source', '/history'].map((part) => `v1/statuses/${id}${part}`),
  ]);
  routes.push(`v1/accounts/${account.id}/statuses`, 'v1/timelines/home', 'v1/timelines/public', 'v1/notifications');
  const relabelled = neighbour.token.replace(/^\w+/, account.username);
  for (const [token, audience] of [[ana.token, ALL], [neighbour.token, OPEN], [relabelled, []], ['', []]]) {
    const get = (path) => fetch(`${ana.origin}/api/${path}`, { headers: { authorization: `Bearer ${token}` } });
    assert.deepEqual(await shown(get, routes), audience);
  }

  // Deliveries are ordered, so nothing earlier arrives after this post.
  const last = await ana.api('statuses', { status: `@${named.handle} last` });
  await Promise.all([named, follower].map((mock) => mock.gets('Create', (it) => it.object.id === last.uri)));
  const delivered = [named, follower, stranger, blocked].map((mock) => shownIn(JSON.stringify(mock.received)));
  assert.deepEqual(delivered, [ALL, ALL.slice(0, 3), [], []]);
}
