// Tabs of one site share one replica, whichever of them has it.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../native.js';
import { Browser, program } from './chromium.js';

const skip = program ? false : 'no Chromium';

/** Each tab counts in one document, without waiting for an answer before it asks again. */
const COUNTS = 200;

test('three tabs count together, whichever of them dies', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const tabs = [];
  for (let n = 0; n < 3; n += 1) {
    const tab = await browser.tab();
    await tab.evaluate(async () => {
      await open();
      globalThis.heard = [];
      db.collection('counts').watch(({ docs, changes }) => {
        heard.push({ n: docs[0]?.data.n, kinds: changes.map(({ kind }) => kind) });
      });
      const { increment } = sdk;
      globalThis.count = (times) => {
        const one = () => db.doc('counts/all').set({ n: increment(1) }, { merge: true });
        return Promise.all(Array.from({ length: times }, one));
      };
    });
    tabs.push(tab);
  }
  const [first, ...others] = tabs;
  await first.evaluate(async (answered) => {
    await count(1);
    // From some count on it does what it is asked, and its answers do not get out.
    const { postMessage: post } = BroadcastChannel.prototype;
    let answers = 0;
    BroadcastChannel.prototype.postMessage = function (message) {
      if (message.kind !== 'answer' || (answers += 1) <= answered) post.call(this, message);
    };
  }, COUNTS / 8);
  const counted = others.map((tab) => tab.evaluate(async (times) => void (await count(times)), COUNTS));
  await others[0].waitForFunction((n) => heard.at(-1)?.n > n, COUNTS / 4);
  // It had the replica, and dies while it answers.
  await first.close();
  await Promise.all(counted);
  for (const tab of others) {
    await tab.waitForFunction((n) => heard.at(-1).n === n, 2 * COUNTS + 1);
    const heard = await tab.evaluate(() => globalThis.heard);
    const added = heard.filter(({ kinds }) => kinds.includes('added'));
    assert.ok(added.length <= 1, 'who takes over tells nothing twice');
    assert.ok(heard.every(({ n }, at) => at === 0 || n >= (heard[at - 1].n ?? 0)), 'never back');
  }
});

test('whoever takes over repeats nothing that was heard', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const [first, second] = [await browser.tab(), await browser.tab()];
  await first.evaluate(async () => {
    await open();
    await rhizome.connect('firestore/default/(default)').doc('notes/1').set({ n: 1 });
  });
  const heard = await second.evaluate(async () => {
    await open();
    const firestore = await import('/src/firestore/index.js');
    const { collection, doc, onSnapshot, persistentLocalCache } = firestore;
    const settings = { localCache: persistentLocalCache({ folder: 'test' }) };
    const instance = firestore.initializeFirestore({ name: 'app', options: {} }, settings);
    globalThis.heard = [];
    const listen = (begin) => new Promise((resolve) => begin((told) => resolve(heard.push(told))));
    const notes = rhizome.connect('firestore/default/(default)').collection('notes');
    await listen((hear) => notes.watch(hear));
    for (const target of [collection(instance, 'notes'), doc(instance, 'notes/1')]) {
      for (const includeMetadataChanges of [false, true]) {
        await listen((hear) => onSnapshot(target, { includeMetadataChanges }, hear));
      }
    }
    globalThis.write = () => firestore.setDoc(doc(instance, 'others/1'), {});
    return heard.length;
  });
  assert.equal(heard, 5);
  await first.close();
  await second.evaluate(() => Promise.all([write(), db.doc('others/1').set({})]));
  assert.equal(await second.evaluate(() => globalThis.heard.length), 5);
});

test('a closed pod says so to whoever listens', { skip }, async (t) => {
  const page = await (await Browser.start(t)).tab();
  const code = await page.evaluate(async () => {
    await open();
    await rhizome.close();
    const failed = new Promise((resolve) => db.collection('notes').watch(() => {}, resolve));
    return (await failed).code;
  });
  assert.equal(code, 'failed-precondition');
});

