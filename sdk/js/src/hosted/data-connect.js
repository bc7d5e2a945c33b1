// `firebase/data-connect`. Generated clients create references freely, so only running one fails.

/** @import { FirebaseApp } from '../firestore/app.js' */
import { defaultApp } from '../firestore/instance.js';
import { enumeration, failures, ignore, toKebabCase, warnOnce } from './service.js';

export {
  FirebaseError as DataConnectError,
  FirebaseError as DataConnectOperationError,
} from '../firestore/error.js';
export { ignore as connectDataConnectEmulator, ignore as setLogLevel } from './service.js';

const { failure, rejecting } = failures('data-connect', 'a Data Connect server');

export const MUTATION_STR = 'mutation';
export const QUERY_STR = 'query';
export const SOURCE_CACHE = 'CACHE';
export const SOURCE_SERVER = 'SERVER';
export const QueryFetchPolicy = enumeration('PREFER_CACHE CACHE_ONLY SERVER_ONLY');
export const StorageType = enumeration('MEMORY');
export const CallerSdkTypeEnum = enumeration(`Base Generated TanstackReactCore GeneratedReact
  TanstackAngularCore GeneratedAngular`);
export const Code = enumeration(`OTHER ALREADY_INITIALIZED NOT_INITIALIZED NOT_SUPPORTED
  INVALID_ARGUMENT PARTIAL_ERROR UNAUTHORIZED`, toKebabCase);

export class DataConnect {
  // Generated clients call these.
  _useGeneratedSdk = ignore;
  _setCallerSdkType = ignore;

  /** @param {FirebaseApp} app */
  constructor(app) {
    this.app = app;
  }
}

/** @param {FirebaseApp | object} first The app, or the connector of the default app. */
export function getDataConnect(first) {
  const isApp = 'options' in first;
  return new DataConnect(isApp ? /** @type {FirebaseApp} */ (first) : defaultApp('getDataConnect'));
}

/** @param {string} refType */
const reference = (refType) => {
  /** @param {DataConnect} dataConnect @param {string} name @param {unknown} [variables] */
  return (dataConnect, name, variables) => ({ dataConnect, name, variables, refType });
};

export const queryRef = reference(QUERY_STR);
export const mutationRef = reference(MUTATION_STR);

/** @param {{ refInfo: { name: string, variables: unknown, connectorConfig: object } }} saved */
export function toQueryRef({ refInfo: { name, variables, connectorConfig } }) {
  return queryRef(getDataConnect(connectorConfig), name, variables);
}

/**
 * Sorts the arguments of a generated function: an optional instance, variables and options.
 * @param {object} connector @param {unknown[]} given @param {boolean} hasVariables
 */
function sortArguments(connector, given, hasVariables) {
  const [dc, ...rest] = given[0] instanceof DataConnect ? given : [getDataConnect(connector), ...given];
  return { dc, vars: hasVariables ? rest.shift() : undefined, options: rest[0] };
}

/** @param {object} connector @param {unknown} first @param {unknown} second */
export function validateArgs(connector, first, second) {
  return sortArguments(connector, [first, second], true);
}

/** @type {(connector: object, ...given: unknown[]) => object} */
export const validateArgsWithOptions = (connector, first, second, third, hasVariables) => {
  return sortArguments(connector, [first, second, third], Boolean(hasVariables));
};

export const makeMemoryCacheProvider = () => ({ type: StorageType.MEMORY });
export const terminate = async () => {};

export const executeQuery = rejecting('executeQuery');
export const executeMutation = rejecting('executeMutation');

/** @param {unknown} _query @param {unknown} observer @param {unknown} [onError] */
export function subscribe(_query, observer, onError = Object(observer).onErr) {
  if (typeof onError !== 'function') {
    warnOnce(failure('subscribe'));
    return ignore;
  }
  const timer = setTimeout(() => onError(failure('subscribe')));
  return () => clearTimeout(timer);
}
