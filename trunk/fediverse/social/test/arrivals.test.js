// What arrives from other servers: relayed changes, groups, threads, polls and counts.

import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { addAccount, startHost } from './support/host.js';
import { until } from './support/internet.js';
import { Mock, PUBLIC, TYPE } from './support/mock.js';
import { isolate } from './support/namespace.js';

const skip = await isolate();

/** The bounds in docs/format/social.md. */
const [ANCESTORS, REPLIES, PAGES, REQUESTS] = [20, 100, 10, 300];

test('what arrives from other servers', { skip }, async (t) => {
  const host = await startHost(t);
  const ana = await addAccount(t, host);
  const [bo, cy, club] = [await server('bo'), await server('cy'), await server('club')];
  club.profile.type = 'Group';
  for (const followed of [bo, club]) await ana.follow(followed.handle);
  const world = { host, ana, bo, cy, club };
  for (const part of [relays, groups, threads, bounds, discovery]) await part(t, world);
});

/** A mock that lists the paths of its GET requests. `fallback(url)` makes the other documents. */
async function server(name) {
  const mock = await Mock.start(name);
  const serve = mock.serve.bind(mock);
  return Object.assign(mock, {
    requested: [],
    serve(request, response) {
      if (request.method === 'GET') mock.requested.push(request.url);
      const made = !mock.paths.has(request.url.split('?')[0]) && mock.fallback?.(mock.origin + request.url);
      if (made) mock.paths.set(request.url, made);
      return serve(request, response);
    },
    publish(content, fields) {
      const note = mock.note(content, fields);
      mock.paths.set(new URL(note.id).pathname, note);
      return note;
    },
    answer: ({ id }, status) => mock.paths.set(new URL(id).pathname, (_, response) => response.writeHead(status).end()),
  });
}

const by = (mock, type, object) => ({ id: `${mock.origin}/${type}`, type, actor: mock.actor, object });
const home = async (ana, note) => (await ana.api('timelines/home?limit=40')).map((it) => it.reblog ?? it).find((it) => it.uri === note.id);
const context = (ana, { id }) => ana.api(`statuses/${id}/context`);
const texts = (statuses) => statuses.map((it) => it.content);

async function boost({ ana, bo }, note) {
  assert.equal(await bo.send(ana, { type: 'Announce', object: note.id }), 202);
  return until('the boost arrives', () => home(ana, note));
}

async function relays(t, world) {
  const { host, ana, bo, cy } = world;

  await t.test('a forwarded edit or deletion applies once its origin confirms it', async () => {
    const note = cy.publish('First');
    await boost(world, note);
    Object.assign(note, { content: 'Second', updated: new Date().toISOString() });
    assert.equal(await bo.send(ana, by(cy, 'Update', { ...note, content: 'Forged' })), 202);
    assert.equal(await bo.send(ana, by(cy, 'Delete', note.id)), 202);
    assert.equal((await home(ana, note)).content, 'Second');
    const elsewhere = { location: `${bo.origin}/absent` };
    cy.paths.set(new URL(note.id).pathname, (_, response) => response.writeHead(302, elsewhere).end());
    await bo.send(ana, by(cy, 'Delete', note.id));
    cy.answer(note, 403);
    await bo.send(ana, by(cy, 'Delete', note.id));
    assert.ok(await home(ana, note));
    cy.answer(note, 410);
    assert.equal(await bo.send(ana, by(cy, 'Delete', note.id)), 202);
    assert.equal(await home(ana, note), undefined);
  });

  await t.test('a check is repeated if the origin is down', async () => {
    const note = cy.publish('Down');
    await boost(world, note);
    const statuses = [503];
    const tombstone = JSON.stringify({ id: note.id, type: 'Tombstone' });
    cy.paths.set(new URL(note.id).pathname, (_, response) => response.writeHead(statuses.pop() ?? 200, { 'content-type': TYPE }).end(tombstone));
    assert.equal(await bo.send(ana, by(cy, 'Delete', note.id)), 202);
    await host.idle();
    assert.equal(await home(ana, note), undefined);
  });

  await t.test('a forwarded reply of a stranger is in the context', async () => {
    const note = bo.publish('Question');
    await bo.send(ana, { type: 'Create', object: note });
    const reply = cy.publish('Answer', { inReplyTo: note.id });
    assert.equal(await bo.send(ana, by(cy, 'Create', reply)), 202);
    assert.deepEqual(texts((await context(ana, await home(ana, note))).descendants), ['Answer']);
    assert.equal(await home(ana, reply), undefined);
  });

  await t.test('a chat message is a notification', async () => {
    await cy.post(ana, 'Psst', { type: 'ChatMessage', to: [ana.actor] });
    const [{ status }] = await ana.api('notifications');
    assert.deepEqual([status.content, status.visibility], ['Psst', 'direct']);
  });
}

