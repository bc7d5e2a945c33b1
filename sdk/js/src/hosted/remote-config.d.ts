// The types of `firebase/remote-config`. Every value comes from `defaultConfig`.

import type { FirebaseApp } from '../firestore/app.js';

export interface RemoteConfig {
  app: FirebaseApp;
  settings: { minimumFetchIntervalMillis: number; fetchTimeoutMillis: number };
  defaultConfig: Record<string, string | number | boolean>;
  fetchTimeMillis: number;
  lastFetchStatus: string;
}

export interface Value {
  asBoolean(): boolean;
  asNumber(): number;
  asString(): string;
  getSource(): 'static' | 'default' | 'remote';
}

export function getRemoteConfig(app?: FirebaseApp, options?: object): RemoteConfig;
export function getValue(config: RemoteConfig, key: string): Value;
export function getAll(config: RemoteConfig): Record<string, Value>;
export function getBoolean(config: RemoteConfig, key: string): boolean;
export function getNumber(config: RemoteConfig, key: string): number;
export function getString(config: RemoteConfig, key: string): string;

// These resolve to `false`.
export function isSupported(): Promise<boolean>;
export function activate(config: RemoteConfig): Promise<boolean>;

// These are accepted and have no effect.
export function ensureInitialized(config: RemoteConfig): Promise<void>;
export function setCustomSignals(config: RemoteConfig, signals: object): Promise<void>;
export function setLogLevel(config: RemoteConfig, level: 'debug' | 'error' | 'silent'): void;

// These reject with `remote-config/unimplemented`.
export function fetchConfig(config: RemoteConfig): Promise<void>;
export function fetchAndActivate(config: RemoteConfig): Promise<boolean>;

/** Never calls the observer. The first call logs a warning. */
export function onConfigUpdate(
  config: RemoteConfig,
  observer: {
    next(update: { getUpdatedKeys(): Set<string> }): void;
    error?(error: Error): void;
    complete?(): void;
  },
): () => void;
