// Which apps use which data, according to their grants, schemas and reducers.

/** @import { Api, Context } from '../types.js' */
import { FILES_APP, OWN_APP } from '../model/documents.js';
import { card, row } from '../ui/blocks.js';
import { h } from '../ui/dom.js';
import { live } from '../ui/live.js';

/**
 * The owner and collection of a grant's entry, which is `/APP/COLLECTION` for another app's data.
 * @param {string} entry
 */
export function target(entry) {
  const [, owner, collection = entry] = /^\/([^/]*)\/(.*)$/s.exec(entry) ?? [];
  return { owner, collection };
}

/** @type {(owner: string | undefined, collection: string) => string} */
export function dataName(owner, collection) {
  if (owner === 'org.rhizome.files' && collection.startsWith('folders/')) return 'a synced folder';
  return owner && owner !== 'org.rhizome.pod' ? `${collection} of ${owner}` : collection;
}

/** @type {(context: Context, grants: Api['Grant'][]) => Promise<[string, string[]][]>} */
async function uses({ backend }, grants) {
  const [{ schemas }, { reducers }] = await Promise.all([backend.call('schema.list', {}), backend.call('reducer.list', {})]);
  /** @type {Map<string, Set<string>>} */
  const byData = new Map();
  /** @type {(owner: string, name: string, use: string) => void} */
  const add = (owner, name, use) => {
    const data = dataName(owner, name);
    byData.set(data, (byData.get(data) ?? new Set()).add(use));
  };
  for (const { app, read = [], write = [] } of grants) {
    if (read.length + write.length === 0) add(app, 'All collections', `${app} can read and change them`);
    for (const entry of [...write, ...read]) {
      const { owner = app, collection } = target(entry);
      add(owner, collection, `${app} can ${write.includes(entry) ? 'read and change' : 'read'} it`);
    }
  }
  // Each app's latest schema. The built-in ones say nothing about use.
  const latest = new Map(schemas.map(({ app, collections }) => [app, collections]));
  for (const app of [OWN_APP, FILES_APP]) latest.delete(app);
  for (const [app, collections] of latest) {
    for (const { name, app: owner, collection, fields } of collections) {
      add(owner, collection, `${app} is set up to show ${fields.join(', ')}${name === collection ? '' : ` as ${name}`}`);
    }
  }
  for (const { app, name, from } of reducers) {
    for (const source of from) {
      add(source.app, `${source.stream} events`, `${app} computes ${name}${source.space ? ' in a shared space' : ''}`);
    }
  }
  return [...byData.keys()].sort().map((data) => [data, [...(byData.get(data) ?? [])]]);
}

/** @param {Context} context */
export function appData(context) {
  const load = async () => uses(context, (await context.backend.call('app.list', {})).apps);
  /** @param {[string, string[]]} entry */
  const dataRow = ([data, users]) => row('data', data, users.map((use) => h('div', use)));
  return live(context, load, (all) => all.length > 0 && card('Which apps use which data', all.map(dataRow)), 'status');
}