async function groups(t, { host, ana, cy, club }) {
  const announce = async (activity) => assert.equal(await club.send(ana, { type: 'Announce', to: [PUBLIC], object: activity }), 202);
  const link = `${cy.origin}/article`;
  const page = cy.publish('', { type: 'Page', name: 'Hives', audience: club.actor, attachment: [{ type: 'Link', href: link }] });

  await t.test('a group relays posts with their links, comments and deletions', async () => {
    const comment = cy.publish('Comment', { inReplyTo: page.id });
    for (const object of [page, comment]) await announce(by(cy, 'Create', object));
    const shown = await home(ana, page);
    assert.ok(shown.content.includes(`href="${link}"`), shown.content);
    assert.deepEqual(texts((await context(ana, shown)).descendants), ['Comment']);
    cy.answer(comment, 410);
    await announce(by(cy, 'Delete', comment.id));
    assert.deepEqual((await context(ana, shown)).descendants, []);
  });

  await t.test('votes cause no request and no write', async () => {
    await host.idle();
    const observe = () => [cy.requested.length, club.requested.length, accountFiles(host)];
    const before = observe();
    assert.ok(before[2].length > 0);
    for (let index = 0; index < 20; index++) {
      const vote = { ...by(cy, index % 2 ? 'Like' : 'Dislike', page.id), id: `${cy.origin}/votes/${index}` };
      await announce(index % 5 ? vote : by(cy, 'Undo', vote));
    }
    await host.idle();
    assert.deepEqual(observe(), before);
  });

  await t.test('a shared handle names the user, and with ! the group', async () => {
    const twin = await server('twin');
    const group = { ...twin.profile, id: `${twin.origin}/c/twin`, type: 'Group' };
    twin.paths.set('/c/twin', group);
    twin.paths.get('/.well-known/webfinger').links.unshift({ rel: 'self', type: TYPE, href: group.id });
    const find = async (query) => (await ana.search(query)).accounts[0].uri;
    for (const [query, id] of [[group.id, group.id], [twin.handle, twin.actor], [`!${twin.handle}`, group.id], [twin.handle, twin.actor]]) {
      assert.equal(await find(query), id, query);
    }
    const parent = cy.note('Hello', { tag: [ana.actor, group.id].map((href) => ({ type: 'Mention', href })) });
    await cy.send(ana, { type: 'Create', object: parent });
    const [{ status }] = await ana.api('notifications');
    await ana.api('statuses', { status: `@${twin.handle} Hi`, visibility: 'direct', in_reply_to_id: status.id });
    assert.deepEqual((await twin.gets('Create')).object.to, [group.id]);
  });
}

/** The names and modification times of the accounts' records. */
function accountFiles(host) {
  const names = readdirSync(host.home, { recursive: true }).filter((it) => /social.*accounts.*(head|log)/.test(it));
  return names.sort().map((name) => [name, statSync(join(host.home, name)).mtimeMs]);
}

