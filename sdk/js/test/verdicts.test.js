// Calls report what really happened: rejected writes, refused spaces, unconfirmed invites.

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { SPACES } from '../src/disks/erase-folder.js';
import * as firestore from '../src/firestore/index.js';
import { hintForApp } from '../src/hints.js';
import { Rhizome, increment, requestAccess } from '../src/index.js';
import { openSeat } from '../src/platform/browser.js';
import { testCluster } from '../src/test/index.js';
import { signupHost } from './account-support.js';
import { NativePod, skip, until } from './native.js';
import { APP, dataOf, eventually, hostedTrip } from './spaces-support.js';

const RULES = { names: { author: 'uid', create: ['writers'] } };
const DENIED = { code: 'permission-denied', id: 'RZ-0504' };
const DEMOTED = { code: 'permission-denied', message: /role to reader/, hint: /ask an owner/ };
const COMMITTED = { wait: 'committed' };
const FIRESTORE_APP = 'firestore/verdicts/(default)';

const root = mkdtempSync(join(tmpdir(), 'rhizome-verdicts-'));
after(() => rmSync(root, { recursive: true, force: true }));

async function open(t, name) {
  const rhizome = await Rhizome.open(name && join(root, name));
  t.after(() => rhizome.close());
  return rhizome;
}

/** Asserts the rejection of a write that is awaited only later. */
function rejection(write, expected) {
  const checked = assert.rejects(write, expected);
  checked.catch(() => {});
  return checked;
}

const summary = ({ error, changes }) => [error.id, ...changes.map(({ kind, ref }) => `${kind} ${ref.path}`)];
const rejectedIn = async (db) => (await db.rejectedWrites()).map(summary);

test('each native write can wait for its own verdict', async (t) => {
  const { a, b, c, net, time, spaces, close } = await testCluster({ people: 3, app: APP });
  t.after(close);
  await a.doc('names/ana').set({ uid: spaces[0].member }, COMMITTED);
  await net.settle();
  net.partition([a, b], [c]);
  await spaces[0].setRules(APP, RULES);
  const uid = spaces[2].member;
  const later = (write) => {
    const written = write();
    time.pass(1_000);
    return written;
  };
  const verdicts = [
    later(() => rejection(c.doc('names/ana').update({ n: increment(1) }, COMMITTED), DENIED)),
    later(() => c.collection('names').add({ uid }, COMMITTED)),
    later(() => rejection(c.doc('names/ana').set({ n: 1 }, { merge: true, ...COMMITTED }), DENIED)),
    later(() => rejection(c.batch().set(c.doc('open/1'), {}).set(c.doc('names/x'), {}).commit(COMMITTED), DENIED)),
    later(() => rejection(c.doc('names/ana').delete(COMMITTED), DENIED)),
  ];
  await c.doc('open/2').set({});
  assert.deepEqual(await c.rejectedWrites(), []);
  await net.healAndSettle();
  await Promise.all(verdicts);
  assert.deepEqual(await rejectedIn(c), [
    ['RZ-0504', 'delete names/ana'],
    ['RZ-0504', 'set open/1', 'set names/x'],
    ['RZ-0504', 'merge names/ana'],
    ['RZ-0504', 'update names/ana'],
  ]);
  assert.deepEqual((await c.rejectedWrites())[3].changes[0].fields, { n: increment(1) });
  assert.deepEqual(await b.rejectedWrites(), [], "another member's writes are not listed");
  await assert.rejects(c.doc('open/3').set({}, { wait: true }), { code: 'invalid-argument' });
  assert.equal(await dataOf(c, 'open/3'), undefined);
});

test('a write whose precondition fails at commit is rejected as a conflict', async (t) => {
  const { a, b, net, close } = await testCluster();
  t.after(close);
  net.partition([a], [b]);
  const create = (db) => db._write('data.batch', '"ops":[{"op":"create","path":"seats/1","fields":{}}]', COMMITTED);
  const late = rejection(create(b), { code: 'failed-precondition', message: /exists already/ });
  await create(a);
  await net.healAndSettle();
  await late;
  assert.deepEqual(await rejectedIn(b), [['RZ-0108', 'set seats/1']]);
});

test('closing the pod leaves a write unconfirmed, not rejected', async () => {
  const { a, b, net, close } = await testCluster();
  net.partition([a], [b]);
  const waiting = rejection(b.doc('notes/1').set({}, COMMITTED), { code: 'deadline-exceeded', id: 'RZ-0107' });
  await until('it is saved', () => dataOf(b, 'notes/1'));
  await close();
  await waiting;
});

