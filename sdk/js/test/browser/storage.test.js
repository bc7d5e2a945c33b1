// What a real browser keeps: across reloads, when it is killed, when there is no room.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Browser, FOREIGN_NAME, program } from './chromium.js';

const skip = program ? false : 'no Chromium';

test('what is written without a network is there later', { skip }, async (t) => {
  const browser = await Browser.withProfile(t);
  const page = await browser.tab();
  await page.evaluate(() => open());
  await browser.context.setOffline(true);
  const fields = { text: 'kept', large: 2n ** 62n };
  await page.evaluate((data) => db.doc('notes/one').set(data), fields);
  await browser.context.setOffline(false);
  await page.close();
  const again = await browser.tab();
  const found = await again.evaluate(async () => {
    await open();
    return (await db.doc('notes/one').get()).data;
  });
  assert.deepEqual(found, fields);
});

test('of what it acknowledged a killed browser loses nothing', { skip }, async (t) => {
  const browser = await Browser.withProfile(t);
  const writes = 1000;
  let acknowledged = -1;
  for (;;) {
    const page = await browser.tab();
    const found = await page.evaluate(async () => {
      await open();
      return (await db.collection('notes').get()).map(({ data }) => data.n);
    });
    const missing = Array.from({ length: acknowledged + 1 }, (_, n) => n).filter((n) => !found.includes(n));
    assert.deepEqual(missing, []);
    if (acknowledged >= writes) return;
    const from = Math.max(acknowledged, ...found) + 1;
    await page.exposeFunction('acknowledge', (n) => (acknowledged = Math.max(acknowledged, n)));
    const enough = acknowledged + writes / 3;
    page.evaluate(async (next) => {
      for (let n = next; ; n += 1) {
        await db.doc(`notes/${n}`).set({ n });
        acknowledge(n);
      }
    }, from).catch(() => {});
    while (acknowledged < enough) await new Promise((resolve) => setTimeout(resolve, 5));
    await browser.kill();
    await browser.launch();
  }
});

test("the site's database shows nothing that any tab wrote, and each write waits for the disk", { skip }, async (t) => {
  const browser = await Browser.withProfile(t);
  const [leader, follower] = [await browser.tab(), await browser.tab()];
  await leader.evaluate(async () => {
    await open();
    const { transaction: begin } = IDBDatabase.prototype;
    globalThis.durabilities = new Set();
    IDBDatabase.prototype.transaction = function (stores, mode, ...rest) {
      const transaction = begin.call(this, stores, mode, ...rest);
      if (mode === 'readwrite' && stores.includes('parts')) durabilities.add(transaction.durability);
      return transaction;
    };
    await db.doc('notes/canary-1').set({ 'canary-2': 'canary-3', file: await rhizome.uploadAttachment(new Blob(['canary-6'])) });
  });
  const stores = await follower.evaluate(async () => {
    await open();
    await Promise.all([db.doc('notes/canary-4').set({ text: 'canary-5' }), db.doc('notes/canary-1').get()]);
    const done = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
    const database = await done(indexedDB.open('rhizome/test'));
    await done(database.transaction('identity', 'readwrite').objectStore('identity').put(new TextEncoder().encode('canary-0'), 'control'));
    const readable = (_, value) => (value instanceof ArrayBuffer || ArrayBuffer.isView(value) ? new TextDecoder('latin1').decode(value) : value);
    const all = async (name) => {
      const store = database.transaction(name).objectStore(name);
      const [keys, values] = await Promise.all([done(store.getAllKeys()), done(store.getAll())]);
      return [name, keys.length > 0 && (JSON.stringify([keys, values], readable).match(/canary-\d/g) ?? [])];
    };
    return Object.fromEntries(await Promise.all(Array.from(database.objectStoreNames, all)));
  });
  assert.deepEqual(stores, { answers: [], blockInfo: [], blocks: [], identity: ['canary-0'], names: [], parts: [] });
  assert.deepEqual(await leader.evaluate(() => [...durabilities]), ['strict']);
});

