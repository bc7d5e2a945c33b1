// Drives a page of the chat example.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';

/** Fills in the first screen; a `link` replaces the one from the page's address. */
export async function enter(page, url, name, link) {
  await page.goto(url);
  await page.fill('#name', name);
  if (link) await page.fill('#link', link);
  await page.click('#join button');
  await page.waitForSelector('#room:visible, #status:has-text("Reload")');
  assert.equal(await page.textContent('#status'), '');
  return page;
}

export async function invite(page) {
  await page.click('#invite');
  await page.waitForSelector('#invite-link');
  return page.inputValue('#invite-link');
}

/** With a `side`, attaches a square bitmap of random pixels, three bytes each. */
export async function send(page, text, side) {
  await page.fill('#text', text);
  if (side) {
    const [header, pixels] = [Buffer.alloc(54), randomBytes(3 * side * side)];
    header.write('BM');
    const fields = [54 + pixels.length, 0, 54, 40, side, side, 1 + (24 << 16)];
    fields.forEach((value, at) => header.writeUInt32LE(value, 2 + 4 * at));
    const buffer = Buffer.concat([header, pixels]);
    await page.setInputFiles('#picture', { name: 'photo.bmp', mimeType: 'image/bmp', buffer });
  }
  await page.click('#compose button');
}

export function showsPhoto(page, side) {
  const isLoaded = (width) => document.querySelector('article img')?.naturalWidth === width;
  return page.waitForFunction(isLoaded, side, { polling: 50 });
}
