// The SDK's account errors, in the app's words.

import { PodError } from '../../app/model/error.js';

export const NEEDS_WORDS = 'RZ-0211';

const TEXTS: Record<string, string> = {
  'RZ-0005': 'Passkeys do not work in this browser. Use your recovery words instead.',
  'RZ-0201': 'The server cannot be reached. Check your connection and try again.',
  'RZ-0220': 'This sign-up link is no longer valid. Ask for a new one.',
  'RZ-0221': 'This sign-up link is used up. Ask for a new one.',
  'RZ-0223': 'The server is not the one that made this link. Ask for a new link.',
  'RZ-0224': 'This passkey does not belong to an account here. Use your recovery words.',
  'RZ-0303': 'Your data does not fit on the new server. Ask its operator for more space.',
};

/** Drops the function name and the hint, which are for developers. */
export function rethrowPlain(error: Error & { id?: string; code?: string }): never {
  const { id, code } = error;
  if (!id || !code) throw error;
  const text = error.message.replace(/^([\w.]+\(\): )?(the host refused: )?/, '');
  const unknownWords = /no identity for/.test(text) && 'This server has no account for these words.';
  throw new PodError({ id, code, message: TEXTS[id] ?? (unknownWords || text) });
}