test('reading writes nothing, also after a write', { skip }, async (t) => {
  const browser = await Browser.withProfile(t);
  const page = await browser.tab();
  const written = await page.evaluate(async () => {
    await open();
    await db.doc('notes/1').set({ n: 1 });
    const begin = IDBDatabase.prototype.transaction;
    let count = 0;
    IDBDatabase.prototype.transaction = function (...how) {
      if (how[1] === 'readwrite') count += 1;
      return begin.apply(this, how);
    };
    for (let n = 0; n < 10; n += 1) await db.doc('notes/1').get();
    return count;
  });
  assert.equal(written, 0);
});

test('a full storage refuses what it cannot keep, and loses nothing', { skip }, async (t) => {
  const browser = await Browser.withProfile(t);
  const page = await browser.tab();
  const session = await browser.context.newCDPSession(page);
  const room = (quotaSize) => {
    return session.send('Storage.overrideQuotaForOrigin', { origin: browser.site.origin, quotaSize });
  };
  await room(300_000);
  await page.evaluate(async () => {
    await open();
    globalThis.heard = [];
    db.collection('notes').watch(({ docs }) => heard.push(docs.length));
    await db.doc('notes/first').set({ text: 'kept' });
  });
  const told = await page.evaluate(async () => {
    const text = 'x'.repeat(400_000);
    const writes = ['a', 'b', 'c'].map((id) => db.doc(`notes/${id}`).set({ text }));
    const errors = await Promise.allSettled(writes);
    return { codes: errors.map(({ reason }) => reason?.code), count: await db.collection('notes').count() };
  });
  assert.deepEqual(told, { codes: Array(3).fill('resource-exhausted'), count: 1 });
  await room(undefined);
  const later = await page.evaluate(async () => {
    await db.doc('notes/later').set({ text: 'there is room again' });
    return heard.at(-1);
  });
  assert.equal(later, 2);
  await browser.kill();
  await browser.launch();
  const again = await browser.tab();
  const ids = await again.evaluate(async () => {
    await open();
    return (await db.collection('notes').get()).map(({ id }) => id);
  });
  assert.deepEqual(ids, ['first', 'later']);
});

test('history is forgotten for any tab that asks, and stays whole where there is no room for that', { skip }, async (t) => {
  const browser = await Browser.withProfile(t);
  const [leader, page] = [await browser.tab(), await browser.tab()];
  const session = await browser.context.newCDPSession(page);
  const room = (quotaSize) => session.send('Storage.overrideQuotaForOrigin', { origin: browser.site.origin, quotaSize });
  const look = async () => {
    const note = db.doc('notes/saved');
    return [(await note.get()).data.n, (await note.history()).length];
  };
  const forget = () => rhizome.forgetHistory().catch(({ code }) => code);
  await room(3_000_000);
  const pictures = await leader.evaluate(async () => {
    await open();
    const text = () => btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(60_000))));
    for (let n = 0; n < 6; n += 1) await db.doc('notes/saved').set({ n, text: text() });
    // They fill the quota, and exceed the reserve for pruning.
    for (let n = 0; ; n += 1) {
      try {
        await db.doc(`pictures/${n}`).set({ text: text() });
      } catch (error) {
        if (error.code !== 'resource-exhausted') throw error;
        return n;
      }
    }
  });
  await page.evaluate(() => open().then(() => {}));
  assert.equal(await page.evaluate(forget), 'resource-exhausted');
  assert.deepEqual(await page.evaluate(look), [5, 6]);
  await room(undefined);
  assert.ok((await page.evaluate(forget)) > 5 * 60_000);
  await browser.kill();
  await browser.launch();
  const again = await browser.tab();
  await again.evaluate(() => open().then(() => {}));
  assert.deepEqual(await again.evaluate(look), [5, 0]);
  assert.equal(await again.evaluate(() => db.collection('pictures').count()), pictures);
});

test('a connection to the storage that the browser dropped is made again', { skip }, async (t) => {
  const browser = await Browser.withProfile(t);
  const page = await browser.tab();
  await page.evaluate(async () => {
    const begin = IDBDatabase.prototype.transaction;
    IDBDatabase.prototype.transaction = function (...how) {
      globalThis.connection = this;
      return begin.apply(this, how);
    };
    await open();
    await db.doc('notes/1').set({ n: 1 });
    connection.close();
    await db.doc('notes/2').set({ n: 2 });
  });
  await page.close();
  const again = await browser.tab();
  const count = await again.evaluate(async () => {
    await open();
    return db.collection('notes').count();
  });
  assert.equal(count, 2);
});

