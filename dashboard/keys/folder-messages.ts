// What the view Keys receives about many keys: types that the server and the page share. Keys and
// cursors are in base64url.

export interface Part<Entry> {
  readonly entries: readonly Entry[];
  /** Where the next part starts; absent at the end. */
  readonly next?: string;
}

/** One level of the tree, or the results of a search. */
export type KeyLevel = Part<KeyEntry>;

export interface KeyEntry {
  /** The text of the key, after the prefix that was asked for. */
  readonly name: string;
  readonly key: string;
  /** Other keys start with it. */
  readonly isFolder: boolean;
  /** It is Rollcall's own, so it cannot be exported or changed. */
  readonly isOwn?: true;
}

/** A key in the review of an export, an import or a deletion. */
export interface FolderKey {
  readonly key: string;
  /** 0 if the key does not exist, or is hidden. */
  readonly revision: number;
  readonly mayChange: boolean;
  /** In base64. Absent unless values were asked for. */
  readonly value?: string;
  /** In decimal. Absent like `value`. */
  readonly flags?: string;
}

/** In one part of a level or a search, and in one request for named keys. */
export const entriesMax = 200;
export const searchCharsMax = 200;
