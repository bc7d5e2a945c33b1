import type { InviteOptions, Space } from '../spaces/index.js';

/** The 24 recovery words, or `'passkey'` to get them with one of the user's passkeys. */
export type Kit = string | readonly string[];

export interface AccountStatus {
  /** Whether sign-up is complete. */
  hosted: boolean;
  /** Whether this device may link and remove devices. */
  admin: boolean;
  /** `'unconfirmed'` while this device stores the words. */
  kit: 'unconfirmed' | 'absent';
  /** The host's WebSocket address. Show it with the words: signing in needs it or the link. */
  address?: string;
}

export interface AccountDevice {
  id: string;
  name: string;
  kind: string;
  this: boolean;
  admin: boolean;
  /** Whether it can decrypt the data. A host cannot. */
  trusted: boolean;
  connected: boolean;
  /** Present if it has signed out, and the next sign-in will remove it. */
  signedOut?: true;
}

export interface Usage {
  /** What the host stores for the account and for the spaces that it created. */
  usedBytes: number;
  /** Absent if there is no limit. */
  quotaBytes?: number;
  /** Whether the host refuses new attachments. They stay on this device until there is room. */
  full: boolean;
}

export interface Handle {
  /** Such as `ana@example.org`. */
  handle: string;
  /** The fingerprint of the contact key, which other people pin at their first contact. */
  key: string;
}

export interface ReceivedInvite {
  id: string;
  /** The handle that the sender claims, if they have one. */
  from?: string;
  /** Whether that handle's pinned key signed it. `accept` verifies a new sender. */
  verified: boolean;
  /** The sender's name for the space. */
  name: string;
  received: Date;
}

export interface ExportOptions {
  /**
   * Accepts an incomplete export, for example offline. It gets one sentence for each part that is
   * missing, and the archive lists them in `MISSING.txt`.
   */
  onMissing?(message: string): void;
  signal?: AbortSignal;
}

export interface MoveOptions {
  /** `left` counts the changes and attachments that remain, in `space` or else in the private data. */
  onProgress?(progress: { space?: string; left: number }): void;
  /** Releases a handle that cannot move, and the invites in its inbox. */
  force?: boolean;
  /** Ignored once the new host starts to take over: the move then runs to its end. */
  signal?: AbortSignal;
}

export interface LinkOptions {
  /** Shows what the new device needs. `url` opens the host's phone app, if it has one. */
  showCode(offer: { code: string; address: string; url?: string; expires: Date }): void;
  /** Asks for the six digits that the new device shows. The user has one try; `null` declines. */
  askDigits(device: { name: string; kind: string }): string | null | Promise<string | null>;
  signal?: AbortSignal;
}

export interface SignInOptions {
  /** A sign-up link of the account's host, even an expired one, or its `wss://` address. */
  link: string;
  kit: Kit;
  /** The name of this device. */
  as?: string;
  /**
   * Lets a replica of another account enter this one, which takes over its documents and spaces.
   * Without it, that rejects with `failed-precondition`. Only for two accounts of one person.
   */
  merge?: boolean;
}

export interface Passkey {
  id: string;
  name: string;
  created: Date;
}

/**
 * An identity with a host and no pod.
 * @example
 * await rhizome.account.signUp(link);
 * console.log(await rhizome.account.kit());
 */
export interface Account {
  status(): Promise<AccountStatus>;
  /** Has a host store this pod's data, encrypted. Repeat it after an interruption. */
  signUp(link: string): Promise<void>;
  /** The recovery words, until they are confirmed. */
  kit(): Promise<string[]>;
  /** Checks the user's copy of the words, and erases them from this device. */
  confirmKit(words: Kit): Promise<void>;
  /** Links another browser or a pod. Needs an admin device and a confirmed kit. */
  link(options: LinkOptions): Promise<{ id: string; name: string; kind: string }>;
  devices(): Promise<AccountDevice[]>;
  /** Removes a device and rotates the keys. Rejects with `RZ-0211` if that needs the kit. */
  remove(id: string, kit?: Kit): Promise<void>;
  /** Makes this device an admin. */
  promote(kit: Kit): Promise<void>;
  /** Creates a passkey that stands in for the words. Needs `kit` once they are confirmed. */
  addPasskey(options: { name: string; kit?: Kit }): Promise<{ id: string }>;
  passkeys(): Promise<Passkey[]>;
  /** Deletes a passkey's copy of the words from the host. Needs an admin device. */
  removePasskey(id: string): Promise<void>;
  /** Asks the host how much of the quota is used. */
  usage(): Promise<Usage>;
  /**
   * Has the host delete the attachments that no current document refers to, whoever uploaded them,
   * in one space (by name or id) or in all that the user owns. Resolves with their number. Earlier
   * versions lose them for good, and so does a reference inside a string or on a device that has not
   * synced. Needs an admin device. For private attachments, call `forgetHistory()`. The files of a
   * space's folders stay.
   */
  freeQuota(space?: string): Promise<number>;
  /**
   * Empties the trash of all private folders and deletes the earlier versions of their files, for
   * good. Resolves with the number of versions. The next `forgetHistory()` frees their contents, so
   * let all devices sync first. Needs an admin device.
   */
  expireFiles(): Promise<number>;
  /**
   * Streams an unencrypted ZIP archive of all documents, attachments, folders and spaces. If any
   * part is unavailable, the call rejects or the stream errors, unless `onMissing` is given.
   */
  export(options?: ExportOptions): Promise<ReadableStream<Uint8Array>>;
  /**
   * Moves the account, its spaces, attachments and passkeys to the host of a sign-up link. The old
   * host is removed only once the new one has everything. Repeat it after an interruption.
   * `alreadyThere` means that the link is of the account's current host.
   */
  move(link: string, kit: Kit, options?: MoveOptions): Promise<{ warnings: string[]; alreadyThere?: true }>;
  /** The user's handle, if they have one. */
  handle(): Promise<Handle | undefined>;
  /** Claims `name` at the host, in place of any earlier name. The sign-up link must allow handles. */
  claimHandle(name: string, options?: { newKey?: boolean }): Promise<Handle>;
  releaseHandle(): Promise<void>;
  /**
   * Looks a handle up, and delivers an invite for a space (by name or id) to its inbox. Rejects with
   * `not-found` if it does not exist, and with `RZ-0503` if its key has changed.
   */
  invite(handle: string, space: string, options?: Pick<InviteOptions, 'role' | 'expiresInS'> & { trustNewKey?: boolean }): Promise<void>;
  /** The invites that were sent to the user's handle, oldest first. */
  inbox(): Promise<ReceivedInvite[]>;
  /** Verifies the sender, joins the space and deletes the invite. */
  accept(id: string, options?: { memberName?: string; trustNewKey?: boolean }): Promise<Space>;
  dismiss(id: string): Promise<void>;
}