test('a failed save leaves the previous index, and a missing chunk leaves none', { skip }, async (t) => {
  const page = await (await Browser.withProfile(t)).tab();
  const states = await page.evaluate(async () => {
    const { BrowserDisk, done } = await import('/src/disks/indexeddb.js');
    const { seal } = await import('/src/disks/sealed.js');
    let disk = await BrowserDisk.open('chunks');
    await disk.keepIdentity(new Uint8Array(1), new Uint8Array(1));
    const database = await done(indexedDB.open('rhizome/chunks'));
    const rows = () => database.transaction('identity', 'readwrite').objectStore('identity');
    const save = (...values) =>
      disk.saveIndex(() => {
        if (values[0] === 'fail') throw new Error('closed');
        return values.length > 0 ? Uint8Array.of(values.shift()) : undefined;
      });
    const reopenAfter = async (change) => {
      await change;
      disk.close();
      disk = await BrowserDisk.open('chunks');
      return [(await disk.savedIndex())?.join(), await done(rows().count(IDBKeyRange.lowerBound([])))];
    };
    const released = await seal((await disk.note('this')).key, Uint8Array.of(9));
    return [
      await reopenAfter(disk.keepNote('index', released)),
      await reopenAfter(save(1, 2, 3)),
      await reopenAfter(save(4, 'fail').catch(() => {})),
      await reopenAfter(save(5, 6)),
      await reopenAfter(done(rows().delete([2, 1]))),
    ];
  });
  assert.deepEqual(states, [['9', 0], ['1,2,3', 3], ['1,2,3', 3], ['5,6', 2], [undefined, 1]]);
});

test('an index comes back as it was saved, and a file of many parts becomes one', { skip }, async (t) => {
  const browser = await Browser.withProfile(t);
  const page = await browser.tab();
  const told = await page.evaluate(async () => {
    const { BrowserDisk } = await import('/src/disks/indexeddb.js');
    const kept = (store, ask) => {
      const opening = indexedDB.open('rhizome/many');
      return new Promise((resolve) => {
        opening.onsuccess = () => {
          const asked = ask(opening.result.transaction(store).objectStore(store));
          asked.onsuccess = () => {
            opening.result.close();
            resolve(asked.result);
          };
        };
      });
    };
    const before = await BrowserDisk.open('many');
    await before.keepIdentity(new Uint8Array(1), new Uint8Array(1));
    before.create('file');
    for (let n = 0; n < 100; n += 1) {
      before.append('file', new Uint8Array([n]));
      await before.kept();
    }
    const index = Uint8Array.from({ length: 100_000 }, (_, n) => n >> 8);
    const chunks = [index.slice()];
    await before.saveIndex(() => chunks.shift());
    before.close();
    const parts = [await kept('parts', (store) => store.count())];
    const now = await BrowserDisk.open('many');
    const [found] = await now.savedIndex();
    while ((await kept('parts', (store) => store.count())) > 1) await new Promise((resolve) => setTimeout(resolve, 50));
    parts.push(await kept('parts', (store) => store.count()));
    now.close();
    const bytes = new Uint8Array(101);
    const again = await BrowserDisk.open('many');
    return {
      parts,
      size: again.readAt('file', 0, bytes),
      isSame: bytes.subarray(0, 100).every((byte, n) => byte === n),
      isIndex: found.length === index.length && found.every((byte, n) => byte === index[n]),
    };
  });
  assert.deepEqual(told, { parts: [100, 1], size: 100, isSame: true, isIndex: true });
});

