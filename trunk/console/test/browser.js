// The console in Chromium, operated by roles and labels.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { launch, program } from '../../../sdk/js/test/browser/launch.js';
import { TIMEOUT_MS } from './pod.js';
import { LONG } from './steps.js';
import { Dialog, View } from './view.js';

export const DESKTOP = { width: 1280, height: 800 };
export const PHONE = { width: 375, height: 740 };

/** A folder for a picture of every audited screen, in both sizes and colour schemes. */
const SCREENSHOTS = process.env.RHIZOME_SCREENSHOTS;

const AXE = readFileSync(new URL(import.meta.resolve('axe-core/axe.min.js')), 'utf8');

export const skip = !program && 'Chromium is not installed';

export { launch };

/** axe-core is slow, so it sees each view once unless RHIZOME_LONG is set. */
const audited = new Set();

/** Identifies a view by its screen or dialog, its width, and the kinds of elements in it. */
function viewKey() {
  const top = [...document.querySelectorAll('main, dialog[open]')].at(-1) ?? document.body;
  const kinds = new Set([...top.querySelectorAll('*')].map((element) => element.localName));
  return JSON.stringify([location.pathname, top.ariaLabel, innerWidth, [...kinds].sort()]);
}

const overflows = () =>
  [...document.querySelectorAll('html, dialog')]
    .filter((box) => box.scrollWidth > box.clientWidth)
    .map((box) => `${box.localName} scrolls sideways`);

async function seriousViolations() {
  const { axe } = globalThis;
  // A violation has the impact of its rule, which `getRules` omits.
  const mild = axe._audit.rules.filter(({ impact }) => ['minor', 'moderate'].includes(impact));
  const { violations } = await axe.run({
    rules: Object.fromEntries(mild.map(({ id }) => [id, { enabled: false }])),
    resultTypes: ['violations'],
    preload: false,
    selectors: false,
    elementRef: true,
  });
  // A live region may replace an element while axe examines it.
  return violations.flatMap(({ id, nodes }) =>
    nodes.filter(({ element }) => element.isConnected).map(({ html }) => `${id}: ${html}`),
  );
}

export class Tab extends View {
  /** Uncaught exceptions and violations of the content security policy. */
  errors = [];

  /** Signs in with a new browser profile. Phones use the dark scheme, so that both get audited. */
  static async open(browser, pod, viewport = DESKTOP) {
    const tab = await Tab.blank(browser, viewport);
    await tab.signIn(pod);
    return tab;
  }

  static async blank(browser, viewport, options) {
    const look = { viewport, colorScheme: viewport === PHONE ? 'dark' : 'light' };
    const context = await browser.newContext({ ...look, ...options, locale: 'en-US', reducedMotion: 'reduce' });
    context.setDefaultTimeout(TIMEOUT_MS);
    const page = await context.newPage();
    const tab = Object.assign(new Tab(), { page, look });
    page.on('pageerror', (error) => tab.errors.push(error.stack));
    page.on(
      'console',
      (message) => /Content.Security.Policy/i.test(message.text()) && tab.errors.push(message.text()),
    );
    return tab;
  }

  async signIn(pod) {
    await this.page.goto(await pod.link());
    await this.page.getByRole('main').waitFor();
  }

  /** Waits until the tab has moved to the address of its restarted pod. */
  async follow(pod) {
    const { origin } = new URL(await pod.link());
    await this.page.waitForURL((url) => url.origin === origin);
  }

  /** The page. It matches nothing while a dialog covers it, so actions wait for that to close. */
  get root() {
    return this.page.locator('xpath=id("app")[not(//dialog)]');
  }

  /** The dialog with this title. Actions in it wait until it is open and topmost. */
  dialog(title) {
    return new Dialog(this, title);
  }

  async go(screen) {
    const linkIn = ({ root }) =>
      root
        .getByRole('navigation', { name: /^(Main|More)$/ })
        .getByRole('link', { name: new RegExp(`^${screen}[ \\d]*$`) });
    await this.root.getByRole('navigation', { name: 'Main' }).waitFor();
    const isInMore = this.look.viewport === PHONE && !(await linkIn(this).count());
    const menu = isInMore ? await this.openDialog('More') : this;
    if (!(await linkIn(menu).count())) await menu.root.getByRole('navigation').getByText('Manage').click();
    await linkIn(menu).click();
    await this.page
      .getByRole('main')
      .and(this.page.getByLabel(screen, { exact: true }))
      .waitFor();
  }

  /** Drags files or folders from the disk onto the page. */
  async drop(...files) {
    const session = await this.page.context().newCDPSession(this.page);
    for (const type of ['dragEnter', 'dragOver', 'drop']) {
      await session.send('Input.dispatchDragEvent', {
        type,
        x: 300,
        y: 300,
        data: { items: [], files, dragOperationsMask: 1 },
      });
    }
  }

  /** Checks the screen for accessibility, horizontal overflow and script errors. */
  async audit(name, dialog) {
    const { page } = this;
    const looks = [DESKTOP, PHONE].flatMap((viewport) =>
      ['light', 'dark'].map((colorScheme) => ({ viewport, colorScheme })),
    );
    await (dialog?.shown() ?? page.locator('dialog[open]').first().waitFor({ state: 'detached' }));
    await (dialog ?? this).root.locator('[aria-busy], [aria-disabled]:visible').first().waitFor({ state: 'detached' });
    for (const look of SCREENSHOTS || LONG ? looks : []) {
      await this.#use(look);
      if (SCREENSHOTS)
        await page.screenshot({
          path: join(SCREENSHOTS, `${name}-${look.viewport.width}-${look.colorScheme}.png`),
          caret: 'initial',
        });
      if (LONG) await this.#check(name);
    }
    await this.#use(this.look);
    const view = await page.evaluate(viewKey);
    await this.#check(name, !audited.has(view));
    audited.add(view);
  }

  async #use({ viewport, colorScheme }) {
    await this.page.setViewportSize(viewport);
    await this.page.emulateMedia({ colorScheme });
  }

  async #check(name, withAxe = true) {
    const { page } = this;
    const problems = await page.evaluate(overflows);
    if (withAxe) {
      if (!(await page.evaluate(() => 'axe' in globalThis))) await page.evaluate(`${AXE};0`);
      problems.push(...(await page.evaluate(seriousViolations)));
    }
    assert.deepEqual(
      [...problems, ...this.errors].map((problem) => `${name}: ${problem}`),
      [],
    );
  }
}
