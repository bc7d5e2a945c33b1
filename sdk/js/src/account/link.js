// Links another device: connects the admitter in `sdk/wasm/src/account/linking.rs` to the user.

/** @import { OpenPod } from '../open-pod.js' */
/** @import { LinkOptions } from './index.js' */
import { RhizomeError } from '../error.js';
import { devServer } from '../neighbours.js';
import { ownHost } from './host.js';
import { pause, step, untilSynced } from './steps.js';

/** How long an approved device gets to fetch its keys. */
const CLAIM_TIMEOUT_MS = 120_000;

const CHECK_DEVICES = 'if account.devices() lists the new device and it does not work, remove it';

/** @param {OpenPod} pod @param {LinkOptions} options */
export async function link(pod, options) {
  if (typeof options?.showCode !== 'function' || typeof options.askDigits !== 'function') {
    throw RhizomeError.invalid('`showCode` and `askDigits` must be functions');
  }
  await untilSynced(pod);
  const host = await ownHost(pod);
  if (devServer()?.reaches(host.address)) {
    const [message, hint] = ['the dev server relays no linking codes', 'sign in with the words'];
    throw new RhizomeError({ code: 'unimplemented', id: 'RZ-0005', message, hint });
  }
  const { code, expires } = await step(pod, 'beginLink', host);
  /** @param {(progress: Record<string, unknown>) => unknown} isDone */
  const poll = async (isDone) => {
    for (; !options.signal?.aborted; await pause()) {
      const progress = await step(pod, 'pollLink', { code });
      if (isDone(progress)) return progress;
    }
    throw cancelled();
  };
  try {
    const url = (await poll(({ isReady }) => isReady)).url ?? undefined;
    options.showCode({ code, address: host.address, url, expires: new Date(expires) });
    const { device } = await poll(({ device }) => device);
    // Polling continues while the user types, to notice expiry and to follow a reconnect.
    let isAnswered = false;
    const answer = Promise.resolve(options.askDigits(device)).finally(() => (isAnswered = true));
    const [digits] = await Promise.all([answer, poll(() => isAnswered)]);
    if (digits === null || digits === undefined) throw cancelled();
    await step(pod, 'pollLink', { code, digits: String(digits) });
    const deadline = performance.now() + CLAIM_TIMEOUT_MS;
    const { id } = await poll(({ id }) => id || performance.now() > deadline);
    if (id) return { id, ...device };
    const [message, hint] = ['the device was approved but never fetched its keys', CHECK_DEVICES];
    throw new RhizomeError({ code: 'deadline-exceeded', id: 'RZ-0203', message, hint });
  } catch (error) {
    // This reports the refusal that it causes.
    await step(pod, 'pollLink', { code, cancel: true }).catch(() => {});
    throw error;
  }
}

function cancelled() {
  const message = 'linking was cancelled';
  return new RhizomeError({ code: 'cancelled', id: 'RZ-0004', message, hint: CHECK_DEVICES });
}
