// Programs ask as pages do; the pod's page, which only its owner can open, is played here.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { bindText } from '../src/field.js';
import { requestAccess } from '../src/index.js';
import { NativePod, ending, say, skip, until } from './native.js';

const APP = 'org.example.todo';

async function start(t) {
  const pod = await NativePod.start(t);
  const { address } = await pod.ask('app.grant', { app: 'org.example.other' });
  const ask = (more) => requestAccess({ app: APP, write: ['todos'], address, ...more });
  return { pod, ask };
}

test('a program is let in once, and uses its token from then on', { skip }, async (t) => {
  const { pod, ask } = await start(t);
  const asking = ask();
  await pod.ask('app.connect', {});
  // It goes on asking when the pod was away.
  await pod.stop();
  await pod.run();
  const asked = await pod.decide({ write: ['todos'] });
  const first = await asking;
  t.after(() => first.close());
  assert.deepEqual([asked.app, asked.write], [APP, ['todos']]);
  await first.db.doc('todos/1').set({ text: 'buy milk' });
  const again = await ask({ token: first.token });
  assert.equal((await again.db.doc('todos/1').get()).data.text, 'buy milk');
  assert.equal(again.may('friends'), undefined);
  again.close();
  const failed = new Promise((resolve) => again.db.doc('todos/1').watch(() => {}, resolve));
  assert.equal((await failed).code, 'failed-precondition');
});

/** An app that is let in by a token. */
async function granted(t) {
  const pod = await NativePod.start(t);
  const { address, token } = await pod.ask('app.grant', { app: APP });
  const access = await requestAccess({ app: APP, address, token });
  t.after(() => access.close());
  return { pod, db: access.db };
}

test('the last app that was sent away says what lets it in again', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const { address, token } = await pod.ask('app.grant', { app: APP });
  await pod.ask('app.revoke', { which: APP });
  await pod.stop();
  await pod.run();
  await assert.rejects(fetch(address), 'it does not listen');
  const codes = [];
  const asking = requestAccess({ app: APP, write: ['todos'], address, token, showCommand: (_, code) => codes.push(code) });
  await until('the command is shown', () => codes.length > 0);
  const { apps } = await pod.ask('app.connect', { code: codes[0] });
  await say('decided', apps[0].page, { write: ['todos'] });
  (await asking).close();
  assert.equal(codes.length, 1);
});

test('a listener begins behind the writes that wait for their turn', { skip }, async (t) => {
  const { db } = await granted(t);
  const writes = Array.from({ length: 300 }, (_, n) => db.doc('todos/1').set({ n }));
  const first = await new Promise((resolve) => t.after(db.doc('todos/1').watch(resolve)));
  await Promise.all(writes);
  assert.equal(first.data.n, 299);
  assert.throws(() => db.doc('todos').watch(() => {}), { code: 'invalid-argument' });
});

test('a request that is too long is refused alone', { skip }, async (t) => {
  const { db } = await granted(t);
  const [long, short] = [db.doc('todos/1').set({ text: '€'.repeat(9e6) }), db.doc('todos/2').set({})];
  await Promise.all([assert.rejects(long, { code: 'invalid-argument' }), short]);
});

test('a request that is no JSON is refused, and waits for no answer', { skip, timeout: 60_000 }, async (t) => {
  const { db } = await granted(t);
  const odd = db.collection('todos').where(undefined, '==', 1);
  const followed = new Promise((resolve, reject) => odd.watch(resolve, reject));
  const asked = [followed, odd.get(), db.doc('todos/1').resolve({})];
  await Promise.all(asked.map((one) => assert.rejects(one, { code: 'invalid-argument' })));
  await db.doc('todos/1').set({});
  assert.equal((await db.doc('todos/1').history({ limit: Infinity })).length, 1);
});

test('a transaction writes nothing in an identity that was chosen meanwhile', { skip }, async (t) => {
  const { pod, db } = await granted(t);
  const moved = db.transaction(async (transaction) => {
    await transaction.get(db.doc('todos/1'));
    await pod.ask('identity.create', { name: 'Work' });
    await pod.ask('identity.use', { id: 'Work' });
    transaction.set(db.doc('todos/1'), {});
  });
  await assert.rejects(moved, { code: 'failed-precondition' });
  await assert.rejects(pod.ask('data.get', { app: APP, path: 'todos/1' }), { code: 'not-found' });
});