test('a write whose rejection may have been pruned does not resolve', { skip }, async (t) => {
  const { ana, id } = await hostedTrip(t);
  const { address, token } = await ana.ask('app.grant', { app: APP, spaces: [id] });
  const access = await requestAccess({ app: APP, address, token });
  t.after(() => access.close());
  const db = (await access.spaces.open(id)).connect(APP);
  const plain = await db._write('data.set', '"path":"open/plain","fields":{}');
  const created = await db._write('data.batch', '"ops":[{"op":"create","path":"seats/1","fields":{}}]');
  await db._committed(created);
  await ana.ask('snapshot.create', { space: 'Trip' });
  const isPruned = async () => !(await ana.ask('snapshot.prune', { space: 'Trip' })).needed;
  await until('the space is pruned', isPruned, { mayReject: true });

  const unknown = { code: 'deadline-exceeded', message: /outcome is unknown/ };
  await assert.rejects(db._committed(created), unknown);
  await db._committed(plain);
  await ana.ask('space.rules.set', { space: 'Trip', app: APP, rules: RULES });
  await assert.rejects(db._committed(plain), unknown);
});

test('in a hosted space', { skip }, async (t) => {
  const { ana, host, invite } = await hostedTrip(t);
  const setRole = (member, role) => ana.ask('space.role', { space: 'Trip', member, role });
  const setRules = (app, rules) => ana.ask('space.rules.set', { space: 'Trip', app, rules });
  const member = async (t, name, link) => {
    const localCache = firestore.persistentLocalCache({ folder: join(root, name) });
    const settings = { space: link ?? (await invite()), memberName: name, localCache };
    const db = firestore.initializeFirestore({ name, options: { projectId: 'verdicts' } }, settings);
    t.after(() => firestore.terminate(db));
    await firestore.getDocFromServer(firestore.doc(db, 'names/none'));
    const { members } = await (await db._open()).ask('space.show', '{}');
    return { db, uid: members.find(({ me }) => me).id, ref: (path) => firestore.doc(db, path) };
  };
  /** Saves a write offline, lets `meanwhile` commit first, and checks the write's error. */
  const rejectedAfter = async ({ db, ref }, write, meanwhile, expected) => {
    await firestore.disableNetwork(db);
    const verdict = rejection(write(), expected);
    await firestore.getDocFromCache(ref('names/none')).catch(() => {});
    await meanwhile();
    await firestore.enableNetwork(db);
    await verdict;
  };

  await t.test('of two members who create one id at once, one is denied', async (t) => {
    await setRules(FIRESTORE_APP, RULES);
    const members = [await member(t, 'Ben'), await member(t, 'Cleo')];
    for (let round = 0; round < 5; round += 1) {
      const path = `names/${round}`;
      const results = await Promise.allSettled(members.map(({ ref, uid }) => firestore.setDoc(ref(path), { uid })));
      assert.deepEqual(results.map(({ reason }) => reason?.code ?? 'ok').sort(), ['ok', 'permission-denied']);
      const winner = members[results.findIndex(({ reason }) => !reason)];
      assert.equal((await firestore.getDocFromServer(members[0].ref(path))).get('uid'), winner.uid);
    }
  });

  await t.test('offline writes fail with their real causes, and are listed after a reload', async (t) => {
    const dan = await member(t, 'Dan');
    const set = (path) => () => firestore.setDoc(dan.ref(path), { text: path });
    await rejectedAfter(dan, set('closed/1'), () => setRules(FIRESTORE_APP, { closed: {} }), DENIED);
    await rejectedAfter(dan, set('open/late'), () => setRole('Dan', 'reader'), DEMOTED);
    await assert.rejects(set('open/later')(), { code: 'permission-denied', message: /reader/ });
    await firestore.terminate(dan.db);

    const db = (await (await open(t, 'Dan')).spaces.open('Trip')).connect(FIRESTORE_APP);
    assert.deepEqual(await rejectedIn(db), [
      ['RZ-0102', 'set open/late'],
      ['RZ-0504', 'set closed/1'],
    ]);
    const [{ error, changes }] = await db.rejectedWrites();
    assert.match(error.message, DEMOTED.message);
    assert.deepEqual(changes[0].fields, { text: 'open/late' });
  });

  await t.test("an app on a demoted member's pod gets the verdict", async (t) => {
    const pod = await NativePod.start(t);
    const { id } = await pod.ask('space.join', { link: await invite(), member_name: 'Gil' });
    const { address, token } = await pod.ask('app.grant', { app: APP, spaces: [id] });
    const access = await requestAccess({ app: APP, address, token });
    t.after(() => access.close());
    const db = (await access.spaces.open(id)).connect(APP);
    await db.doc('open/early').set({}, COMMITTED);
    await Promise.all([host.stop(), ana.stop()]);
    const { receipt } = await db._write('data.set', '"path":"open/late","fields":{}');
    await pod.stop();
    await Promise.all([host.run(), ana.run()]);
    await setRole('Gil', 'reader');
    await pod.run();
    await until('the app is connected again', () => dataOf(db, 'open/early'), { mayReject: true });
    await assert.rejects(db._committed({ receipt }), DEMOTED);
  });

  await t.test('a removed member is told so', async (t) => {
    const eve = await member(t, 'Eve');
    const write = () => firestore.setDoc(eve.ref('open/eve'), {});
    const removed = { code: 'permission-denied', message: /member has left the space or was removed/ };
    await rejectedAfter(eve, write, () => ana.ask('space.remove', { space: 'Trip', member: 'Eve' }), removed);
    await assert.rejects(write(), removed);
    await assert.rejects(firestore.waitForPendingWrites(eve.db), removed);
  });

  await t.test("a reader who opens a writer's invite is told that the role stays", async (t) => {
    const [{ spaces }, asReader] = [await open(t), await invite({ role: 'reader', uses: 2 })];
    const roleWarnings = async (link) => (await spaces.join(link)).warnings.filter((it) => /role/.test(it));
    assert.deepEqual(await roleWarnings(asReader), []);
    assert.match((await roleWarnings(await invite())).join(), /writer role was not applied.*ask an owner/);
    assert.deepEqual(await roleWarnings(asReader), []);

    const link = await invite({ role: 'reader' });
    await firestore.terminate((await member(t, 'Finn', link)).db);
    const warn = t.mock.method(console, 'warn', () => {});
    await member(t, 'Finn');
    assert.match(warn.mock.calls[0].arguments[0], /writer role was not applied/);
  });
});

