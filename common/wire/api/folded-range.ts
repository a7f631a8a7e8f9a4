// How a client that lists one level of a tree spares itself the keys inside the folders. A Range call for keys only,
// with this metadata, gets just two keys of each folder: the first, and the one that was changed last. Its `count` means
// nothing then. etcd and proxies ignore the metadata and send all keys, so a client must do with those too.

export interface Folding {
  /** A key is in a folder if it has the separator at this position or later. The folder's name ends with the first one. */
  readonly from: number;
  /** In latin1, and not empty. */
  readonly separator: string;
}

const name = 'rollcall-fold';

export function foldingMetadata({ from, separator }: Folding): ReadonlyMap<string, string> {
  return new Map([[name, `${from} ${Buffer.from(separator, 'latin1').toString('hex')}`]]);
}

export function foldingIn(metadata: ReadonlyMap<string, string>): Folding | undefined {
  const [, from, separator] = /^(\d{1,7}) ((?:[\da-f]{2}){1,64})$/.exec(metadata.get(name) ?? '') ?? [];
  return separator === undefined
    ? undefined
    : { from: Number(from), separator: Buffer.from(separator, 'hex').toString('latin1') };
}

/** The folder of a key in latin1; undefined if it is in none. */
export function folderOf(key: string, { from, separator }: Folding): string | undefined {
  const at = key.indexOf(separator, from);
  return at === -1 ? undefined : key.slice(0, at + separator.length);
}