test('a transaction begins again on a new connection, which may be to another identity', { skip }, async (t) => {
  const { pod, db } = await granted(t);
  const one = db.doc('todos/1');
  let attempt = 0;
  await db.transaction(async (transaction) => {
    await transaction.get(one);
    if ((attempt += 1) === 1) {
      await pod.stop();
      await pod.run();
      await until('it is connected again', () => one.get().then(() => true, () => false));
    }
    transaction.set(one, { attempt });
  });
  assert.deepEqual((await one.get()).data, { attempt: 2 });
});

/** As much of a `<textarea>` as a text needs, once it shows that of a document. */
async function bound(t, ref) {
  await ref.set({ body: 'pay ' });
  const field = Object.assign(new EventTarget(), { localName: 'textarea', value: '' });
  t.after(bindText(field, ref, 'body', () => {}));
  await until('it is shown', () => field.value === 'pay ');
  const type = (letters) => {
    field.selectionEnd = (field.value += letters).length;
    field.dispatchEvent(new Event('input'));
  };
  const saved = (text) => until(`"${text}" is saved`, () => ref.get().then((doc) => doc?.data.body === text, () => false));
  return { field, type, saved };
}

test('what is typed is saved once, though an answer is lost or the pod is away', { skip }, async (t) => {
  const { pod, db } = await granted(t);
  const { field, type, saved } = await bound(t, db.doc('todos/1'));
  const { send } = WebSocket.prototype;
  const sending = t.mock.method(WebSocket.prototype, 'send', function loseTheAnswer(text) {
    send.call(this, text);
    if (!text.includes('text.edit')) return;
    sending.mock.restore();
    this.onmessage = () => this.close();
  });
  type('100');
  await until('it was sent', () => WebSocket.prototype.send === send);
  await saved('pay 100');
  type('!');
  await saved('pay 100!');
  await pod.stop();
  type(' now');
  await pod.run();
  await saved('pay 100! now');
  assert.equal(field.value, 'pay 100! now');
  // The same letters of somebody else are not those that were typed.
  const losing = t.mock.method(WebSocket.prototype, 'send', function loseTheEdit(text) {
    if (!text.includes('text.edit')) return send.call(this, text);
    losing.mock.restore();
    const changes = [{ at: 0, delete: 0, insert: '?' }];
    return pod.ask('text.edit', { app: APP, path: 'todos/1', field: 'body', changes }).then(() => this.close());
  });
  type('?');
  await saved('?pay 100! now?');
});

test('letters that went as one edit are saved once, though its answer is lost', { skip }, async (t) => {
  const { type, saved } = await bound(t, (await granted(t)).db.doc('todos/1'));
  const { send } = WebSocket.prototype;
  const sending = t.mock.method(WebSocket.prototype, 'send', function loseTheAnswer(text) {
    send.call(this, text);
    if (!text.includes('bcd')) return;
    sending.mock.restore();
    this.onmessage = () => this.close();
  });
  for (const letter of 'abcd') type(letter);
  await until('they were sent', () => WebSocket.prototype.send === send);
  await saved('pay abcd');
  type('!');
  await saved('pay abcd!');
});

test('the first letters of a document are saved though the pod was away when they were typed', { skip }, async (t) => {
  const { pod, db } = await granted(t);
  const ref = db.doc('todos/1');
  const { field, type, saved } = await bound(t, ref);
  await ref.delete();
  await until('it is empty', () => field.value === '');
  await pod.stop();
  type('new');
  await pod.run();
  await saved('new');
});

test('a listener goes on after the index was built anew', { skip }, async (t) => {
  const { pod, db } = await granted(t);
  const heard = [];
  db.doc('todos/1').watch((doc) => heard.push(doc?.data.n), (error) => heard.push(error));
  await until('it listens', () => heard.length > 0);
  await pod.ask('doctor', { rebuild: true });
  await db.doc('todos/1').set({ n: 1 });
  await until('it hears on', () => heard.length > 1);
  assert.deepEqual(heard, [undefined, 1]);
});

