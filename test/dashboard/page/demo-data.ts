// A made-up company on five hosts, with a day of history: for screenshots of the dashboard, and for
// readers who see it for the first time. One instance fails, one has a warning, and others are kept
// out on purpose.

import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { productVersion } from '../../../common/version.ts';
import { PutRequest, RequestOp, TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import type { CheckStatus } from '../../../registry/records/instances/instance.ts';
import { batchKey, journalRecords } from '../../../registry/records/journal/journal-batch.ts';
import { type JournalEntry, journalEntry } from '../../../registry/records/journal/journal-entry.ts';
import { instanceKey, nodeKey } from '../../../registry/records/layouts/key-layout.ts';
import { leaseRecordKey, leaseRecords } from '../../../registry/records/leases/lease-record.ts';

const minuteMs = 60_000;
const dayMs = 1_440 * minuteMs;
const hosts = 5;
const leaseTtlSeconds = 86_400;
const timeoutMs = 10_000;

/** The number of instances of each service. */
const services: Readonly<Record<string, number>> = {
  accounts: 2,
  'api-gateway': 5,
  audit: 4,
  billing: 3,
  cart: 5,
  catalog: 4,
  checkout: 4,
  exports: 2,
  fraud: 3,
  geo: 4,
  images: 5,
  inventory: 3,
  mail: 2,
  notifications: 3,
  orders: 5,
  payments: 4,
  pricing: 2,
  profiles: 3,
  queue: 3,
  recommendations: 4,
  reports: 2,
  search: 5,
  sessions: 3,
  web: 5,
};

interface Trouble {
  readonly status: 'draining' | CheckStatus;
  readonly check: string;
  readonly output: string;
  readonly minutesAgo: number;
}

const troubles: Readonly<Record<string, Trouble>> = {
  'cart-4': {
    status: 'critical',
    check: 'http',
    output: '503 Service Unavailable',
    minutesAgo: 23,
  },
  'search-3': { status: 'warning', check: 'disk', output: '91 % of /var/lib/search is used', minutesAgo: 5 },
  'exports-1': { status: 'draining', check: 'http', output: '200 OK', minutesAgo: 11 },
  'geo-2': {
    status: 'critical',
    check: '_service_maintenance:geo-2',
    output: 'new maps, ask Ines',
    minutesAgo: 71,
  },
};

/** Was deregistered, so it is not registered. */
const removed = 'cart-2';

export interface DemoTimes {
  readonly nowMs: number;
}

/** Writes the services as agents would, then the journal of the day before. */
export async function writeDemoData(client: Pick<Service, 'leaseGrant' | 'txn'>, { nowMs }: DemoTimes): Promise<void> {
  const random = seededRandom(7);
  let revision = 0;
  const write = async (puts: readonly PutRequest[]): Promise<void> => {
    const success = puts.map((requestPut) => RequestOp.create({ requestPut }));
    revision = (await client.txn(TxnRequest.create({ success }), outgoingCall({ timeoutMs }))).header?.revision ?? 0;
  };
  const put = (key: string, value: string, lease = 0n): PutRequest =>
    PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value), lease });

  const leases: bigint[] = [];
  for (let host = 1; host <= hosts; host++) {
    const request = { id: 0n, ttl: leaseTtlSeconds };
    const { id } = await client.leaseGrant(request, outgoingCall({ timeoutMs }));
    leases[host] = id;
    const node = `host-${host}`;
    const record = leaseRecords.format({
      node,
      holder: 'agent',
      ttlSeconds: 15,
      since: nowMs - dayMs,
      release: productVersion,
    });
    await write([
      put(leaseRecordKey(node, id), record, id),
      put(nodeKey(node), JSON.stringify({ address: `10.0.0.${host}` }), id),
    ]);
  }
  const registered: JournalEntry[] = [];
  for (const [index, [service, count]] of Object.entries(services).entries()) {
    const puts: PutRequest[] = [];
    const version = `${1 + (index % 3)}.${index % 7}.${index % 4}`;
    for (let number = 1; number <= count; number++) {
      const id = `${service}-${number}`;
      if (id === removed) continue;
      const host = hostOf(service, number);
      const since = nowMs - (200 + 37 * index + 2 * number) * minuteMs;
      const trouble = troubles[id];
      const check = {
        id: trouble?.check ?? 'http',
        type: 'http',
        status: trouble === undefined || trouble.status === 'draining' ? 'passing' : trouble.status,
        output: trouble?.output ?? '200 OK',
      };
      const value = {
        address: `10.0.0.${host}`,
        port: 8000 + index,
        tags: [`v${version[0]}`, ...(index % 4 === 1 ? ['primary'] : [])],
        meta: { version },
        status: trouble?.status ?? 'passing',
        since: trouble === undefined ? since : nowMs - trouble.minutesAgo * minuteMs,
        node: `host-${host}`,
        checks: [check],
      };
      puts.push(put(instanceKey(service, id), JSON.stringify(value), leases[host]));
      registered.push(
        entryOf({ service, name: id, host, atMs: since }, 'registered', {
          after: passing,
          cause: '',
          actor: `agent on host-${host}`,
        }),
      );
    }
    await write(puts);
  }
  const entries = [...registered, ...deployments(random.next, nowMs), ...latestEvents(nowMs)];
  entries.sort((a, b) => a.atMs - b.atMs);
  const through = revision;
  // A batch has at most some hundred entries.
  for (let start = 0; start < entries.length; start += 100) {
    const part = entries.slice(start, start + 100);
    await write([put(batchKey(part.at(-1)!.atMs + 1), journalRecords.format({ through, entries: part }))]);
  }
}

