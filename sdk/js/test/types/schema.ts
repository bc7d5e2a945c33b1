// Types inferred from a schema, also through the framework bindings.

import { Rhizome, increment, reduce, serverTime } from '@rhizome/sdk';
import { useDoc, useQuery, useReduction, useText } from '@rhizome/sdk/react';
import { defineSchema, typed, type DataOf } from '@rhizome/sdk/schema';
import { queryStore } from '@rhizome/sdk/svelte';
import * as vue from '@rhizome/sdk/vue';

export { getFirestore } from '@rhizome/sdk/firestore';

const schema = defineSchema({
  app: 'org.example.todo',
  revision: 1,
  collections: {
    todos: {
      text: 'text!', rank: 'int', at: 'timestamp', extra: 'map', 'place.city': 'text',
      tags: { type: 'array', items: 'text' },
      state: { type: 'text', values: ['open', 'done'] },
    },
    'todos/*/photos': { file: 'blob!', todo: 'reference' },
  },
  streams: { costs: { paid: { euros: 'number!' } } },
});
const rhizome = await Rhizome.open();
const db = typed(rhizome.connect(schema.app), schema);
const todos = db.collection('todos');
const milk = await todos.add({ text: 'milk', at: serverTime(), place: { city: 'Rome' } });
await milk.update({ rank: increment(1), 'place.city': null, 'extra.any': 1 });
db.batch().update(milk, { rank: 1 }).set(milk, { text: 'tea' }).delete(milk);
const open = todos.where('state', 'in', ['open']).where('tags', 'array-contains', 'a').limit(1);
open.whereAny(['rank', '>', 1], ['place.city', '==', 'Rome']).orderBy('__name__');
const [photo] = await db.collection(`todos/${milk.id}/photos`).where('todo', '==', milk).get();
await rhizome.downloadAttachment(photo.data.file);
await db.doc(`todos/${milk.id}/photos/${photo.id}`).set(photo.data);
db.collectionGroup('photos').orderBy('todo');
useText(milk, 'text');
export const todo: DataOf<typeof schema, 'todos'> | undefined = useDoc(milk).doc?.data;
export const text: string = vue.useQuery(() => open).docs.value[0].data.text;
export const total: number | undefined = useReduction(reduce({
  name: 'total', version: 1, from: [db.stream('costs')], init: 0,
  on: { paid: (sum, { data }) => sum + data.euros },
})).state;

// @ts-expect-error: unknown type name
defineSchema({ app: 'a', revision: 1, collections: { todos: { text: 'string' } } });
// @ts-expect-error: unknown collection
db.collection('todso');
// @ts-expect-error: not a document path
db.doc('todos/1/photos');
// @ts-expect-error: a required field is missing
todos.add({ rank: 1 });
// @ts-expect-error: unknown field
milk.set({ text: '', rnak: 1 });
// @ts-expect-error: unknown nested field
milk.update({ 'place.ctiy': '' });
// @ts-expect-error: unknown field
db.batch().update(milk, { rnak: 1 });
// @ts-expect-error: unknown field
open.where('rnak', '==', 1);
// @ts-expect-error: unknown field
open.orderBy('rnak');
// @ts-expect-error: not in the enumeration
open.where('state', '==', 'closed');
// @ts-expect-error: wrong operand type
open.whereAny(['rank', '==', 'one']);
// @ts-expect-error: unknown field
db.stream('costs').emit('paid', { eruos: 1 });
// @ts-expect-error: unknown field
console.log(useQuery(open).docs[0].data.rnak);
// @ts-expect-error: unknown field
console.log(vue.useDoc(milk).doc.value?.data.rnak);
// @ts-expect-error: unknown field
queryStore(open).subscribe(({ docs }) => docs[0].data.rnak);
