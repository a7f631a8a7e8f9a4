// What the records of all hosts say about one intention: who has yet to confirm it, and whom it refuses.
// Commands, the dashboard and the simulator share these answers. Pure.

import { memberTest } from '../../common/host/network.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import {
  type CallerRecord,
  type Confirmation,
  callerRecords,
  type DeclaredCaller,
  type DeniedCaller,
  deniedKeptMs,
  type Endpoint,
  type GuardReport,
  guardEndpointRecords,
  guardReportRecords,
  isAdmittedAt,
  noNode,
  parseEndpointName,
  standbyValue,
} from '../../registry/records/intentions/guard-records.ts';
import type { Intention, StoredIntention } from '../../registry/records/intentions/intention.ts';

interface Stored {
  readonly node: string;
  readonly revision: number;
}

export interface GuardRecords {
  readonly callers: readonly (CallerRecord & Stored & { readonly name: string })[];
  readonly places: readonly (Endpoint & Stored & { readonly service: string; readonly isStandby?: boolean })[];
  /** By node. */
  readonly reports: ReadonlyMap<string, GuardReport>;
}

export interface RefusedCaller extends DeniedCaller {
  /** The host that has seen it. */
  readonly node: string;
}

/** Somebody who calls a service, as one host sees them. */
export type Visitor = Pick<RefusedCaller, 'callers' | 'kind' | 'name' | 'node' | 'who'>;

/** Stands for the report of a host that takes no part. */
export const noReport = guardReportRecords.parse(undefined);

/** `kvs` are the keys below `guard/`, read at one revision. */
export function guardRecordsOf(kvs: readonly KeyValue[]): GuardRecords {
  const below = (prefix: string) =>
    kvs.flatMap((kv) => {
      const key = kv.key.toString();
      const [first = '', second = ''] = key.slice(prefix.length).split('/');
      return key.startsWith(prefix) ? { kv, first, second } : [];
    });
  return {
    callers: below(callerRecords.prefix).map(({ first: name, kv, second: node }) => ({
      ...callerRecords.parse(kv.value),
      name,
      node,
      revision: kv.modRevision,
    })),
    places: below(guardEndpointRecords.prefix).flatMap(({ first: service, kv, second }) => {
      const place = parseEndpointName(second);
      const facts = { service, revision: kv.createRevision, isStandby: String(kv.value) === standbyValue };
      return place === undefined || place.node === noNode ? [] : { ...place, ...facts };
    }),
    reports: new Map(
      below(guardReportRecords.prefix).map(({ first, kv }) => [first, guardReportRecords.parse(kv.value)]),
    ),
  };
}

/** The hosts that may still admit somebody whom the intention denies, or refuse somebody whom it allows. */
export function unconfirmedNodes(records: GuardRecords, service: string, intention: StoredIntention): string[] {
  const confirmationOf = (node: string) => records.reports.get(node)?.confirmed.find((it) => it.service === service);
  const lags = (node: string): boolean => (confirmationOf(node)?.revision ?? 0) < intention.revision;
  const places = records.places.filter((place) => place.service === service);
  const allowed = records.callers.filter(({ name }) => intention.callers.includes(name));
  const [placesRevision, callersRevision] = [latestOf(places), latestOf(allowed)];
  const hasOldCallers = (it: Confirmation): boolean =>
    it.callersRevision < callersRevision || (it.callersCount ?? 0) > allowed.length;
  const receivers = places.filter(({ node }) => lags(node) || hasOldCallers(confirmationOf(node)!));
  // Receivers do not admit a machine that has no allowed caller, whatever that machine believes.
  const filters = allowed.filter((caller) => {
    const hasGuard = (records.reports.get(caller.node)?.guard ?? 'none') !== 'none';
    return hasGuard && (lags(caller.node) || !isAdmittedAt(caller, service, placesRevision));
  });
  return [...new Set([...receivers, ...filters].map(({ node }) => node))].sort();
}

/** Those who were seen within a day, and whom the intention does not admit as things are now. */
export function refusedCallers(
  records: GuardRecords,
  { intention, nowMs, service }: { readonly service: string; readonly intention: Intention; readonly nowMs: number },
): RefusedCaller[] {
  const passes = admissionTest(records, service, intention);
  return [...records.reports].flatMap(([node, report]) => {
    const recent = report.seen.filter((seen) => seen.service === service && nowMs - seen.lastMs < deniedKeptMs);
    return recent.map((seen) => ({ ...seen, node })).filter((seen) => !passes(seen));
  });
}

/** Returns a test for whether the intention admits somebody at the host that sees them. */
export function admissionTest(
  { callers, places, reports }: GuardRecords,
  service: string,
  intention: Intention,
): (seen: Visitor) => boolean {
  const isAllowed = (name: string): boolean => intention.callers.includes(name);
  const isListed = memberTest(intention.networks);
  const admitted = callers.filter((caller) => isAllowed(caller.name) && isAdmittedAt(caller, service, 0));
  const machines = {
    address: new Set(admitted.flatMap(({ addresses }) => addresses)),
    aside: new Set(admitted.flatMap(({ addresses, isWhole }) => (isWhole ? addresses : []))),
  };
  const receivers = new Set(places.flatMap((place) => (place.service === service ? place.node : [])));
  return (seen) => {
    const { kind, node, who } = seen;
    const report = reports.get(node) ?? noReport;
    if (kind === 'outside') return !viaOf({ reports }, service, node) && (isListed(who) || machines.address.has(who));
    const own = report.callers.filter(({ name }) => isAllowed(name));
    if (report.guard !== 'none' && [...seen.callers, ...callersOf(own, seen)].some(isAllowed)) return true;
    if (kind === 'address' || kind === 'aside') return isListed(who) || machines[kind].has(who);
    const isWhole = own.some((caller) => caller.isWhole) || report.addresses.some(isListed);
    if (kind === 'container') return isWhole || isListed(who);
    return kind !== 'overflow' && (isWhole || (receivers.has(node) && isListed('127.0.0.1')));
  };
}

/** What a host has confirmed of its `--calls-via` for a service. */
export function viaOf({ reports }: Pick<GuardRecords, 'reports'>, service: string, node: string): Confirmation['via'] {
  return reports.get(node)?.confirmed.find((it) => it.service === service)?.via;
}

/** The names of the callers that list this user or container. */
export function callersOf(
  declared: readonly DeclaredCaller[],
  { kind, who }: Pick<DeniedCaller, 'kind' | 'who'>,
): string[] {
  const has = ({ containers, users }: DeclaredCaller): boolean =>
    kind === 'user' ? users.includes(Number(who)) : kind !== 'check' && containers.includes(who);
  return declared.filter(has).map(({ name }) => name);
}

export function latestOf(records: readonly { readonly revision: number }[]): number {
  return records.reduce((latest, { revision }) => Math.max(latest, revision), 0);
}
