// Every example paints before the WebAssembly module arrives.

import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { nightly } from '../support/long.js';
import { emptyFolder, install, vite } from './build.js';
import { Browser, program } from './chromium.js';
import { paintWithoutWasm } from './first-paint.js';

const skip = program ? false : 'no Chromium';

const EXAMPLES = {
  album: { text: 'Album', click: 'Sign in' },
  chat: { text: 'Chat', click: 'Sign in' },
  guestbook: { text: 'Guestbook' },
  kanban: { text: 'Kanban' },
  notes: { text: 'New note' },
  shopping: { text: 'Shopping' },
  todo: { text: 'Todo' },
};

/** The chat loads the module only once it has a room. */
const chooseRoom = () => localStorage.setItem('chat-room', '{"space":"Room","memberName":"Ana"}');

test('the examples paint before the module arrives', { skip }, async (t) => {
  const folder = emptyFolder(t);
  const filter = (path) => !path.includes('node_modules');
  cpSync(new URL('../../../../examples', import.meta.url), folder, { recursive: true, filter });
  install(folder);
  const { connection } = await Browser.start(t);
  for (const [name, { text, click }] of Object.entries(EXAMPLES)) {
    await t.test(name, { skip: name !== 'todo' && nightly }, async (example) => {
      const built = await vite(join(folder, name, 'web'));
      const { page, release } = await paintWithoutWasm(example, connection, built, { prepare: chooseRoom, click });
      await page.getByText(text, { exact: true }).waitFor();
      if (name === 'todo') await keepsEarlyInput(page, release);
    });
  }
});

async function keepsEarlyInput(page, release) {
  await page.getByLabel('New task').fill('Milk');
  await page.keyboard.press('Enter');
  release();
  await page.getByRole('listitem').getByText('Milk').waitFor();
}
