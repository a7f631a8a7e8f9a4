// The callers that the map shows for each intention: those that it refuses, those that it allows, and
// those among them that nobody uses. Pure.

import type { Steps } from '../common/runtime/steps.ts';
import { nodesByAddress, refusalsOf } from '../network/intentions/refusals.ts';
import type { GuardRecords } from '../network/intentions/review.ts';
import type { Catalog } from '../registry/catalog/catalog.ts';
import { labelOfService, nameMark } from '../registry/model/dns-label.ts';
import type { ClusterUsage } from '../registry/usage/cluster-usage.ts';
import type { JudgedCaller, NameNode } from './usage-messages.ts';

/** By the label of each service with an intention. The refused come first. */
export function* judgedCallers(
  catalog: Catalog,
  usage: ClusterUsage,
  records: GuardRecords,
): Steps<Map<string, JudgedCaller[]>> {
  const owners = nodesByAddress(records, [...catalog.nodes()]);
  const judged = new Map<string, JudgedCaller[]>();
  for (const [service, intention] of [...catalog.routing.intentions.byLabel]) {
    yield;
    const using = usage.records.filter(({ uses }) =>
      uses.some(({ datacenter, name }) => name === service && datacenter === undefined),
    );
    const hosts = new Set(using.map(({ node }) => node));
    const used = new Set(records.callers.filter(({ node }) => hosts.has(node)).map(({ name }) => name));
    const refused = refusalsOf({ service, intention, records, owners }, usage.nowMs).map(
      ({ advice, caller, who }): JudgedCaller => ({
        // An allowed caller can be refused on a single host, which lacks a guard.
        node: caller === undefined || intention.callers.includes(caller) ? sourceNode(who) : callerNode(caller),
        admission: intention.mode === 'enforce' ? 'refused' : 'would-be-refused',
        advice,
      }),
    );
    judged.set(service, [
      // The order does not depend on the time of a sighting, so the drawing stays in place.
      ...[...new Map(refused.map((it) => [it.node.id, it])).values()].sort((a, b) => (a.node.id < b.node.id ? -1 : 1)),
      ...intention.callers.map(
        (name): JudgedCaller => ({ node: callerNode(name), admission: used.has(name) ? 'allowed' : 'unused' }),
      ),
      ...intention.networks.map((network): JudgedCaller => ({ node: sourceNode(network), admission: 'allowed' })),
    ]);
  }
  return judged;
}

function callerNode(name: string): NameNode {
  return { id: labelOfService(name), kind: 'service', name };
}

function sourceNode(name: string): NameNode {
  return { id: `source:${nameMark(name)}`, kind: 'source', name };
}
