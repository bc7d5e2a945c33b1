// What a typed app does with `firebase/firestore`. It is never run: the compiler takes it, and objects where
// `@ts-expect-error` says so, with this package's types as with Firebase's own.

import { FirebaseError, getApps, initializeApp } from 'firebase/app';
import {
  type CollectionReference,
  type DocumentData,
  type DocumentReference,
  type FirestoreDataConverter,
  type QueryDocumentSnapshot,
  type Unsubscribe,
  type UpdateData,
  type WithFieldValue,
  Timestamp,
  addDoc,
  and,
  average,
  collection,
  count,
  deleteField,
  doc,
  getAggregateFromServer,
  getDoc,
  getDocs,
  getFirestore,
  increment,
  initializeFirestore,
  limit,
  onSnapshot,
  or,
  orderBy,
  persistentLocalCache,
  persistentMultipleTabManager,
  query,
  runTransaction,
  serverTimestamp,
  setDoc,
  startAfter,
  startAt,
  sum,
  updateDoc,
  where,
  writeBatch,
} from 'firebase/firestore';
import * as lite from 'firebase/firestore/lite';

interface Task {
  title: string;
  done: boolean;
  votes: number;
  due: Timestamp | null;
  owner: { name: string; address: { city: string } };
  labels: Record<string, string>;
}

const app = getApps()[0] ?? initializeApp({ projectId: 'types' });
const db = initializeFirestore(app, {
  localCache: persistentLocalCache({ tabManager: persistentMultipleTabManager() }),
  ignoreUndefinedProperties: true,
});
const same = getFirestore(app) === getFirestore();

const converter: FirestoreDataConverter<Task> = {
  toFirestore: (task: WithFieldValue<Task>): DocumentData => ({ ...task, version: 1 }),
  fromFirestore: (snapshot: QueryDocumentSnapshot, options) => snapshot.data(options) as Task,
};
const tasks = collection(db, 'tasks').withConverter(converter);
const plain = collection(db, 'tasks') as CollectionReference<Task, Task>;

export async function write(task: Task) {
  const { id } = await addDoc(tasks, { ...task, due: serverTimestamp(), votes: increment(1) });
  const ref = doc(plain, id);
  await setDoc(ref, { owner: { name: 'Ana' } }, { merge: true });
  await updateDoc(ref, { 'owner.address.city': 'Bonn', 'labels.red': 'x', done: true, due: deleteField() });
  await updateDoc(ref, 'title', 'milk', 'votes', 2);
  await writeBatch(db).set(ref, task).update(ref, { votes: increment(1) }).delete(ref).commit();
  // @ts-expect-error: a field is missing.
  await setDoc(ref, { title: 'milk' });
  // @ts-expect-error: a number is no text.
  await setDoc(ref, { title: 1 }, { merge: true });
  // @ts-expect-error: nor is it one by its name with dots.
  await updateDoc(ref, { 'owner.address.city': 1 });
  // @ts-expect-error: there is no such field.
  await updateDoc(ref, { 'owner.age': 1 });
  await setDoc(doc(db, 'anything', 'goes'), { text: ['a', 1, { b: null }] });
}

interface Place {
  street: string;
}

/** Whatever else fields hold. */
interface Mixed extends DocumentData {
  tags: string[];
  at?: { lat: number; since?: Timestamp };
  place: Place | null;
  counts: Record<string, Record<string, number>>;
  anything: any;
  made: Date;
  kind: 'big' | 'small';
  comments: Array<{ text: string; by: Place }>;
}

type Shape = Pick<Mixed, 'tags' | 'at' | 'place' | 'counts' | 'anything' | 'made' | 'kind' | 'comments'>;

