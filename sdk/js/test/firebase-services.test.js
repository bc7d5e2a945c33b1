// The `auth` and `storage` entries, and erasing local data for sign-out.

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { uploadAttachment } from '../src/attachments.js';
import * as A from '../src/auth/index.js';
import { deleteApp, initializeApp } from '../src/firestore/app.js';
import * as F from '../src/firestore/index.js';
import { Records } from '../src/firestore/records.js';
import { Rhizome } from '../src/index.js';
import * as S from '../src/storage/index.js';
import { NativePod, skip, until } from './native.js';

const root = mkdtempSync(join(tmpdir(), 'rhizome-'));
process.on('exit', () => rmSync(root, { recursive: true, force: true }));
const newFolder = () => mkdtempSync(join(root, 'pod-'));

/** Two chunks. */
const LARGE = Uint8Array.from({ length: 1_100_000 }, (_, n) => n % 251);

let apps = 0;

function open(t, folder) {
  apps += 1;
  const app = initializeApp({ projectId: 'album' }, `app ${apps}`);
  t.after(() => deleteApp(app));
  const [auth, storage] = [A.getAuth(app), S.getStorage(app)];
  const db = F.initializeFirestore(app, { localCache: folder ? F.persistentLocalCache({ folder }) : F.memoryLocalCache() });
  return { app, auth, storage, db, file: S.ref(storage, 'photos/Zoë (1), 100%.png') };
}

const textOf = async (file) => (await S.getBlob(file)).text();
const chunkCount = async (app) => (await new Records(app, 'storage').list('chunks')).length;
const uidOf = async ({ auth }) => (await A.signInAnonymously(auth)).user.uid;

async function link(pod, folder = newFolder()) {
  await (await pod.link((options) => Rhizome.join(folder, { as: `script ${apps}`, ...options }))).close();
  return folder;
}

test('the auth listener follows sign-in and sign-out, and the profile survives a restart', async (t) => {
  const folder = newFolder();
  const { auth, db } = open(t, folder);
  const seen = [];
  A.onAuthStateChanged(auth, (user) => seen.push(user?.uid ?? null));
  A.onAuthStateChanged(auth, () => seen.push('unsubscribed'))();
  const { user } = await A.signInWithPopup(auth, new A.GoogleAuthProvider().addScope('email'));
  assert.equal(auth.currentUser, user);
  await A.updateProfile(user, { displayName: 'Ana' });
  await Promise.all([A.signInWithRedirect(auth, new A.GoogleAuthProvider()), A.signOut(auth)]);
  await assert.rejects(A.signInWithEmailAndPassword(auth, 'a@example.org', 'x'), { code: 'auth/operation-not-allowed' });
  assert.deepEqual(seen, [null, user.uid, null]);
  await F.terminate(db);
  const again = (await A.signInAnonymously(open(t, folder).auth)).user;
  assert.deepEqual([again.uid, again.displayName], [user.uid, 'Ana']);
  assert.notEqual(await uidOf(open(t)), user.uid);
});

test('a guest is anonymous until linked, and keeps the uid', async (t) => {
  const { app, auth } = open(t);
  assert.equal(A.initializeAuth(app, { persistence: [A.indexedDBLocalPersistence] }), auth);
  const seen = [];
  auth.onIdTokenChanged((user) => seen.push(user?.isAnonymous));
  const guest = await A.signInAnonymously(auth);
  const { creationTime, lastSignInTime } = guest.user.metadata;
  assert.equal(new Date(creationTime).toUTCString(), lastSignInTime);
  assert.deepEqual([guest.user.isAnonymous, guest.user.providerData], [true, []]);
  const linked = await A.linkWithPopup(guest.user, new A.GoogleAuthProvider());
  const isNew = (credential) => A.getAdditionalUserInfo(credential).isNewUser;
  assert.deepEqual([isNew(guest), isNew(linked), linked.operationType], [true, false, 'link']);
  await A.updateProfile(linked.user, { displayName: 'Ana' });
  await A.reload(linked.user);
  const { uid, providerData: [{ providerId, displayName }] } = linked.user.toJSON();
  assert.deepEqual([uid, providerId, displayName], [guest.user.uid, 'google.com', 'Ana']);
  const credential = A.EmailAuthProvider.credential('a@example.org', 'x');
  const refusal = { code: 'auth/operation-not-allowed', message: /needs an authentication server/ };
  await assert.rejects(A.reauthenticateWithCredential(linked.user, credential), refusal);
  await assert.rejects(linked.user.delete(), refusal);
  await A.signOut(auth);
  await assert.rejects(A.linkWithPopup(linked.user), { code: 'auth/user-signed-out' });
  assert.deepEqual(seen, [undefined, true, false, undefined]);
});

