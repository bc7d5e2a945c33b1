// Sign-up screens under the dev server: its signed-out devices, and the link that it prints.

/* global Rhizome, rhizome */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { createLogger, createServer } from 'vite';
import { rhizome as plugin } from '../../src/dev/vite.js';
import { eventually } from '../spaces-support.js';
import { emptyFolder, install } from './build.js';
import { Browser, program } from './chromium.js';

const skip = program ? false : 'no Chromium';

const PAGE = `<script type="module">
  import { Rhizome } from '@rhizome/sdk';
  Object.assign(globalThis, { Rhizome, rhizome: await Rhizome.open('app') });
</script>`;

/** Resolves with the server and what it prints, by label. */
async function serve(t, root, port = 0) {
  const printed = {};
  const info = (line) => {
    const [, label, value] = /([\w-]+): +(\S+)$/.exec(line) ?? [];
    printed[label] = value;
  };
  const customLogger = { ...createLogger('error'), info };
  const server = await createServer({ root, customLogger, plugins: [plugin()], server: { host: '127.0.0.1', port } });
  t.after(() => server.close());
  await server.listen();
  server.printUrls();
  return { server, printed };
}

async function visit(page, url) {
  await page.goto(url);
  await page.waitForFunction(() => globalThis.rhizome);
  return page;
}

const account = (page, name, ...rest) => page.evaluate(([name, rest]) => {
  return rhizome.account[name](...rest);
}, [name, rest]);

/** Resolves with the id of the error, if there is one. */
const signIn = (page, options) => page.evaluate(async (options) => {
  await rhizome.close();
  const failed = await Rhizome.signIn('app', options).then((pod) => pod.close(), ({ id }) => id);
  globalThis.rhizome = await Rhizome.open('app');
  return failed;
}, options);

const note = (page) => page.evaluate(async () => (await rhizome.connect('org.example.app').doc('notes/a').get())?.data);

async function addAuthenticator(page) {
  const session = await page.context().newCDPSession(page);
  await session.send('WebAuthn.enable');
  const verifies = { hasResidentKey: true, hasUserVerification: true, isUserVerified: true };
  const options = { protocol: 'ctap2', ctap2Version: 'ctap2_1', transport: 'internal', hasPrf: true };
  await session.send('WebAuthn.addVirtualAuthenticator', { options: { ...options, ...verifies } });
}

test('a guest signs up, shares, signs out and signs in again', { skip }, async (t) => {
  const root = emptyFolder(t);
  writeFileSync(join(root, 'index.html'), PAGE);
  install(root);
  const { server, printed: { guest, laptop, 'sign-up': link } } = await serve(t, root);
  const { context } = await Browser.start(t, root);
  const [ana, other] = [await context.newPage(), await context.newPage()];
  await addAuthenticator(ana);
  await visit(ana, guest);
  let words;

  await t.test('the device starts without an account, and the printed link creates one', async () => {
    assert.deepEqual(await account(ana, 'status'), { hosted: false, admin: true, kit: 'unconfirmed', address: undefined });
    await ana.evaluate(() => rhizome.connect('org.example.app').doc('notes/a').set({ text: 'mine' }));
    await account(ana, 'signUp', link);
    words = await account(ana, 'kit');
    await account(ana, 'confirmKit', words);
    const { hosted, kit } = await account(ana, 'status');
    assert.deepEqual([hosted, kit, words.length], [true, 'absent', 24]);
    const linking = ana.evaluate(() => rhizome.account.link({ showCode() {}, askDigits() {} }));
    await assert.rejects(linking, /relays no linking codes/);
  });

  await t.test('the account shares a space with the developer, and nothing else', async () => {
    const invite = await ana.evaluate(async () => (await rhizome.spaces.create('Trip')).invite());
    await visit(other, laptop);
    assert.equal(await other.evaluate(async (invite) => (await (await rhizome.spaces.join(invite)).info()).members.length, invite), 2);
    assert.equal(await note(other), undefined);
  });

  await t.test('another account is refused, as in production', async () => {
    await visit(other, guest.replace('guest', 'guest2'));
    assert.equal(await signIn(other, { link, kit: await account(other, 'kit') }), 'RZ-0206');
    await account(other, 'signUp', link);
    assert.equal(await signIn(other, { link, kit: words }), 'RZ-0108');
  });

  await t.test('a passkey signs in after signing out and a restart of the dev server', async () => {
    const { id } = await account(ana, 'addPasskey', { name: 'Ana', kit: words });
    await eventually(() => ana.evaluate(async () => (await rhizome.status()).settled), true);
    await ana.evaluate(() => rhizome.erase());
    await Promise.all([ana.goto('about:blank'), other.goto('about:blank')]);
    await server.close();
    const { printed } = await serve(t, root, Number(new URL(guest).port));
    assert.equal(printed['sign-up'], link);
    await visit(ana, guest);
    assert.equal((await account(ana, 'status')).hosted, false);
    assert.equal(await signIn(ana, { link, kit: 'passkey' }), undefined);
    assert.deepEqual(await note(ana), { text: 'mine' });
    assert.deepEqual((await account(ana, 'passkeys')).map(({ name }) => name), ['Ana']);
    await account(ana, 'removePasskey', id);
    await visit(other, guest.replace('guest', 'guest3'));
    assert.equal(await signIn(other, { link, kit: words }), undefined);
    assert.deepEqual([await note(other), await account(other, 'passkeys')], [{ text: 'mine' }, []]);
  });
});
