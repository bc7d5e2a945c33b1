// Keeps the links to a note working when the note changes its place.

import { updateLink } from '../../share/link-update.tsx';
import type { Backend, Context, Methods } from '../../types.js';
import { type Address, keyOf } from '../address.ts';

export type Link = Methods['link.list']['answer']['links'][number];

const ENDED = ['expired', 'revoking', 'revoked'];

function notesOf({ source, space }: Link): Address[] {
  if (source?.kind === 'note') return [{ path: source.note, space: space ?? undefined }];
  if (source?.kind !== 'notes') return [];
  return source.notes.map(({ note, space }) => ({ path: note, space: space ?? undefined }));
}

export const shows = (link: Link, note: Address) => notesOf(link).some((it) => keyOf(it) === keyOf(note));

/** The links that show any of the notes. A phone cannot list links, and gets none. */
export async function linksTo(backend: Backend, notes: Address[]) {
  if (!backend.methods.has('link.list')) return [];
  const { links } = await backend.call('link.list', {});
  return links.filter((link) => !ENDED.includes(link.state) && notes.some((it) => shows(link, it)));
}

/** Points links at the private notes that replace shared ones, and asks if that shows anything new. */
export class LinkMover {
  #context: Context;
  #links: Link[];
  #unmoved = new Set<Link>();

  constructor(context: Context, links: Link[]) {
    this.#context = context;
    this.#links = links.filter(({ snapshot }) => !snapshot);
  }

  /** Call it while both notes exist. `isSame` tells whether a link would show the same of both. */
  async move(from: Address, note: string, isSame: (link: Link) => boolean) {
    for (const link of this.#links.filter((it) => shows(it, from))) {
      const { source } = link;
      const moved = (it: Address) => (keyOf(it) === keyOf(from) ? { note } : { note: it.path, space: it.space });
      link.source = source?.kind === 'notes' ? { ...source, notes: notesOf(link).map(moved) } : { kind: 'note', note };
      link.space = null;
      const isApproved = isSame(link) && !link.has_changes && !link.question && !this.#unmoved.has(link);
      // The question reports a failure, and offers to try again.
      if (!isApproved || !(await this.#update(link).catch(() => false))) this.#unmoved.add(link);
    }
  }

  /** Asks about each link that could not move unchanged. */
  askAboutRest() {
    const refresh = () => this.#context.monitor.refresh();
    for (const link of this.#unmoved) updateLink(this.#context, link, refresh, link.source ?? undefined);
  }

  async #update({ id, source }: Link) {
    const { backend } = this.#context;
    const { digest, added, new_address } = await backend.call('link.update', { id, source, dry_run: true });
    if (added.length > 0 || new_address) return false;
    await backend.call('link.update', { id, source, digest });
    return true;
  }
}
