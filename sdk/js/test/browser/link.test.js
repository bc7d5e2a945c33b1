// Browsers as devices: two of them and a pod hold the same documents.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NativePod, skip as noPod, until } from '../native.js';
import { Browser, program } from './chromium.js';

const skip = noPod || (program ? false : 'no Chromium');

/** A tab of a browser that is a device of the pod's identity. */
async function device(t, pod, name, given) {
  const browser = given ?? (await Browser.start(t));
  const page = await browser.tab();
  await pod.link(async ({ showDigits, ...options }) => {
    await page.exposeFunction('showDigits', showDigits);
    await page.evaluate(async (given) => {
      globalThis.rhizome = await sdk.Rhizome.join('home', { ...given, showDigits });
      globalThis.db = rhizome.connect('org.example.test');
    }, { ...options, as: name });
  });
  return { browser, page };
}

test('two browsers and a pod hold the same, also after one was killed', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const firefox = await device(t, pod, 'Firefox', await Browser.withProfile(t));
  const chrome = await device(t, pod, 'Chrome');
  const set = async ({ page }, path, fields) => {
    await page.evaluate(([at, data]) => db.doc(at).set(data), [path, fields]);
  };
  await Promise.all([
    set(firefox, 'notes/one', { by: 'Firefox' }),
    set(chrome, 'notes/two', { by: 'Chrome' }),
    pod.ask('data.set', { app: 'org.example.test', path: 'notes/three', fields: { by: 'pod' } }),
  ]);
  await firefox.browser.kill();
  await set(chrome, 'notes/four', { by: 'Chrome, alone' });
  await firefox.browser.launch();
  firefox.page = await firefox.browser.tab();
  await firefox.page.evaluate(() => open('home'));
  const hash = ({ page }) => page.evaluate(() => rhizome.ask('data.hash', '{}'));
  await until('all three hold the same', async () => {
    const hashes = [await pod.ask('data.hash', {}), await hash(firefox), await hash(chrome)];
    return hashes[0].documents >= 4 && new Set(hashes.map((one) => one.state_hash)).size === 1;
  });
  const names = await firefox.page.evaluate(async () => {
    return (await db.collection('notes').get()).map(({ id }) => id);
  });
  assert.deepEqual(names, ['four', 'one', 'three', 'two']);
});

test('a browser that slept hears what it missed, and is heard again', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const app = 'org.example.test';
  const { browser, page } = await device(t, pod, 'Chrome', await Browser.withProfile(t));
  await page.evaluate(() => void db.collection('notes').watch(({ docs }) => (globalThis.heard = docs.map(({ id }) => id).join())));
  const hears = (ids) => until(`it hears ${ids}`, () => page.evaluate((all) => globalThis.heard === all, ids));
  await pod.ask('data.set', { app, path: 'notes/a', fields: {} });
  await hears('a');
  await browser.asleep(async () => {
    // Its connection does not last that long.
    await pod.stop();
    await pod.run();
    await pod.ask('data.set', { app, path: 'notes/b', fields: {} });
  });
  await page.evaluate(() => db.doc('notes/c').set({}));
  await hears('a,b,c');
  await until('both hold the same', async () => {
    const [here, there] = [await page.evaluate(() => rhizome.ask('data.hash', '{}')), await pod.ask('data.hash', {})];
    return here.state_hash === there.state_hash;
  });
  // On another network the connection may be dead without knowing.
  await Promise.all([page.waitForEvent('websocket'), page.evaluate(() => dispatchEvent(new Event('online')))]);
  await pod.ask('data.set', { app, path: 'notes/d', fields: {} });
  await hears('a,b,c,d');
});

test('a page brings along what was written before it was linked', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const browser = await Browser.withProfile(t);
  const before = await browser.tab();
  await before.evaluate(async () => {
    await open('home');
    for (let n = 0; n < 150; n += 1) await db.doc(`notes/${n}`).set({ n });
  });
  await before.close();
  const { page } = await device(t, pod, 'Chrome', browser);
  const isThere = (n) => () => {
    return pod.ask('data.get', { app: 'org.example.test', path: `notes/${n}` }).then(() => true, () => false);
  };
  for (const n of [0, 149]) await until('the pod has what the page wrote before', isThere(n));
  await page.evaluate(() => db.doc('notes/later').set({ n: 'later' }));
  await browser.kill();
  await browser.launch();
  const again = await browser.tab();
  await again.evaluate(() => open('home'));
  assert.equal(await again.evaluate(async () => (await db.collection('notes').get()).length), 151);
  await until('the pod has what it wrote since', isThere('later'));

  // Once more, as a device that was removed would.
  await again.evaluate(() => rhizome.close());
  const third = await device(t, pod, 'Chrome again', browser);
  await until('it has everything again', () => {
    return third.page.evaluate(async () => (await db.collection('notes').get()).length === 151);
  });
  assert.deepEqual((await pod.ask('device.list', {})).devices.map(({ name }) => name), [
    'laptop',
    'Chrome',
    'Chrome again',
  ]);
});

