// The types of `firebase/analytics`. Nothing is collected or sent.

import type { FirebaseApp } from '../firestore/app.js';

export interface Analytics {
  app: FirebaseApp;
}

export function getAnalytics(app?: FirebaseApp): Analytics;
export function initializeAnalytics(app: FirebaseApp, options?: object): Analytics;
/** Resolves to `false`. */
export function isSupported(): Promise<boolean>;
/** Drops the event. The first call logs a warning. */
export function logEvent(analytics: Analytics, name: string, data?: object, options?: object): void;
/** Rejects with `analytics/unimplemented`. */
export function getGoogleAnalyticsClientId(analytics: Analytics): Promise<string>;

// These are accepted and have no effect.
export function setAnalyticsCollectionEnabled(analytics: Analytics, enabled: boolean): void;
export function setConsent(consent: object): void;
export function setCurrentScreen(analytics: Analytics, name: string, options?: object): void;
export function setDefaultEventParameters(parameters: object): void;
export function setUserId(analytics: Analytics, id: string | null, options?: object): void;
export function setUserProperties(analytics: Analytics, properties: object, options?: object): void;
export function settings(options: object): void;
