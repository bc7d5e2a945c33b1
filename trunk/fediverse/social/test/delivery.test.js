// A failing activity holds back no other, and the owner and the operator see its server.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { Clock } from '../../../cli/test/clock.js';
import { PROGRAM } from '../../../console/test/pod.js';
import { addAccount, startHost } from './support/host.js';
import { until } from './support/internet.js';
import { Mock } from './support/mock.js';
import { isolate } from './support/namespace.js';

const skip = await isolate();

const text = async (pod, ...args) => (await promisify(execFile)(PROGRAM, [...args, '--no-start', '--dir', pod.dir])).stdout;
const summary = (servers = []) => servers.map(({ server, reason, waiting, gone }) => [server.split('.')[0], reason, waiting, gone]).sort();

test('delivery to failing inboxes', { skip }, async (t) => {
  const [clock, host] = [await Clock.start(), await startHost(t)];
  const ana = await addAccount(t, host);
  const [picky, flaky, gone] = await Promise.all(['picky', 'flaky', 'gone'].map((name) => Mock.start(name)));
  await Promise.all([picky, flaky, gone].map((mock) => mock.follow(ana)));
  const post = (status) => ana.api('statuses', { status });
  const about = (type, { uri }) => [type, (it) => it.object.id === uri];
  const listed = (expected) => until('both see the servers', async () => {
    assert.deepEqual(summary((await ana.ask('social.status')).failing_servers), expected);
    assert.deepEqual(summary((await host.ask('admin.social.status')).accounts[0].failing_servers), expected);
    return true;
  });
  const old = await post('Old');
  await host.idle();

  await t.test('410 stops delivery until the server follows again', async () => {
    let attempts = 0;
    gone.respond = () => ++attempts && 410;
    await post('First');
    await listed([['gone', 'HTTP 410', 0, true]]);
    await host.stop();
    await host.start();
    for (const status of ['Second', 'Third']) await post(status);
    await host.idle();
    assert.equal(attempts, 1);
    Object.assign(gone, { respond: () => 202, received: [] });
    await gone.follow(ana);
    await gone.gets(...about('Create', await post('Back')));
    await listed([]);
  });

  await t.test('an error or a reset for one post delays only that post', async () => {
    const isBad = (activity) => activity.type === 'Create' && activity.object.content.includes('Bad');
    picky.respond = (activity) => (isBad(activity) ? 500 : 202);
    flaky.respond = (activity) => (isBad(activity) ? Promise.reject(new Error('reset')) : 202);
    const [bad, regret, good] = [await post('Bad'), await post('Bad and regretted'), await post('Good')];
    await ana.api(`statuses/${bad.id}`, { status: 'Bad, edited' }, 'PUT');
    for (const { id } of [old, regret]) await ana.api(`statuses/${id}`, undefined, 'DELETE');
    for (const mock of [picky, flaky]) {
      for (const expected of [about('Create', good), about('Delete', old), about('Delete', regret)]) await mock.gets(...expected);
    }
    await until('two activities wait', async () => (await ana.ask('social.status')).failing_servers.every((it) => it.waiting === 2));
    const [[, reason]] = summary((await ana.ask('social.status')).failing_servers);
    await listed([['flaky', reason, 2, false], ['picky', 'HTTP 500', 2, false]]);
    await ana.run('social', 'sync');
    assert.match(await text(ana, 'social', 'status'), /deliveries fail.*Failing +picky\.mock\.test: HTTP 500; 2 activities wait/s);
    assert.match(await text(host, 'admin', 'social', 'status'), /picky\.mock\.test\s+ana@pods\.test\s+HTTP 500/);

    for (const mock of [picky, flaky]) mock.respond = () => 202;
    await clock.jump(1, 'only');
    await until('the retries succeed', async () => (await host.tick()) && !(await host.ask('admin.social.status')).accounts[0].pending);
    for (const { received } of [picky, flaky]) {
      assert.deepEqual(received.filter((it) => it.object.id === bad.uri).map((it) => it.type), ['Create', 'Update']);
    }
    await listed([]);
  });
});
