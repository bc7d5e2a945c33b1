// The replica shares its errors with the pod, whose hints name commands. An app's user may have no
// pod, so each command is replaced with a step that the app can offer.

/** @type {[RegExp, string][]} The first match counts. */
const STEPS = [
  [/^status/, 'try again when this device and its host are online'],
  [/^doctor/, 'sync, then call erase() and sign in or link again'],
  [/^peer add/, 'sign up with account.signUp(), or link a pod that has a cloud peer'],
  [/^space leave.*--force/, 'space.leave({ force: true })'],
  [/^space leave/, 'space.leave()'],
  [/^space handle/, 'account.claimHandle(name)'],
  [/^space inbox/, 'account.inbox()'],
  [/^space list/, 'spaces.list()'],
  [/^space show/, 'space.info()'],
  [/^space role/, "space.setRole(member, 'owner')"],
  [/^space rescue/, 'ask an owner of the space for a new link'],
  [/^(quarantine|export)/, 'save your data; db.rejectedWrites() lists the rejected changes'],
  [/^conflict/, 'ref.conflicts()'],
  [/^data history/, 'ref.history()'],
  [/^data ls/, 'check the path'],
  [/^folder list/, 'files.folders()'],
  [/^folder history/, 'files.history()'],
  [/^folder trash/, 'files.trash()'],
  [/^proposal/, 'db.proposals.list({ all: true })'],
  [/^on this device/, 'the app'],
];

/**
 * Applying this twice changes nothing.
 * @param {string | undefined} hint @param {string} code The error's code.
 */
export function hintForApp(hint, code) {
  if (!hint || /\bpod\b|`/.test(hint)) return hint;
  if (hint === 'rhizome status' && code !== 'unavailable' && code !== 'deadline-exceeded') return 'sign in or link this device again';
  return hint.replace(/rhizome ([^;]+)/g, (command, words) => {
    return STEPS.find(([pattern]) => pattern.test(words))?.[1] ?? `${command} (needs a linked pod)`;
  });
}
