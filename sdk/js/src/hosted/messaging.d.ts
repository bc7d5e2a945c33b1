// The types of `firebase/messaging` and `firebase/messaging/sw`.

import type { FirebaseApp } from '../firestore/app.js';

export interface Messaging {
  app: FirebaseApp;
}

export interface MessagePayload {
  notification?: { title?: string; body?: string; image?: string; icon?: string };
  data?: Record<string, string>;
  fcmOptions?: { link?: string; analyticsLabel?: string };
  from: string;
  collapseKey: string;
  messageId: string;
}

export function getMessaging(app?: FirebaseApp): Messaging;
/** Resolves to `false`. */
export function isSupported(): Promise<boolean>;

// These reject with `messaging/unimplemented`.
export function getToken(messaging: Messaging, options?: object): Promise<string>;
export function deleteToken(messaging: Messaging): Promise<boolean>;
export function register(messaging: Messaging, options?: object): Promise<void>;
export function unregister(messaging: Messaging): Promise<void>;

/** Never calls the listener. The first call logs a warning. */
export function onMessage(
  messaging: Messaging,
  listener: ((payload: MessagePayload) => void) | { next(payload: MessagePayload): void },
): () => void;
export const onBackgroundMessage: typeof onMessage;
export function onRegistered(
  messaging: Messaging,
  listener: ((id: string) => void) | { next(id: string): void },
): () => void;
export const onUnregistered: typeof onRegistered;

/** Accepted, and has no effect. */
export function experimentalSetDeliveryMetricsExportedToBigQueryEnabled(
  messaging: Messaging,
  enable: boolean,
): void;
