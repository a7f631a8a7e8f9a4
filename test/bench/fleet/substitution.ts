// Makes a recorded request that of another host. Names, addresses and lease ids keep their length,
// so they are written over the recorded ones without decoding. Only requests that name a revision
// are decoded.

import { CompareCompareResult } from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { decode, encode } from '../../../common/wire/protobuf/codec.ts';
import { hostAddress, type Identity, nodeName, serviceName } from './layout.ts';

/** A place in a request, and the index of the word that belongs there. */
export interface Patch {
  readonly offset: number;
  readonly word: number;
}

/**
 * All that differs between hosts, as latin1 text in a fixed order. Without `isRecorded`, lease ids
 * are changed in their low bits to ones of this host's own.
 */
export function wordsOf({ host, own, used, peers }: Identity, leases: readonly bigint[], isRecorded = false): string[] {
  const ids = leases.map((id) => (isRecorded ? id : id ^ BigInt(host + 1)));
  return [
    hostAddress(host),
    ...[host, ...peers].map(nodeName),
    ...[...own, ...used].map(serviceName),
    ...ids.flatMap((id) => [id.toString(16), id.toString(), varint(id)]),
  ];
}

export function isOfPeer({ word }: Patch, { peers }: Identity): boolean {
  return word >= 2 && word < 2 + peers.length;
}

export function patchesOf(body: Buffer, recorded: Identity, leases: readonly bigint[]): Patch[] {
  const text = body.toString('latin1');
  return wordsOf(recorded, leases, true).flatMap((found, word) => {
    const patches: Patch[] = [];
    for (let offset = text.indexOf(found); offset !== -1; offset = text.indexOf(found, offset + 1))
      patches.push({ offset, word });
    return patches;
  });
}

export function patched(body: Buffer, patches: readonly Patch[], words: readonly string[]): Buffer {
  if (patches.length === 0) return body;
  const copy = Buffer.from(body);
  for (const { offset, word } of patches) copy.write(words[word]!, offset, 'latin1');
  return copy;
}

/** The revisions that a light client knows. */
export interface Revisions {
  newest: number;
  /** By key, as latin1 text: the revision of the client's own last put. */
  readonly written: Map<string, number>;
}

/**
 * Replaces the revisions in a unary call. A read at a revision is made at the newest one. A key is
 * compared with the client's own put, or, if it must be older than a revision, with the next one.
 */
export function withRevisions(path: string, body: Buffer, { newest, written }: Revisions): Buffer {
  if (path === methods.range.path) {
    const request = decode(methods.range.request, body);
    return request.revision === 0 ? body : encode(methods.range.request, { ...request, revision: newest });
  }
  if (path !== methods.txn.path) return body;
  const request = decode(methods.txn.request, body);
  const compares = request.compare.filter(({ modRevision }) => modRevision > 0);
  for (const compare of compares) {
    const isBound = compare.result === CompareCompareResult.LESS;
    compare.modRevision = isBound ? newest + 1 : (written.get(compare.key.toString('latin1')) ?? newest);
  }
  return compares.length === 0 ? body : encode(methods.txn.request, request);
}

/** Without the tag of its field. */
function varint(id: bigint): string {
  return encode(methods.leaseKeepAlive.request, { id }).toString('latin1', 1);
}