test('an error reaches the tab that made it', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const [first, other] = [await browser.tab(), await browser.tab()];
  for (const tab of [first, other]) await tab.evaluate(() => open());
  const codes = await other.evaluate(async () => {
    const update = db.doc('notes/none').update({ n: 1 }).catch(({ code }) => code);
    const query = db.collection('notes').where('n', '!=', 1).where('n', '!=', 2);
    const watch = new Promise((resolve) => query.watch(() => {}, ({ code }) => resolve(code)));
    return Promise.all([update, watch]);
  });
  assert.deepEqual(codes, ['not-found', 'invalid-argument']);
});

test('a tab takes over without a network, and does what it was asked', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const [first, second] = [await browser.tab(), await browser.tab()];
  for (const tab of [first, second]) await tab.evaluate(() => open());
  const hasProgram = () => performance.getEntriesByType('resource').some(({ name }) => name.endsWith('.wasm'));
  await second.waitForFunction(hasProgram);
  await browser.context.setOffline(true);
  await first.close();
  await second.evaluate(() => db.doc('notes/1').set({ n: 1 }));
  assert.equal(await second.evaluate(() => db.collection('notes').count()), 1);
});

test('a tab whose program does not come lets the next one take over', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const [first, stalled, third] = [await browser.tab(), await browser.tab(), await browser.tab()];
  await stalled.route('**/*.wasm', () => {});
  for (const tab of [first, stalled, third]) await tab.evaluate(() => open());
  await first.close();
  await stalled.evaluate(() => db.doc('notes/1').set({ n: 1 }));
  assert.equal(await third.evaluate(() => db.collection('notes').count()), 1);
});

test('a page that the browser keeps leaves the lead, and follows when it is shown', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const [first, second] = [await browser.tab(), await browser.tab()];
  await first.evaluate(async () => {
    await open();
    await db.doc('notes/1').set({ n: 1 });
    dispatchEvent(new PageTransitionEvent('pagehide', { persisted: true }));
  });
  await until('nobody leads', () => second.evaluate(async () => (await navigator.locks.query()).held.length === 0));
  await second.evaluate(async () => {
    await open();
    await db.doc('notes/2').set({ n: 2 });
  });
  const count = await first.evaluate(() => {
    dispatchEvent(new PageTransitionEvent('pageshow'));
    return db.collection('notes').count();
  });
  assert.equal(count, 2);
});

test('closing waits for what is being written', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const page = await browser.tab();
  const count = await page.evaluate(async () => {
    await open();
    const writes = ['a', 'b', 'c'].map((id) => db.doc(`notes/${id}`).set({ id }));
    await rhizome.close();
    await Promise.all(writes);
    await open();
    return db.collection('notes').count();
  });
  assert.equal(count, 3);
});

/** Two tabs, the first of which has the pod, and what asks it to let another one lead, as linking does. */
async function asked(t, prepare) {
  const browser = await Browser.start(t);
  const [first, second] = [await browser.tab(), await browser.tab()];
  await first.evaluate(prepare);
  for (const tab of [first, second]) await tab.evaluate(() => open());
  await second.evaluate(() => new BroadcastChannel('rhizome/test').postMessage({ kind: 'yield' }));
  const writes = (tab) => tab.evaluate(() => {
    return db.doc('notes/1').set({ n: 1 }).then(() => 'written');
  });
  for (const tab of [second, first]) assert.equal(await writes(tab), 'written');
}

test('a tab that cannot close the pod lets others have it all the same', { skip }, async (t) => {
  await asked(t, () => {
    IDBDatabase.prototype.close = () => {
      throw new Error('it cannot be closed');
    };
  });
});

/** Runs in a page: its tabs speak protocol 1, which names no number and checks none. */
function playProtocol1() {
  globalThis.BroadcastChannel = class extends BroadcastChannel {
    postMessage({ protocol, ...message }) {
      globalThis.own = protocol;
      super.postMessage(message);
    }

    set onmessage(hear) {
      super.onmessage = ({ data }) => hear({ data: { ...data, protocol: globalThis.own } });
    }
  };
}

