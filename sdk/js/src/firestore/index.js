// The modular names of `firebase/firestore`, on a pod: an app changes one import and runs.
//
// One file for each thing that apps do; what documents and queries mean is the replica's.

export * from './accepted.js';
export { clearIndexedDbPersistence } from './clearing.js';
export { aggregateFieldEqual, aggregateQuerySnapshotEqual, snapshotEqual } from './equality.js';
export { FirestoreError } from './error.js';
export {
  Firestore,
  disableNetwork,
  enableNetwork,
  getFirestore,
  initializeFirestore,
  memoryLocalCache,
  persistentLocalCache,
  terminate,
  waitForPendingWrites,
} from './instance.js';
export { documentSnapshotFromJSON, onSnapshotResume, querySnapshotFromJSON } from './json.js';
export { onSnapshot, onSnapshotsInSync } from './listening.js';
export { LoadBundleTask, loadBundle, namedQuery } from './loading.js';
export {
  FieldValue,
  arrayRemove,
  arrayUnion,
  deleteField,
  increment,
  maximum,
  minimum,
  serverTimestamp,
} from './operations.js';
export { FieldPath, FieldPath as _FieldPath, _AutoId, documentId } from './paths.js';
export {
  QueryCompositeFilterConstraint,
  QueryConstraint,
  QueryEndAtConstraint,
  QueryFieldFilterConstraint,
  QueryLimitConstraint,
  QueryOrderByConstraint,
  QueryStartAtConstraint,
  and,
  endAt,
  endBefore,
  limit,
  limitToLast,
  or,
  orderBy,
  query,
  queryEqual,
  startAfter,
  startAt,
  where,
} from './query.js';
export {
  AggregateField,
  AggregateQuerySnapshot,
  average,
  count,
  getAggregateFromCache,
  getAggregateFromServer,
  getCountFromCache,
  getChanges,
  getCountFromServer,
  getDoc,
  getDocFromCache,
  getDocFromServer,
  getDocs,
  getDocsFromCache,
  getDocsFromServer,
  sum,
} from './reading.js';
export {
  CollectionReference,
  DocumentReference,
  Query,
  collection,
  collectionGroup,
  doc,
  refEqual,
} from './references.js';
export { DocumentSnapshot, QueryDocumentSnapshot, QuerySnapshot, SnapshotMetadata } from './snapshots.js';
export { Transaction, runTransaction } from './transaction.js';
export { Bytes, GeoPoint, Timestamp, VectorValue, vector } from './types.js';
export { WriteBatch, addDoc, deleteDoc, setDoc, updateDoc, writeBatch } from './writing.js';
