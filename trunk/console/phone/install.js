// Keeping the app on the device: its service worker, and the home screen.

import { row } from '../app/ui/blocks.js';
import { button } from '../app/ui/controls.js';
import { scriptUrl } from './scripts.js';

/** @type {(Event & { prompt?(): Promise<unknown> }) | undefined} */
let installOffer;
addEventListener('beforeinstallprompt', (event) => (installOffer = event));

const isIos = 'standalone' in navigator && navigator.maxTouchPoints > 0;
const isInstalled = () => matchMedia('(display-mode: standalone)').matches;

/** On iOS, an installed app does not share the storage of the tab from which it was installed. */
export const mustInstallFirst = () => isIos && !isInstalled();

/** Caches the app for offline starts. A new version takes over once all its tabs are closed. */
export async function cacheApp() {
  try {
    await navigator.serviceWorker.register(scriptUrl('worker.js'));
  } catch (error) {
    console.warn('Rhizome: cannot cache the app for offline use', error);
  }
}

export const isCached = async () => Boolean((await navigator.serviceWorker?.getRegistration())?.active);

export function installRow() {
  if (isInstalled()) return null;
  const install = () => installOffer?.prompt?.().finally(() => (installOffer = undefined));
  const detail = isIos
    ? 'Tap Share, then “Add to Home Screen”, and link from there. Safari may delete a tab’s data after seven days without use.'
    : `${installOffer ? '' : 'Use your browser’s menu. '}Browsers keep an installed app’s data longer.`;
  return row('phone', 'Add Rhizome to your home screen', detail, installOffer && button('Install', install));
}
