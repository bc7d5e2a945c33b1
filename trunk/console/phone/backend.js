// The console's backend over the replica in this browser.

/** @import { Backend, Policy } from '../app/types.js' */
/** @import { Replica } from './replica.js' */
import { OfflineFiles } from '../app/files/offline.ts';
import { diffWordsWithSpace } from 'diff';
import { isSubscription } from '../app/monitor.js';
import { LocalContentSearch } from '../app/search/contents/local.ts';
import { statusReader } from './status.js';
import { videoServer } from './videos.js';

/** After this time, two texts are shown as entirely different. */
const DIFF_TIMEOUT_MS = 2000;

/** @type {(replica: Replica) => Promise<Backend>} */
export async function replicaBackend(replica) {
  /** @type {Record<string, Policy>} */
  const policies = await replica.ask('replica.methods');
  // The phone has no transfers for the methods that take a file.
  const forwarded = Object.keys(policies).filter((method) => policies[method].console === 'yes');
  const [readStatus, contents] = [statusReader(replica), new LocalContentSearch()];
  /** @type {Record<string, (request: never, onEvent?: (event: never) => void, signal?: AbortSignal) => unknown>} */
  const own = {
    status: () => readStatus(backend),
    'console.diff': ({ before, after }) => diff(before, after),
    'console.video': videoServer(() => backend),
    'files.search': (request, _, signal) => contents.search(backend, request, signal),
    async 'log.tail'(request, onEvent) {
      (await replica.ask('replica.timeline', JSON.stringify(request))).reverse().forEach(onEvent);
      return {};
    },
  };
  const offline = new OfflineFiles(() => backend);
  /** @type {Backend} */
  const backend = {
    methods: new Set([...forwarded, ...Object.keys(own)]),
    policies,
    importKinds: [],
    attachments: offline.keeping(replica),
    offline,
    async call(method, request, { signal, onEvent, onWarning } = {}) {
      if (isSubscription(method)) return replica.watch(method, request, onEvent, signal);
      if (!(method in own)) return replica.ask(method, JSON.stringify(request), onWarning);
      return own[method](/** @type {never} */ (request), onEvent, signal);
    },
    transfer: () => Promise.reject(new Error('Use the console on your computer for this.')),
    forIdentity: () => backend,
  };
  return backend;
}

/** @type {(before: string, after: string) => { change: string, text: string }[]} */
function diff(before, after) {
  const parts = diffWordsWithSpace(before, after, { timeout: DIFF_TIMEOUT_MS }) ?? [
    { value: before, added: false, removed: true },
    { value: after, added: true, removed: false },
  ];
  return parts.map(({ value, added, removed }) => ({
    change: added ? 'insert' : removed ? 'delete' : 'equal',
    text: value,
  }));
}
