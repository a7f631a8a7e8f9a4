// One reading of the reports of all hosts, as pages get it: the callers of a service, and the map.
// Each answer has a bounded size, and is computed once however many pages ask. Pure.

import type { Steps } from '../../common/runtime/tasks/steps.ts';
import { nodesByAddress, refusalsOf } from '../../network/intentions/refusals.ts';
import type { GuardRecords } from '../../network/intentions/review.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import { labelOfService, nameMark } from '../../registry/records/names/dns-label.ts';
import { type Caller, UsageIndex } from '../../registry/usage/callers.ts';
import type { ClusterUsage } from '../../registry/usage/cluster-usage.ts';
import { wholeDrawing } from './map-drawing.ts';
import { neighborhoodOf } from './neighborhood.ts';
import {
  type CallerRow,
  type JudgedCaller,
  listed,
  type NameNode,
  type ServiceCallers,
  type ServiceMap,
  type UsageLimits,
} from './usage-messages.ts';
import { UseGraph } from './use-graph.ts';

const callersMax = 100;
/** Services of one host, tags of one caller, readers of everything, and hosts that do not report. */
const namesMax = 8;
const missingMax = 100;
const mostUsedMax = 1_000;
/** Further answers are computed for each request. */
const keptAnswersMax = 200;

interface Derived extends Pick<ServiceMap, 'limits' | 'missing' | 'mostUsed'> {
  readonly index: UsageIndex;
  readonly graph: UseGraph;
}

export class UsageView {
  readonly #derived: Derived;
  readonly #callers = new Map<string, ServiceCallers>();
  readonly #maps = new Map<string, ServiceMap>();

  private constructor(derived: Derived) {
    this.#derived = derived;
  }

  /** The catalog may change between two steps. */
  static *build(usage: ClusterUsage, catalog: Catalog, guards?: GuardRecords): Steps<UsageView> {
    const index = new UsageIndex({ usage, instances: [], aliases: catalog.routing.aliases });
    const services = new Map<string, string>();
    for (const entry of [...catalog.services()]) {
      yield;
      services.set(entry.label, entry.name);
      for (const { instance } of entry.whole().members()) index.register(instance);
    }
    const missing = listed(index.missing(), missingMax);
    const servicesOn = (node: string): readonly string[] => index.servicesOn(node);
    const judged = guards && (yield* judgedCallers(catalog, usage, guards));
    const graph = yield* UseGraph.build({
      records: usage.records,
      services,
      aliases: catalog.routing.aliases,
      servicesOn,
      missing: missing.first,
      judged,
    });
    return new UsageView({
      index,
      graph,
      limits: limitsOf(index),
      missing: { first: graph.missing, total: missing.total },
      mostUsed: listed(graph.mostUsed(), mostUsedMax),
    });
  }

  callers(label: string): ServiceCallers {
    return kept(this.#callers, label, () => {
      const rank = ({ caller, isInUse }: Caller): number => 2 * Number(isInUse) + Number(caller !== undefined);
      const { first, total } = listed(
        this.#derived.index.callers(label).sort((a, b) => rank(b) - rank(a)),
        callersMax,
      );
      return { callers: { first: first.map(callerRow), total }, limits: this.#derived.limits };
    });
  }

  /** `focus`: the id of a node; empty for the whole map. */
  map(focus: string): ServiceMap {
    return kept(this.#maps, focus, () => {
      const { graph, limits, missing, mostUsed } = this.#derived;
      const part = focus === '' ? { drawing: wholeDrawing(graph) } : neighborhoodOf(graph, focus);
      return { focus, ...part, limits, missing, mostUsed };
    });
  }
}

function limitsOf(index: UsageIndex): UsageLimits {
  const { knownSinceMs, notReporting } = index.coverage();
  const scanners = index.scanners().map(({ host, program }) => ({ host, program }));
  return {
    knownSince: knownSinceMs,
    notReporting: listed(notReporting, namesMax),
    scanners: listed(scanners, namesMax),
  };
}

function callerRow({ hostDatacenter: _, hostServices, tags, ...caller }: Caller): CallerRow {
  return { ...caller, hostServices: listed(hostServices, namesMax), tags: listed(tags, namesMax) };
}

function kept<T>(answers: Map<string, T>, question: string, compute: () => T): T {
  const answer = answers.get(question) ?? compute();
  if (answers.size < keptAnswersMax) answers.set(question, answer);
  return answer;
}

/**
 * The callers that the map shows for each intention: those that it refuses, those that it allows, and those among them
 * that nobody uses. By the label of each service with an intention. The refused come first.
 */
function* judgedCallers(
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
