// Records the storage of a released package; see tests/spec/compat/README.md.
// Usage: node record.js PACKAGE_DIR OUT_DIR. Recordings that exist are never replaced.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';
import { emptyFolder } from '../browser/build.js';
import { Browser } from '../browser/chromium.js';
import { NativePod } from '../native.js';
import { PLAN, eventually } from '../spaces-support.js';
import { HOST, inAccount } from './releases.js';

const [released, out] = process.argv.slice(2).map((path) => resolve(path));
mkdirSync(out, { recursive: true });

/** The test runner provides the clean-up that the browser and folder helpers rely on. */
function record(name, contents) {
  const file = join(out, name);
  test(name, { skip: existsSync(file) }, async (t) => writeFileSync(file, await contents(t)));
}

const load = (file) => import(pathToFileURL(join(released, 'src', file)));

/** Writes a folder with the package's own API, and returns its schema and lens. */
async function writeNative(folder) {
  const sdk = await load('index.js');
  const todo = { app: 'org.example.todo', revision: 1, collections: { todos: { text: 'text!', done: 'bool' } } };
  const kanban = { app: 'org.example.kanban', revision: 1, collections: { cards: { title: 'text!', status: 'text' } } };
  const lens = { to: todo, ops: [
    { rename: ['cards', 'todos'] },
    { in: 'todos', move: ['title', 'text'] },
    { in: 'todos', move: ['status', 'done'] },
    { in: 'todos', map: 'done', values: [['open', false], ['closed', true]] },
  ] };
  const rhizome = await sdk.Rhizome.open(folder);
  const notes = rhizome.connect('org.example.notes');
  const trip = notes.doc('notes/trip');
  await trip.set({ body: 'by train', pack: ['tent'], ticket: await rhizome.uploadAttachment(new Blob(['seat 12']), { name: 'ticket.txt' }) });
  await (await trip.text('body')).mark(3, 2, 'bold');
  await (await trip.list('pack')).push('stove');
  await rhizome.connect(kanban.app, { schema: kanban, lenses: [lens] }).doc('cards/milk').set({ title: 'Milk', status: 'open' });
  const costs = notes.stream('costs');
  await costs.emit('paid', { cents: 1200 });
  await rhizome.reduce({ name: 'total', version: 1, from: [costs], init: 0, on: { paid: (sum, { data }) => sum + data.cents } }).compact();
  await rhizome.forgetHistory();
  await costs.emit('paid', { cents: 34 });
  await (await trip.text('body')).splice(8, 0, ', later');
  await rhizome.close();
  return { kanban, lens };
}

record('store.tar.gz', async (t) => {
  const [{ getAuth, signInAnonymously }, S] = [await load('auth/index.js'), await load('storage/index.js')];
  const [{ initializeApp }, F, cwd] = [await load('firestore/app.js'), await load('firestore/index.js'), emptyFolder(t)];
  const localCache = F.persistentLocalCache({ folder: join(cwd, 'store') });
  const db = F.initializeFirestore(initializeApp({ projectId: 'compat' }), { localCache });
  for (let n = 1; n < 20; n += 1) {
    await F.setDoc(F.doc(db, `items/${n}`), { n, name: `Zoë ${n}`, at: F.Timestamp.fromMillis(n * 1000) });
  }
  const { user } = await signInAnonymously(getAuth(db.app));
  await S.uploadString(S.ref(S.getStorage(db.app), 'files/a.txt'), 'a file');
  await F.terminate(db);
  writeFileSync(join(out, 'expected.json'), JSON.stringify({ uid: user.uid, ...(await writeNative(join(cwd, 'native'))) }));
  return execFileSync('tar', ['-czf', '-', 'store', 'native'], { cwd });
});

/** A tab with the released package, in which `dump()` returns the site's databases. */
async function recordingTab(t) {
  const page = await (await Browser.start(t, released)).tab();
  await page.evaluate(async (source) => {
    const { allowKeyExport, dump } = await import(`data:text/javascript,${encodeURIComponent(source)}`);
    allowKeyExport();
    globalThis.dump = dump;
  }, readFileSync(new URL('storage.js', import.meta.url), 'utf8'));
  return page;
}

record('indexeddb.json.gz', async (t) => {
  const databases = await (await recordingTab(t)).evaluate(async () => {
    const rhizome = await globalThis.sdk.Rhizome.open('test');
    const db = rhizome.connect('org.example.test');
    const fields = { n: 1, name: 'Zoë 🌱', large: 2n ** 62n, at: new Date(1000), bytes: Uint8Array.of(0, 255) };
    await db.doc('items/values').set(fields);
    await db.doc('items/shared').set({ n: 2 });
    const text = await db.doc('items/shared').text('body');
    await text.splice(0, 0, 'oat milk');
    await text.mark(0, 3, 'bold');
    // The log then starts at a checkpoint, and closing saves the index.
    await rhizome.forgetHistory();
    await db.doc('items/changed').set({ n: 0 });
    await db.doc('items/changed').update({ n: 3 });
    await db.doc('items/deleted').set({ n: 4 });
    await db.doc('items/deleted').delete();
    await rhizome.close();
    return globalThis.dump();
  });
  return gzipSync(JSON.stringify(databases));
});

