// The types of `firebase/performance`. Traces become User Timing measures on this device.

import type { FirebaseApp } from '../firestore/app.js';

export interface FirebasePerformance {
  app: FirebaseApp;
  // These are ignored.
  instrumentationEnabled?: boolean;
  dataCollectionEnabled?: boolean;
}

export interface PerformanceTrace {
  start(): void;
  stop(): void;
  record(
    startTime: number,
    duration: number,
    options?: { metrics?: Record<string, number>; attributes?: Record<string, string> },
  ): void;
  getMetric(name: string): number;
  putMetric(name: string, value: number): void;
  incrementMetric(name: string, by?: number): void;
  getAttribute(name: string): string | undefined;
  getAttributes(): Record<string, string>;
  putAttribute(name: string, value: string): void;
  removeAttribute(name: string): void;
}

export function getPerformance(app?: FirebaseApp): FirebasePerformance;
export function initializePerformance(app: FirebaseApp, settings?: object): FirebasePerformance;
export function trace(performance: FirebasePerformance, name: string): PerformanceTrace;