test('a page that was just loaded reads what the others have by now', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const app = 'firestore/default/(default)';
  const put = (n) => pod.ask('data.set', { app, path: 'notes/1', fields: { n } });
  await put(1);
  const { browser, page } = await device(t, pod, 'Chrome');
  const isCurrent = () => page.evaluate(async () => (await rhizome.status()).current);
  await until('it has what there is', isCurrent);
  await page.close();
  await put(2);
  const tab = async () => {
    const opened = await browser.tab();
    await opened.evaluate(async () => {
      globalThis.firestore = await import('/src/firestore/index.js');
      const settings = { localCache: firestore.persistentLocalCache({ folder: 'home' }) };
      globalThis.instance = firestore.initializeFirestore({ name: 'app', options: {} }, settings);
      const note = firestore.doc(instance, 'notes/1');
      globalThis.read = async () => (await firestore.getDoc(note)).get('n');
    });
    return opened;
  };
  const [first, second] = [await tab(), await tab()];
  for (const one of [first, second]) assert.equal(await one.evaluate(() => read()), 2);

  // The site is connected as long as one tab wants that.
  await first.evaluate(() => firestore.disableNetwork(instance));
  await put(3);
  await until('the other tab hears it', async () => (await second.evaluate(() => read())) === 3);
  await second.evaluate(() => firestore.disableNetwork(instance));
  await put(4);
  assert.equal(await second.evaluate(() => read()), 3);
  await second.evaluate(() => firestore.enableNetwork(instance));
  assert.equal(await second.evaluate(() => read()), 4);

  await t.test("whoever listens or waits is told when the site's data is deleted", async () => {
    await second.evaluate(async () => {
      const { disableNetwork, doc, onSnapshot, setDoc, waitForPendingWrites } = firestore;
      await disableNetwork(instance);
      const note = doc(instance, 'notes/unconfirmed');
      const written = setDoc(note, {});
      const listened = new Promise((_, fail) => onSnapshot(note, () => {}, fail));
      globalThis.told = [];
      for (const wait of [listened, written, waitForPendingWrites(instance)]) {
        wait.catch(({ name, code }) => told.push(`${name} ${code}`));
      }
      // The write is kept, and only its commit is waited for.
      await new Promise((heard) => onSnapshot(note, (found) => found.exists() && heard(), heard));
      await read();
    });
    const session = await browser.context.newCDPSession(second);
    const { origin } = browser.site;
    await session.send('Storage.clearDataForOrigin', { origin, storageTypes: 'all' });
    await until('all three are told', () => second.evaluate(() => told.length === 3));
    assert.deepEqual(await second.evaluate(() => told), Array(3).fill('FirebaseError data-loss'));
  });
});

/** A tab with a Firestore app that never ends its instance, and lists what it hears. */
async function app(browser) {
  const page = await browser.tab();
  await page.evaluate(async () => {
    globalThis.firestore = await import('/src/firestore/index.js');
    const { collection, doc, initializeFirestore, onSnapshot, setDoc } = firestore;
    globalThis.instance = initializeFirestore({ name: 'app', options: {} });
    const notes = collection(instance, 'notes');
    globalThis.write = (id) => setDoc(doc(notes, id), { id });
    onSnapshot(notes, ({ docs }) => (globalThis.heard = docs.map(({ id }) => id).join()));
  });
  return page;
}

/** Makes the app a device; its page has `showDigits`. */
const join = (page, options) => page.evaluate(async (given) => {
  const joined = await sdk.Rhizome.join('rhizome-data', { ...given, as: 'Chrome', showDigits });
  await joined.close();
}, options);

