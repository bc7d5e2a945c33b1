// Apps: their grants, and the web apps that the pod serves.

/** @import { Api, Context } from '../types.js' */
import { davCard } from '../dav/card.tsx';
import { count, dateTime, size } from '../model/format.js';
import { card, empty, facts, notice, page, progress, row } from '../ui/blocks.js';
import { button, copyButton, field, form, formDialog, input, tabs } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { live } from '../ui/live.js';
import { appData, dataName, target } from './app-data.js';

/** @param {Context} context */
export function apps(context) {
  const connect = button('Connect an app', () => connectApp(context), { kind: 'primary', icon: 'plus' });
  const none = empty('apps', 'No apps connected', 'An app can use only the collections that you allow.');
  /** @param {Api['AppListAnswer']} list */
  const render = ({ apps: grants, installed = [] }) => [
    card(
      'Connected apps',
      grants.length > 0 ? grants.map((grant) => grantRow(context, grant)) : none,
      connect,
    ),
    installed.length > 0 &&
      card(
        'Installed on this device',
        installed.map((app) => installedRow(context, app)),
      ),
  ];
  return page(
    'Apps',
    'Who can use your data on this device.',
    live(context, () => context.backend.call('app.list', {}), render, 'status'),
    davCard(context),
    appData(context),
  );
}

/** @param {Api['Grant'] | Api['Asking']} grant */
function describe({ origin, read = [], write = [] }) {
  /** @param {string[]} entries */
  const names = (entries) =>
    entries
      .map(target)
      .map(({ owner, collection }) => dataName(owner, collection))
      .join(', ');
  const access = [
    write.length > 0 && `reads and changes ${names(write)}`,
    read.length > 0 && `reads ${names(read)}`,
  ];
  return `${origin ?? 'A program'} · ${access.filter(Boolean).join('; ') || 'reads and changes all of this app’s collections'}`;
}

/** @type {(text: string, url: string) => Node} */
const externalButton = (text, url) =>
  h('a.button.secondary', { href: url, target: '_blank', rel: 'noreferrer' }, text);

/** @type {(context: Context, grant: Api['Grant']) => Node} */
function grantRow({ backend, monitor }, grant) {
  const revoke = () =>
    formDialog(
      `Revoke ${grant.app}?`,
      { submit: 'Revoke access', kind: 'danger' },
      h('p', 'The app loses access immediately. Its documents stay in your pod.'),
      async () => {
        await backend.call('app.revoke', { which: grant.id });
        await monitor.refresh();
      },
    );
  const expiry = grant.expires_ms ? ` · until ${dateTime(grant.expires_ms)}` : '';
  return row(
    'apps',
    grant.app,
    describe(grant) + expiry,
    button('Revoke', revoke, { label: `Revoke ${grant.app}` }),
  );
}

/** @type {(context: Context, app: Api['AppInstalled']) => Node} */
function installedRow({ backend, monitor }, { name, files, bytes, address }) {
  const uninstall = () =>
    formDialog(
      `Uninstall ${name}?`,
      { submit: 'Uninstall', kind: 'danger' },
      h('p', 'This removes the app and its access. Its documents stay in your pod.'),
      async () => {
        await backend.call('app.uninstall', { name });
        await monitor.refresh();
      },
    );
  return row(
    'browser',
    name,
    `${count(files, 'file')} · ${size(bytes)}`,
    address && externalButton('Open', address),
    button('Uninstall', uninstall),
  );
}

/** @param {Context} context */
function connectApp({ backend }) {
  const modal = dialog('Connect an app');
  const byCode = () => {
    const code = input();
    return form({ submit: 'Continue' }, field('Code shown by the app', code), async (report) => {
      report(progress('Waiting for the app. Keep it open.'));
      const asking = await backend.call('app.connect', { code: code.value.trim() }, { signal: modal.signal });
      modal.finish(
        h(
          'div.card',
          asking.apps.map((app) =>
            row('apps', app.app, describe(app), externalButton('Review request', app.page)),
          ),
        ),
      );
    });
  };
  const byToken = () => {
    const [app, names, writes] = [
      input({ placeholder: 'org.example.todo' }),
      input({ pattern: '.*[^,\\s].*' }),
      h('input', { type: 'checkbox' }),
    ];
    const origin = input({ required: false, type: 'url' });
    const fields = [
      field('App name', app),
      field('Collections', names, 'Separate names with commas.'),
      field('Website', origin, 'Leave empty for a program on this computer.'),
      h('label.check', writes, 'Allow changes'),
    ];
    return form({ submit: 'Create token' }, fields, async () => {
      const access = {
        [writes.checked ? 'write' : 'read']: names.value
          .split(',')
          .map((name) => name.trim())
          .filter(Boolean),
      };
      const { token, address } = await backend.call('app.grant', {
        app: app.value.trim(),
        origin: origin.value ? new URL(origin.value).origin : undefined,
        ...access,
      });
      modal.finish(
        notice('warn', 'This token is shown only once.'),
        h('output.code', token),
        facts({ Address: address }),
        copyButton('Copy token', token),
      );
    });
  };
  modal.show(tabs({ 'With a code': byCode, 'With a token': byToken }));
}
