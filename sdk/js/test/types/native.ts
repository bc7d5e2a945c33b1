// An app that has the package under its own name, and leads Firestore's there.

import * as A from '@rhizome/sdk/auth';
import type * as S from '@rhizome/sdk/storage';
import { Rhizome, increment, init, type Mark } from '@rhizome/sdk';
import replica from '@rhizome/sdk/replica.wasm';
import type { FirestoreSettings } from 'firebase/firestore';

export const settings: FirestoreSettings = { writeAck: 'local' };

await init(replica);
const db = (await Rhizome.open()).connect('org.example.test');
const account = db.doc<{ euros: number }>('accounts/ana');

export const euros: number | undefined = await db.transaction(async (transaction) => {
  const found = await transaction.get(account);
  // @ts-expect-error: euros are numbers
  transaction.set(account, { euros: 'ten' });
  return found?.data.euros;
});
await account.update({ euros: increment(1), 'limits.day': 5 });
interface Account {
  euros: number;
}
const whole: Account = { euros: 1 };
await Promise.all([account.update(whole), db.doc('accounts/ben').update(whole)]);
// @ts-expect-error: there is no such field
await account.update({ eruos: 1 });
// @ts-expect-error: an id that may be missing would name a new document
db.collection('accounts').doc(euros?.toString());
await db.batch().delete(account).commit();

const list = await account.list<string>('items');
// @ts-expect-error: the elements are strings
await list.push(1);
export const inserted: string[] = (await list.refresh())[0].insert;
export const marks: readonly Mark[] = (await account.text('note')).marks;
export const index: string | undefined = (await db.collection('accounts').explain()).index;

export async function signedIn(
  user: A.User,
  upload: S.UploadResult,
): Promise<[A.Auth, 'signIn', S.UploadTaskSnapshot]> {
  const result: A.UserCredential = await A.signInAnonymously(A.getAuth());
  A.onAuthStateChanged(A.getAuth(), (current) => current?.metadata.creationTime);
  A.onAuthStateChanged(A.getAuth(), (current: A.User | null) => current?.uid);
  await A.getAuth().currentUser?.reload();
  A.getAdditionalUserInfo(await A.linkWithPopup(user, new A.GoogleAuthProvider()));
  const snapshot = { ...upload, bytesTransferred: 0, totalBytes: 0, state: 'running' as const };
  return [A.getAuth(), result.operationType, snapshot];
}
