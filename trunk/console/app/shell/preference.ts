// Choices about the view, which this browser remembers.

import { useState } from 'preact/hooks';

const COOKIE_AGE_S = 400 * 86_400;

/** The desktop console changes its port at each start, and only a cookie outlasts that. */
const usesCookie = () => location.protocol === 'http:';

export function readPreference(name: string) {
  const key = `rhizome-${name}`;
  if (!usesCookie()) return localStorage.getItem(key) ?? undefined;
  // Other local servers share these cookies, and this parser accepts any value.
  return new URLSearchParams(document.cookie.replaceAll('; ', '&')).get(key) ?? undefined;
}

export function storePreference(name: string, value: string) {
  const key = `rhizome-${name}`;
  if (!usesCookie()) return localStorage.setItem(key, value);
  document.cookie = `${key}=${encodeURIComponent(value)}; max-age=${COOKIE_AGE_S}; samesite=strict`;
}

export function usePreference(name: string) {
  const [value, setValue] = useState(() => readPreference(name) ?? '');
  const set = (next: string) => {
    setValue(next);
    storePreference(name, next);
  };
  return [value, set] as const;
}
