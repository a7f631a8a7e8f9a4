// What the view Keys receives: types that the server and the page share.

/** `entry`: of Consul's KV. `own`: Rollcall's, and read-only. `plain`: any other key of the store. */
export type KeyScope = 'entry' | 'own' | 'plain';

/** As in Consul. */
export const entryBytesMax = 512 * 1024;
/** etcd's default for a request. */
export const plainBytesMax = 1536 * 1024;

/** A preview: nothing may be saved from it. */
export interface KeyValueText {
  readonly revision: number;
  /** Names the value in requests: a revision at which the store has it, or the number of its kept copy. */
  readonly readAt: number;
  /** When it was replaced or deleted. Absent unless it is kept for 30 days. */
  readonly keptMs?: number;
  /** How often the key has been written since it was created. */
  readonly version: number;
  /** Text, or a hexadecimal dump of a value that is not text. */
  readonly value: string;
  readonly isText: boolean;
  /** `value` is only the beginning. */
  readonly isCut: boolean;
  /** The size of the whole value. */
  readonly bytes: number;
}

export interface CurrentValue extends KeyValueText {
  readonly createRevision: number;
  readonly lease?: LeaseDetails;
  /** Those of an entry, in decimal; absent if they are 0. */
  readonly flags?: string;
  /** What the session that holds an entry does with it when it ends. */
  readonly lock?: 'release' | 'delete';
}

/** A change that was made on a dashboard. */
export interface KeyEdit {
  /** base64url. */
  readonly key: string;
  readonly revision: number;
  readonly atMs: number;
  readonly by: string;
  readonly verb: 'created' | 'changed' | 'deleted' | 'put back';
}

export interface KeyDetails {
  readonly scope: KeyScope;
  /** Absent if the key does not exist. */
  readonly current?: CurrentValue;
  /** Newest first, as far as the history goes back. */
  readonly earlier: readonly KeyValueText[];
  /** `earlier` has only the latest values. */
  readonly hasMore?: true;
  /** When its earlier values were last purged. */
  readonly purgedMs?: number;
  /** There were older values, which the store has forgotten. */
  readonly isCompacted: boolean;
  /** Newest first. */
  readonly edits: readonly KeyEdit[];
}

export interface ShownKey extends KeyDetails {
  /** False if a change is known to be refused. The cluster may refuse one anyway. */
  readonly mayWrite: boolean;
}

/**
 * - `unrecorded`: done, but the earlier value or the record of who did it could not be written.
 * - `same`: the key already was as wanted, so nothing was written.
 * - `conflict`: the key has another revision than the client saw, so nothing was written.
 */
export type ChangeOutcome = 'done' | 'unrecorded' | 'same' | 'conflict';

export interface DeletedKeys {
  /** The latest first. */
  readonly keys: readonly DeletedKey[];
  readonly hasMore: boolean;
}

export interface DeletedKey {
  /** In base64url. */
  readonly key: string;
  readonly atMs: number;
  /** The key was created again, and whoever deleted it then has left no time. That was after `atMs`. */
  readonly isLater?: true;
}

export const nameBytesMax = 1_024;

/** Why no key may be created with this name. `name` has a character for each byte. */
export function newNameProblem(name: string, isEntry: boolean): string | undefined {
  if (name.length > nameBytesMax) return `a name has at most ${nameBytesMax} bytes`;
  // Consul redirects such a path to another key.
  if (!isEntry || !/\/\/|\/\.\.?(\/|$)/.test(`/${name}`)) return undefined;
  return `Consul's clients cannot read a key that begins with a slash, or has "//", "." or ".." as a part`;
}

export interface LeaseDetails {
  /** Hexadecimal. */
  readonly id: string;
  /** Seconds; absent if they could not be read. */
  readonly ttl?: number;
  readonly grantedTtl?: number;
  /** Names of the keys that end with it. */
  readonly keys: readonly string[];
  /** The same keys in base64url, if a name is not UTF-8. */
  readonly keyIds?: readonly string[];
  readonly keysTotal: number;
}
