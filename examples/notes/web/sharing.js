// Notes shared with other people: an invite link opens this page in a space.

/** @import { Rhizome } from '@rhizome/sdk' */

/**
 * The space that the address names, or `undefined` for the private notes.
 * @param {Rhizome} rhizome
 */
export async function chosenSpace(rhizome) {
  const link = location.hash && location.href;
  const memberName = link && prompt('Join these shared notes as:', localStorage.name ?? '');
  if (memberName) {
    const joined = await rhizome.spaces.join(link, { memberName });
    // The link is a secret, and no longer needed.
    history.replaceState(null, '', `?space=${joined.id}`);
    return joined;
  }
  const id = new URLSearchParams(location.search).get('space');
  return id ? rhizome.spaces.open(id) : undefined;
}

/**
 * Lets the user switch between the private notes and their spaces.
 * @param {Rhizome} rhizome
 * @param {HTMLSelectElement} select
 * @param {string} [current]
 */
export async function offerSpaces(rhizome, select, current) {
  const spaces = await rhizome.spaces.list();
  for (const { id, name } of spaces) select.add(new Option(name, id, false, id === current));
  select.hidden = spaces.length === 0;
  select.onchange = () => location.assign(`?space=${select.value}`);
}