test('tabs of different versions refuse each other, and say which one needs an update', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const [old, current] = [await browser.tab(), await browser.tab()];
  await old.evaluate(playProtocol1);
  const attempt = (tab) => tab.evaluate(async () => {
    const written = open().then(() => db.doc('counts/all').set({ n: sdk.increment(1) }, { merge: true }));
    return written.then(async () => (await db.doc('counts/all').get()).data.n, ({ id, message }) => `${id} ${message}`);
  });
  assert.equal(await attempt(old), 1);
  assert.match(await attempt(current), /^RZ-0210 .*another tab, which runs an older version and needs an update/);
  await old.evaluate(() => rhizome.close());
  assert.equal(await attempt(current), 2);
  assert.match(await attempt(old), /^RZ-0210 .*so this tab needs an update/);
});

test('closing waits for whoever takes over, however long that takes', { skip }, async (t) => {
  const page = await (await Browser.start(t)).tab();
  const outcome = await page.evaluate(async () => {
    await open();
    const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
    // To go over to another identity takes as long where there are thousands of documents.
    const taken = Promise.withResolvers();
    navigator.locks.request('rhizome/test', () => (taken.resolve(), pause(3_000)));
    new BroadcastChannel('rhizome/test').postMessage({ kind: 'yield' });
    await taken.promise;
    const written = db.doc('notes/1').set({ n: 1 }).then(() => 'written', ({ message }) => message);
    await rhizome.close();
    return written;
  });
  assert.equal(outcome, 'written');
});

/** Runs in a page: what comes of a write. */
function write() {
  const written = db.doc('counts/all').set({ n: sdk.increment(1) }, { merge: true });
  return written.then(() => 'written', ({ code }) => code);
}

/**
 * Three tabs, and a function that deletes their site's data. Call it once: if a page opens a
 * database during a deletion, Chromium can skip IndexedDB in every later deletion.
 */
async function deletableSite(t) {
  const browser = await Browser.withProfile(t);
  const tabs = [await browser.tab(), await browser.tab(), await browser.tab()];
  const session = await browser.context.newCDPSession(tabs[2]);
  const { origin } = browser.site;
  return { tabs, clear: () => session.send('Storage.clearDataForOrigin', { origin, storageTypes: 'all' }) };
}