function hostOf(service: string, number: number): number {
  return 1 + ((Object.keys(services).indexOf(service) + number) % hosts);
}

const passing = { status: 'passing', isServing: true } as const;
const critical = { status: 'critical', isServing: false } as const;

interface Subject {
  readonly service: string;
  readonly name: string;
  readonly host: number;
  readonly atMs: number;
}

function entryOf(
  { service, name, host, atMs }: Subject,
  event: JournalEntry['event'],
  more: Partial<JournalEntry>,
): JournalEntry {
  return journalEntry({ atMs, event, kind: 'instance', service, name, slot: name, node: `host-${host}`, ...more });
}

/** New versions during the day: instances are away for a moment, some of them for longer. */
function deployments(next: () => number, nowMs: number): JournalEntry[] {
  const names = Object.keys(services);
  return Array.from({ length: 26 }, () => {
    const service = names[Math.floor(next() * names.length)]!;
    const host = 1 + Math.floor(next() * hosts);
    const subject = { service, host, name: `${service}-1`, atMs: Math.round(nowMs - (90 + next() * 1_300) * minuteMs) };
    const actor = `agent on host-${host}`;
    const isShort = next() < 0.75;
    const back = { ...subject, atMs: subject.atMs + (isShort ? 1 : 9) * minuteMs };
    const restarted = { before: passing, after: { ...critical, isMaintenance: true as const } };
    return [
      entryOf(subject, 'status', {
        ...(isShort ? restarted : { before: passing, after: critical }),
        cause: isShort ? 'deployment' : 'http: connection refused',
        actor,
      }),
      entryOf(back, 'status', { before: critical, after: passing, cause: 'its checks pass', actor }),
    ];
  }).flat();
}

/** What a reader looks for. */
function latestEvents(nowMs: number): JournalEntry[] {
  const at = (service: string, number: number, minutesAgo: number): Subject => ({
    service,
    host: hostOf(service, number),
    name: `${service}-${number}`,
    atMs: nowMs - minutesAgo * minuteMs,
  });
  const cause = (id: string): string => `${troubles[id]!.check}: ${troubles[id]!.output}`;
  return [
    entryOf(at('geo', 2, 71), 'status', {
      before: passing,
      after: { ...critical, isMaintenance: true },
      cause: 'the instance is in maintenance: new maps, ask Ines',
      actor: `agent on host-${hostOf('geo', 2)}`,
    }),
    entryOf(at('cart', 2, 52), 'deregistered', {
      before: passing,
      cause: 'replaced by cart-5',
      actor: 'alice on host-2',
    }),
    entryOf(at('cart', 4, 23), 'status', {
      before: passing,
      after: critical,
      cause: cause('cart-4'),
      actor: `agent on host-${hostOf('cart', 4)}`,
    }),
    entryOf(at('exports', 1, 11), 'draining', {
      before: passing,
      after: { status: 'draining', isServing: false },
      cause: 'drained for an update',
      actor: 'bob on host-1',
    }),
    entryOf(at('search', 3, 5), 'status', {
      before: passing,
      after: { status: 'warning', isServing: false },
      cause: cause('search-3'),
      actor: `agent on host-${hostOf('search', 3)}`,
    }),
  ];
}
