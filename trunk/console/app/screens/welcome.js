// First run: the pod has no identity yet.

/** @import { Context } from '../types.js' */
import { createIdentity, joinIdentity } from '../flows/identity.js';
import { recover } from '../backup/recover.tsx';
import { loginOffer } from '../settings/login.tsx';
import { splash } from '../ui/blocks.js';
import { h } from '../ui/dom.js';
import { icon } from '../ui/icons.js';

const CHOICES = /** @type {const} */ ([
  ['plus', 'Start new', 'Create an identity on this device. No account needed.', createIdentity],
  ['devices', 'Link to my other device', 'Sync with a device that already runs Rhizome.', joinIdentity],
  ['key', 'Recover', 'Get your data back with the 24 words of your kit.', recover],
]);

/** @param {Context} context */
export const identityChoices = (context) =>
  h(
    'div.choices',
    CHOICES.map(([name, title, detail, start]) =>
      h(
        'button.choice',
        { onclick: () => start(context) },
        h('span.tile.good', icon(name)),
        h('strong', title),
        h('small', detail),
      ),
    ),
  );

/** @param {Context} context */
export const welcome = (context) =>
  splash('Welcome to Rhizome', 'Your data, on your devices.', identityChoices(context), loginOffer(context));
