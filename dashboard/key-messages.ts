// What the view Keys receives: types that the server and the page share.

/** One level of the tree of keys. Keys are bytes: `key` is base64url, `name` its text. */
export interface KeyLevel {
  readonly entries: readonly KeyEntry[];
  /** Where the next part of this level starts; absent at its end. */
  readonly next?: string;
}

export interface KeyEntry {
  readonly name: string;
  readonly key: string;
  /** Other keys start with it. */
  readonly isFolder: boolean;
}

export interface KeyValueText {
  readonly revision: number;
  /** How often the key has been written since it was created. */
  readonly version: number;
  /** Text, or a hexadecimal dump of a value that is not text. */
  readonly value: string;
  readonly isText: boolean;
  /** The size of the whole value; `value` may be shorter. */
  readonly bytes: number;
}

export interface KeyDetails extends KeyValueText {
  readonly name: string;
  readonly createRevision: number;
  readonly lease?: LeaseDetails;
  /** Newest first, as far as the history goes back. */
  readonly earlier: readonly KeyValueText[];
}

export interface LeaseDetails {
  /** Hexadecimal. */
  readonly id: string;
  /** Seconds; absent if they could not be read. */
  readonly ttl?: number;
  readonly grantedTtl?: number;
  /** Names of the keys that end with it. */
  readonly keys: readonly string[];
  readonly keysTotal: number;
}