const hears = (page, ids) => until(`it hears of ${ids}`, async () => (await page.evaluate(() => heard)) === ids);

test('an app becomes a device while two tabs have it open, and both go on', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const browser = await Browser.start(t);
  const tabs = [await app(browser), await app(browser)];
  await tabs[0].evaluate(() => write('1 before'));
  const link = (page, typed) => pod.link(async ({ showDigits, ...options }) => {
    await page.exposeFunction('showDigits', showDigits);
    await join(page, options);
  }, typed);

  // Whatever goes wrong, the app is as it was.
  await assert.rejects(link(tabs[0], () => '000000'));
  await Promise.all(tabs.map((page, at) => page.evaluate((id) => write(id), `2 of tab ${at}`)));
  for (const page of tabs) await hears(page, '1 before,2 of tab 0,2 of tab 1');

  await link(tabs[1]);
  const put = (path) => pod.ask('data.set', { app: 'firestore/default/(default)', path, fields: {} });
  await put('notes/3 of the pod');
  await tabs[0].evaluate(() => write('4 after'));
  for (const page of tabs) await hears(page, '1 before,2 of tab 0,2 of tab 1,3 of the pod,4 after');
});

test('the tab that leads goes over when the one that joined is gone before it said so', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const browser = await Browser.start(t);
  const [leading, joining] = [await app(browser), await browser.tab()];
  await leading.evaluate(() => write('1 before'));
  await pod.ask('data.set', { app: 'firestore/default/(default)', path: 'notes/2 of the pod', fields: {} });
  await joining.evaluate(() => {
    const post = BroadcastChannel.prototype.postMessage;
    BroadcastChannel.prototype.postMessage = function lossy(message) {
      if (message.kind !== 'yield') post.call(this, message);
    };
  });
  await pod.link(async ({ showDigits, ...options }) => {
    await joining.exposeFunction('showDigits', showDigits);
    // It fails, unless the other tab has been quicker.
    await join(joining, options).catch(() => {});
  });
  await joining.close();
  await hears(leading, '1 before,2 of the pod');
});

test('what is written while the person types the digits is kept, whoever is closed', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const browser = await Browser.start(t);
  const [first, second, third] = [await app(browser), await app(browser), await app(browser)];
  await first.evaluate(() => write('1 before'));
  await pod.link(async ({ showDigits, ...options }) => {
    await second.exposeFunction('showDigits', async (digits) => {
      // It has the pod, and nobody waits for what it writes last.
      await first.evaluate(() => write('2 of a tab that is closed'));
      await first.close();
      await third.evaluate(async () => {
        const written = write('3 of an instance that ends');
        await firestore.terminate(instance);
        await written;
      });
      await second.evaluate(() => write('4 of the tab that links'));
      showDigits(digits);
    });
    await join(second, options);
  });
  await second.evaluate(() => write('5 after'));
  const all = '1 before,2 of a tab that is closed,3 of an instance that ends,4 of the tab that links,5 after';
  await hears(second, all);
  const asked = { app: 'firestore/default/(default)', path: 'notes/4 of the tab that links' };
  await until('the pod has them, too', () => pod.ask('data.get', asked).then(() => true, () => false));
});

test('a tab that has the pod again is connected, though it was offline before', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const browser = await Browser.start(t);
  const first = await app(browser);
  await first.evaluate(() => write('1'));
  await first.evaluate(() => firestore.disableNetwork(instance));
  await pod.link(async ({ showDigits, ...options }) => {
    await first.exposeFunction('showDigits', showDigits);
    await first.evaluate(async (given) => {
      const joined = await sdk.Rhizome.join('rhizome-data', { ...given, as: 'Chrome', showDigits });
      await firestore.enableNetwork(instance);
      await joined.close();
    }, options);
  });
  await hears(first, '1');
  const other = await app(browser);
  await other.evaluate(() => write('2'));
  await other.close();
  await pod.ask('data.set', { app: 'firestore/default/(default)', path: 'notes/3', fields: {} });
  await hears(first, '1,2,3');
});

