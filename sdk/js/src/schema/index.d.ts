// Types inferred from a schema. They need TypeScript 5, so the main entry does not import them.

import type {
  Collection, Comparison, Database, DocumentRef, Lens, List, Query, Schema, Stream, Text, Value,
  WriteOptions, Written,
} from '../index.js';
import type { Data, FieldPath, FieldTypes, ValueAt } from './fields.js';

type TypeName = keyof FieldTypes;
type Fields = Record<string, TypeName | `${TypeName}!` | { type: TypeName; items?: TypeName }>;

interface KnownTypes {
  collections?: Record<string, Fields>;
  streams?: Record<string, Record<string, Fields>>;
}

/** Returns its argument with literal types, and checks its type names at compile time. */
export function defineSchema<const S extends Schema & KnownTypes>(schema: S): S;

/**
 * `db.withSchema(schema, lenses)`, with paths, fields and values checked at compile time.
 * @example const todos = typed(rhizome.connect(schema.app), schema).collection('todos');
 */
export function typed<const S extends Schema>(
  db: Database,
  schema: S,
  lenses?: readonly Lens[],
): TypedDatabase<S>;

/** The data of a collection's documents: `DataOf<typeof schema, 'todos'>`. */
export type DataOf<S extends Schema, C extends keyof S['collections']> = Data<S['collections'][C]>;

/** The schema's name for a collection path, and for the collection of a document path. */
type Pattern<P> = P extends `${infer C}/${string}/${infer R}` ? `${C}/*/${Pattern<R>}` : P & string;
type Parent<P> = P extends `${infer C}/${string}/${infer R}` ? `${C}/*/${Parent<R>}`
  : P extends `${infer C}/${string}` ? C : '';
type Last<P> = P extends `${string}/${infer R}` ? Last<R> : P;

type Names<S extends Schema> = keyof S['collections'] & string;
type FieldsOf<S extends Schema, C> = S['collections'][C & keyof S['collections']];

export interface TypedDatabase<S extends Schema>
  extends Omit<Database, 'collection' | 'collectionGroup' | 'doc' | 'stream'> {
  collection<P extends string>(
    path: Pattern<P> extends Names<S> ? P : Names<S>,
  ): TypedCollection<FieldsOf<S, Pattern<P>>>;
  collectionGroup<N extends Last<Names<S>>>(
    name: N,
  ): TypedQuery<FieldsOf<S, Extract<Names<S>, N | `${string}/${N}`>>>;
  doc<P extends string>(
    path: Parent<P> extends Names<S> ? P : `${Names<S>}/ID`,
  ): TypedDocumentRef<FieldsOf<S, Parent<P>>>;
  stream<N extends keyof S['streams']>(
    name: N,
  ): Stream<{ [T in keyof S['streams'][N]]: Data<S['streams'][N][T]> }>;
  stream<E = Record<string, Value>>(name: string, options: { app: string }): Stream<E>;
}

type Item<V> = V extends readonly (infer E)[] ? E : never;
type QueryPath<F> = FieldPath<F> | '__name__';
type Operand<V, O> = O extends 'in' | 'not-in' ? readonly V[]
  : O extends 'array-contains' ? Item<V>
  : O extends 'array-contains-any' ? readonly Item<V>[]
  : V;
type Condition<F, P = QueryPath<F>, O = Comparison> =
  P extends string ? (O extends string ? [P, O, Operand<ValueAt<F, P>, O>] : never) : never;
type Bound = 'limit' | 'limitToLast' | 'startAt' | 'startAfter' | 'endAt' | 'endBefore';
type Bounds<F> = { [M in Bound]: (...bound: Parameters<Query<Data<F>>[M]>) => TypedQuery<F> };
type Narrowed = 'where' | 'whereAny' | 'orderBy' | 'sum' | 'average';

/** `F` is a collection's field declarations, here and below. */
export interface TypedQuery<F> extends Omit<Query<Data<F>>, Bound | Narrowed>, Bounds<F> {
  where<P extends QueryPath<F>, O extends Comparison>(
    field: P,
    op: O,
    value: Operand<ValueAt<F, P>, O>,
  ): TypedQuery<F>;
  whereAny(...conditions: Condition<F>[]): TypedQuery<F>;
  orderBy(field: QueryPath<F>, direction?: 'asc' | 'desc'): TypedQuery<F>;
  sum(field: FieldPath<F>): Promise<number | bigint>;
  average(field: FieldPath<F>): Promise<number | null>;
}

export interface TypedCollection<F> extends TypedQuery<F>, Pick<Collection<Data<F>>, 'changes'> {
  doc(...id: [] | [string]): TypedDocumentRef<F>;
  add(fields: Written<Data<F>>, options: WriteOptions | undefined): Promise<TypedDocumentRef<F>>;
  add(fields: Written<Data<F>>): Promise<TypedDocumentRef<F>>;
}

export interface TypedDocumentRef<F>
  extends Omit<DocumentRef<Data<F>>, 'update' | 'text' | 'list'> {
  update(fields: Written<{ [P in FieldPath<F>]?: ValueAt<F, P> }>, options?: WriteOptions): Promise<void>;
  text(field: FieldPath<F>): Promise<Text>;
  list<E = Value>(field: FieldPath<F>): Promise<List<E>>;
}

export {};
