// The checks to which sessions can be bound. Those of this agent's own services come from the agent
// itself, because the registry learns of a change a little later.

import type { Topic } from '../registry/catalog/source.ts';
import type { CheckStatus } from '../registry/records/instances/instance.ts';
import type { SessionChecks } from './api/session-routes.ts';
import type { RegistryReader } from './registry-reader.ts';
import type { AgentControl } from './requests/agent-control.ts';
import { catalogReads } from './requests/catalog-reads.ts';
import type { CatalogCheck } from './requests/catalog-shapes.ts';
import { readQuery } from './requests/read-query.ts';
import { agentCheckId } from './state/running-checks.ts';

type OwnServices = Pick<AgentControl, 'services' | 'nodeHealth'>;

export function ownChecks(own: OwnServices): ReadonlyMap<string, CheckStatus> {
  const checks = own
    .services()
    .flatMap((service) => service.checks.map((check) => [agentCheckId(service, check), check.state.status] as const));
  const ofNode = own.nodeHealth.checks.map(({ definition, state }) => [definition.id, state.status] as const);
  return new Map([...checks, ...ofNode]);
}

export function sessionChecks(
  node: string,
  own: OwnServices & Pick<AgentControl, 'self'>,
  registry: RegistryReader,
  endsWithNodeMs?: number,
): SessionChecks {
  const health = catalogReads.find(({ path }) => path === 'health/node');
  return {
    node,
    endsWithNodeMs,
    isSecured: own.self().usesCredentials === true,
    confirm: async () => void (await registry.confirmed('routing')),
    async failedAt(name, sinceRevision = Number.POSITIVE_INFINITY) {
      const known = (await registry.current({ node: name })).node(name);
      const isRegistered = known !== undefined && known.createRevision <= sinceRevision;
      const failed = (await registry.current({ node: name, isFailed: true })).failed.node(name);
      return failed?.createRevision ?? (isRegistered ? undefined : 'gone');
    },
    follow(name, { hasChecks }, listener) {
      const topics: readonly Topic[] = [hasChecks ? 'everything' : { node: name }, { node: name, isFailed: true }];
      const ends = [
        registry.catalog.changes.subscribeToNode(name, listener),
        ...topics.map((topic) => registry.resolver.follow(topic)),
      ];
      return () => {
        for (const end of ends) end();
      };
    },
    async nodeNamed(name) {
      const isSame = (other: string): boolean => other.toLowerCase() === name.toLowerCase();
      if (isSame(node)) return node;
      // Sessions can be listed without the registry.
      const catalog = await registry.current({ node: name, isTyped: true }).catch(() => undefined);
      const known = catalog?.node(name)?.name;
      return known !== undefined && isSame(known) ? known : name;
    },
    async of(name) {
      if (name === node) return ownChecks(own);
      const catalog = await registry.current();
      const found = health?.answer(catalog, name, {
        ...readQuery({}),
        datacenter: '',
      }) as readonly CatalogCheck[];
      if (found.length === 0 && catalog.node(name) === undefined) return undefined;
      return new Map(found.map(({ CheckID, Status }) => [CheckID, Status]));
    },
  };
}
