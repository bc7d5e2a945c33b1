// A page or one of its dialogs, operated by roles and labels.

import jsQR from 'jsqr';
import { until } from './pod.js';

/** Subclasses provide `page`, `errors`, `dialog(title)`, and `root`: the locator to search in. */
export class View {
  /** Clicks `button`, and returns the dialog `title` once it is open. */
  async openDialog(button, title = button) {
    await this.click(button);
    const dialog = this.dialog(title);
    await dialog.shown();
    return dialog;
  }

  /** Clicks `button`, and then `answer` in the dialog `title`. */
  async confirm(button, title, answer) {
    await (await this.openDialog(button, title)).click(answer);
  }

  shown() {
    return this.#explain(this.root.waitFor());
  }

  control(name) {
    const by = (role) => this.root.getByRole(role, { name, exact: true });
    return by('button').or(by('link')).first();
  }

  async click(...names) {
    // A busy button ignores clicks.
    const idle = this.page.locator(':not([aria-disabled="true"])');
    for (const name of names) await this.#explain(this.control(name).and(idle).click());
  }

  field(label) {
    return this.root.getByLabel(label, { exact: true });
  }

  async fill(values) {
    for (const [label, value] of Object.entries(values)) await this.field(label).fill(value);
  }

  sees(text) {
    return this.#explain(this.root.getByText(text).filter({ visible: true }).first().waitFor());
  }

  /** Waits until the image at `locator` is decoded. A live view may replace it meanwhile. */
  seesImage(locator) {
    const isDecoded = (image) => image.decode().then(() => true, () => false);
    return this.#explain(until('the image is shown', () => locator.evaluate(isDecoded)));
  }

  seesError() {
    return this.root.getByRole('alert').first().waitFor();
  }

  async choose(button, files) {
    const [chooser] = await Promise.all([this.page.waitForEvent('filechooser'), this.click(button)]);
    await chooser.setFiles(files);
  }

  async download(button) {
    const [download] = await Promise.all([this.page.waitForEvent('download'), this.click(button)]);
    return download.path();
  }

  async scanQrCode() {
    const side = 400;
    const pixels = await this.root.getByAltText(/QR code/).evaluate(async (image, side) => {
      await image.decode();
      const canvas = new OffscreenCanvas(side, side).getContext('2d');
      canvas.drawImage(image, 0, 0, side, side);
      return canvas.getImageData(0, 0, side, side).data;
    }, side);
    return jsQR(pixels, side, side).data;
  }

  /** Adds the text of the page and its dialogs to a failure. */
  #explain(action) {
    return action.catch(async (cause) => {
      const [text, ...dialogs] = await this.page.locator('#app, dialog[open]').allInnerTexts();
      const hint = dialogs.length > 0 ? 'Use openDialog() or dialog() to act in a dialog. ' : '';
      const screen = JSON.stringify({ dialogs, text });
      throw new Error(`${cause.message}\n${hint}On screen: ${screen} ${this.errors}`, { cause });
    });
  }
}

export class Dialog extends View {
  #tab;

  constructor(tab, title) {
    super();
    const { page, errors } = (this.#tab = tab);
    const named = page.getByRole('dialog', { name: title, exact: true });
    Object.assign(this, { page, errors, root: page.locator('dialog[open]').last().and(named) });
  }

  dialog(title) {
    return this.#tab.dialog(title);
  }

  /** A dialog's `close` event comes a frame after the click, and may then change the address. */
  async click(...names) {
    await super.click(...names);
    await this.page.locator('dialog:not([open])').first().waitFor({ state: 'detached' });
  }

  audit(name) {
    return this.#tab.audit(name, this);
  }
}
