// The types of `firebase/firestore/pipelines`. Every call fails with `unimplemented`.

export {
  Bytes, DocumentReference, FieldPath, FieldValue, Firestore, GeoPoint, Query,
  QueryDocumentSnapshot, SnapshotMetadata, Timestamp, VectorValue,
} from '../firestore/index.js';

/* eslint-disable-next-line @typescript-eslint/no-explicit-any -- Any chain of calls must compile. */
type Untyped = any;

declare module '../firestore/index.js' {
  interface Firestore {
    pipeline(): Untyped;
  }
}

declare function fail(...operands: unknown[]): Untyped;

export function execute(pipeline: unknown): Promise<Untyped>;

export class AggregateFunction {}
export class AliasedAggregate {}
export class AliasedExpression {}
export class BooleanExpression {}
export class Constant {}
export class Expression {}
export class Field {}
export class FunctionExpression {}
export class Ordering {}
export class Pipeline {}
export class PipelineResult {}
export class PipelineSnapshot {}
export class PipelineSource {}

export {
  fail as abs, fail as add, fail as and, fail as array, fail as arrayAgg,
  fail as arrayAggDistinct, fail as arrayConcat, fail as arrayContains, fail as arrayContainsAll,
  fail as arrayContainsAny, fail as arrayFilter, fail as arrayFirst, fail as arrayFirstN,
  fail as arrayGet, fail as arrayIndexOf, fail as arrayIndexOfAll, fail as arrayLast,
  fail as arrayLastIndexOf, fail as arrayLastN, fail as arrayLength, fail as arrayMaximum,
  fail as arrayMaximumN, fail as arrayMinimum, fail as arrayMinimumN, fail as arraySlice,
  fail as arraySum, fail as arrayTransform, fail as arrayTransformWithIndex, fail as ascending,
  fail as average, fail as byteLength, fail as ceil, fail as charLength, fail as coalesce,
  fail as collectionId, fail as concat, fail as conditional, fail as constant,
  fail as cosineDistance, fail as count, fail as countAll, fail as countDistinct, fail as countIf,
  fail as currentDocument, fail as currentTimestamp, fail as descending, fail as divide,
  fail as documentId, fail as documentMatches, fail as dotProduct, fail as endsWith,
  fail as equal, fail as equalAny, fail as euclideanDistance, fail as exists, fail as exp,
  fail as field, fail as first, fail as floor, fail as geoDistance, fail as greaterThan,
  fail as greaterThanOrEqual, fail as ifAbsent, fail as ifError, fail as ifNull, fail as isAbsent,
  fail as isError, fail as isType, fail as join, fail as last, fail as length, fail as lessThan,
  fail as lessThanOrEqual, fail as like, fail as ln, fail as log, fail as log10,
  fail as logicalMaximum, fail as logicalMinimum, fail as ltrim, fail as map, fail as mapEntries,
  fail as mapGet, fail as mapKeys, fail as mapMerge, fail as mapRemove, fail as mapSet,
  fail as mapValues, fail as maximum, fail as minimum, fail as mod, fail as multiply, fail as nor,
  fail as not, fail as notEqual, fail as notEqualAny, fail as or, fail as parent,
  fail as pipelineResultEqual, fail as pow, fail as rand, fail as regexContains,
  fail as regexFind, fail as regexFindAll, fail as regexMatch, fail as reverse, fail as round,
  fail as rtrim, fail as score, fail as split, fail as sqrt, fail as startsWith,
  fail as stringConcat, fail as stringContains, fail as stringIndexOf, fail as stringRepeat,
  fail as stringReplaceAll, fail as stringReplaceOne, fail as stringReverse,
  fail as subcollection, fail as substring, fail as subtract, fail as sum, fail as switchOn,
  fail as timestampAdd, fail as timestampDiff, fail as timestampExtract,
  fail as timestampSubtract, fail as timestampToUnixMicros, fail as timestampToUnixMillis,
  fail as timestampToUnixSeconds, fail as timestampTruncate, fail as toLower, fail as toUpper,
  fail as trim, fail as trunc, fail as type, fail as unixMicrosToTimestamp,
  fail as unixMillisToTimestamp, fail as unixSecondsToTimestamp, fail as variable,
  fail as vectorLength, fail as xor,
};
