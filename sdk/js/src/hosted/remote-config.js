// `firebase/remote-config`. Nothing can be fetched, so every value is the app's default.

/** @import { RemoteConfig, Value } from './remote-config.js' */
import { failures, handleGetter } from './service.js';

export { ignore as setLogLevel, isSupported } from './service.js';

const { rejecting, subscribing } = failures('remote-config', 'a configuration server');
const getHandle = handleGetter('getRemoteConfig');

const TRUTHY = ['1', 'true', 't', 'yes', 'y', 'on'];

/** @type {typeof import('./remote-config.js').getRemoteConfig} */
export const getRemoteConfig = (app) => {
  const handle = getHandle(app);
  const settings = { minimumFetchIntervalMillis: 12 * 60 * 60_000, fetchTimeoutMillis: 60_000 };
  const initial = { settings, defaultConfig: {}, fetchTimeMillis: -1 };
  return Object.assign(handle, { ...initial, lastFetchStatus: 'no-fetch-yet', ...handle });
};

/** @type {(config: RemoteConfig, key: string) => Value} */
export const getValue = ({ defaultConfig }, key) => {
  const value = Object.hasOwn(defaultConfig, key) ? defaultConfig[key] : undefined;
  const text = String(value ?? '');
  return {
    asString: () => text,
    asNumber: () => Number(text) || 0,
    asBoolean: () => TRUTHY.includes(text.toLowerCase()),
    getSource: () => (value === undefined ? 'static' : 'default'),
  };
};

/** @param {RemoteConfig} config */
export function getAll(config) {
  const keys = Object.keys(config.defaultConfig);
  return Object.fromEntries(keys.map((key) => [key, getValue(config, key)]));
}

/** @param {RemoteConfig} config @param {string} key */
export const getString = (config, key) => getValue(config, key).asString();
/** @param {RemoteConfig} config @param {string} key */
export const getNumber = (config, key) => getValue(config, key).asNumber();
/** @param {RemoteConfig} config @param {string} key */
export const getBoolean = (config, key) => getValue(config, key).asBoolean();

export const activate = async () => false;
export const ensureInitialized = async () => {};
export const setCustomSignals = async () => {};

export const fetchConfig = rejecting('fetchConfig');
export const fetchAndActivate = rejecting('fetchAndActivate');
export const onConfigUpdate = subscribing('onConfigUpdate');
