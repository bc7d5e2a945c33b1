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
}
