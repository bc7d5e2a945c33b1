// The types of `firebase/installations`.

import type { FirebaseApp } from '../firestore/app.js';

export interface Installations {
  app: FirebaseApp;
}

export function getInstallations(app?: FirebaseApp): Installations;

// These reject with `installations/unimplemented`.
export function getId(installations: Installations): Promise<string>;
export function getToken(installations: Installations, forceRefresh?: boolean): Promise<string>;
export function deleteInstallations(installations: Installations): Promise<void>;

/** Never calls the listener. The first call logs a warning. */
export function onIdChange(installations: Installations, listener: (id: string) => void): () => void;
