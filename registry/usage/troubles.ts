// Sums up the complaints of all proxies, for each instance. Pure.
//
// Worked example: four hosts send requests to `web`, and three report that 26 of 50 requests to web-2
// got status 500 -> "3 of 4 hosts see errors: 52 % 5xx".

import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { labelOfService } from '../records/names/dns-label.ts';
import {
  enoughReporters,
  type FaultKind,
  type OutlierReport,
  type ReportedInstance,
  reportedKey,
} from '../records/reports/proxy-reports.ts';
import { readerOfName, readerRecords } from '../records/reports/reader-record.ts';

const namedHostsMax = 10;
/** A share of fewer requests may be far from the true one, so the text names their number. */
const reliableRequestsMin = 50;

const kindTexts: Readonly<Record<FaultKind, string>> = {
  status: '5xx',
  grpc: 'gRPC errors',
  unreachable: 'failed connections',
  timeout: 'timeouts',
  broken: 'broken connections',
  overdue: 'without a response',
  frozen: 'no response',
};

export interface HostOutliers {
  readonly node: string;
  readonly complaints: readonly OutlierReport[];
}

/** An instance that fails for some hosts. `requests` and `failed` are theirs. */
export interface Trouble extends ReportedInstance {
  readonly kind: FaultKind;
  readonly portName?: string | undefined;
  readonly sinceMs: number;
  /** How many hosts see errors, avoid it, and send requests to its service. */
  readonly seenBy: number;
  readonly avoidedBy: number;
  readonly usedBy: number;
  /** More hosts than `seenBy` may see errors, without reporting them. */
  readonly isSample?: true;
  /** The first of the hosts that see errors. */
  readonly hosts: readonly string[];
  /** `3 of 4 hosts see errors: 52 % 5xx` */
  readonly text: string;
}

/** `kv`: the record of a DNS responder or proxy. Undefined if it has no complaints. */
export function hostOutliers({ key, value }: KeyValue, prefix?: string): HostOutliers | undefined {
  const complaints = (value.includes('"complaints"') && readerRecords.parse(value)?.complaints) || [];
  return complaints.length === 0
    ? undefined
    : { node: readerOfName(readerRecords.under(prefix).nameOf(key)).node, complaints };
}

/** `proxying`: see `proxyingHosts`. Ordered by service and slot. */
export function troublesOf(
  reports: Iterable<HostOutliers>,
  proxying: ReadonlyMap<string, ReadonlySet<string>>,
): Trouble[] {
  // A host has one voice, however many records it writes.
  const byInstance = new Map<string, Map<string, OutlierReport>>();
  for (const { complaints, node } of reports) {
    for (const complaint of complaints) {
      const key = reportedKey(complaint);
      byInstance.set(key, (byInstance.get(key) ?? new Map<string, OutlierReport>()).set(node, complaint));
    }
  }
  return [...byInstance].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, byHost]) => troubleOf(byHost, proxying));
}

function troubleOf(
  byHost: ReadonlyMap<string, OutlierReport>,
  proxying: ReadonlyMap<string, ReadonlySet<string>>,
): Trouble {
  const [all, hosts] = [[...byHost.values()], [...byHost.keys()].sort()];
  const sum = (of: (complaint: OutlierReport) => number): number => all.reduce((total, each) => total + of(each), 0);
  const votes = (wanted: FaultKind): number => sum(({ failed, kind }) => (kind === wanted ? failed + 1 : 0));
  const { datacenter, id, node, service, slot } = all[0]!;
  const users = proxying.get(labelOfService(service)) ?? new Set();
  const usedBy = users.size + hosts.filter((host) => !users.has(host)).length;
  const isSample = hosts.length >= enoughReporters && hosts.length < usedBy && all.some((each) => each.isSample);
  const figures = {
    requests: sum(({ requests }) => requests),
    failed: sum(({ failed }) => failed),
    kind: [...new Set(all.map(({ kind }) => kind))].sort((a, b) => votes(b) - votes(a))[0]!,
    portName: all.every(({ portName }) => portName === all[0]!.portName) ? all[0]!.portName : undefined,
    sinceMs: all.reduce((first, { sinceMs }) => Math.min(first, sinceMs), Infinity),
    seenBy: hosts.length,
    avoidedBy: sum(({ isAvoided }) => Number(isAvoided)),
    usedBy,
    ...(isSample && { isSample }),
  };
  return {
    service,
    slot,
    id,
    node,
    datacenter,
    ...figures,
    hosts: hosts.slice(0, namedHostsMax),
    text: textOf(figures),
  };
}

function textOf(
  trouble: Omit<Trouble, keyof ReportedInstance | 'hosts' | 'text'> & Pick<Trouble, 'failed' | 'requests'>,
): string {
  const { avoidedBy, failed, isSample, kind, portName, requests, seenBy, usedBy } = trouble;
  const who =
    usedBy === 1 && seenBy === 1 && !isSample
      ? 'the only host that calls it sees errors'
      : `${seenBy} of ${usedBy} ${usedBy === 1 ? 'host' : 'hosts'} ${seenBy === 1 ? 'sees' : 'see'} errors`;
  const share = kind === 'frozen' || failed === 0 ? '' : `${Math.round((100 * failed) / requests)} % `;
  const avoided = avoidedBy === 0 ? '' : `; ${avoidedBy} ${avoidedBy === 1 ? 'proxy avoids' : 'proxies avoid'} it`;
  const port = portName === undefined ? '' : ` at the port ${portName}`;
  const sample = share !== '' && failed < requests && requests < reliableRequestsMin ? ` in ${requests} requests` : '';
  return `${isSample ? 'at least ' : ''}${who}: ${share}${kindTexts[kind]}${port}${sample}${avoided}`;
}
