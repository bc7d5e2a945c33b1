// Creating, joining, renaming and leaving a space.

/** @import { Context, Space } from '../types.js' */
import { PodError } from '../model/error.js';
import { warningNotices } from '../ui/blocks.js';
import { VERBATIM, field, formDialog, input } from '../ui/controls.js';
import { dialog } from '../ui/dialog.js';
import { fill, h } from '../ui/dom.js';
import { href } from '../ui/route.js';

const KEEPING = 'This includes the notes that you shared there.';

const NEEDS_KIT = 'RZ-0211';
const PRECONDITION = 'RZ-0108';
const UNREACHABLE = ['RZ-0201', 'RZ-0209'];

/** @type {(context: Context, id: string) => Promise<void>} */
export async function showSpace({ monitor }, id) {
  location.hash = href('spaces', { id });
  await monitor.refresh();
}

/** @param {Context} context */
function memberName({ monitor }) {
  const box = input({ value: monitor.status.identity?.name });
  return { box, element: field('Your name', box, 'Other members see this name.') };
}

/** @param {Context} context */
export function createSpace(context) {
  const [name, own] = [input(), memberName(context)];
  formDialog('New space', { submit: 'Create' }, [field('Name', name), own.element], async () => {
    const request = { name: name.value, member_name: own.box.value };
    await showSpace(context, (await context.backend.call('space.create', request)).id);
  });
}

/** @param {Context} context */
export function joinSpace(context) {
  const [link, own] = [input(), memberName(context)];
  formDialog('Join a space', { submit: 'Join' }, [field('Invite link', link), own.element], async () => {
    const request = { link: link.value, member_name: own.box.value };
    const { id, warnings } = await context.backend.call('space.join', request);
    await showSpace(context, id);
    // The space's own screen shows the other warnings.
    const aboutInvite = warnings.filter((warning) => warning.startsWith("the invite's"));
    if (aboutInvite.length > 0) dialog('Already a member').finish(warningNotices(aboutInvite));
  });
}

/** @type {(context: Context, space: Space) => void} */
export function renameSpace({ backend, monitor }, space) {
  const name = input({ value: space.name });
  const body = field('Name', name, 'Other members keep their own name for it.');
  formDialog('Rename space', { submit: 'Rename' }, body, async () => {
    await backend.call('space.rename', { space: space.id, name: name.value });
    await monitor.refresh();
  });
}

/** @type {(context: Context, space: Space) => void} */
export function leaveSpace({ backend, monitor }, space) {
  const isLast = space.members.length === 1 && space.members[0].me;
  const effect = isLast
    ? 'You are the only member, so the space and its documents are deleted.'
    : 'Your copy is deleted. To come back, you need a new invite.';
  const [words, force] = [h('textarea', { rows: 3, ...VERBATIM }), h('input', { type: 'checkbox' })];
  const extra = h('div.region');
  const options = { submit: isLast ? 'Delete space' : 'Leave space', kind: /** @type {const} */ ('danger') };
  formDialog(`Leave ${space.name}?`, options, [h('p', effect), h('p', KEEPING), extra], async () => {
    try {
      await backend.call('space.leave', { space: space.id, words: words.value || null, force: force.checked });
    } catch (error) {
      const id = (error instanceof PodError && error.id) || '';
      if (id === NEEDS_KIT) fill(extra, field('Recovery words', words));
      // Forcing does not help with bound paths.
      if (id === PRECONDITION) await checkUnbound(backend, space);
      // A removed member can never send their changes.
      if (id === PRECONDITION || UNREACHABLE.includes(id))
        fill(extra, h('label.check', force, 'Leave anyway, and lose unsent changes and files'));
      throw error;
    }
    location.hash = href('spaces');
    await monitor.refresh();
  });
}

/** @type {(backend: Context['backend'], space: Space) => Promise<void>} */
async function checkUnbound(backend, { id }) {
  const { bindings } = await backend.call('space.bindings', {});
  const paths = bindings.filter(({ space }) => space === id).map(({ path }) => path);
  if (paths.length > 0)
    throw new Error(`You still share ${paths.join(', ')} with this space. Choose Stop sharing under Data, then leave.`);
}
