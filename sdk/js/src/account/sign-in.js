// `Rhizome.signIn`: the recovery kit enrolls a new device, which then syncs like a linked one.

/** @import { SignInOptions } from './index.js' */
import { MemoryDisk } from '../disks/memory.js';
import { OpenPod } from '../open-pod.js';
import { Pod } from '../pod.js';
import { call, parseLink } from './host.js';
import { wordsOf } from './passkeys.js';
import { step, untilCaughtUp } from './steps.js';

/**
 * @param {SignInOptions} options
 * @param {(invitation: { enroll: () => Promise<object>, merge?: boolean }) => Promise<OpenPod>} open
 */
export async function signIn({ link, kit, as = 'Browser', merge }, open) {
  // A temporary replica makes the requests, so a refusal leaves the site's storage untouched.
  const caller = new OpenPod(await Pod.open(new MemoryDisk()));
  let pod;
  try {
    const host = /^wss?:\/\/[^#]+$/.test(link) ? { address: link } : await parseLink(caller, link);
    const words = await wordsOf(caller, kit, host);
    const fields = { kit: words, identity: await call(caller, host, 'find', { kit: words }) };
    const found = await call(caller, host, 'recover', { ...fields, name: as });
    /** @param {(genesis: Uint8Array) => Promise<void>} [check] Rejects to refuse the account. */
    const enroll = async (check) => {
      const [genesis, keys] = [found.genesis, found.keys].map(Uint8Array.fromHex);
      await check?.(genesis);
      await call(caller, host, 'admit', { ...fields, record: found.records.at(-1) });
      const records = found.records.map(Uint8Array.fromHex);
      return { genesis, keys, records, device: found.device, address: host.address };
    };
    pod = await open({ enroll, merge });
    // An account whose documents have not arrived must not look empty.
    await untilCaughtUp(pod);
    // Without the words, the rules may not allow it. A failure leaves them to the next sign-in.
    await step(pod, 'removeSignedOut', { kit: words }).catch((error) => {
      console.error('Rhizome: cannot remove the devices that signed out.', error);
    });
    return pod;
  } catch (error) {
    await pod?.close();
    throw error;
  } finally {
    await caller.close();
  }
}
