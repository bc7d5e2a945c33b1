// Home: is the data safe, where is it, and what needs attention.

/** @import { Context, Device, Status } from '../types.js' */
/** @import { Assessment } from '../model/safety.js' */
import { quarantineRow } from '../data/quarantine.js';
import { testConnection } from '../flows/device.js';
import { checkHealth, repair } from '../flows/health.js';
import { joinIdentity } from '../flows/identity.js';
import { saveKit, testRecovery } from '../flows/kit.js';
import { addPeer, linkDevice } from '../flows/link.js';
import { recover } from '../flows/recover.js';
import { copyState, presence, thisDevice } from '../model/devices.js';
import { appName, listCollections } from '../model/documents.js';
import { ago, capitalize, count, size } from '../model/format.js';
import { assess, durableDevices } from '../model/safety.js';
import { badge, card, empty, facts, row, stats } from '../ui/blocks.js';
import { button, linkButton } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { icon } from '../ui/icons.js';
import { live, withStatus } from '../ui/live.js';
import { href } from '../ui/route.js';

const COLLECTIONS_SHOWN = 5;

/** @param {Context} context */
export function home(context) {
  const attention = withStatus(context, (status) => {
    const items = [...faults(context, status), ...reminders(context, status)].filter(Boolean);
    return items.length > 0 && card('Needs your attention', items);
  });
  return h(
    'div.page.stack',
    withStatus(context, (status) => verdict(assess(status), Boolean(context.monitor.error))),
    attention,
    card(
      'Where your data is',
      withStatus(context, deviceMap),
      h('a', { href: href('devices') }, 'Manage devices'),
    ),
    withStatus(context, syncedFolders),
    h(
      'div.columns.cards',
      card(
        'Collections',
        live(context, () => listCollections(context.backend), largest),
        h('a', { href: href('data') }, 'Browse'),
      ),
      card('Storage on this device', storage(context)),
    ),
  );
}

/** @type {(assessment: Assessment, stale: boolean) => Node} */
export function verdict(assessment, stale) {
  const unknown = /** @type {const} */ ({
    tone: 'plain',
    title: 'Status unknown',
    detail: 'The details below may be out of date.',
  });
  const { tone, title, detail } = stale ? unknown : assessment;
  return h(
    'div.verdict',
    h(`span.tile.${tone}`, icon(tone === 'good' ? 'backup' : tone)),
    h('div.grow', h('h1', title), h('p.muted', detail)),
  );
}

/**
 * @param {Context} context
 * @param {Status} status
 */
function faults(context, { state, storage, devices, troubled = [], warnings = [] }) {
  const awaited = devices.find((device) => device.name === state.who && !device.this && !device.connected);
  const needsKit = storage.restoring || state.is === 'locked';
  const isUnlinked = !needsKit && !thisDevice(devices);
  const isOther = state.is === 'needs-attention' && !isUnlinked && !needsKit && !storage.damaged;
  return [
    storage.damaged &&
      row(
        'bad',
        'Some stored data is damaged',
        'Your other devices may have good copies.',
        button('Repair', () => repair(context)),
      ),
    needsKit &&
      row(
        'key',
        'Finish recovering',
        'Documents may be missing until then.',
        button('Continue', () => recover(context)),
      ),
    isUnlinked &&
      row(
        'devices',
        'This device is not linked',
        'It keeps what it has, but does not sync.',
        button('Link again', () => joinIdentity(context)),
      ),
    isOther &&
      row(
        'bad',
        'Suggested next step',
        state.action,
        button('Run health check', () => checkHealth(context)),
      ),
    awaited &&
      row(
        awaited.kind,
        `Waiting for ${awaited.name}`,
        presence(awaited),
        button('Test connection', () => testConnection(context, awaited)),
      ),
    // Conflicts have a row of their own, with a button.
    ...warnings
      .filter(({ what }) => what !== 'conflicts')
      .map(({ what, detail, action }) =>
        what === 'backup'
          ? row('backup', 'Check your backups', capitalize(detail ?? ''), linkButton('Review backups', href('backup')))
          : row(
              'warn',
              what === 'space' ? `Space ${detail}` : capitalize(detail ?? what),
              action && `Try: ${action}`,
              what === 'space' && linkButton('Review spaces', href('spaces')),
            ),
      ),
    ...troubled.map((other) =>
      row('person', `Identity ${other.name}`, other.reason, linkButton('Switch identity', href('settings'))),
    ),
  ];
}

/**
 * @param {Context} context
 * @param {Status} status
 */