export async function change(ref: DocumentReference<Shape, Shape>, by: string, loose: DocumentReference) {
  const { arrayUnion } = lite;
  await updateDoc(ref, { tags: arrayUnion('a'), 'at.lat': 1, 'at.since': serverTimestamp(), place: null });
  await updateDoc(ref, { tags: ['a'], at: { lat: increment(1) }, place: { street: 'Main' }, made: new Date() });
  await updateDoc(ref, { 'counts.x.y': increment(1), 'anything.at.all': [1], anything: 1, kind: 'big' });
  await updateDoc(ref, { [`counts.${by}`]: { a: 1 } });
  await updateDoc(ref, { comments: [{ text: 'a', by: { street: 'b' } }], at: deleteField(), 'counts.x.z': 2 });
  await updateDoc(loose, { a: 1, 'b.c': serverTimestamp(), d: { e: [1] } });
  // @ts-expect-error: there is no such kind.
  await updateDoc(ref, { kind: 'huge' });
  // @ts-expect-error: a text is no number.
  await updateDoc(ref, { 'at.lat': '1' });
  // @ts-expect-error: nor is it one where names are open.
  await updateDoc(ref, { 'counts.x.y': '1' });
  // @ts-expect-error: lists have no names.
  await updateDoc(ref, { 'tags.length': 1 });
}

export async function patch<T extends DocumentData>(ref: DocumentReference<T, T>, data: UpdateData<T>, whole: T) {
  await Promise.all([updateDoc(ref, data), updateDoc(ref, { n: 1 } as UpdateData<T>), setDoc(ref, whole)]);
}

export const rename = (ref: DocumentReference, data: UpdateData<{ name: string }>) => updateDoc(ref, data);

export async function read(): Promise<string[]> {
  const found = await getDoc(doc(tasks, '1'));
  if (found.exists()) found.data().title.trim();
  // @ts-expect-error: it may be missing.
  found.data().title;
  const open = query(tasks, where('done', '==', false), orderBy('due', 'desc'), startAfter(found), limit(10));
  const from = [startAt<Task, DocumentData>(found), startAt(false, 'a'), lite.endAt<Task, DocumentData>(found)];
  const level: lite.LogLevel = from[0] instanceof lite.QueryStartAtConstraint ? 'debug' : 'error';
  lite.setLogLevel(level);
  const either = query(tasks, or(where('votes', '>', 1), and(where('done', '==', true))), limit(1));
  // @ts-expect-error: there is no such operator.
  where('done', '=', false);
  const numbers = await getAggregateFromServer(either, { n: count(), all: sum('votes'), mean: average('votes') });
  const [n, mean]: [number, number | null] = [numbers.data().n, numbers.data().mean];
  const { docs, metadata } = await getDocs(open);
  return docs.map((one) => `${one.data().title} ${one.ref.path} ${metadata.fromCache} ${n} ${mean} ${same}`);
}

export function listen(show: (tasks: Task[]) => void): Unsubscribe[] {
  const all = onSnapshot(tasks, { includeMetadataChanges: true }, (snapshot) => {
    for (const { type, doc: changed } of snapshot.docChanges()) if (type === 'removed') changed.data().title.trim();
    show(snapshot.docs.map((one) => one.data()));
  });
  const next = (snapshot: { exists(): boolean }) => snapshot.exists();
  const one = onSnapshot(doc(tasks, '1'), { next, error: ({ code }) => code === 'unavailable' });
  return [all, one];
}

export async function vote(): Promise<number> {
  try {
    return await runTransaction(db, async (transaction) => {
      const votes = (await transaction.get(doc(plain, '1'))).data()?.votes ?? 0;
      transaction.update(doc(plain, '1'), { votes: votes + 1 });
      return votes;
    });
  } catch (error) {
    if (error instanceof FirebaseError) error.code.trim();
    return (await lite.getCount(lite.collection(lite.getFirestore(app), 'tasks'))).data().count;
  }
}

/** Helpers that merge whatever they are given. */
export const save = <T>(path: string, data: Partial<T>) => setDoc(doc(db, path), data, { merge: true });
export const saveLater = <T extends object>(path: string, data: Partial<T>) =>
  writeBatch(db).set(doc(db, path), data, { merge: true });