/** Returns a host, and the pod of Ana, whose space it hosts. */
async function hostedSpace(t) {
  const [host, ana] = [await NativePod.empty(t, HOST), await NativePod.empty(t, ['--listen', '127.0.0.1:24636'])];
  await ana.ask('identity.create', { name: 'Ana', device_name: 'laptop', kind: 'laptop' });
  await ana.addHost(host);
  await ana.ask('space.create', { name: 'Trip' });
  return [host, ana];
}

record('indexeddb-pruned.json.gz', async (t) => {
  const [, ana] = await hostedSpace(t);
  for (const body of ['Paris', 'Rome']) await ana.ask('data.set', { ...PLAN, fields: { body }, wait: 'committed' });
  await ana.ask('snapshot.create', { space: 'Trip' });
  await eventually(async () => (await ana.ask('snapshot.prune', { space: 'Trip', forget: true })).released, true);
  const page = await recordingTab(t);
  await page.evaluate(async ({ link }) => {
    const rhizome = await globalThis.sdk.Rhizome.open('test');
    // The space starts from Ana's checkpoint.
    const space = await rhizome.spaces.join(link, { memberName: 'Cleo' });
    await space.connect('org.example.test').doc('notes/sent').set({ body: 'confirmed', file: await space.uploadAttachment(new Blob(['seat 12'])) });
    Object.assign(globalThis, { rhizome, space });
  }, await ana.ask('space.invite', { space: 'Trip' }));
  await eventually(() => page.evaluate('space.status().then((it) => it.settled && it.current)'), true);
  const history = await page.evaluate("space.connect('org.example.test').doc('notes/plan').history()");
  assert.ok(history.length < 2, 'the browser has no history from before the checkpoint');
  const databases = await page.evaluate(async () => {
    const { rhizome, dump } = globalThis;
    const note = rhizome.connect('org.example.test').doc('notes/own');
    await note.set({ body: 'first', file: await rhizome.uploadAttachment(new Blob(['seat 14'])) });
    await note.update({ body: 'second' });
    // An index that is saved directly after pruning has its own header.
    await rhizome.forgetHistory();
    await rhizome.close();
    return dump();
  });
  return gzipSync(JSON.stringify(databases));
});

async function saveHost(host, name) {
  await host.stop();
  execFileSync('tar', ['-czf', join(out, name), '--exclude=./run', '--exclude=./apps.json', '--exclude=*.log', '.'], { cwd: host.folder });
}

record('indexeddb-space.json.gz', async (t) => {
  const [host, ana] = await hostedSpace(t);
  await ana.ask('data.set', { ...PLAN, fields: { body: 'Rome' }, wait: 'committed' });
  const page = await recordingTab(t);
  await page.evaluate(async ({ link }) => {
    const rhizome = await globalThis.sdk.Rhizome.open('test');
    const space = await rhizome.spaces.join(link, { memberName: 'Cleo' });
    const db = space.connect('org.example.test');
    Object.assign(globalThis, { rhizome, space, db });
    await db.doc('notes/sent').set({ body: 'confirmed', file: await space.uploadAttachment(new Blob(['seat 12'])) });
  }, await ana.ask('space.invite', { space: 'Trip' }));
  await eventually(() => page.evaluate('space.status().then((it) => it.settled && it.current)'), true);
  await ana.stop();
  await saveHost(host, 'space-host.tar.gz');
  const databases = await page.evaluate(async () => {
    const { rhizome, space, db, dump } = globalThis;
    await db.doc('notes/unsent').set({ body: 'offline', file: await space.uploadAttachment(new Blob(['seat 13'])) });
    await rhizome.close();
    return dump();
  });
  return gzipSync(JSON.stringify(databases));
});

record('indexeddb-account.json.gz', async (t) => {
  const [host, page] = [await NativePod.empty(t, HOST), await recordingTab(t)];
  await addAuthenticator(page);
  const { url: link } = await host.ask('admin.signup.create', {});
  const secrets = await inAccount(page, 'signUp', link);
  await inAccount(page, 'write', 'sent');
  const synced = Array(2).fill({ settled: true, damaged: false });
  await eventually(() => inAccount(page, 'readSync'), synced);
  await eventually(() => page.evaluate('rhizome.pendingAttachments()'), 0);
  const hosted = { synced, sent: await inAccount(page, 'readContents'), passkeys: await inAccount(page, 'readPasskeys') };
  await saveHost(host, 'account-host.tar.gz');
  await inAccount(page, 'write', 'unsent');
  const stored = { account: await inAccount(page, 'readAccount'), contents: await inAccount(page, 'readContents') };
  writeFileSync(join(out, 'account.json'), `${JSON.stringify({ link, ...secrets, ...hosted, ...stored })}\n`);
  return gzipSync(JSON.stringify(await page.evaluate('rhizome.close().then(dump)')));
});

async function addAuthenticator(page) {
  const session = await page.context().newCDPSession(page);
  await session.send('WebAuthn.enable');
  const abilities = { hasResidentKey: true, hasUserVerification: true, isUserVerified: true, hasPrf: true };
  await session.send('WebAuthn.addVirtualAuthenticator', { options: { protocol: 'ctap2', ctap2Version: 'ctap2_1', transport: 'internal', ...abilities } });
}
