// Notes that several people write at once, each seeing where the others are.

import { Rhizome } from '@rhizome/sdk';
import { Editor } from './editor.js';
import { offerLink } from './link.js';
import { chosenSpace, offerSpaces } from './sharing.js';

const find = (selector) => document.querySelector(selector);
const POD = 'notes';
const rhizome = await Rhizome.open(POD).catch(giveUp);
const space = await chosenSpace(rhizome).catch(giveUp);
const db = (space ?? rhizome).connect('org.example.notes');
const notes = db.collection('notes');
const editor = new Editor(db, find('textarea'), find('#carets'), find('#name'), find('[role=alert]'), Boolean(space));

find('#new').onclick = () => notes.add({ body: '', made: new Date() }).then(
  (note) => editor.open(note),
  ({ message }) => alert(`Not saved: ${message}`),
);
offerLink(rhizome, POD, find('#link'), find('dialog'));
offerSpaces(rhizome, find('select'), space?.id);
if (space) find('#name').parentElement.remove();

notes.orderBy('made', 'desc').watch(({ docs }) => {
  const [list, items] = [find('ul'), docs.map(entry)];
  // A button that is put in anew loses the click that is under way, at each letter that somebody types.
  const isSame = items.length === list.children.length && items.every((item, at) => item === list.children[at]);
  if (!isSame) list.replaceChildren(...items);
  if (!editor.note && docs.length > 0) editor.open(docs[0].ref);
});

document.body.inert = false;

/** Says why there are no notes, in place of a page that does nothing. */
function giveUp(error) {
  const warning = find('[role=alert]');
  warning.textContent = `Your notes cannot be opened: ${error.message}`;
  document.body.replaceChildren(warning);
  document.body.inert = false;
  throw error;
}

/** A note in the list: its first line. */
function entry({ id, ref, data }) {
  const item = document.getElementById(`note-${id}`) ?? newEntry(ref);
  const title = String(data.body ?? '').trim().split('\n')[0] || 'New note';
  item.querySelector('button').firstChild.data = title;
  return item;
}

function newEntry(ref) {
  const [item, button] = ['li', 'button'].map((tag) => document.createElement(tag));
  item.id = `note-${ref.id}`;
  button.onclick = () => editor.open(ref);
  button.append('');
  item.append(button);
  return item;
}
