// What apps import. The replica is WebAssembly (`sdk/wasm`); here are promises, types and storage.

export { Access, requestAccess } from './access.js';
export { Batch } from './batch.js';
export { Collection, Query } from './collection.js';
export { Database } from './database.js';
export { Document, DocumentRef } from './document.js';
export { RhizomeError } from './error.js';
export { List } from './list.js';
export {
  arrayRemove,
  arrayUnion,
  deleteField,
  increment,
  maximum,
  minimum,
  serverTime,
} from './operations.js';
export { requestPersistentStorage } from './platform/persistence.js';
export { Rhizome } from './rhizome.js';
export { Text } from './text.js';
export { Transaction } from './transaction.js';
export { GeoPoint, Timestamp, Vector } from './values.js';
export { reduce } from './views/reduce.js';
export { Stream } from './views/stream.js';
export { init } from './wasm.js';
