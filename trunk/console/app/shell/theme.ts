// The colour scheme of this browser.

import { card, row } from '../ui/blocks.js';
import { select } from '../ui/controls.js';
import { readPreference, storePreference } from './preference.ts';

const THEMES = Object.entries({ system: 'Automatic', light: 'Light', dark: 'Dark' });

const stored = () => readPreference('theme');

/** Applies and stores a theme. By default it renews the stored one. */
export function applyTheme(theme = stored()) {
  if (!theme) return;
  document.documentElement.dataset.theme = theme;
  storePreference('theme', theme);
}

export function appearanceCard() {
  const choice = select(THEMES, stored(), { 'aria-label': 'Theme' });
  choice.onchange = () => applyTheme(choice.value);
  return card('Appearance', row('settings', 'Theme', 'Applies to this browser.', choice));
}
