// The step that creates a link and revokes it. It starts from a healed household.

import { statusOf, visit } from '../../../sites/links/test/support.js';
import { directory, readFolder } from './areas.js';
import { verify } from './claims.js';
import { PENDING, attempt, run } from './commands.js';
import { create } from './edits.js';
import { heal } from './heal.js';

const SHARED = 'keep';

/**
 * Shares a directory, adds a file to it on another computer, and revokes the link: with `wait`,
 * while the host is stopped.
 * @param {import('./world.js').World} world
 * @param {{ pod: any, area: string, wait: number }} subject
 */
export async function shareByLink(world, { pod, area, wait }) {
  await heal(world);
  const holders = world.holdersOf(area);
  if (holders.some((it) => it.only.has(area) || it.paused.has(area))) return undefined;
  await create(world, pod, area, SHARED);
  const { code, data, report } = await attempt(pod, 'link create', directory(pod, area, SHARED));
  // A lost file cannot be shared.
  if (code !== 0 && !world.hasLoss) throw new Error(report);
  if (code === 0) {
    const own = () => [...readFolder(pod, area)].filter(([path]) => path.startsWith(`${SHARED}/`));
    const expected = () => new Map(own().map(([path, bytes]) => [path.slice(SHARED.length + 1), bytes]));
    const served = async () => (await visit(data.link.url)).files;
    await verify(world, 'linked', { expected, served });
    // The directory may be new, and a link shows no other one that is created at its path.
    await heal(world);
    await create(world, holders.find((it) => it !== pod) ?? pod, area, SHARED);
    await heal(world);
    await verify(world, 'followed', { expected, served });
  }
  for (const { id, url } of (await run(pod, 'link list')).links) {
    if (wait) await world.stop(world.pods.host);
    const revoked = await attempt(pod, 'link revoke', id);
    if (revoked.code !== (wait ? PENDING : 0)) throw new Error(revoked.report);
    await world.start(world.pods.host);
    if (url) await verify(world, wait ? 'withdrawn' : 'revoked', { status: () => statusOf(url) });
  }
  return `exit ${code}`;
}
