// An app that mentions Firebase's hosted services starts, and learns which calls need a server.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getAnalytics, isSupported, logEvent } from '@rhizome/sdk/analytics';
import { initializeApp } from '@rhizome/sdk/app';
import { getFunctions, httpsCallable } from '@rhizome/sdk/functions';
import { getMessaging, getToken, onMessage } from '@rhizome/sdk/messaging';
import { getPerformance, trace } from '@rhizome/sdk/performance';

const app = initializeApp({ projectId: 'example' });

test('a call that needs a server rejects when it is made', async () => {
  const charge = httpsCallable(getFunctions(app, 'europe-west1'), 'charge');
  for (const call of [charge, charge.stream]) {
    await assert.rejects(call({}), { code: 'functions/unimplemented', message: /server.*charge/ });
  }
  const refusal = { code: 'messaging/unimplemented', message: /^getToken\(\): .*push server/ };
  await assert.rejects(getToken(getMessaging()), refusal);
  assert.equal(await isSupported(), false);
});

test('a call that returns no promise warns once', (t) => {
  const { mock } = t.mock.method(console, 'warn', () => {});
  for (const event of ['login', 'share']) logEvent(getAnalytics(), event);
  onMessage(getMessaging(), assert.fail)();
  const callers = mock.calls.map((call) => /^(\w+).*needs.*server/.exec(call.arguments[0])[1]);
  assert.deepEqual(callers, ['logEvent', 'onMessage']);
});

test('a trace becomes a local measure', (t) => {
  t.mock.method(console, 'warn', () => {});
  const load = trace(getPerformance(), 'load');
  load.start();
  load.putMetric('rows', 2);
  load.incrementMetric('rows');
  load.putAttribute('screen', 'home');
  load.stop();
  assert.throws(() => load.stop(), /not running/);
  const details = performance.getEntriesByName('load').map(({ detail }) => detail);
  assert.deepEqual(details, [{ metrics: { rows: 3 }, attributes: { screen: 'home' } }]);
});
