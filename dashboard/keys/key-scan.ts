// Walks over the keys below a prefix that a client sees, at one revision and in a limited number of
// calls. The visitor decides where a part ends, and gets no hidden key, so no cursor names one.

import { withMetadata } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { type Folding, foldingMetadata } from '../../common/wire/api/folded-range.ts';
import { type KeyValue, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { KeyAccess } from '../../registry/kv/key-access.ts';

const callsMax = 250;
const hiddenKeysPerCall = 1_000;
/** Stands for the end of all keys. */
const noEnd: Buffer = Buffer.of(0);

export interface Scan {
  readonly prefix: Buffer;
  /** The cursor of the part before; empty at the start. */
  readonly after: Buffer;
  /** As in `KeyRights`. */
  readonly rights: { sees(key: Buffer): boolean; maySeeBelow(prefix: Buffer): boolean };
}

export interface Visitor {
  readonly keysPerCall: number;
  readonly needsValues?: boolean;
  /** The visitor skips each of these folders. */
  readonly folding?: Folding;
  /** Whether the next key belongs to another part. */
  isFull(): boolean;
  /** May return a folder, whose other keys are then skipped. */
  visit(kv: KeyValue): Buffer | undefined;
}

/** Resolves with the cursor of the next part, if there is one. */
export async function scanKeys(
  access: KeyAccess,
  scan: Scan,
  { folding, isFull, keysPerCall, needsValues = false, visit }: Visitor,
): Promise<{ readonly next?: string }> {
  const { key: first, rangeEnd } = prefixRange(scan.prefix);
  // Never before the prefix: the client may not be allowed to see more.
  const start = scan.after.compare(first) < 0 ? first : scan.after;
  let from: Buffer = start;
  // Unlike `from`, it never follows from the name of a hidden key.
  let next = from;
  let revision = 0;
  // It ends at the first hidden key, whose folder may have others that the client sees.
  let metadata = folding && foldingMetadata(folding);
  for (let calls = 0; calls < callsMax; calls++) {
    const isHidden = from !== next;
    const keysOnly = isHidden || !needsValues;
    const limit = isHidden ? hiddenKeysPerCall : keysPerCall;
    const request = RangeRequest.create({ key: from, rangeEnd, keysOnly, limit, revision });
    const call = metadata === undefined ? access.call() : withMetadata(access.call(), metadata);
    const { header, kvs, more } = await access.service.range(request, call);
    revision ||= header?.revision ?? 0;
    if (metadata !== undefined && !kvs.every(({ key }) => scan.rights.sees(key))) {
      metadata = undefined;
      continue;
    }
    const unread = needsValues && keysOnly ? kvs.find(({ key }) => scan.rights.sees(key)) : undefined;
    if (unread !== undefined) {
      from = next = unread.key;
      continue;
    }
    for (const kv of kvs) {
      if (kv.key.compare(from) < 0) continue;
      if (!scan.rights.sees(kv.key)) {
        from = following(kv.key, kv === kvs.at(-1) ? hiddenFolder(scan, kv.key) : undefined);
      } else if (isFull()) return { next: next.toString('base64url') };
      else from = next = following(kv.key, visit(kv));
    }
    if (!more || (!rangeEnd.equals(noEnd) && from.compare(rangeEnd) >= 0)) return {};
  }
  if (next !== start) return { next: next.toString('base64url') };
  throw new ApiError(Status.RESOURCE_EXHAUSTED, 'too many keys here are hidden from you: go to a folder by its name');
}

function following(key: Buffer, skipped: Buffer | undefined): Buffer {
  return skipped === undefined ? Buffer.concat([key, noEnd]) : prefixRange(skipped).rangeEnd;
}

/** The largest subfolder around `key` in which the client sees nothing. */
function hiddenFolder({ prefix, rights }: Scan, key: Buffer): Buffer | undefined {
  for (let end = key.indexOf('/', prefix.length) + 1; end > 0; end = key.indexOf('/', end) + 1) {
    if (!rights.maySeeBelow(key.subarray(0, end))) return key.subarray(0, end);
  }
  return undefined;
}
