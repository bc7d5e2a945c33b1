import type { Database, Rhizome, Space } from '../index.js';

/** What connects the devices of a test. */
export interface Network {
  /** Cuts every connection between devices of different groups. */
  partition(...groups: Database[][]): void;
  /** Connects again what was cut. */
  heal(): void;
  /** Resolves once nobody has anything to say any more. */
  settle(): Promise<void>;
  healAndSettle(): Promise<void>;
}

/** The time that all devices have. It stands still until `pass`. */
export interface Time {
  /** Milliseconds since 1970. */
  readonly now: number;
  pass(ms: number): void;
}

export interface Cluster {
  /** The app's documents on the first device, which confirms what the others write. */
  a: Database;
  b: Database;
  c: Database;
  d: Database;
  [device: string]: any;
  /** The devices themselves. */
  pods: Rhizome[];
  /** With several `people`, their space on each device. The first person owns it, and the others are writers. */
  spaces: Space[];
  net: Network;
  time: Time;
  close(): Promise<void>;
}

/** Makes `devices` for each person, in memory and connected. The same seed gives the same messages in the same order. */
export function testCluster(options?: { app?: string; people?: number; devices?: number; seed?: number }): Promise<Cluster>;
