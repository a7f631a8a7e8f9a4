// Finds the instances that must not be held, because somebody else registered their address while
// their leases were running out. succession.ts notices what is registered after that.

import * as m from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { parseInstance, servicesPrefix } from '../model/key-layout.ts';
import type { LeaseWatch } from './lease-watch.ts';
import { placeOf, type Silent, type Succession } from './succession.ts';

/** Only the latest registrations are looked at, and briefly, because readers are waiting. */
const registrationsMax = 2_000;
const timeoutMs = 2_000;

export interface ClaimSources {
  readonly service: Service;
  readonly prefix: string;
  readonly leases: LeaseWatch;
  readonly succession: Succession;
}

/** Rejects if the cluster does not answer. */
export async function claimedAmong<T extends Silent>(silent: readonly T[], sources: ClaimSources): Promise<Set<T>> {
  const { leases, prefix, service, succession } = sources;
  const request = m.RangeRequest.create({
    ...prefixRange(servicesPrefix(prefix)),
    minCreateRevision: silent.reduce((least, { heardRevision }) => Math.min(least, heardRevision), Infinity) + 1,
    sortTarget: m.RangeRequestSortTarget.CREATE,
    sortOrder: m.RangeRequestSortOrder.DESCEND,
    limit: registrationsMax,
  });
  const occupants = new Map<string | undefined, m.KeyValue[]>();
  for (const kv of (await service.range(request, outgoingCall({ timeoutMs }))).kvs) {
    const parsed = parseInstance(kv.key, kv.value, prefix);
    const place = 'instance' in parsed ? placeOf(parsed.instance) : undefined;
    if (place !== undefined) occupants.set(place, [...(occupants.get(place) ?? []), kv]);
  }
  const claimed = new Set<T>();
  await Promise.all(
    silent.map(async (each) => {
      const newer = (occupants.get(placeOf(each.instance)) ?? []).filter(
        ({ key, createRevision }) =>
          createRevision > each.heardRevision && succession.isNewBeside(key.toString(), each),
      );
      // Those whose leases are running out as well have shared the address, and share the outage.
      if (newer.length > (await leases.fadingAmong(newer.map(({ lease }) => lease)))) claimed.add(each);
    }),
  );
  return claimed;
}
