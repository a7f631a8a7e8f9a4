// `service traffic`: the requests, errors and latency of each instance, summed over all proxies. They
// report only while this runs.

import { formatDuration } from '../../common/runtime/units.ts';
import { polled, waitUntil } from '../../common/runtime/wait.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { reportedKey } from '../../registry/records/reports/proxy-reports.ts';
import { type Split, splitText } from '../../registry/records/routing/split.ts';
import { partName, partsOf, tagOf } from '../../registry/resolve/split-parts.ts';
import { trafficHosts } from '../../registry/usage/cluster-usage.ts';
import { TrafficLook } from '../../registry/usage/traffic-look.ts';
import type { Traffic, TrafficRow } from '../../registry/usage/traffic-sum.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import { timeText } from '../format/wall-time.ts';
import { readAnySpelling } from '../reads/all-layouts.ts';
import { similarServices } from '../reads/known-names.ts';
import { followAlias, readRoutingIfAllowed } from '../reads/routing-read.ts';
import { readUsage } from '../reads/usage-read.ts';
import { serviceNameOf } from '../service-arguments.ts';
import { printService, type ServiceOutput } from '../service-output.ts';
import type { Session } from '../session.ts';
import { placeInstances } from '../sites/placed-instances.ts';
import { defineVerb, durationFlag } from '../verb.ts';

/** For the look to reach the proxies, and their reports to come back. */
const delayMs = 500;
const pollMs = 100;

export const serviceTraffic = defineVerb({
  name: 'service traffic',
  usage: 'NAME [flags]',
  summary: 'shows requests a second, errors and latency for each instance of a service, as all proxies see them',
  details:
    'Prints the last ten seconds again and again, until it is interrupted. Only the traffic of proxies and xDS clients is seen.',
  options: {
    duration: durationFlag('0s', 'print one table for about this time, and end; proxies report every 2 s', {
      minMs: 0,
      maxMs: 86_400_000,
    }),
  },
  async run({ args, values, session }) {
    const service = await followAlias(session, serviceNameOf(args, 'service traffic'));
    const { client, clock, random } = session;
    const label = labelOfService(service);
    const hosts = trafficHosts(await readUsage(session)).get(label)?.size ?? 0;
    let instances = await readAnySpelling(session, service);
    if (instances.length === 0 && hosts === 0) {
      throw new ExitError(
        exitCodes.error,
        `service "${service}" has no instance${await similarServices(session, service)}`,
      );
    }
    let division = await readDivision(session, service);
    await using look = new TrafficLook({ service: client, clock, random, label, hosts });
    const beganMs = clock.monotonicMs();
    let isInterrupted = false;
    session.onInterrupt(() => {
      isInterrupted = true;
    });
    const isMet = (): boolean => isInterrupted || look.problem?.isDenied === true;
    const wait = (timeoutMs: number): Promise<boolean> =>
      waitUntil(clock, { isMet, changes: polled(clock, pollMs), timeoutMs });
    const isOnce = values.duration > 0;
    await wait(Math.max(values.duration, look.periodMs) + delayMs);
    while (isOnce || !isInterrupted) {
      const { problem } = look;
      if (problem !== undefined && (isOnce || problem.isDenied)) throw new ExitError(exitCodes.error, problem.text);
      const waitedMs = Math.min(clock.monotonicMs() - beganMs, isOnce ? Infinity : look.recentMs);
      if (problem !== undefined) session.out.complain(`Warning: ${problem.text}`);
      else print(session, { service, waitedMs, instances, division, traffic: isOnce ? look.whole : look.recent });
      if (isOnce) break;
      await wait(look.periodMs);
      // While the cluster is away, the look says so.
      instances = await readAnySpelling(session, service).catch(() => instances);
      division = await readDivision(session, service, division).catch(() => division);
    }
    return 0;
  },
});

interface Division {
  readonly split: Split;
  /** By `reportedKey`: the tags of instances in other datacenters, which reports lack. */
  readonly farTags: ReadonlyMap<string, readonly string[]>;
}

/** Reads other datacenters only for a split that is not `known`. */
async function readDivision(session: Session, service: string, known?: Division): Promise<Division> {
  const { table } = await readRoutingIfAllowed(session);
  const label = labelOfService(service);
  const split = table.rules.splitOf(label);
  if (known !== undefined && splitText(known.split) === splitText(split)) return known;
  const mayLeave = split.length > 0 && table.policyOf(label)?.failover.length;
  const placed = mayLeave ? (await placeInstances(session, service)).tiers.flatMap(({ instances }) => instances) : [];
  const far = placed.filter(({ datacenter }) => datacenter !== undefined);
  return { split, farTags: new Map(far.map((instance) => [reportedKey(instance), instance.tags])) };
}

