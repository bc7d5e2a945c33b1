// The colour scheme of this browser.

import { card, row } from '../ui/blocks.js';
import { select } from '../ui/controls.js';

const KEY = 'rhizome-theme';
const COOKIE = new RegExp(`(?:^|; )${KEY}=(\\w+)`);
const COOKIE_AGE_S = 400 * 86_400;
const THEMES = Object.entries({ system: 'Automatic', light: 'Light', dark: 'Dark' });

/** The desktop console changes its port at each start, and only a cookie outlasts that. */
const usesCookie = () => location.protocol === 'http:';

const stored = () =>
  (usesCookie() ? COOKIE.exec(document.cookie)?.[1] : localStorage.getItem(KEY)) ?? undefined;

/** Applies and stores a theme. By default it renews the stored one. */
export function applyTheme(theme = stored()) {
  if (!theme) return;
  document.documentElement.dataset.theme = theme;
  if (usesCookie()) document.cookie = `${KEY}=${theme}; max-age=${COOKIE_AGE_S}; samesite=strict`;
  else localStorage.setItem(KEY, theme);
}

export function appearanceCard() {
  const choice = select(THEMES, stored(), { 'aria-label': 'Theme' });
  choice.onchange = () => applyTheme(choice.value);
  return card('Appearance', row('settings', 'Theme', 'Applies to this browser.', choice));
}
