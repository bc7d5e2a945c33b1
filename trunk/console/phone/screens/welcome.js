// First run: this browser is not linked yet.

import { trustNotice } from '../../app/flows/link.js';
import { splash } from '../../app/ui/blocks.js';
import { button } from '../../app/ui/controls.js';
import { h } from '../../app/ui/dom.js';
import { installRow, mustInstallFirst } from '../install.js';
import { showJoin } from '../join.tsx';
import { enterCode, scanCode } from '../linking.js';

/** @param {string} [link] The link with which the camera app opened this page. */
export function welcome(link) {
  const kind = mustInstallFirst() ? 'secondary' : 'primary';
  const actions = link
    ? [button('Link this device', () => enterCode(link), { kind }), button('Scan another code', () => void scanCode())]
    : [button('Scan the code', () => void scanCode(), { kind, icon: 'scan' }), button('Type the code', () => enterCode())];
  if (!link) actions.push(button('I have an invite link', () => showJoin(), { kind: 'quiet' }));
  return splash(
    'Welcome to Rhizome',
    'Link this device to your computer and take your data with you, even offline.',
    h('div.setup.stack', mustInstallFirst() && h('div.card', installRow()), trustNotice(location.host), actions),
  );
}
