// Ranked full-text search.

import { RhizomeError } from './error.js';

/** @import { SearchOptions, SearchResults } from './index.js' */
/** @typedef {SearchResults['hits'][number]} Hit */
/** @typedef {Pick<Hit, 'path' | 'title' | 'excerpt'> & Partial<Hit> & { title_matches?: Hit['matches'] }} Found */
/** @typedef {{ documents: Found[], found: number, approximate?: boolean, unavailable?: string[] }} Answer */

/**
 * @param {{ ask(method: string, members: string): Promise<Answer> }} db
 * @param {string} words
 * @param {SearchOptions} [options]
 * @returns {Promise<SearchResults>}
 */
export async function search(db, words, options = {}) {
  const { collections, limit, offset, ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) {
    throw RhizomeError.invalid(`unknown option \`${unknown}\`; use collections, limit and offset`);
  }
  const request = JSON.stringify({ ranked: true, words, collections, limit, offset });
  const answer = await db.ask('data.search', request.slice(1, -1));
  const { found, approximate = false, unavailable = [] } = answer;
  const hits = answer.documents.map((hit) => {
    const { path, space = null, title, excerpt, matches = [] } = hit;
    return { path, space, title, titleMatches: hit.title_matches ?? [], excerpt, matches };
  });
  return { hits, total: found, approximate, unavailable };
}
