// Settings: storage, offline use, the app's origin, and erasing this device.

/** @import { Context } from '../../app/types.js' */
/** @import { Replica } from '../replica.js' */
import { createElement } from 'preact';
import { mount } from '../../app/components/bridge.tsx';
import { OfflineCard } from '../../app/files/offline-controls.tsx';
import { trustNotice } from '../../app/flows/link.js';
import { size } from '../../app/model/format.js';
import { eraseFormDrafts } from '../../app/records/drafts.ts';
import { appearanceCard } from '../../app/shell/theme.ts';
import { card, notice, page, row } from '../../app/ui/blocks.js';
import { button, formDialog } from '../../app/ui/controls.js';
import { h } from '../../app/ui/dom.js';
import { live } from '../../app/ui/live.js';
import { ExportCard } from '../account/export.tsx';
import { isCached } from '../install.js';
import { relink, scanCode } from '../linking.js';
import { requestPersistentStorage } from '../replica.js';
import { isGuest, missingStep, syncOf, unsentText } from '../status.js';

/** @type {(context: Context, replica: Replica) => Node} */
export function settings(context, replica) {
  const load = async () => ({
    persistent: await navigator.storage.persisted(),
    cached: await isCached(),
    bytes: context.monitor.status.storage.segment_bytes,
  });
  return page(
    'Settings',
    syncOf(context.monitor.status).account.own
      ? 'Imports and backups need a linked computer.'
      : 'Manage devices, imports and backups on your computer.',
    card('This device', live(context, load, storageRows, 'status')),
    isGuest(context.monitor.status) ? guestCard() : relinkCard(),
    mount(context, createElement(OfflineCard, {})),
    mount(context, createElement(ExportCard, { account: replica.account })),
    appearanceCard(),
    trustNotice(location.host),
    button('Erase this device', () => confirmErase(context, replica), { icon: 'trash' }),
  );
}

/** @param {{ persistent: boolean, cached: boolean, bytes: number }} state */
const storageRows = ({ persistent, cached, bytes }) => [
  row('data', `${size(bytes)} of documents and history`, 'Attachments download when you open them.'),
  cached
    ? row('good', 'Ready for offline use', 'The app starts without a network.')
    : row('warn', 'The app is not saved yet', 'It needs a network to start.'),
  persistent
    ? row('good', 'Storage is protected', 'The browser keeps your data when space runs low.')
    : row('warn', 'Storage is not protected', 'The browser may delete it when space runs low.', button('Protect', protect)),
];

function guestCard() {
  const caution = 'Use only a code from your own computer: the documents here are copied to it.';
  const link = button('Link', () => void scanCode({ caution: notice('warn', caution) }));
  const detail = 'Link this phone to Rhizome on a computer to back up your private items.';
  return h('div.card', row('devices', 'No computer linked', detail, link));
}

/** A phone cannot learn of a new cloud peer once the old one is gone. */
function relinkCard() {
  const detail = 'If this phone no longer syncs, link it again. It keeps its unsent changes.';
  const link = button('Link again', relink);
  return h('div.card', row('devices', 'Changed your provider?', detail, link));
}

async function protect() {
  if (await requestPersistentStorage()) return;
  throw new Error('The browser declined. Add Rhizome to your home screen, then try again.');
}

/** @type {(context: Context, replica: Replica) => Promise<void>} */
async function confirmErase({ backend, monitor }, replica) {
  await monitor.refresh();
  const unsent = unsentText(monitor.status);
  const { account: { own }, connected } = syncOf(monitor.status);
  const unchecked = 'Your server cannot be reached, so this device may have the only copy.';
  const wayBack = missingStep(monitor.status)
    ? notice('bad', 'You have not saved your recovery words, so you lose your account and its data.')
    : notice('warn', 'To sign in again, you need your recovery words or a passkey.');
  const text = [
    h('p', 'This deletes the keys and documents in this browser. Your other devices keep theirs.'),
    own && wayBack,
    own && !connected && notice('bad', unchecked),
    unsent && notice('warn', `You will lose ${unsent} saved only here.`),
    syncOf(monitor.status).spaces.map(
      ({ name, sync }) => !sync && notice('warn', `Space ${name} could not be checked for unsent changes.`),
    ),
    syncOf(monitor.status).removed
      ? notice('warn', 'Changes that did not sync before this device was removed will be lost.')
      : !connected && h('p', `Afterwards, remove this device under ${own ? 'Account' : 'Devices on your computer'}.`),
  ];
  const guestText = `You have no other device, so you lose your private items and unsent changes.
    You need a new invite to see shared items again.`;
  const body = isGuest(monitor.status) ? notice('warn', guestText) : text;
  formDialog('Erase this device?', { submit: 'Erase', kind: 'danger' }, body, async () => {
    await replica.erase();
    await backend.offline?.erase();
    eraseFormDrafts();
    history.replaceState(null, '', '#/');
    location.reload();
  });
}
