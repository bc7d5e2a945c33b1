// The members and invites of a space.

/** @import { Context, Space } from '../types.js' */
import { capitalize, count, dateTime } from '../model/format.js';
import { card, notice, row } from '../ui/blocks.js';
import { button, copyButton, field, form, formDialog, input, select } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { live } from '../ui/live.js';
import { confirmingKey } from './inbox.js';

/** @typedef {Space['members'][number]} Member */

const DAY_S = 24 * 60 * 60;

const ROLES = [
  ['reader', 'Reader: reads and proposes changes'],
  ['writer', 'Writer: changes any document'],
  ['owner', 'Owner: also manages members'],
];

/** @param {HTMLSelectElement} box */
const roleIn = (box) => /** @type {Member['role']} */ (box.value);

/** @type {(context: Context, space: string) => Node} */
export const members = (context, space) =>
  live(
    context,
    () => context.backend.call('space.show', { space }),
    (info) =>
      h(
        'div.stack',
        card(
          'Members',
          info.members.map((member) => memberRow(context, info, member)),
          info.role === 'owner' && button('Invite', () => invite(context, space), { kind: 'primary', icon: 'plus' }),
        ),
        info.role === 'owner' && ownerCards(context, info),
      ),
  );

/** @type {(context: Context, space: Space) => (Node | false)[]} */
function ownerCards({ backend, monitor }, { id: space, invites, hosted }) {
  const refresh = () => monitor.refresh();
  const open = invites.map(({ id, role, uses_left: uses, expires_ms: expiry }) =>
    row(
      'person',
      `For ${count(uses, role)}`,
      `Expires ${dateTime(expiry)}`,
      button('Revoke', () => backend.call('space.uninvite', { space, invite: id }).then((changed) => showSaved(monitor, changed))),
    ),
  );
  const hosting = row(
    'cloud-peer',
    'No cloud peer',
    'Members sync only while they can reach the owner’s computer.',
    button('Use my cloud peer', () => backend.call('space.host', { space }).then(refresh)),
  );
  return [open.length > 0 && card('Open invites', open), !hosted && h('div.card', hosting)];
}

/** @type {(monitor: Context['monitor'], changed: Space) => Promise<void>} */
async function showSaved(monitor, { warnings }) {
  await monitor.refresh();
  if (warnings.length > 0) dialog('Saved').finish(warnings.map((one) => notice('warn', capitalize(one))));
}

/** @type {(context: Context, space: Space, member: Member) => Node} */
function memberRow({ backend, monitor }, space, { id, name, role, devices, me }) {
  const target = { space: space.id, member: id };
  /** @param {Space} changed */
  const finish = (changed) => showSaved(monitor, changed);
  const changeRole = () => {
    const box = select(ROLES, role);
    formDialog(`Role of ${name}`, { submit: 'Save' }, field('Role', box), () =>
      backend.call('space.role', { ...target, role: roleIn(box) }).then(finish),
    );
  };
  const remove = () => {
    const text = h('p', 'They keep what they have read, and get nothing new. All invite links stop working.');
    formDialog(`Remove ${name}?`, { submit: 'Remove', kind: 'danger' }, text, () =>
      backend.call('space.remove', target).then(finish),
    );
  };
  const actions = [
    button('', changeRole, { kind: 'quiet', icon: 'edit', label: `Change the role of ${name}` }),
    button('', remove, { kind: 'quiet', icon: 'trash', label: `Remove ${name}` }),
  ];
  const detail = [me && 'You', capitalize(role), count(devices, 'device')].filter(Boolean).join(' · ');
  return row('person', name, detail, space.role === 'owner' && !me && actions);
}

/** @type {(context: Context, space: string) => void} */
function invite({ backend, monitor }, space) {
  const role = select(ROLES.slice(0, 2), 'writer');
  const [uses, days] = [1, 7].map((value) => input({ type: 'number', min: 1, value }));
  const handle = input({ required: false, placeholder: 'ben@example.org' });
  const fields = [
    field('Role', role),
    h('div.columns', field('Number of people', uses), field('Valid for days', days)),
    backend.methods.has('space.send') && field('Handle', handle, 'Leave this empty to get a link.'),
  ];
  const modal = dialog('Invite');
  const create = async () => {
    const request = { space, role: roleIn(role), uses: uses.valueAsNumber, expires_in_s: days.valueAsNumber * DAY_S };
    const to = handle.value.trim();
    const { link, confirmed } = await (to
      ? confirmingKey((trust) => backend.call('space.send', { to, invite: request, ...trust }))
      : backend.call('space.invite', request));
    await monitor.refresh();
    const shown = input({ value: link, readonly: true });
    modal.finish(
      to
        ? notice('good', `Sent to ${to}.`)
        : [field('Invite link', shown, 'Anyone with it can join. Send it privately.'), copyButton('Copy link', link)],
      !confirmed && notice('warn', 'The invite works only after this device has synced.'),
    );
  };
  modal.show(form({ submit: 'Create invite' }, fields, create));
}
