// One reading of the reports of all hosts, as pages get it: the callers of a service, and the map.
// Each answer has a bounded size, and is computed once however many pages ask. Pure.

import type { Catalog } from '../registry/catalog/catalog.ts';
import type { Instance } from '../registry/model/instance.ts';
import { type Caller, UsageIndex } from '../registry/usage/callers.ts';
import type { ClusterUsage } from '../registry/usage/cluster-usage.ts';
import { wholeDrawing } from './map-drawing.ts';
import { neighborhoodOf } from './neighborhood.ts';
import { type CallerRow, listed, type ServiceCallers, type ServiceMap, type UsageLimits } from './usage-messages.ts';
import { UseGraph } from './use-graph.ts';

const callersMax = 100;
/** Services of one host, tags of one caller, readers of everything, and hosts that do not report. */
const namesMax = 8;
const missingMax = 100;
const mostUsedMax = 1_000;
/** Further answers are computed for each request. */
const keptAnswersMax = 200;

interface WholeMap extends Pick<ServiceMap, 'missing' | 'mostUsed'> {
  readonly graph: UseGraph;
}

export class UsageView {
  readonly #usage: ClusterUsage;
  readonly #services: ReadonlyMap<string, string>;
  readonly #index: UsageIndex;
  readonly #limits: UsageLimits;
  readonly #callers = new Map<string, ServiceCallers>();
  readonly #maps = new Map<string, ServiceMap>();
  #whole: WholeMap | undefined;

  constructor(usage: ClusterUsage, catalog: Catalog) {
    this.#usage = usage;
    this.#services = new Map(Array.from(catalog.services(), ({ label, name }) => [label, name]));
    this.#index = new UsageIndex({ usage, instances: instancesIn(catalog) });
    const { knownSinceMs, notReporting } = this.#index.coverage();
    const scanners = this.#index.scanners().map(({ host, program }) => ({ host, program }));
    this.#limits = {
      knownSince: knownSinceMs,
      notReporting: listed(notReporting, namesMax),
      scanners: listed(scanners, namesMax),
    };
  }

  callers(label: string): ServiceCallers {
    return kept(this.#callers, label, () => {
      const rank = ({ caller, isInUse }: Caller): number => 2 * Number(isInUse) + Number(caller !== undefined);
      const { first, total } = listed(
        this.#index.callers(label).sort((a, b) => rank(b) - rank(a)),
        callersMax,
      );
      return { callers: { first: first.map(callerRow), total }, limits: this.#limits };
    });
  }

  /** `focus`: the id of a node; empty for the whole map. */
  map(focus: string): ServiceMap {
    return kept(this.#maps, focus, () => {
      const { graph, ...lists } = this.#wholeMap();
      const part = focus === '' ? { drawing: wholeDrawing(graph) } : neighborhoodOf(graph, focus);
      return { focus, ...part, ...lists, limits: this.#limits };
    });
  }

  #wholeMap(): WholeMap {
    if (this.#whole !== undefined) return this.#whole;
    const missing = listed(this.#index.missing(), missingMax);
    const graph = new UseGraph({
      records: this.#usage.records,
      services: this.#services,
      servicesOn: (node) => this.#index.servicesOn(node),
      missing: missing.first,
    });
    const mostUsed = listed(graph.mostUsed(), mostUsedMax);
    this.#whole = { graph, mostUsed, missing: { first: graph.missing, total: missing.total } };
    return this.#whole;
  }
}

export function* instancesIn(catalog: Catalog): Generator<Instance> {
  for (const entry of catalog.services()) for (const { instance } of entry.whole().members()) yield instance;
}

function callerRow({ hostDatacenter: _, hostServices, tags, ...caller }: Caller): CallerRow {
  return { ...caller, hostServices: listed(hostServices, namesMax), tags: listed(tags, namesMax) };
}

function kept<T>(answers: Map<string, T>, question: string, compute: () => T): T {
  const answer = answers.get(question) ?? compute();
  if (answers.size < keptAnswersMax) answers.set(question, answer);
  return answer;
}
