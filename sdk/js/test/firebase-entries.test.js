// Every modular entry of Firebase resolves with all its names, and fails only when it is used.

import { build } from 'esbuild';
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';
import * as ai from '@rhizome/sdk/ai';
import { deleteApp, getApps, initializeApp, initializeServerApp } from '@rhizome/sdk/app';
import * as appCheck from '@rhizome/sdk/app-check';
import * as auth from '@rhizome/sdk/auth';
import * as connect from '@rhizome/sdk/data-connect';
import * as database from '@rhizome/sdk/database';
import * as F from '@rhizome/sdk/firestore';
import { execute, field } from '@rhizome/sdk/firestore/pipelines';
import { getId, getInstallations } from '@rhizome/sdk/installations';
import * as remote from '@rhizome/sdk/remote-config';
import { emptyFolder } from './browser/build.js';

const here = (path) => fileURLToPath(new URL(path, import.meta.url));

/** Exported for Firebase's own packages. */
const INTERNAL = `AbstractUserDataWriter executeWrite AbstractDataConnectTransport MutationManager
  areTransportOptionsEqual getGoogApiClientValue parseOptions validateDCOptions`.split(/\s+/);

const app = initializeApp({ projectId: 'example' });

test('every entry has the names of Firebase, in both manifests', async () => {
  const listed = readFileSync(here('firebase-exports.txt'), 'utf8');
  const entries = [...listed.matchAll(/^([\w/-]+): (.*(?:\n .*)*)/gm)];
  assert.equal(entries.length, 20);
  for (const [, entry, names] of entries) {
    const module = await import(`@rhizome/sdk/${entry}`);
    const missing = names.split(/\s+/).filter((name) => !(name in module || INTERNAL.includes(name)));
    assert.deepEqual(missing, [], entry);
  }
  const [inner, outer] = ['../package.json', '../../../package.json'].map((path) => {
    const { exports, typesVersions } = JSON.parse(readFileSync(here(path), 'utf8'));
    return JSON.stringify([exports, typesVersions]);
  });
  assert.equal(outer.replaceAll('./sdk/js/', './'), inner);
});

test('set-up code runs, and a request rejects with the name of its service', async () => {
  const responseSchema = ai.Schema.object({ properties: { name: ai.Schema.string() } });
  const model = ai.getGenerativeModel(ai.getAI(app, { backend: new ai.GoogleAIBackend() }), { responseSchema });
  const check = appCheck.initializeAppCheck(app, { provider: new appCheck.ReCaptchaV3Provider('key') });
  const scores = database.child(database.ref(database.getDatabase(), 'games'), 'chess/scores');
  assert.deepEqual([scores.key, scores.parent.key, scores.root.key], ['scores', 'chess', null]);
  assert.equal((await database.push(scores)).parent.toString(), '/games/chess/scores');
  const { dc, vars } = connect.validateArgs({ connector: 'films' }, { id: 1 });
  assert.deepEqual([dc.app, vars], [app, { id: 1 }]);
  for (const [service, request] of [
    ['ai', () => model.generateContent('Hello')],
    ['ai', () => model.startChat().sendMessage('Hello')],
    ['app-check', () => appCheck.getToken(check)],
    ['data-connect', () => connect.executeQuery(connect.queryRef(dc, 'Film', vars))],
    ['database', () => database.get(database.query(scores, database.limitToLast(3)))],
    ['database', () => database.push(scores, 1)],
    ['database', () => new Promise((resolve, reject) => database.onValue(scores, resolve, reject))],
    ['installations', () => getId(getInstallations())],
    ['remote-config', () => remote.fetchAndActivate(remote.getRemoteConfig())],
  ]) {
    await assert.rejects(async () => request(), { name: 'FirebaseError', code: `${service}/unimplemented` });
  }
  const refusal = { code: 'unimplemented', message: /pipelines/ };
  for (const call of [() => field('a'), () => F.Firestore.prototype.pipeline()]) assert.throws(call, refusal);
  await assert.rejects(execute(), refusal);
  await assert.rejects(auth.validatePassword(), { code: auth.AuthErrorCodes.OPERATION_NOT_ALLOWED });
});

test('remote configuration gives the defaults of the app', () => {
  remote.getRemoteConfig().defaultConfig = { greeting: 'Hello', limit: 5, isNew: true };
  const config = remote.getRemoteConfig(app);
  const read = [remote.getString(config, 'greeting'), remote.getNumber(config, 'limit'), remote.getBoolean(config, 'isNew')];
  assert.deepEqual(read, ['Hello', 5, true]);
  assert.deepEqual(['limit', 'toString'].map((key) => remote.getValue(config, key).getSource()), ['default', 'static']);
});

test("requests share a server app until the last deletes it, and a user's token is refused", async () => {
  const [first, second] = [initializeServerApp(app.options, {}), initializeServerApp(app, { authIdToken: undefined })];
  assert.deepEqual([first === second, getApps()], [true, [app]]);
  const note = F.doc(F.initializeFirestore(first, { localCache: F.memoryLocalCache() }), 'notes/a');
  await deleteApp(first);
  await F.setDoc(note, { text: 'still open' });
  await deleteApp(second);
  await assert.rejects(async () => F.getDoc(note), { code: 'failed-precondition' });
  for (const given of [[{ authIdToken: 'a' }], [app.options, { authIdToken: 'a' }]]) {
    assert.throws(() => initializeServerApp(...given), { code: 'app/unimplemented' });
  }
});

test('VueFire bundles with the package installed as `firebase`, and follows a collection', async (t) => {
  const folder = emptyFolder(t);
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(here('..'), join(folder, 'node_modules/firebase'), 'dir');
  for (const name of ['vue', 'vue-demi']) symlinkSync(here(`../node_modules/${name}`), join(folder, 'node_modules', name), 'dir');
  cpSync(here('../node_modules/vuefire'), join(folder, 'node_modules/vuefire'), { recursive: true });
  const main = join(folder, 'main.mjs');
  writeFileSync(main, "export * from 'vuefire';\nexport { createApp, effectScope, watch } from 'vue';");
  await build({ entryPoints: [main], bundle: true, format: 'esm', write: false, logLevel: 'error' });

  const { VueFire, useCollection, createApp, effectScope, watch } = await import(pathToFileURL(main));
  const db = F.initializeFirestore(app, { localCache: F.memoryLocalCache() });
  t.after(() => F.terminate(db));
  const scope = effectScope();
  t.after(() => scope.stop());
  const follow = () => scope.run(() => useCollection(F.collection(db, 'notes'), { ssrKey: 'notes' }));
  const notes = createApp({}).use(VueFire, { firebaseApp: app }).runWithContext(follow);
  const changed = new Promise((resolve) => watch(() => notes.value.length, resolve));
  await F.setDoc(F.doc(db, 'notes/a'), { text: 'Hello' });
  await changed;
  assert.deepEqual(notes.value.map(({ id, text }) => [id, text]), [['a', 'Hello']]);
});
