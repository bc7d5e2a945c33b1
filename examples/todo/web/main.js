// Things to do, kept in this browser: with or without a network, and the same in all tabs.

import { Rhizome } from '@rhizome/sdk';

const [form, list] = [document.querySelector('form'), document.querySelector('ul')];
const opened = Rhizome.open('todo').then((pod) => pod.connect('org.example.todo').collection('todos'));

form.onsubmit = async (event) => {
  event.preventDefault();
  const todo = { text: form.text.value, done: false, at: new Date() };
  form.reset();
  try {
    await (await opened).add(todo);
  } catch ({ message }) {
    form.text.value ||= todo.text;
    alert(`Not saved: ${message}`);
  }
};

const todos = await opened;
todos.orderBy('at').watch(({ docs }) => list.replaceChildren(...docs.map(row)));

/** One thing: a tick, its text, and a way to remove it. */
function row({ ref, data: { text, done } }) {
  const [item, label, tick, remove] = ['li', 'label', 'input', 'button'].map((tag) => document.createElement(tag));
  Object.assign(tick, { type: 'checkbox', checked: done, onchange: () => ref.update({ done: tick.checked }) });
  Object.assign(remove, { textContent: '×', title: 'Remove', onclick: () => ref.delete() });
  label.append(tick, text);
  item.append(label, remove);
  return item;
}
