// Sets up who may use the agent's HTTP port, and checks open streams again when tokens or ACLs change.

import type { HostAcls } from '../access/acl/host-acls.ts';
import { audienceOf } from '../access/acl/operations-sight.ts';
import type { Logger } from '../common/log.ts';
import type { MetricsRegistry } from '../common/metrics/metrics.ts';
import { isOpenToNetwork } from '../common/port/serve/exposure.ts';
import type { TokenSource } from '../common/port/serve/token-source.ts';
import type { Clock, Timer } from '../common/runtime/clock.ts';
import type { Catalog } from '../registry/catalog/catalog.ts';
import type { Agent } from './agent.ts';
import type { DemandedProtection } from './demanded-protection.ts';
import type { HttpListener } from './listen.ts';
import type { RegistryReader } from './registry-reader.ts';
import { ApiAccess } from './requests/api-access.ts';

/** The streams of a token that has expired end within this time, also after a jump of the clock. */
const reviewEveryMs = 10_000;

interface AccessParts {
  readonly acls: HostAcls | undefined;
  readonly listeners: readonly HttpListener[];
  readonly log: Logger;
  readonly metrics: MetricsRegistry;
  readonly protection?: DemandedProtection | undefined;
  readonly registry: RegistryReader;
  readonly tokens: TokenSource;
  readonly trustsNetwork?: boolean;
}

export function openAccess(parts: AccessParts): ApiAccess {
  const { acls, listeners, log, metrics, protection, registry, tokens, trustsNetwork } = parts;
  const isOpenPort = !trustsNetwork && listeners.some(({ address }) => isOpenToNetwork(address));
  if (tokens.current === undefined && isOpenPort) {
    log.warn(
      'the HTTP API refuses requests from other hosts until the agent has a token: ' +
        'rollcall token create FILE, then --http-token-file FILE',
    );
  }
  const access = new ApiAccess({ acls, tokens, isOpenPort, protection });
  tokens.onChange = () => access.tokensChanged();
  if (protection) protection.onRefusal = () => access.tokensChanged();
  const catalog = (): Catalog => registry.resolver.status.catalog;
  if (acls) metrics.audience = audienceOf(acls, catalog, (client) => access.rightsOf(client));
  return access;
}

export function reviewReaders(
  access: ApiAccess,
  {
    acls,
    clock,
    polls,
  }: { readonly acls: HostAcls | undefined; readonly clock: Clock; readonly polls: Agent['polls'] },
): { close(): void } {
  let timer: Timer | undefined;
  const review = (): void => {
    access.tokensChanged();
    timer?.cancel();
    timer = access.hasAcls ? clock.after(reviewEveryMs, review) : undefined;
  };
  const forget = acls?.onChange(() => {
    review();
    polls.allChanged();
  });
  review();
  return {
    close() {
      forget?.();
      timer?.cancel();
    },
  };
}