async function threads(t, world) {
  const { ana, bo, cy } = world;

  await t.test('opening a post fetches its thread once', async () => {
    const root = cy.publish('Part 1', { likes: { totalItems: 40 }, shares: { totalItems: 7 } });
    const second = cy.publish('Part 2', { inReplyTo: root.id });
    const other = bo.publish('Other', { inReplyTo: second.id });
    const secret = bo.publish('Secret', { inReplyTo: root.id, to: [cy.actor] });
    root.replies = { type: 'Collection', first: { type: 'CollectionPage', items: [second], next: `${cy.origin}/more` } };
    second.replies = { items: [other.id] };
    cy.paths.set('/more', { type: 'CollectionPage', items: [secret.id, `${bo.origin}/absent`] });
    const shown = await boost(world, root);
    assert.deepEqual([shown.favourites_count, shown.reblogs_count], [40, 7]);
    await until('the thread arrives', async () => (await context(ana, shown)).descendants.length >= 2);
    assert.deepEqual(texts((await context(ana, shown)).descendants), ['Part 2', 'Other']);
    assert.equal(cy.requested.filter((it) => it === '/more').length, 1);
  });

  await t.test('a poll shows the own vote, and then its origin\'s counts', async () => {
    const oneOf = ['a', 'b'].map((name) => ({ type: 'Note', name, replies: { totalItems: 0 } }));
    const { poll } = await boost(world, cy.publish('Poll', { type: 'Question', oneOf }));
    assert.equal((await ana.api(`polls/${poll.id}`)).votes_count, 0);
    assert.equal((await ana.api(`polls/${poll.id}/votes`, { choices: [1] })).options[1].votes_count, 1);
    oneOf[1].replies.totalItems = 100;
    await until('the poll is refreshed', async () => (await ana.api(`polls/${poll.id}`)).votes_count === 100);
  });
}

async function bounds(t, world) {
  const { ana } = world;
  /** Opens post 500 of a server whose documents are `make(number, url)`. */
  async function open(name, make, isComplete) {
    const mock = await server(name);
    const url = (number) => `${mock.origin}/${number}`;
    mock.fallback = (id) => mock.note('Post', { id, ...make(Number(id.split('/').pop()), url) });
    const shown = await boost(world, { id: url(500) });
    await world.host.idle();
    mock.requested.length = 0;
    await until(`${name} is fetched`, async () => isComplete(await context(ana, shown), mock));
    return { mock, shown };
  }
  const lengths = ({ ancestors, descendants }) => [ancestors.length, descendants.length];

  await t.test('endless and circular threads stop at their bounds', async () => {
    const chain = (n, url) => ({ inReplyTo: url(n - 1), replies: { items: [url(n + 1)] } });
    const circle = (n, url) => ({ inReplyTo: url(n === 502 ? 500 : n + 1), replies: { items: [500, 501, 502].map(url) } });
    const pages = (n, url) => (n === 500 ? { replies: url(501) } : { type: 'CollectionPage', items: [], next: url(n + 1) });
    // Each of 50 replies has endless pages of its own.
    const wide = (n, url) => {
      if (n === 500) return { replies: { items: Array.from({ length: 50 }, (_, index) => url(index + 1)) } };
      return n < 500 ? { inReplyTo: url(500), replies: url(n * 1000) } : pages(n, url);
    };
    const cases = [
      ['chain', chain, 1 + ANCESTORS + REPLIES, [ANCESTORS, REPLIES]],
      ['circle', circle, 3, [2, 0]],
      ['pages', pages, 1 + PAGES, [0, 0]],
      ['wide', wide, REQUESTS, [0, 50]],
    ];
    const opened = [];
    for (const [name, make, requests, shape] of cases) {
      const isComplete = (found, mock) => mock.requested.length >= requests && String(lengths(found)) === String(shape);
      opened.push(await open(name, make, isComplete));
    }
    // A request for the context waits for a running refresh.
    await context(ana, opened.at(-1).shown);
    assert.deepEqual(opened.map((it) => it.mock.requested.length), cases.map((it) => it[2]));
  });
}

async function discovery(t, { ana, cy }) {
  await t.test('host-meta is tried after a 404 from WebFinger', async () => {
    const [apex, real] = [await server('apex'), await server('real')];
    const hostMeta = (template) => (_, response) => response.end(`<XRD><Link rel="lrdd" template="${template}"/></XRD>`);
    apex.paths.delete('/.well-known/webfinger');
    apex.paths.set('/.well-known/host-meta', hostMeta(`${real.origin}/.well-known/webfinger?resource={uri}`));
    real.paths.get('/.well-known/webfinger').subject = 'acct:real@apex.mock.test';
    const { accounts } = await ana.search('real@apex.mock.test');
    assert.deepEqual(accounts.map((it) => [it.uri, it.acct]), [[real.actor, 'real@apex.mock.test']]);
    apex.paths.set('/.well-known/host-meta', hostMeta(`${cy.origin}/absent?{uri}`));
    assert.deepEqual((await ana.search('nobody@apex.mock.test')).accounts, []);
  });
}
