// Linking this browser: scan or type the code, then show the digits.

/** @import { Child } from '../app/ui/dom.js' */
import { notice, progress } from '../app/ui/blocks.js';
import { button, field, form, input } from '../app/ui/controls.js';
import { dialog } from '../app/ui/dialog.js';
import { fill, h } from '../app/ui/dom.js';
import { Replica } from './replica.js';
import { scan } from './scanner.js';

/** @param {string} text */
const isWebLink = (text) => /#link=.*&at=wss:/.test(text);

export const defaultDeviceName = () => /iPhone|iPad|Android/.exec(navigator.userAgent)?.[0] ?? 'Phone';

/** A cloud peer serves the app at this path. A static site is not the cloud peer. */
export const defaultServer = () => (location.pathname === '/app/' ? location.host : '');

export function relink() {
  const caution = 'Use only a code from your own device: the documents here are copied to it.';
  void scanCode({ caution: notice('warn', caution) });
}

/**
 * @typedef {object} LinkOptions
 * @property {Child} [caution] Shown before the user confirms.
 * @property {(replica: Replica) => unknown} [onLinked] Takes the open replica. Default: reload.
 */

/** @param {LinkOptions} options */
export async function scanCode(options) {
  const modal = dialog('Scan the code');
  const video = h('video.viewfinder', { playsinline: true, 'aria-hidden': 'true' });
  const hint = h('div', { role: 'status' }, 'On your other device, choose “Link a device”.');
  /** @param {string} [link] */
  const next = (link) => {
    modal.close();
    enterCode(link, options);
  };
  modal.show(video, hint, button('Type the code instead', () => next()));
  try {
    for await (const text of scan(video, modal.signal)) {
      if (isWebLink(text)) return next(text);
      const advice = text.startsWith('RZ1:')
        ? 'This code is for computers. The message above it says what a phone needs.'
        : 'This is not a Rhizome linking code.';
      if (hint.textContent !== advice) fill(hint, notice('warn', advice));
    }
  } catch {
    video.remove();
    fill(hint, notice('warn', 'The camera is not available. Allow it in your browser’s settings, or type the code.'));
  }
}

/** @type {(link: string | undefined, options: LinkOptions) => void} */
export function enterCode(link, options) {
  const { caution, onLinked } = options;
  const modal = dialog('Link this device');
  const name = input({ value: defaultDeviceName(), maxlength: 64 });
  const code = input({ value: link });
  const server = input({ value: defaultServer(), inputmode: 'url', required: false });
  const typed = h('div.stack', { hidden: Boolean(link) }, field('Linking code', code), field('Cloud peer', server));
  const fields = h('div.stack', caution, typed, field('Device name', name));
  const rescan = () => {
    modal.close();
    scanCode(options);
  };
  const extra = button('Scan a code', rescan, { kind: 'quiet', icon: 'scan' });
  const element = form({ submit: 'Link', extra }, fields, async (report) => {
    if (!isWebLink(code.value) && !server.value.trim()) {
      throw new Error('Enter the cloud peer that your other device shows below the code.');
    }
    /** @param {boolean} hidden */
    const hideControls = (hidden) => {
      for (const part of [fields, element.lastElementChild]) part?.toggleAttribute('hidden', hidden);
    };
    hideControls(true);
    report(progress('Looking for your other device…'));
    let replica;
    try {
      replica = await Replica.link({
        code: code.value.trim(),
        as: name.value.trim(),
        address: isWebLink(code.value) ? undefined : `wss://${server.value.trim().replace(/^\w+:\/\//, '')}`,
        signal: modal.signal,
        showDigits: (digits) => report([h('p', 'Type these digits on your other device:'), h('output.digits', digits)]),
        onApproved: (identity) => report(progress(`Linked to ${identity}. Copying your data…`)),
      });
    } catch (error) {
      hideControls(false);
      // A scanned code works once, so make room for another.
      if (typed.hidden) [typed.hidden, code.value] = [false, ''];
      throw error;
    }
    if (onLinked) {
      await onLinked(replica);
      modal.close();
    } else {
      await replica.close();
      location.reload();
    }
  });
  modal.show(element);
}
