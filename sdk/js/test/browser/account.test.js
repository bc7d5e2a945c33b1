// The life of an account without a pod: three Chromium profiles and a real host.

/* global db, rhizome, sdk */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOn, linkDevice, signupHost } from '../account-support.js';
import { NativePod, skip as noPod } from '../native.js';
import { APP, PLAN, eventually } from '../spaces-support.js';
import { Browser, program } from './chromium.js';

const skip = noPod || (program ? false : 'no Chromium');

/** A tab in which `use(pod)` sets `rhizome` and `db`. */
async function tab(browser) {
  const page = await browser.tab();
  await page.evaluate((app) => {
    globalThis.use = (pod) => Object.assign(globalThis, { rhizome: pod, db: pod.connect(app) });
    globalThis.trip = async () => (await rhizome.spaces.open('Trip')).connect(app);
  }, APP);
  return page;
}

/** An incognito profile with its own storage. Sharing one process keeps the test short. */
async function profile(browser) {
  const context = await browser.connection.newContext();
  return Object.assign(new Browser(), { site: browser.site, context });
}

const account = (page, name, ...rest) => page.evaluate(([name, rest]) => {
  return rhizome.account[name](...rest);
}, [name, rest]);

const signIn = (page, options) => page.evaluate(async (options) => {
  globalThis.use(await sdk.Rhizome.signIn('test', options));
}, options);

const read = (page, path) => page.evaluate(async (path) => (await db.doc(path).get())?.data, path);

const readShared = (page) => page.evaluate(async () => {
  return (await (await globalThis.trip()).doc('notes/plan').get())?.data;
});

const writeShared = (page, body) => page.evaluate(async (body) => {
  await (await globalThis.trip()).doc('notes/plan').set({ body });
}, body);

const joinSpace = (page, link) => page.evaluate(async (link) => {
  return (await rhizome.spaces.join(link, { name: 'Trip' })).member;
}, link);

const linkFrom = (page) => async ({ showCode, askDigits }) => {
  await page.exposeFunction('showCode', showCode);
  await page.exposeFunction('askDigits', askDigits);
  return page.evaluate(() => rhizome.account.link(globalThis));
};

const joinIn = (page) => async ({ showDigits, ...offer }) => {
  await page.exposeFunction('showDigits', showDigits);
  await page.evaluate(async (offer) => {
    const { showDigits, use } = globalThis;
    use(await sdk.Rhizome.join('test', { ...offer, as: 'phone', showDigits }));
  }, offer);
};

async function addAuthenticator(page, hasPrf) {
  const session = await page.context().newCDPSession(page);
  await session.send('WebAuthn.enable');
  const verifies = { hasResidentKey: true, hasUserVerification: true, isUserVerified: true };
  const options = { protocol: 'ctap2', ctap2Version: 'ctap2_1', transport: 'internal', hasPrf };
  await session.send('WebAuthn.addVirtualAuthenticator', { options: { ...options, ...verifies } });
}

/** Ana signs up in a tab that does not hold the replica, and shares a space with a guest. */
async function signUpAndShare({ browser, first, guest, link }) {
  const leader = await tab(browser);
  for (const page of [leader, first, guest]) await page.evaluate(() => open());
  await first.evaluate(() => db.doc('notes/private').set({ body: 'mine' }));
  await account(first, 'signUp', link);
  const kit = await account(first, 'kit');
  await addAuthenticator(leader, false);
  await assert.rejects(account(leader, 'addPasskey', { name: 'Ana' }), /PRF/);
  await account(first, 'confirmKit', kit);
  await leader.close();
  await assert.rejects(account(first, 'kit'), /not stored/);
  const [member, invite] = await first.evaluate(async () => {
    const space = await rhizome.spaces.create('Trip', { memberName: 'Ana' });
    return [space.member, await space.invite({ uses: 5 })];
  });
  await writeShared(first, 'Rome');
  await joinSpace(guest, invite);
  await eventually(() => readShared(guest), { body: 'Rome' });
  return { kit, member, invite };
}

