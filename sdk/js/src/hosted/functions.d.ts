// The types of `firebase/functions`.

import { type FirebaseApp, FirebaseError } from '../firestore/app.js';

export interface Functions {
  app: FirebaseApp;
  region: string;
  customDomain: string | null;
}

export interface HttpsCallableResult<Response = unknown> {
  readonly data: Response;
}

/** Every call rejects with `functions/unimplemented`. */
export interface HttpsCallable<Request = unknown, Response = unknown, Chunk = unknown> {
  (data?: Request | null): Promise<HttpsCallableResult<Response>>;
  stream(
    data?: Request | null,
    options?: object,
  ): Promise<{ data: Promise<Response>; stream: AsyncIterable<Chunk> }>;
}

export class FunctionsError extends FirebaseError {
  readonly details?: unknown;
}

export function getFunctions(app?: FirebaseApp, regionOrCustomDomain?: string): Functions;
export function httpsCallable<Request = unknown, Response = unknown, Chunk = unknown>(
  functions: Functions,
  name: string,
  options?: object,
): HttpsCallable<Request, Response, Chunk>;
export const httpsCallableFromURL: typeof httpsCallable;
/** Accepted, and has no effect. */
export function connectFunctionsEmulator(functions: Functions, host: string, port: number): void;