test("whoever writes after the site's data was deleted hears that, and what helps", { skip }, async (t) => {
  const browser = await Browser.withProfile(t);
  const clear = {
    // A person does it, or the browser.
    async settings(page) {
      const session = await browser.context.newCDPSession(page);
      const { origin } = browser.site;
      await session.send('Storage.clearDataForOrigin', { origin, storageTypes: 'all' });
    },
    program: (page) => page.evaluate(() => new Promise((resolve) => {
      indexedDB.deleteDatabase('rhizome/test').onsuccess = resolve;
    })),
  };
  for (const [who, deletes] of Object.entries(clear)) {
    const page = await browser.tab();
    await page.evaluate(async () => {
      await open();
      await db.doc('notes/1').set({ n: 1 });
    });
    await deletes(page);
    const told = await page.evaluate(() => db.doc('notes/2').set({ n: 2 }).catch(({ message }) => message));
    assert.match(told ?? 'kept', /site's data was deleted/, who);
    await page.close();
  }
  const again = await browser.tab();
  const count = await again.evaluate(async () => {
    await open();
    await db.doc('notes/3').set({ n: 3 });
    return db.collection('notes').count();
  });
  assert.equal(count, 1);
});

/** In a page: ways to damage a pod's database, to write notes, and to hear what is said. */
function tools() {
  globalThis.done = (request) => new Promise((resolve) => {
    request.onsuccess = () => resolve(request.result);
  });
  globalThis.damage = async (name, store, change) => {
    const database = await done(indexedDB.open(`rhizome/${name}`));
    await change(database.transaction(store, 'readwrite').objectStore(store));
    database.close();
  };
  globalThis.write = async (name, ...ids) => {
    await open(name);
    for (const id of ids) await db.doc(`notes/${id}`).set({ id });
    const found = await db.collection('notes').get();
    await rhizome.close();
    return found.map(({ id }) => id).join();
  };
  globalThis.refusal = (name) => open(name).then(() => 'opened', ({ code, id }) => `${code} ${id}`);
  globalThis.said = [];
  console.error = (text) => said.push(text);
}

test('a storage that fails, or is damaged', { skip }, async (t) => {
  const browser = await Browser.withProfile(t);
  const page = await browser.tab();
  await page.evaluate(tools);

  await t.test('a replica that cannot be fetched is unavailable, until it can', async () => {
    await page.route('**/*.wasm', (route) => route.abort());
    const told = await page.evaluate(() => refusal('fetched'));
    await page.unrouteAll();
    assert.equal(told, 'unavailable RZ-0003');
    assert.equal(await page.evaluate(() => write('fetched', 1)), '1');
  });

  await t.test('a missing part is told, and costs no other write', async () => {
    const found = await page.evaluate(async () => {
      await write('part', 1, 2, 3, 4);
      await damage('part', 'parts', async (parts) => {
        parts.delete((await done(parts.getAllKeys())).at(-2));
      });
      await write('part', 5, 6);
      await write('part', 7);
      return write('part');
    });
    assert.equal(found, '1,2,4,5,6,7');
    assert.match(await page.evaluate(() => said.splice(0).join()), /storage is damaged/);
  });

  await t.test('only who opened the files last writes them', async () => {
    const told = await page.evaluate(async () => {
      const { BrowserDisk } = await import('/src/disks/indexeddb.js');
      const write = async (disk, text) => {
        if (!disk.names().includes('file')) disk.create('file');
        disk.append('file', new TextEncoder().encode(text));
        return disk.kept().then(() => 'kept', ({ code }) => code);
      };
      const before = await BrowserDisk.open('two');
      const said = [await write(before, 'one,')];
      const now = await BrowserDisk.open('two');
      said.push(await write(now, 'two,'), await write(before, 'lost,'), await write(now, 'three'));
      const bytes = new Uint8Array(100);
      const size = (await BrowserDisk.open('two')).readAt('file', 0, bytes);
      return [...said, new TextDecoder().decode(bytes.slice(0, size))];
    });
    assert.deepEqual(told, ['kept', 'kept', 'failed-precondition', 'kept', 'one,two,three']);
  });

  await t.test('a disk that could not name its writer writes, unless it was deleted', async () => {
    const told = await page.evaluate(async () => {
      const { BrowserDisk } = await import('/src/disks/indexeddb.js');
      const { transaction: begin } = IDBDatabase.prototype;
      const opened = () => {
        IDBDatabase.prototype.transaction = function (...how) {
          IDBDatabase.prototype.transaction = begin;
          const transaction = begin.apply(this, how);
          queueMicrotask(() => transaction.abort());
          return transaction;
        };
        return BrowserDisk.open('writer');
      };
      const keep = (disk) => disk.keepNote('note', 'text').then(() => 'kept', ({ code }) => code);
      const first = await opened();
      const told = [await keep(first), await keep(await opened())];
      await damage('writer', 'identity', (identity) => identity.clear());
      return [...told, await keep(first)];
    });
    assert.deepEqual(told, ['kept', 'kept', 'data-loss']);
  });

  await t.test('a write that was kept is not refused with the one behind it', async () => {
    const told = await page.evaluate(async () => {
      await open('behind');
      await new Promise((heard) => db.collection('notes').watch(heard));
      const { transaction: begin } = IDBDatabase.prototype;
      const write = (id) => db.doc(`notes/${id}`).set({}).then(() => 'kept', () => 'refused');
      let second;
      IDBDatabase.prototype.transaction = function (...how) {
        if (second) throw new DOMException('', 'QuotaExceededError');
        second = Promise.resolve(2).then(write);
        return begin.apply(this, how);
      };
      const both = [await write(1), await second];
      IDBDatabase.prototype.transaction = begin;
      return both;
    });
    assert.deepEqual(told, ['kept', 'refused']);
  });

  await t.test('a pod that lost its keys says that it begins anew', async () => {
    const said = await page.evaluate(async () => {
      await write('keyless', 1);
      await damage('keyless', 'identity', (identity) => identity.delete('this'));
      await write('keyless');
      return globalThis.said.splice(0).join();
    });
    assert.match(said, /without their keys/);
  });

  await t.test('a pod that lost its files says so, unlike one that had none', async () => {
    const [unused, lost] = await page.evaluate(async () => {
      for (const ids of [[], [], [1], []]) await write('fileless', ...ids);
      const unused = said.splice(0).join();
      for (const store of ['names', 'parts']) await damage('fileless', store, (all) => all.clear());
      await write('fileless');
      return [unused, said.splice(0).join()];
    });
    assert.equal(unused, '');
    assert.match(lost, /lost its files/);
  });

  await t.test('damage and a newer version are called by their names', async () => {
    const told = await page.evaluate(async () => {
      for (const name of ['keys', 'names']) await write(name, 1);
      await damage('keys', 'identity', async (identity) => {
        const found = await done(identity.get('this'));
        new Uint8Array(found.sealed)[3] ^= 1;
        identity.put(found, 'this');
      });
      await damage('names', 'names', (names) => names.clear());
      (await done(indexedDB.open('rhizome/newer', 4))).close();
      return [await refusal('keys'), await refusal('names'), await refusal('newer')];
    });
    const damaged = 'data-loss RZ-0301';
    assert.deepEqual(told, [damaged, damaged, 'failed-precondition RZ-0304']);
  });

  await t.test('a browser without a database or locks is told so', async () => {
    const told = await page.evaluate(async () => {
      const { indexedDB } = globalThis;
      delete globalThis.indexedDB;
      const first = await refusal('none');
      globalThis.indexedDB = indexedDB;
      delete Navigator.prototype.locks;
      return [first, await refusal('none')];
    });
    assert.deepEqual(told, Array(2).fill('failed-precondition RZ-0108'));
  });

  await t.test('a page that may keep nothing, or run no WebAssembly, is told what helps', async () => {
    const hintUnder = async (policy) => {
      await page.goto(`${browser.site.origin}/?${new URLSearchParams({ policy })}`);
      return page.evaluate(async () => {
        const { Rhizome } = await import('/src/index.js');
        return Rhizome.open('strict').catch(({ hint }) => hint);
      });
    };
    assert.match(await hintUnder('sandbox allow-scripts'), /cookies/);
    assert.match(await hintUnder("default-src 'self'"), /wasm-unsafe-eval/);
  });

  await t.test('a page that is not secure loads the package, and is told why not', async () => {
    await page.goto(browser.site.origin.replace('localhost', FOREIGN_NAME));
    const told = await page.evaluate(async () => {
      const { Rhizome } = await import('/src/index.js');
      return Rhizome.open('test').catch(({ message }) => message);
    });
    assert.match(told, /https: or localhost/);
  });
});
