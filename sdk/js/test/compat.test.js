// The folders that each release wrote in Node still open.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { Rhizome } from '@rhizome/sdk';
import { deleteApp, initializeApp } from '@rhizome/sdk/app';
import { getAuth, signInAnonymously } from '@rhizome/sdk/auth';
import * as F from '@rhizome/sdk/firestore';
import * as S from '@rhizome/sdk/storage';
import { emptyFolder } from './browser/build.js';
import { RELEASES, readJson, released } from './compat/releases.js';

function unpack(t, release, folder) {
  const cwd = emptyFolder(t);
  execFileSync('tar', ['-xmzf', released(release, 'store.tar.gz')], { cwd });
  return join(cwd, folder);
}

function openFirestore(t, release) {
  const app = initializeApp({ projectId: 'compat' });
  const db = F.initializeFirestore(app, { localCache: F.persistentLocalCache({ folder: unpack(t, release, 'store') }) });
  return { app, db };
}

for (const release of RELEASES) {
  test(`a folder of ${release} opens and accepts writes`, async (t) => {
    const { app, db } = openFirestore(t, release);
    await F.setDoc(F.doc(db, 'items/new'), { n: 20, name: 'Zoë 20', at: F.Timestamp.fromMillis(20_000) });
    const { docs } = await F.getDocs(F.query(F.collection(db, 'items'), F.orderBy('n')));
    await deleteApp(app);
    const expected = Array.from({ length: 20 }, (_, at) => [`Zoë ${at + 1}`, (at + 1) * 1000]);
    assert.deepEqual(docs.map((doc) => [doc.get('name'), doc.get('at').toMillis()]), expected);
  });
}

for (const release of RELEASES.slice(1)) {
  const { uid, kanban, lens } = readJson(release, 'expected.json');

  test(`a folder of ${release} keeps its user and its stored file`, async (t) => {
    const { app } = openFirestore(t, release);
    assert.equal((await signInAnonymously(getAuth(app))).user.uid, uid);
    assert.equal(Buffer.from(await S.getBytes(S.ref(S.getStorage(app), 'files/a.txt'))).toString(), 'a file');
    await deleteApp(app);
  });

  test(`a folder of ${release} keeps its text, list, attachment, lens and reducer`, async (t) => {
    const rhizome = await Rhizome.open(unpack(t, release, 'native'));
    const notes = rhizome.connect('org.example.notes');
    const trip = notes.doc('notes/trip');
    const body = await trip.text('body');
    assert.equal((await trip.get()).data.body, 'by train, later');
    assert.deepEqual(body.marks.map(({ name, at, length }) => [name, at, length]), [['bold', 3, 2]]);
    assert.deepEqual((await trip.list('pack')).values, ['tent', 'stove']);
    assert.equal(await (await rhizome.downloadAttachment((await trip.get()).data.ticket)).text(), 'seat 12');
    const [card] = await rhizome.connect(kanban.app, { schema: kanban, lenses: [lens] }).collection('cards').get();
    assert.deepEqual(card.data, { status: 'open', title: 'Milk' });
    const paid = (sum, { data }) => sum + data.cents;
    const total = rhizome.reduce({ name: 'total', version: 1, from: [notes.stream('costs')], init: 0, on: { paid } });
    assert.equal((await total.get()).state, 1234);
    await body.splice(0, 0, 'go ');
    assert.equal((await trip.get()).data.body, 'go by train, later');
    await rhizome.close();
  });
}
