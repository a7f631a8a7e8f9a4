// etcd's client-side election (client/v3/concurrency/election.go): a lock whose keys have the
// candidates' proposals as values.

import { prefixRange } from '../../common/client/prefix-range.ts';
import { EventEventType, RangeResponse, TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { createdAt, put } from '../../common/wire/api/txn.ts';
import type { Session } from '../session.ts';
import {
  contenderKey,
  contenderPrefix,
  enter,
  firstCreated,
  keyFrom,
  leave,
  type Sighting,
  untilFirst,
  watchUntil,
} from './contender.ts';
import type { LockOptions } from './mutex.ts';

export interface Leadership {
  readonly key: Buffer;
  resign(): Promise<void>;
}

export interface CampaignOptions extends LockOptions {
  readonly proposal: Buffer;
}

/** Resolves when the candidate has become the leader. */
export async function campaign(session: Session, options: CampaignOptions): Promise<Leadership> {
  const { name, proposal, lease, signal } = options;
  const prefix = contenderPrefix(name);
  const key = contenderKey(prefix, lease);
  const entered = await enter(session, { key, value: proposal, lease }, []);
  const present = entered.responses[0]?.responseRange?.kvs[0];
  const createRevision = present?.createRevision ?? entered.header?.revision ?? 0;
  const resign = (): Promise<void> => leave(session, key, createRevision);
  try {
    if (present !== undefined && !present.value.equals(proposal)) {
      const write = put(key, proposal, lease);
      const request = TxnRequest.create({ compare: [createdAt(key, createRevision)], success: [write] });
      const { succeeded } = await session.client.txn(request, session.call());
      if (!succeeded) throw new Error('election: not leader');
    }
    await untilFirst(session, { prefix, createRevision, signal });
  } catch (error) {
    // If the key cannot be deleted now, it expires with its lease.
    await resign().catch(() => {});
    throw error;
  }
  return { key, resign };
}

/**
 * Shows each leader and each of its proposals, though it may miss some that were replaced quickly.
 * Ends only when the signal is aborted or on a failure.
 */
export async function observeLeaders(
  session: Session,
  { name, signal }: { readonly name: Buffer; readonly signal: AbortSignal },
  show: (response: RangeResponse) => void,
): Promise<never> {
  const prefix = contenderPrefix(name);
  for (;;) {
    signal.throwIfAborted();
    const { header, kvs } = await session.client.range(firstCreated(prefix), session.call());
    const [kv] = kvs;
    const leader =
      kv === undefined
        ? await firstCandidate(session, { prefix, from: header?.revision ?? 0, signal })
        : { header, kv };
    show(RangeResponse.create({ header: leader.header, kvs: [leader.kv] }));
    const from = Math.max(leader.header?.revision ?? 0, leader.kv.modRevision) + 1;
    await watchUntil(session, { range: keyFrom(leader.kv.key, from), signal }, (response) => {
      for (const event of response.events) {
        if (event.type === EventEventType.DELETE) return true;
        show(RangeResponse.create({ header: response.header, kvs: event.kv === undefined ? [] : [event.kv] }));
      }
      return undefined;
    });
  }
}

function firstCandidate(
  session: Session,
  { prefix, from, signal }: { prefix: Buffer; from: number; signal: AbortSignal },
): Promise<Sighting> {
  const range = { ...keyFrom(prefix, from), ...prefixRange(prefix) };
  return watchUntil(session, { range, signal }, ({ header, events }) => {
    const kv = events.find(({ type }) => type === EventEventType.PUT)?.kv;
    // The header has the revision of the last of several puts; the watch of the key continues after
    // this one.
    return kv === undefined || header === undefined
      ? undefined
      : { header: { ...header, revision: kv.modRevision }, kv };
  });
}
