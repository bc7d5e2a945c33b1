// Runs in a page: writes the recorded account, and reads everything that it holds.

const APP = 'org.example.test';

/** Opens the page's account, and returns it with its space. */
async function open() {
  globalThis.rhizome ??= await globalThis.sdk.Rhizome.open('test');
  return [globalThis.rhizome, await globalThis.rhizome.spaces.open('Trip')];
}

/** Creates the account and its space. Returns the words, and the passkey's PRF output for its input. */
export async function signUp(link) {
  const { account, spaces } = (globalThis.rhizome = await globalThis.sdk.Rhizome.open('test'));
  await account.signUp(link);
  const kit = await account.kit();
  await account.addPasskey({ name: 'Ana', kit });
  await account.confirmKit(kit);
  await spaces.create('Trip', { memberName: 'Ana' });
  const [{ getSecret }, input] = [await import(`${location.origin}/src/platform/webauthn.js`), 'rhizome passkey v1'];
  return { kit, prf: { [input]: [...new Uint8Array(await getSecret(new TextEncoder().encode(input)))] } };
}

/** Signs in with the passkey. Chromium cannot export its PRF key, so this replays the recorded output. */
export async function signIn({ link, prf }) {
  navigator.credentials.get = async ({ publicKey }) => {
    const first = Uint8Array.from(prf[new TextDecoder().decode(publicKey.extensions.prf.eval.first)]);
    return { getClientExtensionResults: () => ({ prf: { results: { first } } }) };
  };
  globalThis.rhizome = await globalThis.sdk.Rhizome.signIn('other', { link, kit: 'passkey' });
}

/** Writes a note with an attachment to the identity, and another to the space. */
export async function write(name) {
  for (const [at, replica] of (await open()).entries()) {
    const file = await replica.uploadAttachment(new Blob([`${name} ${at}`]), { name: `${name}.txt` });
    await replica.connect(APP).doc(`notes/${name}`).set({ body: `Zoë ${at}`, file });
  }
}

export async function readContents() {
  const [rhizome, space] = await open();
  async function notes(replica) {
    const read = async ({ id, data }) => [id, data.body, await (await replica.downloadAttachment(data.file)).text()];
    return Promise.all((await replica.connect(APP).collection('notes').get()).map(read));
  }
  const members = (await space.info()).members.map(({ id, name, role }) => [id, name, role]);
  return { own: await notes(rhizome), shared: await notes(space), member: space.member, members };
}

export async function readAccount() {
  const [{ account }] = await open();
  const { hosted, admin, kit, address } = await account.status();
  const devices = (await account.devices()).map((it) => [it.id, it.name, it.kind, it.this, it.admin, it.trusted]);
  return { hosted, admin, kit, address, devices };
}

export async function readPasskeys() {
  const [{ account }] = await open();
  return (await account.passkeys()).map(({ id, name, created }) => [id, name, created.getTime()]);
}

/** The sync state of the identity and of the space. */
export async function readSync() {
  return Promise.all((await open()).map(async (replica) => {
    const { settled, damaged } = await replica.status();
    return { settled, damaged };
  }));
}
