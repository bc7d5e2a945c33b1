// The types of `firebase/app`, as far as an app that only wants documents needs them.

export interface FirebaseOptions {
  apiKey?: string;
  authDomain?: string;
  databaseURL?: string;
  /** Whose documents the app has. */
  projectId?: string;
  storageBucket?: string;
  messagingSenderId?: string;
  appId?: string;
  measurementId?: string;
}

export interface FirebaseAppSettings {
  name?: string;
  automaticDataCollectionEnabled?: boolean;
}

export interface FirebaseApp {
  readonly name: string;
  readonly options: FirebaseOptions;
  automaticDataCollectionEnabled: boolean;
}

export class FirebaseError extends Error {
  constructor(code: string, message: string);
  readonly code: string;
  readonly name: string;
  customData?: Record<string, unknown>;
}

export function initializeApp(options?: FirebaseOptions, settings?: string | FirebaseAppSettings): FirebaseApp;
export interface FirebaseServerAppSettings {
  /** Not supported: `initializeServerApp` throws `app/unimplemented`. */
  authIdToken?: string;
  appCheckToken?: string;
  releaseOnDeref?: object;
  automaticDataCollectionEnabled?: boolean;
}

export interface FirebaseServerApp extends FirebaseApp {
  readonly settings: FirebaseServerAppSettings;
}

/** The app has the server's own documents. Calls with equal options share it until each has called `deleteApp`. */
export function initializeServerApp(options: FirebaseOptions | FirebaseApp, settings?: FirebaseServerAppSettings): FirebaseServerApp;
export function initializeServerApp(settings?: FirebaseServerAppSettings): FirebaseServerApp;

/** The version of Firebase whose API this package follows. */
export const SDK_VERSION: string;

export function getApp(name?: string): FirebaseApp;
export function getApps(): FirebaseApp[];
export function deleteApp(app: FirebaseApp): Promise<void>;

type LogLevel = 'debug' | 'verbose' | 'info' | 'warn' | 'error' | 'silent';

/** Nothing is told to anybody, and nothing logged. */
export function setLogLevel(logLevel: LogLevel): void;
export function onLog(callback: ((entry: any) => void) | null, options?: { level: LogLevel }): void;
export function registerVersion(library: string, version: string, variant?: string): void;
