// Adding a device or a cloud peer.

/** @import { Api, Context, Device } from '../types.js' */
import { replaceDevice } from '../devices/replace.tsx';
import { presence } from '../model/devices.js';
import { bullets, errorNotice, facts, notice, progress, row } from '../ui/blocks.js';
import { button, copyButton, field, form, input } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { qrCode } from '../ui/files.js';
import { deferred, withStatus } from '../ui/live.js';

/**
 * @param {Context} context
 * @param {Device} [old] The device that the new one replaces.
 */
export function linkDevice(context, old) {
  const { backend, monitor } = context;
  const modal = dialog('Link a device');
  const { signal } = modal;
  /** @param {Api['DeviceLinkEvent']} event */
  const onEvent = (event) => {
    if (event.event === 'code') modal.show(codeStep({ ...context, signal }, event));
    if (event.event !== 'asking') return;
    const digits = input({ inputmode: 'numeric', pattern: '\\s*(\\d\\s*){6}', class: 'digits' });
    const fields = [
      h(
        'p',
        h('strong', event.name),
        ` at ${event.address} wants to join. It will be able to read and change all your data.`,
      ),
      field('Six digits shown on the new device', digits),
    ];
    modal.show(
      form({ submit: 'Approve' }, fields, () =>
        backend.call('device.link.confirm', { session: event.session, digits: digits.value }),
      ),
    );
  };
  const start = async () => {
    modal.show(progress('Creating a code…'));
    try {
      const { device, may_replace: absent = [] } = await backend.call('device.link', {}, { signal, onEvent });
      await monitor.refresh();
      /** @param {Device} replaced */
      const replace = (replaced) => {
        modal.close();
        replaceDevice(context, replaced, { by: device });
      };
      if (old) return replace(old);
      const offers = absent.map((it) =>
        row(it.kind, `Does it replace ${it.name}?`, presence(it), button('Replace', () => replace(it))),
      );
      modal.finish(notice('good', `${device.name} is linked.`), offers);
    } catch (error) {
      modal.show(
        errorNotice(error),
        h('div.actions.end', button('Get a new code', start, { kind: 'primary' })),
      );
    }
  };
  start();
}

/**
 * @param {Context} context
 * @param {Extract<Api['DeviceLinkEvent'], { event: 'code' }>} code
 */
function codeStep(context, code) {
  const countdown = withStatus(
    context,
    () => `Works once. Expires in ${Math.max(0, Math.round((code.expires_ms - Date.now()) / 1000))} s.`,
  );
  const { phone, addresses = [], relays = [] } = code;
  const text = phone?.state === 'ready' ? phone.url : code.qr_text;
  return [
    phone && phoneNotice(phone),
    deferred(() => qrCode(context.backend, text, 'The linking code as a QR code')),
    h('p.muted', 'On a computer, open Rhizome, choose “Link to my other device” and enter this code.'),
    h('output.code', code.words),
    facts({
      Address: [...addresses, ...relays].join(', '),
      'Cloud peer': /&at=wss:\/\/([^,]+)/.exec(text)?.[1],
      'For web apps': code.page,
    }),
    h('div.actions', h('div.muted.grow', countdown), copyButton('Copy code', text)),
  ];
}

/** @param {Api['PhoneLink']} phone */
function phoneNotice(phone) {
  if (phone.state === 'ready') {
    return [trustNotice(new URL(phone.app).host), h('p.muted', 'On a phone, scan this with the camera.')];
  }
  return notice(
    'plain',
    phone.state === 'no-app'
      ? 'Phones cannot link yet: ask your cloud peer’s operator to install the phone app.'
      : 'To link a phone, first connect to a cloud peer that has a secure (HTTPS) address.',
    phone.state !== 'no-app' && peerSources(),
  );
}

const peerSources = () =>
  h(
    'details',
    h('summary', 'Where do I get a cloud peer?'),
    h('p', 'Rhizome does not come with one. There are two ways to get an invitation:'),
    h(
      'ul',
      h('li', 'Ask a friend or an organization that runs one. It can serve many people.'),
      h(
        'li',
        'Run your own on a Linux server with a domain name. Install Rhizome there, and run ',
        h('code', 'sudo rhizome serve setup --domain DOMAIN --email EMAIL'),
        '. The manual has the steps under “Run a cloud peer”.',
      ),
    ),
    h('p', 'Then enter the invitation under Devices → Add a cloud peer.'),
  );

/** @param {string} server */
export const trustNotice = (server) =>
  notice(
    'warn',
    'The phone app comes from ',
    h('strong', server),
    '. That server could read your data by changing the app, so use it only if you trust its operator.',
  );

/** @param {Context} context */
export function addPeer({ backend, monitor }) {
  const modal = dialog('Add a cloud peer');
  const address = input({ placeholder: 'rhizome-peer://…' });
  const fields = [
    h(
      'p.muted',
      'A cloud peer keeps an encrypted copy and passes changes between your devices. It sees your IP address, when you sync and how much. It cannot read your documents.',
    ),
    field('Invitation', address, 'You get this from the person or provider who runs the peer.'),
    peerSources(),
  ];
  modal.show(
    form({ submit: 'Add peer' }, fields, async (report) => {
      report(progress('Contacting the peer…'));
      const added = await backend.call('peer.add', { address: address.value.trim() });
      await monitor.refresh();
      modal.finish(
        notice(
          'good',
          `Added ${added.peer.device.name}. Keep its address with your recovery kit: ${added.peer.addresses.join(', ')}`,
        ),
        h('div', h('h3', 'It can see'), bullets(added.sees)),
        h('div', h('h3', 'It cannot see'), bullets(added.cannot_see)),
      );
    }),
  );
}
