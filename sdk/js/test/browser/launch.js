// Finds and starts Chromium.

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { FRUGAL } from './flags.js';

const find = (...names) =>
  names
    .flatMap((name) => (process.env.PATH ?? '').split(delimiter).map((folder) => join(folder, name)))
    .find((path) => existsSync(path));

/** The whole browser, with permissions, installable apps and the back/forward cache. */
export const fullProgram = find('chromium', 'chromium-browser', 'google-chrome');

/** The headless shell draws no browser window, and so needs less CPU. */
export const program = find('chromium-headless-shell') ?? fullProgram;

/** Chromium's sandbox does not work as root. */
export const hasSandbox = process.getuid?.() !== 0;

/** Playwright is slow to load, so only tests that start a browser load it. */
export const driver = async () => (await import('playwright-core')).chromium;

/** Starts a browser that ends with the test `t`. */
export async function launch(t, args = []) {
  const options = { executablePath: program, chromiumSandbox: hasSandbox, args: [...FRUGAL, ...args] };
  const browser = await (await driver()).launch(options);
  t.after(() => browser.close());
  return browser;
}
