// Finds the instances that must not be held, because somebody else registered their address while
// their leases were running out. succession.ts notices what is registered after that.

import { prefixRange } from '../../common/client/prefix-range.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { servicesPrefix } from '../model/key-kinds.ts';
import { parseInstance } from '../model/key-layout.ts';
import { Evidence } from './evidence.ts';
import { longestTtl } from './hold-decision.ts';
import { keeperCall, type TermContext } from './keeper-calls.ts';
import { LeaseWatch } from './lease-watch.ts';
import type { Loss } from './losses.ts';
import { placeOf, type Succession } from './succession.ts';

/** Only the latest registrations are looked at, and briefly, because readers are waiting. */
const registrationsMax = 2_000;
const evidenceMs = 2_000;

/** Without an answer of the cluster, no address counts as claimed. Never rejects. */
export async function claimedAmong(
  losses: readonly Loss[],
  succession: Succession,
  context: TermContext,
): Promise<ReadonlySet<Loss>> {
  const { prefix, service } = context;
  const evidence = new Evidence(context, evidenceMs);
  const leases = new LeaseWatch(service, evidence, longestTtl(losses));
  const request = m.RangeRequest.create({
    ...prefixRange(servicesPrefix(prefix)),
    minCreateRevision: losses.reduce((least, { heardRevision }) => Math.min(least, heardRevision), Infinity) + 1,
    sortTarget: m.RangeRequestSortTarget.CREATE,
    sortOrder: m.RangeRequestSortOrder.DESCEND,
    limit: registrationsMax,
  });
  // `Evidence` logs the cause.
  const latest = await evidence.ask(() => service.range(request, keeperCall())).catch(() => undefined);
  const occupants = new Map<string | undefined, m.KeyValue[]>();
  for (const kv of latest?.kvs ?? []) {
    const parsed = parseInstance(kv.key, kv.value, prefix);
    const place = 'instance' in parsed ? placeOf(parsed.instance) : undefined;
    if (place !== undefined) occupants.set(place, [...(occupants.get(place) ?? []), kv]);
  }
  const claimed = new Set<Loss>();
  await Promise.all(
    losses.map(async (loss) => {
      const newer = (occupants.get(placeOf(loss.instance)) ?? []).filter(
        ({ key, createRevision }) =>
          createRevision > loss.heardRevision && succession.isNewBeside(key.toString(), loss),
      );
      // Those whose leases are running out as well have shared the address, and share the outage.
      if (newer.length > (await leases.fadingAmong(newer.map(({ lease }) => lease)))) claimed.add(loss);
    }),
  );
  evidence.close('cannot find out whether others have taken the addresses of expired instances');
  return claimed;
}
