// The types of `firebase/app-check`.

import type { FirebaseApp } from '../firestore/app.js';

export interface AppCheck {
  app: FirebaseApp;
}

export interface AppCheckToken {
  readonly token: string;
  readonly expireTimeMillis: number;
}

export interface AppCheckTokenResult {
  readonly token: string;
}

export interface AppCheckOptions {
  provider: CustomProvider | ReCaptchaEnterpriseProvider | ReCaptchaV3Provider;
  isTokenAutoRefreshEnabled?: boolean;
}

// These are accepted and have no effect.
export class CustomProvider {
  constructor(options: { getToken(): Promise<AppCheckToken> });
}
export class ReCaptchaEnterpriseProvider {
  constructor(siteKey: string);
}
export class ReCaptchaV3Provider {
  constructor(siteKey: string);
}
export function initializeAppCheck(app?: FirebaseApp, options?: AppCheckOptions): AppCheck;
export function setTokenAutoRefreshEnabled(appCheck: AppCheck, isEnabled: boolean): void;

// These reject with `app-check/unimplemented`.
export function getToken(appCheck: AppCheck, forceRefresh?: boolean): Promise<AppCheckTokenResult>;
export function getLimitedUseToken(appCheck: AppCheck): Promise<AppCheckTokenResult>;

/** Never calls the listener. The first call logs a warning. */
export function onTokenChanged(
  appCheck: AppCheck,
  listener: ((result: AppCheckTokenResult) => void) | { next(result: AppCheckTokenResult): void },
  onError?: (error: Error) => void,
): () => void;