test('an address without its scheme is refused, and not waited for', async () => {
  await assert.rejects(requestAccess({ app: APP, address: 'localhost:7717' }), { code: 'invalid-argument' });
});

test('a field whose document was deleted is empty, and the next letter makes it anew', { skip }, async (t) => {
  const ref = (await granted(t)).db.doc('todos/1');
  const { field, type, saved } = await bound(t, ref);
  await ref.delete();
  await until('it is empty', () => field.value === '');
  type('x');
  await saved('x');
});

test('whoever asks in the name of an app does not know its code', { skip }, async (t) => {
  const { pod, ask } = await start(t);
  const impostor = ask({ write: ['diary'] }).catch(() => {});
  await pod.ask('app.connect', {});
  let code;
  const asking = ask({ showCommand: (_, shown) => (code = shown) });
  const { apps } = await pod.ask('app.connect', { code });
  assert.deepEqual(apps.map(({ write }) => write), [['todos']]);
  await say('decided', apps[0].page, { write: ['todos'] });
  (await asking).close();
  await pod.decide({});
  await impostor;
});

test('who is refused hears so, and nobody but the pod’s page decides', { skip }, async (t) => {
  const { pod, ask } = await start(t);
  const refused = assert.rejects(ask(), { code: 'permission-denied' });
  const [{ page }] = (await pod.ask('app.connect', {})).apps;
  const guessed = page.replace(/.$/, (last) => (last === '0' ? '1' : '0'));
  for (const answer of [
    await say('decided', guessed, { write: ['todos'] }),
    await say('decided', page, { write: ['todos'] }, 'http://localhost:5173'),
    await say('decided', page, { write: ['todos'] }, 'null'),
  ]) {
    assert.equal(answer.error.id, 'RZ-0102');
  }
  assert.equal((await say('decided', page, {})).ok, true);
  await refused;
  assert.equal((await say('decided', page, { write: ['todos'] })).error.id, 'RZ-0102', 'too late');
  assert.equal((await pod.ask('app.list', {})).apps.length, 1);
});

test('a program waits for a pod that does not run yet, and the first app opens its door', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const waiting = pod.ask('app.connect', {}).catch(() => {});
  let address;
  await until('the pod listens', async () => (address = (await pod.ask('app.list', {})).address));
  await pod.stop();
  await waiting;
  const source = `import { requestAccess } from '${new URL('../src/index.js', import.meta.url)}';
    const asked = { app: '${APP}', write: ['todos'], address: '${address}', showCommand: console.log };
    const access = await requestAccess(asked);
    console.log(access.may('todos'));
    access.close();`;
  const options = ['--input-type=module', '--eval', source];
  const program = ending(spawn(process.execPath, options, { stdio: ['ignore', 'pipe', 'ignore'] }));
  t.after(() => program.kill());
  const ended = once(program, 'exit');
  const [command] = await once(program.stdout, 'data');
  assert.match(String(command), /^rhizome app connect \d{6}\n$/);
  await pod.run();
  // One that ended would never be let in.
  const first = await Promise.race([pod.decide({ write: ['todos'] }), ended]);
  assert.equal(first.app, APP);
  assert.deepEqual(await ended, [0, null]);
});

test('while an app is developed, the dev server hears what a pod lets it do', { skip }, async (t) => {
  const { pod, ask } = await start(t);
  const key = Symbol.for('@rhizome/sdk/dev');
  const heard = [];
  globalThis[key] = { granted: (app, granted) => heard.push([app, granted?.write]) };
  t.after(() => delete globalThis[key]);
  const asking = ask();
  await pod.decide({ write: ['todos'] });
  const access = await asking;
  t.after(() => access.close());
  const gone = new Promise((resolve) => access.watch(() => access.may('todos') ?? resolve()));
  await pod.ask('app.revoke', { which: APP });
  await gone;
  assert.deepEqual(heard, [[APP, ['todos']], [APP, undefined]]);
});
