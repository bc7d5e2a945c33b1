// First run: this browser is not linked yet.

import { trustNotice } from '../../app/flows/link.js';
import { splash } from '../../app/ui/blocks.js';
import { button } from '../../app/ui/controls.js';
import { h } from '../../app/ui/dom.js';
import { showSignIn, showSignUp } from '../account/start.tsx';
import { installRow, mustInstallFirst } from '../install.js';
import { showJoin } from '../join.tsx';
import { enterCode, scanCode } from '../linking.js';

/**
 * @param {string | undefined} link The link with which the camera app opened this page.
 * @param {import('../linking.js').LinkOptions} options
 */
export function welcome(link, options) {
  const [enter, scan] = [() => enterCode(link, options), () => void scanCode(options)];
  const kind = mustInstallFirst() ? 'secondary' : 'primary';
  const actions = link
    ? [button('Link this device', enter, { kind }), button('Scan another code', scan)]
    : [
        button('Create an account', () => showSignUp(), { kind }),
        button('Sign in', () => showSignIn(options)),
        h('p.muted', 'Or link to a device that already has your data:'),
        button('Scan the code', scan, { icon: 'scan' }),
        button('Type the code', enter),
        button('I have an invite link', () => showJoin(), { kind: 'quiet' }),
      ];
  return splash(
    'Welcome to Rhizome',
    'Your notes, files and contacts: private, and with you even offline.',
    h('div.setup.stack', mustInstallFirst() && h('div.card', installRow()), trustNotice(location.host), actions),
  );
}