test('linked devices share files, and their uid is the identity id', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const one = open(t, await link(pod));
  const other = open(t, await link(pod));
  const [{ id }] = (await pod.ask('identity.list', {})).identities;
  assert.deepEqual([await uidOf(one), await uidOf(other)], [id, id]);
  await S.uploadBytes(one.file, LARGE);
  await F.setDoc(F.doc(one.db, 'photos/1'), {});
  await until('the document arrives', async () => (await F.getDoc(F.doc(other.db, 'photos/1'))).exists());
  assert.deepEqual(new Uint8Array(await S.getBytes(other.file)), LARGE);
  const early = S.getBytes(S.ref(other.file.storage, 'late.txt'));
  await S.uploadString(S.ref(one.file.storage, 'late.txt'), 'late');
  assert.equal(new TextDecoder().decode(await early), 'late');
  await A.updateProfile(one.auth.currentUser, { displayName: 'Ana' });
  await until('the profile arrives', () => other.auth.currentUser.displayName === 'Ana');
});

test('linking keeps the uid and files, and erasing affects only this device', { skip }, async (t) => {
  const [pod, folder] = [await NativePod.start(t), newFolder()];
  const before = open(t, folder);
  const uid = await uidOf(before);
  await S.uploadString(before.file, 'kept');
  await F.terminate(before.db);
  const after = open(t, await link(pod, folder));
  assert.deepEqual([await uidOf(after), await textOf(after.file)], [uid, 'kept']);
  await F.waitForPendingWrites(after.db);
  await F.terminate(after.db);
  const holder = await Rhizome.open(folder);
  await assert.rejects(F.clearIndexedDbPersistence(after.db, { erase: true }), { code: 'failed-precondition' });
  await holder.close();
  await F.clearIndexedDbPersistence(after.db, { erase: true });
  assert.deepEqual(readdirSync(folder).filter((name) => !name.startsWith('lock-')), ['.gitignore']);
  assert.equal(await textOf(open(t, await link(pod, folder)).file), 'kept');
});

test('a file is uploaded, listed, downloaded, replaced and deleted', async (t) => {
  const { app, storage, file } = open(t);
  const { metadata } = await S.uploadBytes(file, new Blob([LARGE], { type: 'image/png' }), { customMetadata: { a: 'b' } });
  assert.deepEqual(await S.getMetadata(file), { ...metadata, size: LARGE.length, customMetadata: { a: 'b' } });
  const url = await S.getDownloadURL(file);
  const response = await fetch(url);
  assert.equal(response.headers.get('content-type'), 'image/png');
  assert.deepEqual(new Uint8Array(await response.arrayBuffer()), LARGE);
  for (const path of ['photos/old/a', 'photos/old/b', 'photos2/c']) await S.uploadString(S.ref(storage, path), '');
  const { items, prefixes } = await S.listAll(file.parent);
  assert.deepEqual([...items, ...prefixes].map(({ fullPath }) => fullPath), [file.fullPath, 'photos/old']);
  await Promise.all([S.uploadString(file, 'Pz8_', 'base64url'), S.uploadString(file, 'data:;base64,Pz8/', 'data_url')]);
  assert.equal(await textOf(file), '???');
  await assert.rejects(S.getBlob(S.ref(S.getStorage(app, 'gs://other'), file.fullPath)), { code: 'storage/object-not-found' });
  await S.deleteObject(S.ref(storage, url));
  await assert.rejects(S.getDownloadURL(file), { code: 'storage/object-not-found', message: /^getDownloadURL\(\): .*Zoë/ });
});

test('an upload reports progress, pauses and resumes', async (t) => {
  const { file } = open(t);
  const [task, seen] = [S.uploadBytesResumable(file, LARGE), new Set()];
  task.on('state_changed', ({ bytesTransferred }) => seen.add(bytesTransferred), null, () => seen.add('complete'));
  assert.ok(task.pause());
  await until('the first chunk is stored', () => seen.size === 2);
  await assert.rejects(S.getMetadata(file), { code: 'storage/object-not-found' });
  assert.ok(task.resume());
  assert.deepEqual([(await task).state, task.cancel()], ['success', false]);
  assert.deepEqual([...seen], [0, 1_032_128, LARGE.length, 'complete']);
});

