// Identities, maintenance and details of the pod.

/** @import { Api, Context } from '../types.js' */
import { checkHealth, repair } from '../home/health.tsx';
import { loginSetting } from '../settings/login.tsx';
import { retentionCard } from '../settings/retention.tsx';
import { appearanceCard } from '../shell/theme.ts';
import { badge, card, facts, page, row } from '../ui/blocks.js';
import { button, copyButton, field, formDialog, input } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { live } from '../ui/live.js';
import { identityChoices } from './welcome.js';

/** @param {Context} context */
export function settings(context) {
  const { version, dir, listening = [] } = context.monitor.status;
  const list = live(
    context,
    () => context.backend.call('identity.list', {}),
    ({ identities }) => identities.map((identity) => identityRow(context, identity)),
  );
  return page(
    'Settings',
    'Each identity has its own keys, devices and documents.',
    card('Identities', [list, h('div.padded', identityChoices(context))]),
    loginSetting(context),
    retentionCard(context),
    appearanceCard(),
    card('Maintenance', [
      row(
        'good',
        'Health check',
        'Looks for problems and suggests what to do.',
        button('Run health check', () => checkHealth(context)),
      ),
      row(
        'home-server',
        'Stored data',
        'Verifies every change and repairs damage.',
        button('Verify and repair', () => repair(context)),
      ),
    ]),
    card('This pod', [
      row(
        'bookmarks',
        'Bookmark',
        'The address of this page changes at each start. Make a bookmark with this one instead.',
        copyButton('Copy address', fileUrl(`${dir}/run/console.html`)),
      ),
      h('div.padded', facts({ Version: version, Folder: dir, 'Listening on': listening.join(', ') })),
    ]),
  );
}

/** @param {string} path */
const fileUrl = (path) =>
  Object.assign(new URL('file:///'), { pathname: path.replaceAll('%', '%25') }).href;

/** @type {(context: Context, identity: Api['Identity']) => Node} */
function identityRow({ backend, monitor }, identity) {
  const rename = () => {
    const name = input({ value: identity.name });
    formDialog(
      'Rename identity',
      { submit: 'Rename' },
      field('Identity name', name, 'Applies to this device only.'),
      async () => {
        await backend.call('identity.rename', { name: name.value.trim() });
        await monitor.refresh();
      },
    );
  };
  const use = async () => {
    await backend.forIdentity(undefined).call('identity.use', { id: identity.id });
    await monitor.refresh();
  };
  const actions = identity.current
    ? [badge('In use', 'good'), button('Rename', rename)]
    : button('Switch', use, { label: `Switch to ${identity.name}` });
  return row(
    'person',
    identity.name,
    `Recovery kit ${identity.kit_key_id}`,
    identity.locked && badge('Locked', 'bad'),
    actions,
  );
}
