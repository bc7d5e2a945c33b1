// These functions carry the types that `index.d.ts` infers from a schema.

/** @import { Database, Lens, Schema } from '../index.js' */

/** @param {Schema} schema */
export const defineSchema = (schema) => schema;

/** @param {Database} db @param {Schema} schema @param {readonly Lens[]} [lenses] */
export const typed = (db, schema, lenses) => db.withSchema(schema, lenses);
