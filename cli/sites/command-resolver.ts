// The resolver for a command that asks about one service. It has no history, so it gives what is
// best at this moment, and it reads another datacenter only if the answer depends on that.

import { silentLogger } from '../../common/log.ts';
import { foreignLayoutsOf } from '../../registry/catalog/foreign-options.ts';
import { defaultDatacenter } from '../../registry/records/names/dns-label.ts';
import { remoteReading } from '../../registry/records/routing/remote-reading.ts';
import { Resolver } from '../../registry/resolve/resolver.ts';
import { checkedZone } from '../../registry/sites/site-options.ts';
import { inRemote } from '../reads/remote-session.ts';
import { othersHidden, ownDatacenterText } from '../reads/routing-read.ts';
import type { Session } from '../session.ts';
import { ReadSource } from './read-source.ts';

/**
 * Calls `use` with a resolver that knows `service`. `namesDatacenter`: the caller needs the name of
 * our own even without a policy. Rejects with an ExitError if our own cluster cannot be read.
 */
export async function withResolver<T>(
  session: Session,
  { namesDatacenter = false, service }: { readonly service: string; readonly namesDatacenter?: boolean },
  use: (resolver: Resolver) => Promise<T>,
): Promise<T> {
  const foreignLayouts = foreignLayoutsOf(session.global);
  const home = new ReadSource({ service, datacenter: undefined, foreignLayouts, enter: (read) => read(session) });
  await home.read();
  const { routing } = home.catalog;
  const isNamed = namesDatacenter || routing.policies.size > 0;
  home.name = isNamed ? await ownDatacenterText(session, routing) : defaultDatacenter;
  const remotes = new Map<string, ReadSource>();
  for (const [datacenter, record] of routing.datacenters) {
    if (datacenter === home.name) continue;
    const source = new ReadSource({
      service,
      datacenter,
      enter: (read) => inRemote(session, record, read),
      translate: (reading) => remoteReading(reading, record),
    });
    remotes.set(datacenter, source);
  }
  const remote = (datacenter: string): ReadSource | undefined => {
    if (!home.knowsOthers && !remotes.has(datacenter) && datacenter !== home.name) {
      const enter = (): Promise<void> => Promise.reject(new Error(othersHidden));
      remotes.set(datacenter, new ReadSource({ service, datacenter, enter }));
    }
    return remotes.get(datacenter);
  };
  const resolver = new Resolver({
    sources: { home, remotes, remote },
    zone: checkedZone(session.global.zone).toLowerCase(),
    clock: session.clock,
    log: silentLogger,
    onChange: () => {},
  });
  return use(resolver).finally(() => resolver.close());
}
