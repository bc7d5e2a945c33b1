// Our side without a pod: the module of the npm package that stands in for Firestore's client, in this
// process and in memory.

import * as firestore from '../../../sdk/js/src/firestore/index.js';
import { Modular } from './modular.mjs';

export class Package {
  /** Instances by the name of their app. */
  #instances = new Map();

  static async start() {
    return new Package();
  }

  async stop() {
    const all = Array.from(this.#instances.values(), ({ db }) => firestore.terminate(db));
    await Promise.all(all);
  }

  #instance(app) {
    if (!this.#instances.has(app)) {
      const settings = { localCache: firestore.memoryLocalCache() };
      const db = firestore.initializeFirestore({ name: app, options: { projectId: app } }, settings);
      this.#instances.set(app, { db, words: new Modular(firestore, db) });
    }
    return this.#instances.get(app);
  }

  /** Listens to the document at a `path`, or to a query; returns what ends that. */
  listen(app, target, hear, fail) {
    return this.#instance(app).words.listen(target, hear, fail);
  }

  /** Does what a method of the local API would do, and answers as it does. */
  async call(method, { app, ops, numbers, ...selection }) {
    const { db, words } = this.#instance(app);
    if (method === 'data.batch') {
      const batch = firestore.writeBatch(db);
      for (const operation of ops) words.add(batch, operation);
      return batch.commit();
    }
    const query = words.query(selection);
    if (method === 'data.aggregate') {
      const found = await firestore.getAggregateFromServer(query, words.numbers(numbers));
      return { values: Object.values(found.data()).map((value) => words.json(value)) };
    }
    const { docs } = await firestore.getDocs(query);
    const documents = docs.map((doc) => words.document(doc));
    return { documents, explain: {} };
  }
}
