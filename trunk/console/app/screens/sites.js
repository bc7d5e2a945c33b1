// The identity's public sites.

/** @import { Context, Methods } from '../types.js' */
/** @typedef {Methods['site.unpublish']['answer']} Site */
import { addPeer } from '../flows/link.js';
import { capitalize, dateTime, size } from '../model/format.js';
import { cloudPeers, publishSite } from '../sites/publish.tsx';
import { badge, card, empty, notice, page, row } from '../ui/blocks.js';
import { button, formDialog } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { deferred, live, withStatus } from '../ui/live.js';

/** @param {Context} context */
export function sites(context) {
  const none = empty('sites', 'No sites', 'A cloud peer can serve a folder as a website.');
  const action = withStatus(context, (status) =>
    cloudPeers(status).length > 0
      ? button('Publish a folder', () => publishSite(context), { kind: 'primary' })
      : button('Add a cloud peer', () => addPeer(context)),
  );
  /** @type {() => Promise<void>} */
  const reload = () => list.reload();
  /** @param {Methods['site.list']['answer']} answer */
  const render = ({ sites: all, unreachable }) => [
    unreachable.map((peer) => notice('warn', `The sites on ${peer} cannot be listed right now.`)),
    all.length > 0
      ? card('Your sites', all.map((site) => siteRow(context, site, reload)))
      : unreachable.length === 0 && card('Your sites', none),
  ];
  const list = live(context, () => context.backend.call('site.list', {}), render);
  const subtitle = 'Folders that you have made public. Anyone can read them.';
  return page('Sites', subtitle, h('div.actions', action), list);
}

/** @type {(context: Context, site: Site, reload: () => Promise<void>) => Node} */
function siteRow(context, { name, state, url, version, reason, stored_bytes: stored }, reload) {
  const unpublish = () =>
    formDialog(
      `Unpublish ${name}?`,
      { submit: 'Unpublish', kind: 'danger' },
      h('p', 'This deletes the site and its history from your cloud peer. Copies that others made remain.'),
      async () => {
        await context.backend.call('site.unpublish', { name });
        await reload();
      },
    );
  const isPublic = state === 'published';
  return row(
    'sites',
    isPublic && url ? h('a', { href: url, target: '_blank', rel: 'noreferrer' }, name) : name,
    [isPublic && `Version ${version}`, `${size(stored)} stored`, reason].filter(Boolean).join(' · '),
    badge(capitalize(state.replace('-', ' ')), isPublic ? 'good' : 'plain'),
    isPublic && button('Update', () => publishSite(context, name), { label: `Update ${name}` }),
    isPublic && button('History', () => history(context, name, reload), { label: `History of ${name}` }),
    stored > 0 && button('Unpublish', unpublish, { label: `Unpublish ${name}` }),
  );
}

/** @type {(context: Context, name: string, reload: () => Promise<void>) => void} */
function history({ backend }, name, reload) {
  const modal = dialog(`History of ${name}`);
  /** @param {number} version */
  const restore = async (version) => {
    await backend.call('site.rollback', { name, version });
    modal.close();
    await reload();
  };
  const load = async () => {
    const { versions } = await backend.call('site.history', { name });
    const rows = versions.map(({ version, bytes, published_ms: at }, index) =>
      row(
        'timeline',
        `Version ${version}`,
        `${dateTime(at)} · ${size(bytes)}`,
        index === 0
          ? badge('Current', 'good')
          : button('Restore', () => restore(version), { label: `Restore version ${version}` }),
      ),
    );
    return h('div.card', rows);
  };
  modal.show(deferred(load));
}
