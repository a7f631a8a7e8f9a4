// What proxies say about the instances that they use: which ones fail, at all times, and how much
// traffic each one gets, while somebody looks. Neither changes which instances clients get.

import { countOf, type Fields, fieldsOf, listOf, parseFields, textOf } from '../stored-json.ts';

/** Instances in the report of one proxy. The worst and the busiest come first. */
export const complaintsMax = 50;
/** In a large fleet, a host does not report a failure that so many others have reported. */
export const enoughReporters = 10;
export const trafficInstancesMax = 1_000;
/** Services that may be looked at together. */
export const lookedAtMax = 20;
export const lookPeriodMsMin = 2_000;
const lookPeriodMsMax = 600_000;

/**
 * `status`: HTTP status 5xx. `grpc`: a status that blames the server. `overdue`: no response for much longer
 * than others take. `frozen`: no reaction to a probe.
 */
export const faultKinds = ['status', 'grpc', 'unreachable', 'timeout', 'broken', 'overdue', 'frozen'] as const;
export type FaultKind = (typeof faultKinds)[number];

export interface ReportedInstance {
  readonly service: string;
  readonly slot: string;
  readonly id: string;
  readonly node: string;
  /** Only for an instance in another datacenter. */
  readonly datacenter?: string | undefined;
  /** Requests and connections whose outcome is known. */
  readonly requests: number;
  /** The part of `requests` that failed. */
  readonly failed: number;
}

/** An instance that fails for one proxy. */
export interface Complaint extends ReportedInstance {
  /** The most frequent one. */
  readonly kind: FaultKind;
  readonly isAvoided: boolean;
  /** The name of the port that fails, unless that is the default one. */
  readonly portName?: string | undefined;
  /** Wall-clock ms. */
  readonly sinceMs: number;
  /** Its host is in a large fleet, so other hosts may see the same without reporting it. */
  readonly isSample?: true | undefined;
}

export interface InstanceTraffic extends ReportedInstance {
  /** See `latencyBucket`: how many responses each bucket has. */
  readonly latencies: Readonly<Record<number, number>>;
}

export interface TrafficReport {
  /** The time that the counts cover. */
  readonly spanMs: number;
  /** The labels of the services that it covers, even if they had no traffic. */
  readonly services: readonly string[];
  readonly instances: readonly InstanceTraffic[];
}

/** Somebody wants to see the traffic of a service. */
export interface Look {
  /** Its label. */
  readonly service: string;
  /** How often each proxy reports. */
  readonly periodMs: number;
}

const latencyMsMin = 0.05;
const bucketsPerDoubling = 4;
/** The last bucket begins after ten minutes. */
export const latencyBuckets = 96;

/** Each bucket is 19 % wider than the one before, so its middle is within 9 % of what it holds. */
export function latencyBucket(ms: number): number {
  if (ms <= latencyMsMin) return 0;
  return Math.min(latencyBuckets - 1, Math.floor(Math.log2(ms / latencyMsMin) * bucketsPerDoubling));
}

export function latencyMsOf(bucket: number): number {
  return latencyMsMin * 2 ** ((bucket + 0.5) / bucketsPerDoubling);
}

/** Equal for all reports about one instance. */
export function reportedKey({ datacenter = '', service, slot }: Omit<ReportedInstance, 'requests' | 'failed'>): string {
  return `${datacenter}/${service}/${slot}`;
}

export function complaintsIn(list: unknown): readonly Complaint[] {
  return listOf(list, complaintsMax).flatMap((row) => {
    const fields = fieldsOf(row);
    const [instance, kind] = [instanceIn(fields), faultKinds.find((each) => each === fields.kind)];
    if (instance === undefined || kind === undefined) return [];
    const portName = textOf(fields.portName) || undefined;
    const facts = { isAvoided: fields.isAvoided === true, sinceMs: countOf(fields.sinceMs) };
    return { ...instance, kind, portName, ...facts, ...(fields.isSample === true && { isSample: true }) };
  });
}

/** Undefined if the value is no report. */
export function parseTrafficReport(value: Buffer): TrafficReport | undefined {
  const fields = parseFields(value);
  const instances = listOf(fields.instances, trafficInstancesMax).flatMap((row) => {
    const instance = instanceIn(fieldsOf(row));
    const counts = Object.entries(fieldsOf(fieldsOf(row).latencies)).slice(0, latencyBuckets);
    const latencies = Object.fromEntries(counts.map(([bucket, count]) => [bucket, countOf(count)]));
    return instance === undefined ? [] : { ...instance, latencies };
  });
  const spanMs = countOf(fields.spanMs);
  return spanMs === 0 ? undefined : { spanMs, services: listOf(fields.services, lookedAtMax).map(textOf), instances };
}

/** Undefined if the value is no look. */
export function parseLook(value: Buffer): Look | undefined {
  const fields = parseFields(value);
  const periodMs = Math.min(lookPeriodMsMax, Math.max(lookPeriodMsMin, countOf(fields.periodMs)));
  return textOf(fields.service) === '' ? undefined : { service: textOf(fields.service), periodMs };
}

function instanceIn(fields: Fields): ReportedInstance | undefined {
  const [service, slot, requests] = [textOf(fields.service), textOf(fields.slot), countOf(fields.requests)];
  if (service === '' || slot === '') return undefined;
  return {
    service,
    slot,
    id: textOf(fields.id) || slot,
    node: textOf(fields.node),
    datacenter: textOf(fields.datacenter) || undefined,
    requests,
    failed: Math.min(requests, countOf(fields.failed)),
  };
}
