// The responder for the dashboard of the same process. Its questions get the answers that clients
// get, but leave no trace in metrics, in reports of use or in reports of denials: looking at a
// service must not make this host one of its callers.

import type { HostPort } from '../common/config/host-port.ts';
import { seededRandom } from '../common/runtime/random.ts';
import type { DnsNeighbor } from '../common/runtime/role.ts';
import { Responder, type ResponderOptions } from './respond/responder.ts';
import { createStats } from './stats.ts';
import type { ZoneView } from './zone/resolver.ts';

/** `options` are those of the responder for clients, which listens on `address`. */
export function neighborOf(options: ResponderOptions & { readonly view: ZoneView }, address: HostPort): DnsNeighbor {
  const { view } = options;
  const { rights } = view;
  const unreported: ZoneView = {
    ...view,
    usage: undefined,
    isOnlyLooking: true,
    rights: rights && { current: (queryToken) => rights.current(queryToken, false) },
    get freshness() {
      return view.freshness;
    },
  };
  return {
    ...address,
    domain: view.zone.domain,
    hasVirtualNames: view.virtual !== undefined,
    async respond(query) {
      // Clients get rotating records. With one seed, the page keeps its order while nothing changes.
      const own = { view: unreported, random: seededRandom(1), stats: createStats(), forwarder: undefined };
      // A client that gets a truncated answer asks again over TCP.
      return (await new Responder({ ...options, ...own }).respond(query, { transport: 'tcp', address: address.host }))!;
    },
  };
}
