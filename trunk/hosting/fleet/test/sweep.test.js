// Injects each fault into each bucket request of each operation in turn. Without RHIZOME_LONG, it
// runs a sample. RHIZOME_SWEEP selects operations or faults, separated by commas.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LISTEN, Mirror } from '../../../sites/gateway/test/support.js';
import { Fleet, skip } from './fleet.js';
import { Minio, proxy } from './servers.js';
import { OPERATIONS, checkHost } from './sweep.js';

/** Each response, and how often it is repeated: four times outlast the S3 client's retries. */
const FAULTS = {
  conflict: [{ status: 409, code: 'ConditionalRequestConflict' }, 4],
  'no bucket': [{ status: 404, code: 'NoSuchBucket' }, 1],
  'rate limit': [{ status: 429, code: 'TooManyRequests' }, 1],
  unavailable: [{ status: 503, code: 'ServiceUnavailable' }, 4],
  'lost reply': ['lose', 4],
};

const SAMPLE = [
  ['write', 'lost reply', /PUT .*log/],
  ['takeover', 'no bucket', /GET .*records\/sites\/blog/],
  ['download', 'no bucket', /GET range .*packs/],
  ['publish', 'conflict', /PUT .*blocks/],
  ['admit', 'lost reply', /PUT .*tenants/],
  ['backup', 'unavailable', /GET .*log/],
  ['bucket backup', 'lost reply', /PUT .*catalog #2/],
  ['bucket backup', 'no bucket', /GET .*backups\/chunks/],
  ['pin', 'no bucket', /GET \/rhizome\/pins/],
];

/** Of the requests that differ only in a block, a tenant or a number, this many get a turn. */
const SIMILAR_MAX = 4;
const NUMBERED = /\/(log|packs|chunks|blocks|pins|audit|tenants)\//;

/** Requests that accompany many operations, and the one in which they get their turn. */
const SHARED = [[/\/nodes/, 'takeover'], [/records\/audit/, 'backup'], [/records\/mirrors\/blog/, 'report']];

/** Errors that claim to know what the bucket holds. */
const MISREAD = /invitation is required|no site is named|is missing|lost a manifest|cannot verify|already holds|no backup catalog|is damaged/;

function selected(table) {
  const names = (process.env.RHIZOME_SWEEP ?? '').split(',').filter((name) => name in table);
  return names.length > 0 ? names : Object.keys(table);
}

async function startHost(t, minio) {
  const front = await proxy(t, minio);
  const fleet = await Fleet.create(t, front.url);
  // Late heartbeats make a node check its claims, which would add requests on a busy machine.
  fleet.heartbeatMs = 10_000;
  await fleet.migrate(await fleet.host());
  const node = await fleet.node();
  const laptop = await fleet.tenant('Ana', node);
  await laptop.publish('blog', 'mirrored');
  const mirror = await Mirror.start(t, (await laptop.command('mirror invite blog')).invite, ...LISTEN);
  await mirror.next('synced');
  return { front, fleet, node, laptop, mirror };
}

/** Runs an operation with a fault in the first request that `isDue`. Resolves with that request's name. */
async function inject(host, name, fault, isDue) {
  const [operation, seen] = [OPERATIONS[name], new Map()];
  let [response, left, hit] = FAULTS[fault];
  await operation.prepare?.(host);
  host.front.fault = ({ method, url, headers }) => {
    const request = `${method}${headers.range ? ' range' : ''} ${decodeURIComponent(url)}`;
    if (SHARED.some(([pattern, owner]) => pattern.test(request) && name !== owner)) return undefined;
    const kind = request.replace(/[\w-]{16,}|(?<=\/)([\da-f]{2}|\d+)(?=\/|$)/g, '*');
    const count = seen.set(kind, (seen.get(kind) ?? 0) + 1).get(kind);
    const isRepetition = count > SIMILAR_MAX && (NUMBERED.test(kind) || kind.includes('/nodes'));
    if (!hit && !isRepetition && isDue(`${kind} #${count}`)) hit = { request, name: `${kind} #${count}` };
    return hit?.request === request && left-- > 0 && response;
  };
  try {
    const failure = await operation.run(host).then(() => undefined, (error) => error);
    host.front.fault = undefined;
    if (failure && (!hit || failure instanceof assert.AssertionError || MISREAD.test(failure.message))) throw failure;
    if (failure) await operation.run(host);
    await operation.check?.(host);
    assert.equal(await host.mirror.statusOf('mirrored'), 200);
    assert.ok(host.mirror.events.every(({ event }) => event !== 'withdrawn'));
  } catch (cause) {
    throw new Error(`${name}, with "${fault}" in ${hit?.name}: ${cause.message}`, { cause });
  }
  return hit?.name;
}

async function sweep(host, fault) {
  for (const name of selected(OPERATIONS)) {
    const done = new Set();
    for (let hit; (hit = await inject(host, name, fault, (request) => !done.has(request))); ) done.add(hit);
    assert.ok(done.size > 0, `${name} made no request`);
    console.log(`${name}, ${fault}: ${done.size} requests`);
  }
}

async function sample(host) {
  for (const [name, fault, pattern] of SAMPLE) {
    assert.ok(await inject(host, name, fault, (request) => pattern.test(request)), `${name} met no fault`);
  }
}

test('a fault in a bucket request loses no write, tenant or mirror', { skip, concurrency: true }, async (t) => {
  const minio = new Minio();
  t.after(() => minio.stop());
  await minio.start();
  const [run, names] = process.env.RHIZOME_LONG ? [sweep, selected(FAULTS)] : [sample, ['a sample']];
  await Promise.all(names.map((name) => t.test(name, async (t) => {
    const host = await startHost(t, minio);
    await run(host, name).catch((error) => {
      // The report appears only when the other faults have finished.
      console.error(error.message);
      throw error;
    });
    await checkHost(host);
  })));
});
