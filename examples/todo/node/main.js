// Things to do, in a terminal: node main.js [add TEXT… | done NUMBER]

import { Rhizome } from '@rhizome/sdk';

const rhizome = await Rhizome.open('data');
const todos = rhizome.connect('org.example.todo').collection('todos');
const [command, ...words] = process.argv.slice(2);

if (command === 'add') await todos.add({ text: words.join(' '), done: false, at: new Date() });
const open = await todos.where('done', '==', false).orderBy('at').get();
if (command === 'done' && words[0] >= 1) await open.splice(words[0] - 1, 1)[0]?.ref.update({ done: true });

for (const [at, { data }] of open.entries()) console.log(`${at + 1}  ${data.text}`);
if (open.length === 0) console.log('nothing to do');
await rhizome.close();