test('a cancelled or invalid upload leaves the previous file', async (t) => {
  const { file } = open(t);
  await S.uploadString(file, 'before');
  const task = S.uploadBytesResumable(file, LARGE);
  task.cancel();
  for (const [upload, code] of [
    [async () => task, 'canceled'],
    [() => S.uploadBytes(file, undefined), 'invalid-argument'],
    [() => S.uploadBytes(file, new ArrayBuffer((32 << 20) + 1)), 'quota-exceeded'],
    [() => S.uploadBytes(file.root, LARGE), 'invalid-root-operation'],
    [() => S.uploadString(file, '!', 'base64'), 'invalid-format'],
    [() => S.uploadString(file, 'text', 'data_url'), 'invalid-format'],
  ]) {
    await assert.rejects(upload, { code: `storage/${code}` });
  }
  assert.equal(await textOf(file), 'before');
});

test('Firestore can be initialized after an upload, but not in another location', async (t) => {
  const { app, db, file } = open(t);
  await F.terminate(db);
  await S.uploadString(file, 'early');
  const elsewhere = { localCache: F.persistentLocalCache({ folder: newFolder() }) };
  assert.throws(() => F.initializeFirestore(app, elsewhere), { code: 'failed-precondition' });
  const late = F.initializeFirestore(app, { localCache: F.memoryLocalCache(), ignoreUndefinedProperties: true });
  await F.setDoc(F.doc(late, 'a/b'), { skipped: undefined });
  assert.equal(await textOf(file), 'early');
});

test('version 1 records stay readable, and a missing chunk is an error', async (t) => {
  const { app, auth, storage, db } = open(t);
  const fixture = JSON.parse(readFileSync(new URL('firebase-records.v1.json', import.meta.url), 'utf8'));
  for (const record of fixture) await (await db._open()).ask('data.set', JSON.stringify(record));
  const file = S.ref(storage, 'a.txt');
  assert.deepEqual([(await A.signInAnonymously(auth)).user.displayName, await textOf(file)], ['Ana', 'hello']);
  await new Records(app, 'storage').write([{ op: 'delete', path: 'chunks/g-0' }]);
  await assert.rejects(textOf(file), /found 0 of 5 bytes/);
  await (await db._open()).ask('data.set', JSON.stringify(fixture[1]));
  await S.uploadString(file, 'newer');
  assert.deepEqual([await textOf(file), await chunkCount(app)], ['newer', 0]);
});

test('version 2 records stay readable', async (t) => {
  const { app, storage, db } = open(t);
  const { path, fields } = JSON.parse(readFileSync(new URL('firebase-records.v2.json', import.meta.url), 'utf8'));
  // A reference is valid only in the identity that stores its blocks.
  fields.file[1] = await uploadAttachment(await db._open(), new Blob(['hello']));
  await new Records(app, 'storage').write([{ op: 'set', path, fields }]);
  assert.equal(await textOf(S.ref(storage, 'a.txt')), 'hello');
});

test('clearIndexedDbPersistence warns by default, and erases only the pod on request', async (t) => {
  const folder = newFolder();
  writeFileSync(join(folder, 'notes.txt'), 'mine');
  const { db } = open(t, folder);
  await F.setDoc(F.doc(db, 'a/b'), {});
  await assert.rejects(F.clearIndexedDbPersistence(db, { erase: true }), { code: 'failed-precondition' });
  await F.terminate(db);
  const warn = t.mock.method(console, 'warn', () => {});
  for (const [options, exists] of [[undefined, true], [{ erase: true }, false]]) {
    await F.clearIndexedDbPersistence(db, options);
    const next = open(t, folder).db;
    assert.equal((await F.getDoc(F.doc(next, 'a/b'))).exists(), exists);
    await F.terminate(next);
  }
  assert.deepEqual(warn.mock.calls.map((call) => /kept the data/.test(call.arguments[0])), [true]);
  assert.equal(readFileSync(join(folder, 'notes.txt'), 'utf8'), 'mine');
});

test('erasing leaves a folder alone that never held a pod', async (t) => {
  const folder = newFolder();
  mkdirSync(join(folder, 'store'));
  await F.clearIndexedDbPersistence(open(t, folder).db, { erase: true });
  assert.deepEqual(readdirSync(folder), ['store']);
});

test('the type declarations list exactly the exports', async () => {
  const hosted = 'ai analytics app-check data-connect database functions installations messaging/sw performance remote-config';
  for (const name of ['auth', 'storage', ...hosted.split(' ')]) {
    const url = import.meta.resolve(`@rhizome/sdk/${name}`);
    const module = await import(url);
    const text = readFileSync(new URL(url.replace(/js$/, 'd.ts')), 'utf8');
    const declared = Array.from(text.matchAll(/^export (?:class|const|function) (\w+)/gm), ([, one]) => one);
    assert.deepEqual(declared.sort(), Object.keys(module).sort());
  }
});