test('with an account', { skip }, async (t) => {
  const [{ host, newLink, tenants }, rhizome] = [await signupHost(t), await open(t, 'account')];
  await rhizome.account.signUp((await newLink()).url);
  const space = await rhizome.spaces.create('First');

  await t.test('uploads to a space are pending, and an invite is unconfirmed, until the host has them', async (t) => {
    // A restarted host must listen on the same port.
    host.options = ['--host', '--browsers', new URL((await rhizome.account.status()).address).host];
    await host.stop();
    await space.uploadAttachment(new Blob(['shared']));
    await rhizome.uploadAttachment(new Blob(['private']));
    const pending = () => Promise.all([space.pendingAttachments(), rhizome.pendingAttachments()]);
    assert.deepEqual(await pending(), [1, 2]);
    const error = await space.invite().then(assert.fail, (failure) => failure);
    assert.deepEqual([error.code, error.id, Object.keys(error).includes('link')], ['deadline-exceeded', 'RZ-0107', false]);
    await assert.rejects(space.connect(APP).transaction(async () => {}), ({ code, hint }) => code === 'unavailable' && !/rhizome/.test(hint));

    await host.run();
    await eventually(pending, [0, 0]);
    // Control records are confirmed in order.
    await space.invite();
    assert.equal((await (await open(t)).spaces.join(error.link)).id, space.id);
  });

  await t.test('a space that the host refuses is not created', async () => {
    for (let count = 1; count < 16; count += 1) await rhizome.spaces.create(`Space ${count}`);
    const stored = async () => [(await rhizome.spaces.list()).length, (await tenants()).length, readdirSync(join(root, 'account', SPACES)).length];
    assert.deepEqual(await stored(), [16, 17, 16]);
    await assert.rejects(rhizome.spaces.create('One more'), { id: 'RZ-0209', message: /at most 16 spaces/ });
    assert.deepEqual(await stored(), [16, 17, 16]);
    await (await rhizome.spaces.open('Space 1')).leave();
    assert.equal((await (await rhizome.spaces.create('One more')).info()).hosted, true);
  });
});

test('hints name steps that need no pod', async (t) => {
  const { spaces } = await open(t);
  await assert.rejects(spaces.create('Trip'), { hint: /account\.signUp\(\)/ });
  await assert.rejects(spaces.open('Trip'), { hint: 'spaces.list()' });
  const cases = [
    ['try later; to delete this copy: rhizome space leave Trip --force', 'try later; to delete this copy: space.leave({ force: true })'],
    ['update rhizome on this device', 'update the app'],
    ['rhizome status', 'sign in or link this device again'],
    ['rhizome space reform Trip', 'rhizome space reform Trip (needs a linked pod)'],
  ];
  for (const [hint, expected] of cases) {
    for (const given of [hint, expected]) assert.equal(hintForApp(given, 'permission-denied'), expected);
  }
});

test('a runtime without files or browser storage is not told to use HTTPS', async () => {
  // Edge runtimes load the browser's module, and lack its globals as Node does.
  await assert.rejects(openSeat('notes'), { message: /neither files nor browser storage/, hint: /nodejs/ });
});
