// The user's handle, the invites sent to it, and friend requests.

/** @import { Api, Context } from '../types.js' */
import { PodError } from '../model/error.js';
import { capitalize } from '../model/format.js';
import { badge, card, empty, row, time } from '../ui/blocks.js';
import { button, field, formDialog, input } from '../ui/controls.js';
import { fill, h } from '../ui/dom.js';
import { deferred, live } from '../ui/live.js';
import { backLink } from '../ui/split.js';
import { showSpace } from './lifecycle.js';

const KEY_CHANGED = 'RZ-0503';

/**
 * Makes a call, and repeats it if the user accepts a contact's new key.
 * @template T
 * @param {(trust: { trust_new_key: boolean }) => Promise<T>} call
 */
export async function confirmingKey(call) {
  try {
    return await call({ trust_new_key: false });
  } catch (error) {
    if (!(error instanceof PodError) || error.id !== KEY_CHANGED) throw error;
    if (!confirm(`${capitalize(error.message)}. Continue only if they confirm this key.`)) throw error;
    return call({ trust_new_key: true });
  }
}

/** @param {Context} context */
export function inbox(context) {
  const none = empty(
    'person',
    'No handle',
    'With a handle such as ana@example.org, people can invite you without a link. It needs a cloud peer.',
    button('Choose a handle', () => claimHandle(context), { kind: 'primary' }),
  );
  const add = button('Add a friend', () => addFriend(context), { icon: 'plus' });
  const body = live(
    context,
    () => context.backend.call('space.handle', {}),
    ({ handle, key }) =>
      handle ? h('div.stack', card('Your handle', row('person', handle, `Key ${key}`), add), invites(context)) : none,
  );
  return h('div.stack', h('div.toolbar', backLink('spaces', 'All spaces'), h('h2.title', 'Inbox')), body);
}

/**
 * Loaded on demand, because each read connects to the cloud peer.
 * @param {Context} context
 */
function invites(context) {
  const { backend } = context;
  const list = h('div.region');
  /** @param {Api['InboxItem']} item */
  const itemRow = ({ id, from, verified, name, friend, received_ms: received }) => {
    const accept = () => confirmingKey((trust) => backend.call('space.accept', { id, ...trust }));
    return row(
      'spaces',
      friend ? 'Friend request' : `Space “${name}”`,
      [`From ${from ?? 'an anonymous sender'}, `, time(received)],
      !verified && badge('Not verified', 'warn'),
      button('Dismiss', () => backend.call('space.dismiss', { id }).then(reload), { kind: 'quiet' }),
      button('Accept', async () => showSpace(context, (await accept()).id), { kind: 'primary' }),
    );
  };
  const load = async () => {
    const { items } = await backend.call('space.inbox', {});
    return items.length > 0 ? items.map(itemRow) : empty('good', 'No invites', 'They are kept for 30 days.');
  };
  /** @type {() => void} */
  const reload = () => fill(list, deferred(load));
  reload();
  return card('Invites', list, button('Refresh', reload));
}

/** @param {Context} context */
function claimHandle({ backend, monitor }) {
  const name = input({ placeholder: 'ana' });
  const body = field('Name', name, 'The part before the @. Anyone can look it up.');
  formDialog('Choose a handle', { submit: 'Save' }, body, async () => {
    await backend.call('space.handle', { name: name.value.trim() });
    await monitor.refresh();
  });
}

/** @param {Context} context */
function addFriend(context) {
  const box = input({ placeholder: 'ben@example.org' });
  const body = field('Handle', box, 'This creates a space for the two of you.');
  formDialog('Add a friend', { submit: 'Send request' }, body, async () => {
    const handle = box.value.trim();
    const friend = await confirmingKey((trust) => context.backend.call('space.friend', { handle, ...trust }));
    await showSpace(context, friend.space);
  });
}
