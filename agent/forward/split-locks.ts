// Keeps a host that does not forward from making sessions while others do. Their locks are in Consul,
// so a lock of the same name here would have a second holder.

import { storeWithin } from '../../common/records/record-keys.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { unless } from '../../common/wire/api/errors.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { syncRecords } from '../../registry/records/sync/sync-records.ts';
import type { RegistryReader } from '../registry-reader.ts';

/** A cluster without a sync has no bridge, and its hosts need not follow all nodes. They ask again after this time. */
const askAgainMs = 5_000;
const timeoutMs = 5_000;

interface SplitLockParts {
  readonly service: Service;
  readonly registry: Pick<RegistryReader, 'current'>;
  readonly clock: Clock;
}

/** The result resolves with the reason to refuse a new session, or with undefined. */
export function splitLockCheck({ clock, registry, service }: SplitLockParts): () => Promise<string | undefined> {
  let aloneUntilMs = 0;
  return async () => {
    if (clock.monotonicMs() < aloneUntilMs) return undefined;
    const syncs = await unless(['permissionDenied'], () =>
      syncRecords.revisions(storeWithin(service, timeoutMs), { limit: 1 }),
    );
    if (!syncs?.size) {
      aloneUntilMs = clock.monotonicMs() + askAgainMs;
      return undefined;
    }
    const forwarder = Iterator.from((await registry.current('nodes')).nodes()).find((node) => node.consulForward);
    if (forwarder === undefined) return undefined;
    return `${forwarder.name} keeps its locks in Consul, so a lock here could have two holders; start this host with --consul-forward too`;
  };
}