test('tabs whose data the browser deletes', { skip }, async (t) => {
  const openIn = async (some, name) => {
    for (const tab of some) await tab.evaluate((given) => open(given), name);
  };
  const count = () => db.collection('counts').get().then((docs) => docs[0]?.data.n ?? 0);

  await t.test('tabs from before the deletion fail, and leave a new tab alone', async (t) => {
    const { tabs: [first, second, third], clear } = await deletableSite(t);
    await openIn([first, second], 'deleted');
    assert.equal(await first.evaluate(write), 'written');
    await clear();
    const isTold = () => rhizome.status().then(() => false, ({ code }) => code === 'data-loss');
    await until('the tab that led is told, though it writes nothing', () => first.evaluate(isTold));
    await openIn([third], 'deleted');
    assert.equal(await third.evaluate(count), 0);
    for (const tab of [first, second]) assert.equal(await tab.evaluate(write), 'data-loss');
    assert.equal(await third.evaluate(write), 'written');
  });

  await t.test('listeners are told, in each tab and also if they come later', async (t) => {
    const { tabs: [first, second], clear } = await deletableSite(t);
    const listen = () => new Promise((heard) => {
      const fail = ({ code }) => heard(told.push(code));
      rhizome.watchStatus(() => {}, fail);
      db.collection('counts').watch(() => heard(), fail);
    });
    await openIn([first, second], 'listened');
    for (const tab of [first, second]) {
      await tab.evaluate(() => (globalThis.told = []));
      await tab.evaluate(listen);
    }
    await clear();
    for (const tab of [first, second]) {
      await until('both listeners are told', () => tab.evaluate(() => told.length === 2));
      await tab.evaluate(listen);
      assert.deepEqual(await tab.evaluate(() => told), Array(4).fill('data-loss'));
    }
  });

  await t.test('listeners are told though the tab that takes over never gets its database', async (t) => {
    const { tabs: all, clear } = await deletableSite(t);
    await openIn(all, 'unanswered');
    for (const tab of all) {
      await tab.evaluate(() => new Promise((heard) => {
        db.collection('counts').watch(heard, ({ code }) => (globalThis.told = code));
        // A takeover asks for a version, and gets no response.
        const { open } = indexedDB;
        indexedDB.open = (name, version) => (version ? {} : open.call(indexedDB, name));
      }).then(() => {}));
    }
    await clear();
    for (const tab of all) {
      await until('the listener is told', () => tab.evaluate(() => globalThis.told === 'data-loss'));
    }
  });

  await t.test('a tab that takes over after the deletion founds no other pod', async (t) => {
    const { tabs: [first, second], clear } = await deletableSite(t);
    await openIn([first, second], 'founded');
    await clear();
    await first.close();
    assert.equal(await second.evaluate(write), 'data-loss');
  });

  await t.test('calls that the leading tab never answers fail after the deletion, and only then', async (t) => {
    const { tabs: [leader, follower], clear } = await deletableSite(t);
    await openIn([leader, follower], 'stalled');
    // A synchronous request blocks the page until its route is fulfilled.
    const stall = async () => {
      let intercepted;
      const route = new Promise((resolve) => (intercepted = resolve));
      await leader.route('**/stall', intercepted);
      await leader.evaluate(() => void setTimeout(() => {
        const request = new XMLHttpRequest();
        request.open('POST', '/stall', false);
        request.send();
      }));
      return route;
    };
    await follower.evaluate(() => {
      const { close } = IDBDatabase.prototype;
      IDBDatabase.prototype.close = function () {
        globalThis.hasProbed = true;
        close.call(this);
      };
    });
    const held = await stall();
    const slow = follower.evaluate(write);
    await until('the waiting tab has checked the storage', () => follower.evaluate('globalThis.hasProbed'));
    await held.fulfill();
    assert.equal(await slow, 'written');

    await stall();
    await clear();
    const status = () => rhizome.status().catch(({ code }) => code);
    assert.deepEqual(await Promise.all([follower.evaluate(write), follower.evaluate(status)]), ['data-loss', 'data-loss']);
    await leader.close();
  });

  await t.test('a write that closing cuts short is said to be in doubt', async (t) => {
    const { tabs: [tab] } = await deletableSite(t);
    const told = await tab.evaluate(async () => {
      await open('doubt');
      const leader = rhizome;
      const { postMessage: post } = BroadcastChannel.prototype;
      // The first answer does not arrive.
      BroadcastChannel.prototype.postMessage = function (message) {
        if (message.kind !== 'answer' || message.n > 1) post.call(this, message);
      };
      // Nobody waits for it here as long as a page does.
      const { setTimeout: later } = globalThis;
      globalThis.setTimeout = (turn, ms, ...rest) => later(turn, ms / 20, ...rest);
      await open('doubt');
      const written = db.doc('notes/1').set({}).catch(({ message }) => message);
      await rhizome.close();
      await leader.close();
      return written;
    });
    assert.match(told, /may have been saved/);
  });
});

test('a tab that freezes is not given the lead, and stands by again once it wakes', { skip }, async (t) => {
  const browser = await Browser.start(t);
  const tabs = [];
  for (let n = 0; n < 3; n += 1) {
    tabs.push(await browser.tab());
    await tabs[n].evaluate(() => open());
  }
  const [first, sleeper, awake] = tabs;
  // Pages that are driven do not freeze: this one is told so, and its timers wait.
  await sleeper.evaluate(() => {
    const [running, waiting] = [setTimeout, []];
    globalThis.setTimeout = (...timer) => waiting.push(timer);
    globalThis.wake = () => {
      globalThis.setTimeout = running;
      waiting.forEach((timer) => setTimeout(...timer));
    };
    document.dispatchEvent(new Event('freeze'));
  });
  const waiting = () => awake.evaluate(async () => {
    const { held, pending } = await navigator.locks.query();
    const isLead = ({ name }) => name.split('/').length === 2 && held.some((lock) => lock.name === name);
    return pending.filter(isLead).length;
  });
  await until('only the one that is awake waits', async () => (await waiting()) === 1);
  await first.close();
  await awake.evaluate(() => db.doc('notes/1').set({ n: 1 }));
  await sleeper.evaluate(() => wake());
  await awake.close();
  assert.equal(await sleeper.evaluate(async () => (await db.doc('notes/1').get()).data.n), 1);
});
