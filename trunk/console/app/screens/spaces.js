// Shared spaces, and the invites sent to the user's handle.

/** @import { Context, Space } from '../types.js' */
import { capitalize } from '../model/format.js';
import { enterSpace } from '../model/spaces.js';
import { headcount } from '../share/people.ts';
import { bindings } from '../spaces/bindings.tsx';
import { documents } from '../spaces/documents.js';
import { inbox } from '../spaces/inbox.js';
import { createSpace, joinSpace, leaveSpace, renameSpace } from '../spaces/lifecycle.js';
import { members } from '../spaces/members.tsx';
import { proposals } from '../spaces/proposals.js';
import { badge, empty, notice } from '../ui/blocks.js';
import { button, tabs } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { icon } from '../ui/icons.js';
import { live } from '../ui/live.js';
import { href } from '../ui/route.js';
import { backLink, splitView } from '../ui/split.js';

/** @param {Context} context */
export function spaces(context) {
  /** @param {Space} space */
  const item = (space) =>
    h(
      'a.item.inline',
      { href: href('spaces', { id: space.id }) },
      icon('spaces'),
      h('span.clip.grow', space.name),
      h('small', headcount(space)),
    );
  const list = live(
    context,
    () => context.backend.call('space.list', {}),
    (answer) => answer.spaces.map(item),
  );
  const head = h(
    'div.toolbar',
    h('h1.grow', 'Spaces'),
    button('Join', () => joinSpace(context), { label: 'Join a space' }),
    button('', () => createSpace(context), { icon: 'plus', label: 'New space' }),
  );
  const toInbox =
    context.backend.methods.has('space.inbox') &&
    h('a.item.inline', { href: href('spaces', { view: 'inbox' }) }, icon('person'), 'Inbox');
  const side = [head, h('nav.items', { 'aria-label': 'Your spaces' }, toInbox, list)];
  return splitView(context, 'collections', side, detail);
}

/** @type {(context: Context, params: URLSearchParams) => Node} */
function detail(context, params) {
  const space = params.get('id');
  if (params.get('view') === 'inbox') return inbox(context);
  if (!space)
    return empty(
      'spaces',
      'Share with other people',
      'The members of a space can use its documents. Everything else stays private.',
      button('Create a space', () => createSpace(context), { kind: 'primary' }),
    );
  const inside = enterSpace(context, space);
  return h(
    'div.stack',
    live(
      context,
      () => context.backend.call('space.show', { space }),
      (info) => heading(context, info),
    ),
    tabs({
      Members: () => members(context, space),
      Data: () => [documents(inside), bindings(context, space)],
      Proposals: () => proposals(inside),
    }),
  );
}

/** @type {(context: Context, space: Space) => Node} */
function heading(context, space) {
  return h(
    'div.stack',
    h(
      'div.toolbar',
      backLink('spaces', 'All spaces'),
      h('div.grow', h('h2.title.clip', space.name), stateBadge(space)),
      button('', () => renameSpace(context, space), { kind: 'quiet', icon: 'edit', label: 'Rename space' }),
      button('Leave', () => leaveSpace(context, space), { kind: 'quiet' }),
    ),
    space.state === 'removed' && notice('warn', 'You were removed. You can still read your copy.'),
    space.warnings.map((warning) => notice('warn', capitalize(warning))),
  );
}

/** @param {Space} space */
function stateBadge({ state, connected, hosted }) {
  if (state !== 'active') return badge(capitalize(state), 'warn');
  return connected ? badge('Online', 'good') : badge(hosted ? 'Offline' : 'No cloud peer');
}
