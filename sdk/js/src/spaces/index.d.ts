import type { Batch, Rhizome, RhizomeError, Value } from '../index.js';

export type Role = 'reader' | 'writer' | 'owner';

export interface Member {
  /** Specific to the space, and the same on all the member's devices. */
  id: string;
  /** Self-chosen, so it proves nothing. */
  name: string;
  role: Role;
  devices: number;
  me: boolean;
}

export interface SpaceInfo {
  id: string;
  /** This member's name for the space. */
  name: string;
  /** `connecting`: this device is not enrolled yet. `removed`: its copy is read-only. */
  state: 'active' | 'connecting' | 'removed' | 'unavailable';
  role: Role | null;
  /** This member's id. */
  member: string;
  members: Member[];
  invites: { id: string; role: Role; usesLeft: number; expiresMs: number }[];
  hosted: boolean;
  connected: boolean;
  /** Problems to show to the user. */
  warnings: string[];
}

export interface InviteOptions {
  /** Defaults to `writer`. */
  role?: 'reader' | 'writer';
  /** Defaults to 1. */
  uses?: number;
  /** Seconds until the link expires. Defaults to seven days. */
  expiresInS?: number;
  /** A page that calls `spaces.join(location.href)`. The invite becomes its fragment. */
  baseUrl?: string;
}

/** `writers` includes the owners. `author` is the member that the document's author field names. */
export type WriteGroup = 'author' | 'owners' | 'writers';

/** Who may write a collection. An omitted or empty list means nobody. */
export interface WriteRule {
  /** The field that must hold the creator's member id and cannot change. `__name__` is the document id. */
  author?: string;
  create?: readonly WriteGroup[];
  update?: readonly WriteGroup[];
  delete?: readonly WriteGroup[];
}

/** Rules by collection path, with `*` for each id. Other collections follow `default`, or stay open. */
export type WriteRules = Record<string, WriteRule>;

/** The spaces of an identity. `memberName` is the name that other members see. */
export interface Spaces {
  /** With an own replica, the identity needs a cloud peer, and a refusal by it rejects the call. */
  create(name: string, options?: { memberName?: string }): Promise<Space>;
  /** Waits briefly for the documents. For a member, this opens the space and changes neither the invite nor the role. */
  join(link: string, options?: { memberName?: string; name?: string }): Promise<Space>;
  /** Finds a space by name or id. */
  open(space: string): Promise<Space>;
  list(): Promise<SpaceInfo[]>;
  /** Calls `listener` with the list now, and within a second of each change. Returns a function that stops it. */
  watch(listener: (spaces: SpaceInfo[]) => void, fail?: (error: RhizomeError) => void): () => void;
}

/** Documents shared with other people. Members are given by name or id. Status and attachments need an own replica. */
export interface Space extends Pick<Rhizome, 'connect' | 'files' | 'status' | 'watchStatus' | 'uploadAttachment' | 'downloadAttachment' | 'streamAttachment' | 'pendingAttachments'> {
  readonly id: string;
  readonly name: string;
  /** This member's id. */
  readonly member: string;
  /** Problems to show to the user, from the call that created, joined or opened the space. */
  readonly warnings: readonly string[];
  info(): Promise<SpaceInfo>;
  /**
   * Resolves with a link. Anyone who has it can join. If the host has not confirmed the invite, it
   * rejects with `deadline-exceeded`, and `error.link` works once this device has synced.
   */
  invite(options?: InviteOptions): Promise<string>;
  /** Revokes an invite, given its id or link. */
  uninvite(invite: string): Promise<SpaceInfo>;
  setRole(member: string, role: Role): Promise<SpaceInfo>;
  /** An app's committed write rules. */
  rules(app: string): Promise<WriteRules>;
  /**
   * Replaces an app's write rules; `{}` removes them. Needs an owner who is online. `force` has no
   * effect.
   */
  setRules(app: string, rules: WriteRules, options?: { force?: boolean }): Promise<void>;
  /** Also revokes all invites and rotates the keys. */
  remove(member: string): Promise<SpaceInfo>;
  /** Changes only this member's name for the space. */
  rename(name: string): Promise<void>;
  /**
   * Deletes the local copy. Fails if it has changes or attachments that exist nowhere else. With
   * `force`, those are lost, and the other members are not told.
   */
  leave(options?: { force?: boolean }): Promise<void>;
  /** Shares a private document or collection. */
  bind(app: string, path: string): Promise<{ changed: number; collisions: string[] }>;
  /** Merges it back into the private copy. */
  unbind(app: string, path: string, options?: { noMerge?: boolean }): Promise<{ changed: number; collisions: string[] }>;
}

/** The value of another tab, program or device. It comes from another person: validate it. */
export interface Peer<T = unknown> {
  member: string;
  name: string;
  device: string;
  session: string;
  /** Whether it was set on this device. */
  local: boolean;
  value: T;
}

export interface Presence<T = unknown> {
  /** Publishes up to 1 KiB of JSON until `clear`, or until 30 seconds after the program ends. */
  set(value: T | null): Promise<void>;
  clear(): Promise<void>;
  /** Calls `listener` with all other participants, now and after each change. */
  watch(listener: (peers: Peer<T>[]) => void, fail?: (error: RhizomeError) => void): () => void;
  isEqual(other: Presence<T>): boolean;
}

/** Collects the writes of a proposal. */
export type Draft = Pick<Batch, 'set' | 'update' | 'delete'>;

/** A version is `null` if the document does not exist in it. */
export interface ProposedChange extends Record<'base' | 'proposed' | 'current', Record<string, Value> | null> {
  path: string;
  /** Fields that have changed incompatibly since. An empty string is the whole document. */
  collisions: string[];
}

export interface Proposal {
  id: string;
  title: string;
  /** A member's name. */
  author: string;
  createdMs: number;
  status: 'open' | 'accepted' | 'rejected';
  decidedBy: string | null;
  paths: string[];
  accepted: string[];
  /** Empty in a list. */
  changes: ProposedChange[];
}

export interface Proposals {
  /** Open proposals, oldest first; with `all`, also decided ones. */
  list(options?: { all?: boolean }): Promise<Proposal[]>;
  get(id: string): Promise<Proposal>;
  /** Applies all or `only` some documents, once. A collision fails unless `prefer` is given. */
  accept(id: string, options?: { only?: string[]; prefer?: 'current' | 'proposed' }): Promise<Proposal>;
  reject(id: string): Promise<Proposal>;
}
