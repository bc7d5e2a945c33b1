// An app that has the package under its own name, and leads Firestore's there.

import { Rhizome, type Mark } from '@rhizome/sdk';
import type { FirestoreSettings } from 'firebase/firestore';

export const settings: FirestoreSettings = { writeAck: 'local' };

const db = (await Rhizome.open()).connect('org.example.test');
const account = db.doc<{ euros: number }>('accounts/ana');

export const euros: number | undefined = await db.transaction(async (transaction) => {
  const found = await transaction.get(account);
  // @ts-expect-error: euros are numbers
  transaction.set(account, { euros: 'ten' });
  return found?.data.euros;
});
await db.batch().delete(account).commit();

const list = await account.list<string>('items');
// @ts-expect-error: the elements are strings
await list.push(1);
export const inserted: string[] = (await list.refresh())[0].insert;
export const marks: readonly Mark[] = (await account.text('note')).marks;
export const index: string | undefined = (await db.collection('accounts').explain()).index;