/** The host deletes its history at once, because the account uses over half of its quota. */
async function prune(page, tenants) {
  await page.evaluate(async () => {
    const noise = () => crypto.getRandomValues(new Uint8Array(60_000));
    for (let n = 0; n < 20; n += 1) await db.doc('notes/noise').set({ noise: noise() });
  });
  await eventually(async () => (await tenants())[0].bytes > 12e5, true);
  assert.ok((await page.evaluate(() => rhizome.forgetHistory())) > 1e6);
  await eventually(async () => (await tenants())[0].bytes < 6e5, true);
}

test('sign up, share, link, remove, prune, erase, sign in and add a pod', { skip }, async (t) => {
  const [{ host, newLink, tenants }, browser] = [await signupHost(t), await Browser.start(t)];
  const profiles = [browser, await profile(browser), await profile(browser)];
  const [first, second, guest] = await Promise.all(profiles.map(tab));
  const { id, url: link } = await newLink({ quota_bytes: 2 << 20 });
  const { kit, member, invite } = await signUpAndShare({ browser, first, guest, link });
  await host.ask('admin.signup.revoke', { link: id });
  await addAuthenticator(first, true);
  const passkey = await account(first, 'addPasskey', { name: 'Ana', kit });

  await linkDevice(linkFrom(first), joinIn(second));
  assert.equal(await joinSpace(second, invite), member);
  const anasDevices = () => guest.evaluate(async () => {
    return (await rhizome.spaces.list())[0].members.find(({ name }) => name === 'Ana').devices;
  });
  await eventually(anasDevices, 2);
  const founder = (await account(first, 'devices')).find((device) => device.this).id;
  await assert.rejects(account(second, 'remove', founder), /use the recovery kit/);
  await account(second, 'remove', founder, kit);
  await eventually(() => first.evaluate(async () => (await rhizome.status()).removed), true);
  await eventually(anasDevices, 1);
  await writeShared(guest, 'Oslo');
  await eventually(() => readShared(second), { body: 'Oslo' });
  assert.notDeepEqual(await readShared(first).catch(() => {}), { body: 'Oslo' });

  await prune(second, tenants);
  const phone = (await account(second, 'devices')).find((device) => device.this).id;
  await first.evaluate(() => rhizome.erase({ force: true }));
  // Erased offline, it stays in the account as a third admin.
  await eventually(() => second.evaluate(async () => (await rhizome.status()).settled), true);
  await second.evaluate(() => rhizome._setOnline(false).then(() => rhizome.erase({ force: true })));

  await second.evaluate(() => open().then(() => db.doc('notes/draft').set({ body: 'local' })));
  await signIn(second, { link, kit });
  await signIn(first, { link: link.split('@')[1], kit: 'passkey' });
  for (const page of [first, second]) {
    assert.deepEqual(await read(page, 'notes/private'), { body: 'mine' });
    assert.equal(await joinSpace(page, invite), member);
    await eventually(() => readShared(page), { body: 'Oslo' });
    await eventually(() => read(page, 'notes/draft'), { body: 'local' });
  }
  await assert.rejects(account(first, 'remove', phone), /three or more admins/);
  await account(first, 'remove', phone, 'passkey');
  assert.deepEqual((await account(second, 'passkeys')).map(({ name }) => name), ['Ana']);
  await account(second, 'removePasskey', passkey.id);
  const promote = () => rhizome.account.promote('passkey').catch(({ id }) => id);
  assert.equal(await first.evaluate(promote), 'RZ-0224');

  await eventually(async () => (await account(second, 'devices')).length, 3);
  const pod = await NativePod.empty(t);
  await linkDevice(linkFrom(second), joinOn(pod));
  const onPod = async (request) => (await pod.ask('data.get', request)).document.fields;
  await eventually(() => onPod({ app: APP, path: 'notes/private' }), { body: 'mine' });
  await eventually(() => onPod(PLAN), { body: 'Oslo' });
  assert.ok((await account(second, 'devices')).find(({ kind }) => kind === 'laptop').admin);
});
