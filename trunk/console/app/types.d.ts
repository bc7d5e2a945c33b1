// The interface between the screens and a pod. The local API's types are generated from
// docs/format/openapi.json by `npm run types`.

import type { ComponentType } from 'preact';
import type { components, operations } from '../dist/api.js';

export type Api = components['schemas'];
export type Status = Api['StatusStatusAnswer'];
export type Device = Api['Device'];
export type Space = Methods['space.show']['answer'];
export type Fields = Record<string, unknown>;

/** Identifies one document. */
export interface Ref {
  app: string;
  path: string;
}

export interface DiffPart {
  change: 'equal' | 'delete' | 'insert';
  text: string;
}

/** An S3 target. The pod never returns `credentials`, and needs them for a new `endpoint`. */
export interface Bucket {
  address: string;
  endpoint?: string;
  region?: string;
  credentials?: string;
}

export type PinSource = { name: string } | (({ folder: string } | { bucket: Bucket }) & { words: string });

/** A file in a backup, or a directory with its totals. `path` starts with the folder's name. */
export interface BackupEntry {
  path: string;
  kind: Api['FileKind'];
  files: number;
  bytes: number;
  mtime_ms: number | null;
}

export interface BackupCopy {
  to: string;
  files: number;
  bytes: number;
  skipped: { path: string; reason: string }[];
}

type Content<M extends keyof operations> = operations[M]['responses'][200]['content'];
type Line<M extends keyof operations> = Content<M>[keyof Content<M>];

/** The local API, and the methods that only the console has. */
export type Methods = {
  [M in keyof operations]: {
    request: operations[M]['requestBody']['content']['application/json'];
    answer: Extract<Line<M>, { data: unknown }>['data'];
    event: Exclude<Line<M>, { data: unknown } | { error: unknown }>;
  };
} & {
  'console.watch': { request: object; answer: object; event: { event: 'changed' } };
  'console.diff': { request: { before: string; after: string }; answer: DiffPart[]; event: never };
  'console.qr': { request: { text: string }; answer: { svg: string }; event: never };
  'console.storage': { request: object; answer: { attachment_bytes: number }; event: never };
  'console.device.keep': { request: { device: string }; answer: object; event: never };
  'console.snapshot.prune': {
    request: { space?: string };
    answer: Api['SnapshotPruneAnswer'];
    event: never;
  };
  'console.space.reform': {
    request: { space: string };
    answer: Api['SpaceSpaceInfo'];
    event: never;
  };
  'console.space.rescue': {
    request: { space: string; words: string };
    answer: Api['SpaceSpaceInfo'];
    event: never;
  };
  'console.login': {
    request: { enabled?: boolean };
    answer: { state: 'on' | 'off' | 'service' | 'unavailable' };
    event: never;
  };
  'console.folder.pick': { request: object; answer: { dir: string | null }; event: never };
  'console.folder.add': {
    request: Api['FolderAddRequest'] & { space?: string };
    answer: Api['FolderAddAnswer'];
    event: never;
  };
  'console.folder.is_vault': {
    request: { dir: string };
    answer: { is_vault: boolean };
    event: never;
  };
  'console.folder.notes': {
    request: { dir: string };
    answer: Api['FolderAddAnswer'];
    event: never;
  };
  'console.pin.history': {
    request: PinSource;
    answer: Methods['pin.history']['answer'];
    event: never;
  };
  'console.pin.export': {
    request: PinSource & { to: string; at_ms?: number };
    answer: Methods['pin.export']['answer'];
    event: Methods['pin.export']['event'];
  };
  'console.pin.bucket': {
    request: { name: string; bucket: Bucket; interval_ms: number; keep: number };
    answer: Methods['pin.add']['answer'];
    event: Methods['pin.add']['event'];
  };
  'console.folder.mode': {
    request: { folder: string; mode: Api['FolderMode'] };
    answer: Api['FolderAddAnswer'];
    event: never;
  };
  'console.folder.expire': {
    request: Api['FolderExpireRequest'] & { space?: string };
    answer: Api['FolderExpireAnswer'];
    event: never;
  };
  /** Lists `path`, or with `to` copies it. */
  'console.backup.read': {
    request: { name: string; root: string; words: string; path: string; to?: string };
    answer: { value: BackupEntry[] | BackupCopy; warnings: string[]; is_complete: boolean };
    event: never;
  };
  /** An address that serves ranges of a version, or null if this browser cannot have one. */
  'console.video': {
    request: { folder: string; version: string; space?: string };
    answer: { url: string | null };
    event: never;
  };
  'console.backup.close': { request: object; answer: object; event: never };
  'console.site.publish': Methods['site.publish'];
  'console.export': { request: { to: string }; answer: { complete: boolean }; event: never };
};

/** The part of a method's declaration in `trunk/documents/api` that the console uses. */
export interface Policy {
  /** Whether the console may call it; `file` if the request names a file in a transfer. */
  console: 'no' | 'yes' | 'file';
  /** Whether the request takes `space`. */
  space: 'no' | 'named' | 'bindable';
  /** The default of the request's `allow_stale`, or null if it has no such field. */
  allow_stale: boolean | null;
}

/** A temporary folder on the pod. Methods that take a file path get `${id}/${name}`. */
export interface Transfer {
  id: string;
  upload(name: string, file: File, signal?: AbortSignal): Promise<void>;
  download(name: string): Promise<Blob>;
  discard(): Promise<void>;
}

/** Everything that the screens know about a pod. */
export interface Backend {
  /** The supported methods. The navigation omits screens whose method is missing. */
  methods: ReadonlySet<string>;
  /** The policies of the supported methods of the local API. */
  policies: Partial<Record<string, Policy>>;
  /** The supported import formats. */
  importKinds: Api['ImportKind'][];
  /** The home folder of the pod's user. */
  home?: string;
  call<M extends keyof Methods>(
    method: M,
    request: Methods[M]['request'],
    options?: {
      signal?: AbortSignal;
      onEvent?: (event: Methods[M]['event']) => void;
      onWarning?: (warning: string) => void;
    },
  ): Promise<Methods[M]['answer']>;
  /** Creates a transfer. It replaces any earlier one with the same label. */
  transfer(label?: string): Promise<Transfer>;
  /** Replaces transfers for attachments. `read` gives `undefined` if no connected device has the file. */
  attachments?: {
    read(reference: unknown, space?: string): Promise<Blob | undefined>;
    store(file: File, space?: string): Promise<{ reference: unknown }>;
  };
  /** Present if this device has a file's contents only after viewing or pinning it. */
  offline?: import('./files/offline.ts').OfflineFiles;
  /** The same backend, whose calls fail once the pod has switched to another identity. */
  forIdentity(id: string | undefined): Backend;
}

/** What a screen receives. `signal` aborts when the user leaves the screen. */
export interface Context {
  backend: Backend;
  monitor: import('./monitor.js').Monitor;
  signal: AbortSignal;
  /** The id of the space whose documents `backend` serves, if any. */
  space?: string;
}

export type Screen = {
  id: import('./ui/icons.js').IconName;
  title: string;
  /** The method without which the screen is omitted. */
  needs: keyof Methods;
  /** Whether the navigation lists the screen under "Manage". */
  manage?: boolean;
  /** Shown beside the title in the navigation. */
  badge?: ComponentType;
} & ({ component: ComponentType } | { render(context: Context): Node });

/** What differs between the desktop console and the phone app. */
export interface Layout {
  screens: Screen[];
  /** The screens in the tab bar of a narrow window. The rest are under "More". */
  tabs: string[];
  /** Shown while the pod has no identity. */
  welcome?(context: Context): Node;
}
