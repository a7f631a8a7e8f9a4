// Reads the present health of a service or a node, for alias checks: of this agent from memory, of
// others from the registry.

import type { Catalog } from '../registry/catalog/catalog.ts';
import type { Need } from '../registry/catalog/source.ts';
import type { Instance } from '../registry/records/instances/instance.ts';
import { nodeNameOf } from '../registry/records/nodes/node.ts';
import type { ReadHealth } from './checks/alias-probe.ts';
import type { AliasTarget } from './checks/check-definition.ts';
import { worstStatus } from './checks/check-status.ts';
import { type ProbeResult, probeResult } from './checks/probe.ts';
import type { LocalService } from './state/local-service.ts';
import { isHealthCheck } from './state/local-service.ts';

/** Consul's words: tests of its client libraries compare them. */
const allPassing = 'All checks passing.';

export interface HealthSources {
  readonly node: string;
  /** Looks up a service of this agent by its id. */
  readonly service: (id: string) => LocalService | undefined;
  /** Rejects if the registry cannot be read. */
  readonly catalog: (need?: Need) => Promise<Catalog>;
}

export function healthReader({ node: ownNode, service: localService, catalog }: HealthSources): ReadHealth {
  const found = new Map<string, FoundInstance>();
  return async ({ node = ownNode, service }) => {
    if (service === undefined) return nodeHealth(await catalog({ node, isTyped: true }), node);
    if (node.toLowerCase() === ownNode.toLowerCase()) return localHealth(service, localService);
    const registry = await catalog();
    const key = JSON.stringify([node, service]);
    const revision = registry.changes.ofNode(node);
    let known = found.get(key);
    if (known?.revision !== revision) {
      known = { revision, instance: findInstance(registry, { node, service }) };
      found.set(key, known);
    }
    return instanceHealth(known.instance, `${service} on ${node}`);
  };
}

/** The result of a search through the whole registry, valid until something changes on the node. */
interface FoundInstance {
  readonly revision: number;
  readonly instance: Instance | undefined;
}

function nodeHealth(catalog: Catalog, name: string): ProbeResult {
  const node = catalog.node(name);
  if (node === undefined) return probeResult('critical', `no agent is registered for the node ${name}`);
  const failing = (node.checks ?? []).filter(({ status }) => status !== 'passing');
  const status = worstStatus(failing.map((check) => check.status));
  const reasons = failing.map(({ id, output }) => `${id}: ${output}`);
  return probeResult(status, [`the agent of ${name} is alive`, ...reasons].join('; '));
}

function localHealth(id: string, find: HealthSources['service']): ProbeResult {
  const service = find(id);
  if (service === undefined) return probeResult('critical', `no service with the id ${id} on this agent`);
  const circle = circleFrom(id, find);
  if (circle !== undefined) return probeResult('critical', `alias checks in a circle: ${circle.join(', ')}`);
  const { checks, status } = service;
  if (status === 'passing') return probeResult(status, allPassing);
  const decisive = checks.filter(isHealthCheck).filter(({ state }) => state.status === status);
  const reasons = decisive.map(({ definition, state }) => `${definition.id}: ${state.summary}`);
  // The status also includes the checks and the maintenance of the node.
  const reason = reasons.length === 0 ? 'because of its node or maintenance' : reasons.join('; ');
  return probeResult(status, `${id} is ${status}; ${reason}`);
}

/** Services whose alias checks lead back to `id`: they would keep each other critical for ever. */
function circleFrom(id: string, find: HealthSources['service']): readonly string[] | undefined {
  const seen = new Set<string>();
  const open = [id];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    if (seen.has(next)) continue;
    seen.add(next);
    for (const { definition } of find(next)?.checks ?? []) {
      const { target } = definition;
      if (target.kind !== 'alias' || target.service === undefined || target.node !== undefined) continue;
      if (target.service === id) return [...seen];
      open.push(target.service);
    }
  }
  return undefined;
}

function findInstance(catalog: Catalog, { node, service }: Required<AliasTarget>): Instance | undefined {
  for (const entry of catalog.services()) {
    for (const { instance } of entry.whole().members()) {
      if (instance.id === service && nodeNameOf(instance).toLowerCase() === node?.toLowerCase()) return instance;
    }
  }
  return undefined;
}

function instanceHealth(instance: Instance | undefined, name: string): ProbeResult {
  if (instance === undefined) return probeResult('critical', `${name} is not registered`);
  const { status } = instance;
  if (status === 'passing') return probeResult(status, allPassing);
  return probeResult(status === 'draining' ? 'critical' : status, `${name} is ${status}`);
}
