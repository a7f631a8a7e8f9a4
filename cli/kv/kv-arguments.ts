// The arguments of the `kv` verbs, with the conventions of `consul kv`: `-` is standard input, and `@FILE` a file.

import { readUserBytesLater } from '../../common/files/user-file.ts';
import { formatSize } from '../../common/runtime/units.ts';
import { exitCodes, failure, orExit } from '../exit-error.ts';
import { bytesOf } from '../format/byte-text.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';

/** In latin1. As in Consul, a slash at the start does not count. */
export function keyOf([word = '', ...more]: readonly string[]): string {
  if (more.length > 0) throw usageError(`too many arguments: expected one key or prefix, and got ${more.length + 1}`);
  return bytesOf(word).toString('latin1').replace(/^\//, '');
}

/** A verb runs again through the agent if the cluster refuses it, but a pipe can be read only once. */
const dataOfCommand = new WeakMap<Session['out'], Map<string, Promise<Buffer>>>();

export function dataOf(session: Session, word: string, bytesMax: number): Promise<Buffer> {
  const known = dataOfCommand.getOrInsertComputed(session.out, () => new Map<string, Promise<Buffer>>());
  return known.getOrInsertComputed(word, () => readData(session, word, bytesMax));
}

async function readData(session: Session, word: string, bytesMax: number): Promise<Buffer> {
  if (word.startsWith('@'))
    return orExit(readUserBytesLater(word.slice(1), bytesMax), exitCodes.error, `cannot read ${word.slice(1)}`);
  if (word !== '-') return bytesOf(word);
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of session.input as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > bytesMax) throw failure(`standard input has more than ${formatSize(bytesMax)}`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Undefined unless the text is a whole number of 64 bits, without a sign. */
export function flagsIn(text: string): bigint | undefined {
  return /^\d{1,20}$/.test(text) && BigInt(text) < 2n ** 64n ? BigInt(text) : undefined;
}

/** Undefined unless the text is padded base64. As in Go, line ends do not count. */
export function base64In(text: string): Buffer | undefined {
  const bare = text.replace(/[\r\n]/g, '');
  const isValid = bare.length % 4 === 0 && !/[^A-Za-z0-9+/]/.test(bare.replace(/==?$/, ''));
  return isValid ? Buffer.from(bare, 'base64') : undefined;
}

/** The ModifyIndex that a change expects; undefined without --cas. */
export function expectedIndex({ cas, modifyIndex }: { cas: boolean; modifyIndex: number }): bigint | undefined {
  if (modifyIndex < 0) throw usageError('--modify-index cannot be negative');
  if (modifyIndex > 0 && !cas) throw usageError('--modify-index needs --cas');
  return cas ? BigInt(modifyIndex) : undefined;
}
