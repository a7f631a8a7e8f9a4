// Limits the requests for traffic reports. They are the only keys that a viewer may write, so without
// this, somebody who may only read could fill the store.

import { apiError } from '../../common/wire/api/errors.ts';
import type { PutRequest } from '../../common/wire/api/generated/messages.ts';
import { looksPrefix } from '../../registry/model/key-kinds.ts';
import { keyString } from '../mvcc/key-range.ts';
import type { MvccStore } from '../mvcc/mvcc-store.ts';

const lookLimits = { count: 1_000, bytes: 1_024 } as const;

const prefix = Buffer.from(looksPrefix());
/** "0" follows the slash. */
const range = { start: looksPrefix(), end: `${looksPrefix().slice(0, -1)}0`, single: false };

/** Writes in progress are not counted, so the number can exceed its limit by one window of admission. */
export function checkLooks({ keys }: Pick<MvccStore, 'keys'>, puts: readonly PutRequest[]): void {
  if (!puts.some(isLook)) return;
  if (puts.length > 1) throw apiError('tooManyOps');
  const { key, lease, value } = puts[0]!;
  // It must not outlive the access of its writer.
  if (lease === 0n) throw apiError('leaseNotFound');
  if (key.length + value.length > lookLimits.bytes) throw apiError('requestTooLarge');
  if (keys.get(keyString(key))?.live) return;
  let count = 0;
  keys.visit(range, ({ live }) => !live || ++count < lookLimits.count);
  if (count >= lookLimits.count) throw apiError('tooManyRequests');
}

function isLook({ key }: PutRequest): boolean {
  return key.length >= prefix.length && prefix.compare(key, 0, prefix.length) === 0;
}
