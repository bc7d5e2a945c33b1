// Maps a schema's field declarations (`docs/format/schema.md`) to TypeScript types.

import type { Attachment, DocumentRef, GeoPoint, Value, Vector } from '../index.js';

export interface FieldTypes {
  bool: boolean;
  int: number;
  number: number;
  timestamp: Date;
  text: string;
  bytes: Uint8Array;
  reference: DocumentRef;
  geo_point: GeoPoint;
  array: Value[];
  vector: Vector;
  map: Record<string, Value>;
  blob: Attachment;
  any: Value;
}

type Mandatory = `${string}!` | { required: true };

/** A schema imported from JSON has no literal type names, so its fields hold any value. */
type Named<N> = N extends keyof FieldTypes ? FieldTypes[N] : Value;

type Present<D> = D extends `${infer N}!` ? Named<N>
  : D extends { items: infer N } ? Named<N>[]
  : D extends { values: readonly (infer V)[] } ? V
  : D extends { type: infer N } ? Named<N>
  : Named<D>;

type Head<P> = P extends `${infer H}.${string}` ? H : P;
type Parents<P> = P extends `${infer H}.${infer R}` ? H | `${H}.${Parents<R>}` : never;
type Below<F, P> = { [K in keyof F as K extends `${P & string}.${infer R}` ? R : never]: F[K] };
type KeysOf<F, D> = { [K in keyof F]: F[K] extends D ? K : never }[keyof F] & string;
type Flatten<T> = { [K in keyof T]: T[K] };

/** The schema does not declare the contents of these types. */
type Open = `${'map' | 'any'}${'' | '!'}` | { type: 'map' | 'any' };

/** The dotted paths of the declarations `F`. */
export type FieldPath<F> = (keyof F & string) | Parents<keyof F> | `${KeysOf<F, Open>}.${string}`;

export type ValueAt<F, P> = P extends keyof F
  ? Present<F[P]> | (F[P] extends Mandatory ? never : null)
  : P extends Parents<keyof F> ? Data<Below<F, P>> : Value;

/** The data that `F` declares, with dotted paths as nested objects. */
export type Data<F> = Flatten<
  { [K in Head<KeysOf<F, Mandatory>>]: ValueAt<F, K> } &
  { [K in Exclude<Head<keyof F & string>, Head<KeysOf<F, Mandatory>>>]?: ValueAt<F, K> }
>;