function reminders(context, status) {
  const { identity, linked = [] } = status;
  const others = durableDevices(status);
  const inUse = status.storage.documents > 0 || others.length > 0;
  const untested =
    !identity?.kit_here &&
    !identity?.kit_confirmed &&
    others.length > 0 &&
    !others.some((device) => device.trusted);
  return [
    conflictsRow(status),
    quarantineRow(status),
    inUse &&
      identity?.kit_here &&
      row(
        'key',
        'Save your recovery kit',
        'It is the only way back if you lose all your devices.',
        button('Show kit', () => saveKit(context), { kind: 'primary' }),
      ),
    untested &&
      row(
        'key',
        'Check that you have your recovery kit',
        'This is your last device.',
        button('Test recovery', () => testRecovery(context)),
      ),
    others.length === 0 &&
      row(
        'devices',
        'Keep a second copy',
        'On another device, or encrypted on a cloud peer.',
        button('Link a device', () => linkDevice(context)),
        button('Add a cloud peer', () => addPeer(context)),
      ),
    // The map marks every new device; this is for those that were approved elsewhere.
    ...linked
      .filter(
        (device) => !device.removed && (device.identity || device.by !== thisDevice(status.devices)?.name),
      )
      .map((device) =>
        row(
          'devices',
          `New device: ${device.name}`,
          `Linked by ${device.by ?? 'the recovery kit'} ${ago(device.at_ms)}. Remove it if that was not you.`,
          linkButton('Review', href(device.identity ? 'settings' : 'devices')),
        ),
      ),
  ];
}

/** @param {Status} status */
function deviceMap({ devices, linked = [] }) {
  /** @param {Device} device */
  const isNew = (device) => linked.some(({ name, identity }) => name === device.name && !identity);
  /** @param {Device} device */
  const node = (device) =>
    h(
      'div.node',
      h(`span.tile.${device.this || device.connected ? 'good' : 'plain'}`, icon(device.kind)),
      h(
        'div.grow',
        h('div.toolbar', h('strong.clip', device.name), isNew(device) && badge('New')),
        h('small', presence(device), !device.trusted && ' · encrypted'),
      ),
      !device.this && badge(...copyState(device)),
    );
  const self = thisDevice(devices);
  const others = devices
    .filter((device) => !device.this)
    .map((device) => h(device.connected ? 'li.online' : 'li', node(device)));
  return h(
    'div.map',
    self ? node(self) : h('div.node.vacant', 'This device is not linked'),
    h('ul', others.length > 0 ? others : h('li', h('div.node.vacant', 'No other copy yet'))),
  );
}

/** @param {Status} status */
function syncedFolders({ holdings = [] }) {
  const names = holdings.filter(({ kind }) => kind === 'folder').map(({ name }) => h('strong.clip', name));
  const help = h('small', 'Manage them with the command rhizome folder.');
  return names.length > 0 && card('Synced folders', h('div.padded.stack', names, help));
}

/** @param {Awaited<ReturnType<typeof listCollections>>} collections */
function largest(collections) {
  if (collections.length === 0) {
    return empty(
      'folder',
      'Nothing here yet',
      'Bring in what you have, or start writing.',
      linkButton('Import files', href('import'), 'primary'),
      linkButton('Write a note', href('notes')),
    );
  }
  const shown = collections.toSorted((a, b) => b.documents - a.documents).slice(0, COLLECTIONS_SHOWN);
  return h(
    'div.padded.stack',
    shown.map(({ app, path, documents }) =>
      h(
        'a.share',
        { href: href('data', { app, collection: path }) },
        h('strong.clip', path),
        h('small.clip.grow', appName(app)),
        documents.toLocaleString(),
        h('progress', { value: documents, max: shown[0].documents, 'aria-hidden': 'true' }),
      ),
    ),
  );
}

/** @param {Context} context */
function storage(context) {
  const { backend, monitor } = context;
  let [measuredAt, attached] = [-1, 0];
  const load = async () => {
    const used = monitor.status.storage;
    if (used.segment_bytes !== measuredAt && backend.methods.has('console.storage'))
      attached = (await backend.call('console.storage', {})).attachment_bytes;
    measuredAt = used.segment_bytes;
    return { ...used, attached };
  };
  return live(context, load, storageByKind, 'status');
}

/** @param {Status['storage'] & { attached: number }} used */
function storageByKind(used) {
  const total = used.segment_bytes + used.index_bytes;
  const kinds = Object.entries({
    'Documents and history': used.segment_bytes - used.attached,
    'Attached files': used.attached,
    Index: used.index_bytes,
  });
  /** @param {[string, number]} kind */
  const share = ([name, value]) =>
    value > 0 &&
    h('div.share', h('span.grow', name), size(value), h('progress', { value, max: total, 'aria-hidden': 'true' }));
  return h(
    'div.padded.stack',
    stats({ Documents: used.documents, Attachments: used.attachments ?? 0, Changes: used.events }),
    kinds.map(share),
    facts({ 'Free on disk': typeof used.free_bytes === 'number' && size(used.free_bytes) }),
  );
}

/** @param {Status} status */
export function conflictsRow({ conflicts = 0 }) {
  const title = `${count(conflicts, 'document')} with conflicting edits`;
  const resolve = linkButton('Resolve', href('conflicts'));
  return conflicts > 0 && row('conflicts', title, 'Both versions are kept until you choose.', resolve);
}
