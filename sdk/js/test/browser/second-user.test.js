// Two users take turns in one browser, which has several tabs and handles open.

/* global auth, db, ended, guest, rhizome, sdk */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { linkDevice } from '../account-support.js';
import { skip as noPod } from '../native.js';
import { eventually } from '../spaces-support.js';
import { REFUSAL, contents, twoUsers } from '../two-users.js';
import { Browser, program } from './chromium.js';

const skip = (!program && 'Chromium is not installed') || noPod;

/** The Firebase entries use this name too. */
const POD = 'rhizome-data';

const open = (page) => page.evaluate((name) => globalThis.open(name), POD);

const enter = (page, how, options) => page.evaluate(async ([how, name, options]) => {
  const { showDigits } = globalThis;
  globalThis.rhizome = await sdk.Rhizome[how](name, { ...options, showDigits });
}, [how, POD, options]);

/** `erase` refuses while a background write to the keyring is unsent. */
const signOut = (page) => eventually(() => page.evaluate(() => rhizome.erase()), undefined);

const failureOf = (page, call) => page.evaluate(`${call}.then(() => 'ok', ({ code }) => code)`);

async function addPasskey(page, login) {
  const devtools = await page.context().newCDPSession(page);
  await devtools.send('WebAuthn.enable');
  const verifies = { hasResidentKey: true, hasUserVerification: true, isUserVerified: true };
  const options = { protocol: 'ctap2', transport: 'internal', hasPrf: true, ...verifies };
  await devtools.send('WebAuthn.addVirtualAuthenticator', { options });
  await page.evaluate(async (login) => {
    const pod = await sdk.Rhizome.signIn(undefined, login);
    await pod.account.addPasskey({ name: 'Ben', kit: login.kit });
    await pod.close();
  }, login);
}

test('accounts in a shared browser', { skip }, async (t) => {
  const [{ ana, ben, link }, browser] = await Promise.all([twoUsers(t), Browser.start(t)]);
  const [other, page] = [await browser.tab(), await browser.tab()];
  for (const tab of [other, page]) await open(tab);
  await page.evaluate(() => {
    globalThis.guest = rhizome;
    return db.doc('notes/guest').set({});
  });
  await enter(page, 'signIn', ana.login);
  await addPasskey(page, ben.login);

  await t.test("a second user's words, passkey and linking code are refused", async () => {
    await assert.rejects(enter(page, 'signIn', ben.login), REFUSAL.message);
    await assert.rejects(enter(page, 'signIn', { link, kit: 'passkey' }), REFUSAL.message);
    const cancel = new AbortController();
    const offer = (options) => ben.pod.account.link({ ...options, signal: cancel.signal });
    const linking = linkDevice(offer, async ({ showDigits, ...options }) => {
      await page.exposeFunction('showDigits', showDigits);
      await enter(page, 'join', options);
    });
    await assert.rejects(linking.finally(() => cancel.abort()), REFUSAL.message);
    assert.deepEqual(await contents(ben.pod), ['ben']);
    await enter(page, 'signIn', ana.login);
    assert.deepEqual(await other.evaluate(contents), ['ana', 'guest', 'Trip']);
  });

  await t.test('signing out ends every handle and tab, and the Firebase user', async () => {
    await other.evaluate(async () => {
      const A = await import('/src/auth/index.js');
      globalThis.auth = A.getAuth({ name: 'app', options: { projectId: 'p' } });
      await A.signInAnonymously(auth);
      globalThis.ended = new Promise((resolve) => rhizome.watchStatus(() => {}, resolve))
        .then(async ({ code }) => [code, await indexedDB.databases()]);
    });
    await signOut(page);
    assert.deepEqual(await other.evaluate(() => ended), ['unauthenticated', []]);
    assert.equal(await page.evaluate(() => guest.status().catch((e) => e.code)), 'unauthenticated');
    assert.equal(await failureOf(other, `db.doc('notes/ana').get()`), 'unauthenticated');
    await eventually(() => other.evaluate(() => auth.currentUser), null);
    const read = `import('/src/firestore/index.js')
      .then((F) => F.getDoc(F.doc(F.getFirestore(auth.app), 'notes/a')))`;
    assert.equal(await failureOf(other, read), 'unauthenticated');
  });

  await t.test('the next user starts clean, and an ended handle cannot erase that', async () => {
    await enter(page, 'signIn', { link, kit: 'passkey' });
    assert.equal(await failureOf(other, 'rhizome.erase({ force: true })'), 'unauthenticated');
    assert.deepEqual(await page.evaluate(contents), ['ben']);
  });

  await t.test("another tab's write after the checks prevents the sign-out", async () => {
    await open(other);
    await page.exposeFunction('writeOffline', () => other.evaluate(async () => {
      await rhizome._setOnline(false);
      await db.doc('notes/late').set({});
    }));
    await page.evaluate(() => {
      const tabs = rhizome._tabs;
      tabs.endAllIfIdle = async (token) => {
        delete tabs.endAllIfIdle;
        tabs.setOnline(false);
        await globalThis.writeOffline();
        return tabs.endAllIfIdle(token);
      };
    });
    await eventually(() => page.evaluate(async () => (await rhizome.status()).settled), true);
    await assert.rejects(page.evaluate(() => rhizome.erase()), /unsynced/);
    assert.deepEqual(await other.evaluate(contents), ['ben', 'late']);
  });

  await t.test('a tab that reopens at once gets an empty pod', async () => {
    await other.evaluate(async (name) => {
      await rhizome._setOnline(true);
      const poll = () => db.doc('notes/late').get().then(poll, () => globalThis.open(name));
      globalThis.ended = poll();
    }, POD);
    await signOut(page);
    await other.evaluate(() => ended);
    assert.deepEqual(await other.evaluate(contents), []);
    await eventually(() => contents(ben.pod), ['ben', 'late']);
  });
});
