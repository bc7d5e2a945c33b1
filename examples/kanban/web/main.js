// A kanban board with no documents of its own: a lens presents the to-do example's items as cards.

/** @import { Collection, Document } from '@rhizome/sdk' */
/** @typedef {{ title: string, status: 'open' | 'closed', started: boolean }} Card */
import { Rhizome } from '@rhizome/sdk';
import lens from './lens.json' with { type: 'json' };
import schema from './schema.json' with { type: 'json' };

const rhizome = await Rhizome.open('todo');
/** @type {Collection<Card>} */
const cards = rhizome.connect(schema.app, { schema, lenses: [lens] }).collection('cards');

const [form] = document.querySelectorAll('form');
const [message] = document.querySelectorAll('[role=alert]');
const columns = document.querySelectorAll('ul');
/** @param {Error} error */
const report = (error) => (message.textContent = error.message);

form.inert = false;
form.addEventListener('submit', (event) => {
  event.preventDefault();
  cards.add({ title: form.card.value, status: 'open', started: false }).then(() => form.reset(), report);
});

cards.orderBy('title').watch(({ docs }) => {
  for (const column of columns) column.replaceChildren();
  docs.forEach(show);
}, report);

/**
 * Each button changes one field, so that concurrent edits of the others merge.
 * @param {Document<Card>} card
 */
function show({ ref, data: { title, status, started } }) {
  const column = status === 'closed' ? 2 : Number(started);
  const item = columns[column].appendChild(document.createElement('li'));
  item.appendChild(document.createElement('span')).textContent = title;
  /** @type {(text: string, label: string, change: () => Partial<Card>) => void} */
  const button = (text, label, change) => {
    const onclick = () => ref.update(change()).catch(report);
    item.append(Object.assign(document.createElement('button'), { textContent: text, ariaLabel: `${label} ${title}`, onclick }));
  };
  button('✎', 'Rename', () => ({ title: prompt('Title', title) || title }));
  if (column === 0) button('→', 'Start', () => ({ started: true }));
  if (column === 1) button('←', 'Postpone', () => ({ started: false }));
  if (column === 1) button('→', 'Finish', () => ({ status: 'closed' }));
  if (column === 2) button('←', 'Reopen', () => ({ status: 'open' }));
}