interface Table {
  readonly division: Division;
  readonly service: string;
  readonly waitedMs: number;
  readonly instances: readonly Instance[];
  readonly traffic: Traffic;
}

function print(session: Session, { division, instances, service, traffic, waitedMs }: Table): void {
  const spanMs = traffic.spanMs || Math.round(waitedMs);
  const { clock, out, printer } = session;
  const rows = rowsOf(instances, traffic, division);
  const shares = division.split.length === 0 ? undefined : trafficShares(division.split, rows);
  const seconds = Math.max(1, Math.round(spanMs / 1000));
  const source = traffic.hosts === 1 ? '1 host' : `${traffic.hosts} hosts`;
  const summary =
    traffic.hosts === 0 ? 'no proxy of this datacenter reports a request to an instance' : `summed over ${source}`;
  if (printer.format !== 'json')
    out.write(`${timeText(clock.wallMs())}, last ${formatDuration(seconds * 1000)}, ${summary}\n`);
  printService(session, {
    header: ['INSTANCE', 'NODE', 'TAGS', 'STATUS', 'REQ/S', 'ERRORS', 'P50', 'P99', 'HOSTS'],
    rows: rows.map((row) => [
      row.id,
      (row.node || '-') + (row.datacenter === undefined ? '' : ` (${row.datacenter})`),
      row.tags.join(',') || '-',
      row.status ?? '-',
      row.perSecond.toFixed(row.perSecond < 100 ? 1 : 0),
      row.requests === 0 ? '-' : `${((100 * row.failed) / row.requests).toFixed(1)} %`,
      latencyText(row.p50Ms),
      latencyText(row.p99Ms),
      String(row.hosts),
    ]),
    json: { service, atMs: clock.wallMs(), spanMs, hosts: traffic.hosts, instances: rows, shares },
  });
  if (printer.format === 'json') return;
  out.write('\n');
  if (shares === undefined) return;
  printService(session, sharesTable(shares));
  out.write('\n');
}

type Row = TrafficRow & Pick<Instance, 'tags'> & { readonly status?: Instance['status'] };

/** The registered instances, also those without traffic, and then those that are only in the reports. */
function rowsOf(instances: readonly Instance[], traffic: Traffic, { farTags }: Division): Row[] {
  const rows = new Map<string, Row>();
  for (const { id, node, service, slot, status, tags } of instances) {
    const row = { service, slot, id, node, tags, status, requests: 0, failed: 0, inspected: 0, perSecond: 0, hosts: 0 };
    rows.set(reportedKey(row), row);
  }
  for (const row of traffic.instances) {
    const known = rows.get(reportedKey(row));
    rows.set(reportedKey(row), { tags: farTags.get(reportedKey(row)) ?? [], ...known, ...row });
  }
  return [...rows.values()];
}

function latencyText(ms: number | undefined): string {
  if (ms === undefined) return '-';
  return ms < 1000 ? `${Number(ms.toPrecision(2))}ms` : `${Number((ms / 1000).toPrecision(2))}s`;
}

interface TrafficShare {
  /** Empty for the remainder. */
  readonly tag: string;
  readonly wantedPercent: number;
  /** Absent while the service has no traffic. */
  readonly realPercent: number | undefined;
  readonly requests: number;
  readonly failed: number;
}

/**
 * The wanted and the real share of each part of a split, for `service traffic`. Leaves out a remainder that has
 * neither a share nor traffic.
 */
function trafficShares(split: Split, rows: readonly Row[]): TrafficShare[] {
  const sum = (some: readonly Row[], field: 'failed' | 'requests'): number =>
    some.reduce((total, row) => total + row[field], 0);
  const all = sum(rows, 'requests');
  return partsOf(split)
    .map(({ percent, tag }) => {
      const own = rows.filter((row) => tagOf(row, split) === tag);
      const requests = sum(own, 'requests');
      const realPercent = all === 0 ? undefined : Math.round((10_000 * requests) / all) / 100;
      return { tag, wantedPercent: percent, realPercent, requests, failed: sum(own, 'failed') };
    })
    .filter(({ requests, tag, wantedPercent }) => tag !== '' || wantedPercent > 0 || requests > 0);
}

function sharesTable(shares: readonly TrafficShare[]): ServiceOutput {
  return {
    header: ['TAG', 'WANTED', 'REAL', 'ERRORS'],
    rows: shares.map(({ failed, realPercent, requests, tag, wantedPercent }) => [
      partName(tag),
      `${wantedPercent} %`,
      realPercent === undefined ? '-' : `${realPercent.toFixed(1)} %`,
      requests === 0 ? '-' : `${((100 * failed) / requests).toFixed(1)} %`,
    ]),
    json: shares,
  };
}
