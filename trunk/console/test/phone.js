// A phone: a small browser profile with a camera, whose network leads only to given HTTPS servers.

import { X509Certificate, createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { PHONE, Tab, launch } from './browser.js';
import { folderWith } from './pod.js';

/** The picture that the camera sees. */
const CAMERA = join(await folderWith('camera'), 'frame.mjpeg');

/** Starts Chromium with trust in the host's certificate. */
export function launchFor(t, host) {
  const key = new X509Certificate(readFileSync(host.cert)).publicKey.export({ type: 'spki', format: 'der' });
  return launch(t, [
    `--ignore-certificate-errors-spki-list=${createHash('sha256').update(key).digest('base64')}`,
    '--use-fake-device-for-media-stream',
    // The headless shell ignores a context's camera permission.
    '--use-fake-ui-for-media-stream',
    `--use-file-for-fake-video-capture=${CAMERA}`,
  ]);
}

/** `ports` maps each reachable name to its loopback port. */
export async function newPhone(t, browser, ports) {
  const proxy = createServer((_, response) => response.writeHead(502).end());
  proxy.on('connect', ({ url }, socket) => {
    const port = ports[url.replace(/:443$/, '')];
    if (!port) return socket.destroy();
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(socket, connect(port, '127.0.0.1'), socket, () => socket.destroy());
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => proxy.close());
  const server = `http://127.0.0.1:${proxy.address().port}`;
  const options = { proxy: { server, bypass: '<-loopback>' }, hasTouch: true, permissions: ['camera'] };
  return Tab.blank(browser, PHONE, options);
}

/** Points the phone's camera at the middle of the laptop's screen. */
export function aimCamera(laptop) {
  const clip = { x: 320, y: 0, width: 640, height: 640 };
  return laptop.page.screenshot({ path: CAMERA, type: 'jpeg', clip, caret: 'initial' });
}

/** Types the phone's digits on the laptop, and waits for the first sync. */
export async function approve(laptop, phone) {
  const [offer, form] = [laptop.dialog('Link a device'), phone.dialog('Link this device')];
  await form.sees('Type these digits');
  await offer.fill({ 'Six digits shown on the new device': await form.root.locator('output').textContent() });
  await offer.click('Approve', 'Done');
  await phone.sees('Your data is safe');
}

export async function linkByQrCode(laptop, phone) {
  await laptop.go('Devices');
  const offer = await laptop.openDialog('Link a device');
  await phone.page.goto(await offer.scanQrCode());
  await phone.confirm('Link this device', 'Link this device', 'Link');
  await approve(laptop, phone);
}

/** Closes the app and starts it again at its address. */
export async function restart(phone) {
  const url = new URL('./', phone.page.url()).href;
  await phone.page.goto('about:blank');
  const session = await phone.page.context().newCDPSession(phone.page);
  for (const command of ['Network.clearBrowserCache', 'ServiceWorker.enable', 'ServiceWorker.stopAllWorkers']) {
    await session.send(command);
  }
  await phone.page.goto(url);
}
