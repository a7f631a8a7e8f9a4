// Made-up sites whose hosts report what they use: a small shop with a broken canary, and a large site.
// The keys are those that hosts would write.

import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { PutRequest, RequestOp, TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { instanceKey, nodeKey } from '../../../registry/records/layouts/key-layout.ts';
import {
  latencyBucket,
  type OutlierReport,
  type TrafficReport,
  trafficRecords,
} from '../../../registry/records/reports/proxy-reports.ts';
import { readerRecordsOf } from '../../../registry/records/reports/reader-record.ts';
import { reporterKey } from '../../../registry/records/reports/usage-keys.ts';
import {
  type Demand,
  type UsageRecord,
  type Use,
  usageRecords,
} from '../../../registry/records/reports/usage-record.ts';

const hourMs = 3_600_000;
const putsPerTxn = 100;

export interface SiteHost {
  readonly node: string;
  readonly runs: readonly string[];
  /** With `hoursAgo`, the use has ended. */
  readonly uses?: readonly (Demand & { readonly hoursAgo?: number })[];
  readonly missing?: readonly Demand[];
  readonly scanners?: readonly string[];
}

export interface Site {
  readonly hosts: readonly SiteHost[];
  /** Ids of instances whose checks fail. */
  readonly critical?: readonly string[];
  /** The id of an instance that passes, and fails half of the requests of all its proxies but the last. */
  readonly canary?: string;
}

export const dns = (name: string): Demand => ({ name, how: 'dns' });
export const proxied = (name: string): Demand => ({ name, how: 'proxy' });
export const calledBy = (service: string, name: string): Demand => ({
  name,
  how: 'api',
  caller: { service, evidence: 'token' },
});

function several(name: string, count: number, host: Omit<SiteHost, 'node'>): SiteHost[] {
  return Array.from({ length: count }, (_, index) => ({ node: `${name}-${index + 1}`, ...host }));
}

export const shop: Site = {
  hosts: [
    ...several('front', 4, { runs: ['web'], uses: [proxied('cart'), proxied('catalog'), dns('search')] }),
    ...several('app', 3, {
      runs: ['cart', 'catalog'],
      uses: [dns('db'), calledBy('cart', 'payments'), calledBy('cart', 'sessions')],
    }),
    {
      node: 'edge-1',
      runs: ['gateway'],
      uses: [{ ...proxied('web'), caller: { service: 'gateway', evidence: 'route' } }],
    },
    ...several('pay', 2, { runs: ['payments'], uses: [calledBy('payments', 'db')] }),
    ...several('data', 2, { runs: ['db', 'search', 'sessions'] }),
    { node: 'jobs-1', runs: ['reports'], uses: [{ ...dns('db'), tag: 'v1', hoursAgo: 9 }], missing: [dns('paymnets')] },
    { node: 'ops-1', runs: ['wiki'], scanners: ['Prometheus'] },
  ],
  critical: ['search-2'],
  canary: 'cart-3',
};

export interface SiteSize {
  readonly services: number;
  readonly hosts: number;
  /** With more than the default of two, each host runs a random set and uses as many. */
  readonly servicesPerHost?: number;
}

/** Services with low numbers are used most. */
export function largeSite({ hosts, services, servicesPerHost = 2 }: SiteSize): Site {
  const { next } = seededRandom(5);
  const name = (number: number): string => `svc-${Math.floor(number) % services}`;
  const hostOf = (index: number): SiteHost => {
    const isShared = servicesPerHost > 2;
    const runs = Array.from({ length: servicesPerHost }, (_, at) =>
      name(isShared ? next() * services : 2 * index + at),
    );
    const uses = Array.from({ length: isShared ? servicesPerHost : 4 }, () => name(next() ** 3 * services));
    return {
      node: `host-${index}`,
      runs: [...new Set(runs)],
      uses: uses.map((used, at) => (at === 0 ? calledBy(runs[0]!, used) : proxied(used))),
      missing: index % 100 === 7 ? [dns(`scv-${index}`)] : [],
    };
  };
  return {
    hosts: Array.from({ length: hosts }, (_, index) => hostOf(index)),
    critical: ['svc-31-1', 'svc-420-1'],
    canary: 'svc-0-1',
  };
}

interface Placed {
  readonly service: string;
  readonly id: string;
  readonly slot: string;
  readonly node: string;
}

function instancesOf({ hosts }: Site): Placed[] {
  const counts = new Map<string, number>();
  return hosts.flatMap(({ node, runs }) =>
    runs.map((service) => {
      counts.set(service, (counts.get(service) ?? 0) + 1);
      const id = `${service}-${counts.get(service)}`;
      return { service, id, slot: id, node };
    }),
  );
}

function proxiesOf({ hosts }: Site, service: string | undefined): string[] {
  return hosts.flatMap(({ node, uses = [] }) =>
    uses.some(({ how, name }) => how === 'proxy' && name === service) ? node : [],
  );
}

/** Keys and values. */
export function siteKeys(site: Site, nowMs: number): (readonly [string, string])[] {
  const instances = instancesOf(site);
  const canary = instances.find(({ id }) => id === site.canary);
  const complaining = new Set(proxiesOf(site, canary?.service).slice(0, -1));
  const complaint: OutlierReport | undefined = canary && {
    ...canary,
    requests: 50,
    failed: 26,
    kind: 'status',
    isAvoided: false,
    sinceMs: nowMs - 240_000,
  };
  const used = ({ hoursAgo, ...demand }: NonNullable<SiteHost['uses']>[number]): Use =>
    hoursAgo === undefined
      ? { ...demand, lastMs: nowMs, isOngoing: true }
      : { ...demand, lastMs: nowMs - hoursAgo * hourMs };
  const pairs = instances.map(({ id, node, service }): [string, object] => {
    const status = site.critical?.includes(id) ? 'critical' : 'passing';
    const checks = [
      { id: 'http', type: 'http', status, output: status === 'passing' ? '' : '503 Service Unavailable' },
    ];
    const tags = [id === site.canary ? 'canary' : 'v1'];
    return [
      instanceKey(service, id),
      { address: '127.0.0.1', port: 8000, node, status, checks, tags, since: nowMs - hourMs },
    ];
  });
  for (const { missing = [], node, scanners = [], uses = [] } of site.hosts) {
    const record: UsageRecord = {
      datacenter: 'dc1',
      sinceMs: nowMs - 12 * 24 * hourMs,
      writtenMs: nowMs,
      uses: uses.map(used),
      missing: missing.map(used),
      scanners: scanners.map((name) => used({ name, how: 'api' })),
    };
    pairs.push(
      [nodeKey(node), { address: '127.0.0.1' }],
      [usageRecords.prefix + reporterKey({ node, role: 'host' }), record],
      [
        `${readerRecordsOf(`host on ${node}`)}1`,
        { name: `host on ${node}`, revision: 1, ...(complaining.has(node) && { complaints: [complaint] }) },
      ],
    );
  }
  return pairs.map(([key, value]) => [key, JSON.stringify(value)]);
}

export function writeSite(client: Pick<Service, 'txn'>, site: Site, nowMs: number): Promise<void> {
  return write(client, siteKeys(site, nowMs));
}

/** One round of reports about the service of the canary. */
export function trafficKeys(site: Site): (readonly [string, string])[] {
  const all = instancesOf(site);
  const service = all.find(({ id }) => id === site.canary)!.service;
  const report: TrafficReport = {
    spanMs: 2_000,
    services: [service],
    instances: all
      .filter((instance) => instance.service === service)
      .map((instance, index) => {
        const isCanary = instance.id === site.canary;
        const [usualMs, slowMs] = isCanary ? [31, 840] : [11 + index, 48 - 9 * index];
        const latencies = { [latencyBucket(usualMs)]: 47, [latencyBucket(slowMs)]: 3 };
        return { ...instance, requests: 50, failed: isCanary ? 26 : 0, latencies };
      }),
  };
  return proxiesOf(site, service).map((node) => [
    trafficRecords.prefix + reporterKey({ node, role: 'host' }),
    JSON.stringify(report),
  ]);
}

export function reportTraffic(client: Pick<Service, 'txn'>, site: Site): Promise<void> {
  return write(client, trafficKeys(site));
}

async function write(client: Pick<Service, 'txn'>, pairs: readonly (readonly [string, string])[]): Promise<void> {
  for (let start = 0; start < pairs.length; start += putsPerTxn) {
    const success = pairs
      .slice(start, start + putsPerTxn)
      .map(([key, value]) =>
        RequestOp.create({ requestPut: PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value) }) }),
      );
    await client.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs: 10_000 }));
  }
}
