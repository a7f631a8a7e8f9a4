// Reads the registry for an overview. A service whose instances all pass, and of which no other record speaks, is
// only counted from its keys (instance-summary.ts). The others are read as a whole, as in registry-read.ts.

import { eachKey } from '../../common/client/pages.ts';
import type { MaybePromise } from '../../common/wire/api/call.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { get } from '../../common/wire/api/txn.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import { instanceRecords } from '../../registry/records/instances/instance-value.ts';
import { type InstanceSummary, readSummary, vouching } from '../../registry/records/keeper/instance-summary.ts';
import { nodeOfSlot } from '../../registry/records/layouts/instance-slot.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { askCluster, storeOf } from '../cluster-call.ts';
import { ifAllowed } from '../exit-error.ts';
import type { Session } from '../session.ts';
import {
  type CatalogExtras,
  namePageKeys,
  pagesOf,
  type ReadRegistry,
  readMarkRows,
  readRegistry,
  readRoutingRows,
  registryOf,
} from './registry-read.ts';

/** etcd's default --max-txn-ops is 128. */
const keysPerCall = 100;
/** For more of the instances, reading all in pages is quicker. */
const readPartMax = 1 / 3;

export interface CountedService {
  readonly label: string;
  readonly name: string;
  /** One for each instance. */
  readonly nodes: readonly string[];
}

/** Catalog and instances lack the services that are `counted`. */
export interface Survey extends ReadRegistry {
  readonly counted: readonly CountedService[];
}

export interface SurveyOptions extends CatalogExtras {
  /** Which further services the caller needs as a whole. The catalog has everything but the instances. */
  readonly wanted?: ((catalog: Catalog) => MaybePromise<(service: CountedService) => boolean>) | undefined;
}

interface KeyedService extends CountedService {
  readonly nodes: string[];
  readonly keys: Buffer[];
  isPlain: boolean;
}

export async function surveyRegistry(session: Session, options: SurveyOptions = {}): Promise<Survey> {
  // Nobody sums up the layouts of other systems, which may add instances to any service.
  const summary = options.layouts?.length ? undefined : (await ifAllowed(readSummary(storeOf(session))))?.summary;
  const survey = summary && (await readPart(session, summary, options));
  return survey ?? { ...(await readRegistry(session, undefined, options)), counted: [] };
}

/** The instances include all that run on this node, or that are copies from it. */
export function surveyNode(session: Session, node: string): Promise<Survey> {
  return surveyRegistry(session, { wanted: () => (service) => service.nodes.includes(node) });
}

/** Undefined if all instances must be read. */
async function readPart(
  session: Session,
  summary: InstanceSummary,
  options: SurveyOptions,
): Promise<Survey | undefined> {
  const { revision, services } = await readKeyedServices(session, summary);
  const [routing, marks] = await Promise.all([
    readRoutingRows(session, options, revision),
    readMarkRows(session, undefined, revision),
  ]);
  const bare = registryOf({ rows: [...routing, ...marks], revision }, options);
  const [isAmended, isWanted] = [amendedBy(bare.catalog), await options.wanted?.(bare.catalog)];
  const { counted = [], read = [] } = Object.groupBy(services, (service) =>
    service.isPlain && !isAmended(service) && !isWanted?.(service) ? 'counted' : 'read',
  );
  const keys = read.flatMap((service) => service.keys).sort(Buffer.compare);
  if (keys.length === 0) return { ...bare, counted };
  if (keys.length > readPartMax * services.reduce((sum, service) => sum + service.keys.length, 0)) return undefined;
  const rows = await readValues(session, keys, revision);
  return { ...registryOf({ rows: [...routing, ...rows, ...marks], revision }, options), counted };
}

/** In the order of their keys. Names that have the same label are one service. */
async function readKeyedServices(session: Session, summary: InstanceSummary) {
  const isVouched = vouching(summary);
  const byLabel = new Map<string, KeyedService>();
  let last: { readonly name: string; readonly service: KeyedService } | undefined;
  const range = { ...instanceRecords.range, limit: namePageKeys, keysOnly: true };
  const revision = await eachKey(pagesOf(session), range, ({ key, modRevision }) => {
    const path = key.toString('utf8', instanceRecords.prefix.length);
    const slash = path.indexOf('/');
    const name = path.slice(0, slash);
    if (last?.name !== name) {
      const service = byLabel.getOrInsertComputed(labelOfService(name), (label) => {
        return { label, name, nodes: [], keys: [], isPlain: true };
      });
      last = { name, service };
    }
    const { service } = last;
    service.isPlain &&= name === service.name && isVouched(path, modRevision);
    service.nodes.push(nodeOfSlot(path.slice(slash + 1)) ?? '');
    service.keys.push(key);
  });
  return { revision, services: [...byLabel.values()] };
}

/** The services whose instances a catalog may show in another state than they are stored in. */
function amendedBy(catalog: Catalog): (service: CountedService) => boolean {
  const { drains, routing } = catalog;
  const drained = new Set(Array.from(drains.newestByService().keys(), labelOfService));
  return ({ label, nodes }) =>
    catalog.service(label) !== undefined ||
    drained.has(label) ||
    nodes.some((node) => drains.hasNode(node)) ||
    routing.intentions.byLabel.has(label) ||
    routing.rules.splitOf(label).length > 0;
}

async function readValues(session: Session, keys: readonly Buffer[], revision: number): Promise<KeyValue[]> {
  const rows: KeyValue[] = [];
  for (let start = 0; start < keys.length; start += keysPerCall) {
    const success = keys.slice(start, start + keysPerCall).map((key) => get({ key, revision }));
    const { responses } = await askCluster(session, 'txn', { success });
    rows.push(...responses.flatMap(({ responseRange }) => responseRange?.kvs ?? []));
  }
  return rows;
}