test('transactions that read before the pod went over read again', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  const browser = await Browser.start(t);
  const page = await app(browser);
  const [APP, path] = ['firestore/default/(default)', 'counts/one'];
  const version = async (ask) => (await ask('data.get', { app: APP, path, level: 'committed' })).document.version;
  await page.evaluate(() => open('rhizome-data'));
  const here = (method, request) => page.evaluate(([m, r]) => rhizome.ask(m, JSON.stringify(r)), [method, request]);
  // Two documents of one name, which changed at the same place of two orders.
  await pod.ask('data.set', { app: APP, path, fields: { n: 100 } });
  const theirs = await version((method, request) => pod.ask(method, request));
  do await here('data.set', { app: APP, path, fields: { n: 1 } });
  while ((await version(here)).i < theirs.i);
  assert.deepEqual(await version(here), theirs);

  await page.evaluate(async ([APP, path]) => {
    const held = Promise.withResolvers();
    globalThis.release = held.resolve;
    const [ours, compatible] = [rhizome.connect(APP).doc(path), firestore.doc(instance, path)];
    globalThis.reads = [[], []];
    const read = (who, n) => reads[who].push(n) && held.promise;
    globalThis.done = Promise.all([
      rhizome.connect(APP).transaction(async (it) => read(0, (await it.get(ours)).data.n)),
      firestore.runTransaction(instance, async (it) => read(1, (await it.get(compatible)).data().n)),
    ]);
  }, [APP, path]);
  await until('both have read', () => page.evaluate(() => reads.flat().length === 2));
  await pod.link(async ({ showDigits, ...options }) => {
    await page.exposeFunction('showDigits', showDigits);
    await join(page, options);
  });
  await page.evaluate(() => (release(), done));
  assert.deepEqual(await page.evaluate(() => reads), [[1, 100], [1, 100]]);
});

test('a transaction for which there is no room hears that, and waits for nobody', { skip }, async (t) => {
  const browser = await Browser.withProfile(t);
  const session = await browser.context.newCDPSession(await browser.tab());
  await session.send('Storage.overrideQuotaForOrigin', { origin: browser.site.origin, quotaSize: 300_000 });
  const { page } = await device(t, await NativePod.start(t), 'Firefox', browser);
  const code = await page.evaluate(() => {
    // No compression makes this small.
    const text = Array.from({ length: 20_000 }, () => crypto.randomUUID()).join('');
    return db.transaction((transaction) => transaction.set(db.doc('notes/long'), { text })).catch(({ code }) => code);
  });
  assert.equal(code, 'resource-exhausted');
});

test('linking waits until the documents of the others are kept', { skip }, async (t) => {
  const pod = await NativePod.start(t);
  await pod.ask('data.set', { app: 'org.example.test', path: 'notes/1', fields: {} });
  const browser = await Browser.start(t);
  await browser.context.addInitScript(() => {
    // There is no room for the first bytes that come once the device has its keys.
    const { put } = IDBObjectStore.prototype;
    globalThis.hasKeys = false;
    IDBObjectStore.prototype.put = function (value, key) {
      hasKeys ||= key === 'this';
      if (hasKeys && this.name === 'parts' && (!globalThis.wasFull || globalThis.staysFull)) {
        globalThis.wasFull = true;
        const { transaction } = this;
        const error = new DOMException('no room', 'QuotaExceededError');
        Object.defineProperty(transaction, 'error', { value: error });
        queueMicrotask(() => transaction.abort());
      }
      return put.call(this, value, key);
    };
  });
  const page = await browser.tab();
  const found = await pod.link(async ({ showDigits, ...options }) => {
    await page.exposeFunction('showDigits', showDigits);
    return page.evaluate(async (given) => {
      const rhizome = await sdk.Rhizome.join('home', { ...given, showDigits });
      return [await rhizome.connect('org.example.test').collection('notes').count(), wasFull];
    }, options);
  });
  assert.deepEqual(found, [1, true]);

  await t.test('where there stays no room it fails, and the pod opens once there is', async () => {
    const told = await pod.link(async ({ showDigits, ...options }) => {
      await page.exposeFunction('showOthers', showDigits);
      return page.evaluate((given) => {
        Object.assign(globalThis, { hasKeys: false, staysFull: true });
        const joined = sdk.Rhizome.join('full', { ...given, as: 'Full', showDigits: showOthers });
        return joined.then(() => 'joined', ({ code }) => code);
      }, options);
    });
    assert.equal(told, 'resource-exhausted');
    await page.evaluate(() => {
      globalThis.staysFull = false;
      return open('full');
    });
    const count = () => page.evaluate(() => db.collection('notes').count());
    await until('the document comes', async () => (await count()) === 1);
  });
});
