// What proxies say about the instances that they use: which ones fail, at all times, and how much
// traffic each one gets, while somebody looks. Neither changes which instances clients get.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { declareRecord } from '../declaration.ts';
import { aged, hourMs, orWithHost, overwritten, withLease } from '../lifetimes.ts';

/** Instances in the report of one proxy. The worst and the busiest come first. */
export const outlierReportsMax = 50;
/** In a large fleet, a host does not report a failure that so many others have reported. */
export const enoughReporters = 10;
/** Further failures are reported by every host that sees them. */
export const wellKnownMax = 500;
export const trafficInstancesMax = 1_000;
/** Services that may be looked at together. */
export const subscribedServicesMax = 20;
export const reportPeriodMsMin = 2_000;
const reportPeriodMsMax = 600_000;

/**
 * `status`: HTTP status 5xx. `grpc`: a status that blames the server. `overdue`: no response for much longer
 * than others take. `frozen`: no reaction to a probe.
 */
export const faultKinds = ['status', 'grpc', 'unreachable', 'timeout', 'broken', 'overdue', 'frozen'] as const;
export type FaultKind = (typeof faultKinds)[number];

/** The last bucket begins after ten minutes. */
export const latencyBuckets = 96;

/** An instance that a proxy has used. */
const reportedInstance = v.object({
  service: field.name,
  slot: field.name,
  id: field.text,
  node: field.text,
  /** Only for an instance in another datacenter. */
  datacenter: field.optionalText,
  /** Requests and connections whose outcome is known. */
  requests: field.count,
  /** The part of `requests` that failed. */
  failed: field.count,
});
export type ReportedInstance = field.Value<typeof reportedInstance>;

function withDefaults<Row extends ReportedInstance>(row: Row): Row {
  return { ...row, id: row.id || row.slot, failed: Math.min(row.requests, row.failed) };
}

/** An instance that fails for one proxy. The record of the proxy has a list of them (reader-record.ts). */
export const outlierReport = field.mapped(
  v.object({
    ...reportedInstance.entries,
    /** The most frequent kind of failure. */
    kind: v.picklist(faultKinds),
    /** The name of the port that fails, unless that is the default one. */
    portName: field.optionalText,
    isAvoided: field.flag,
    /** Wall-clock ms. */
    sinceMs: field.count,
    /** Its host is in a large fleet, so other hosts may see the same without reporting it. */
    isSample: field.optionalFlag,
  }),
  withDefaults,
);
export type OutlierReport = field.Value<typeof outlierReport>;

/** `latencies`: how many responses each bucket has (`latencyBucket`). */
const instanceTraffic = v.object({
  ...reportedInstance.entries,
  /** The part of `requests` whose status would have been seen. Connections have none, and releases up to 0.7.0 do not say. */
  inspected: field.count,
  latencies: v.fallback(field.dictionary(field.count, latencyBuckets), () => ({})),
});

/** The traffic report of one proxy. */
export const trafficRecords = declareRecord({
  key: 'usage/traffic/NODE~ROLE',
  description: 'the latest traffic of a proxy, while somebody looks at it',
  writers: ['agent', 'keeper'],
  lifetime: orWithHost(aged(hourMs, 'the key was written')),
  schema: v.object({
    /** The time that the counts cover. */
    spanMs: field.positiveInteger,
    /** The labels of the services that it covers, even if they had no traffic. */
    services: field.list(field.text, subscribedServicesMax),
    instances: field.list(field.mapped(instanceTraffic, withDefaults), trafficInstancesMax),
  }),
  // A period that readers ignore is no reason to fail.
  format: (report) => JSON.stringify(report),
  unreadable: 'absent',
});
export type TrafficReport = RecordOf<typeof trafficRecords>;

/** A subscription to the traffic reports of a service. */
export const subscriptionRecords = declareRecord({
  key: 'usage/looks/LEASE',
  description: 'the service whose traffic somebody looks at',
  writers: ['agent', 'keeper', 'operator'],
  lifetime: withLease,
  schema: v.object({
    /** The label of the service. */
    service: field.name,
    /** How often each proxy reports. */
    periodMs: v.fallback(
      v.pipe(field.count, v.toMinValue(reportPeriodMsMin), v.toMaxValue(reportPeriodMsMax)),
      reportPeriodMsMin,
    ),
  }),
  unreadable: 'absent',
});
export type TrafficSubscription = RecordOf<typeof subscriptionRecords>;

/** The outliers that further hosts need not report, as short hashes (../../usage/well-known.ts). */
export const wellKnownRecord = declareRecord({
  key: 'usage/well-known',
  description: 'in a large fleet, the instances whose [errors](usage.md) enough hosts have reported',
  writers: ['keeper'],
  lifetime: overwritten,
  schema: field.list(v.string(), wellKnownMax),
  unreadable: 'empty',
});

const latencyMsMin = 0.05;
const bucketsPerDoubling = 4;

/** Each bucket is 19 % wider than the one before, so its middle is within 9 % of what it holds. */
export function latencyBucket(ms: number): number {
  if (ms <= latencyMsMin) return 0;
  return Math.min(latencyBuckets - 1, Math.floor(Math.log2(ms / latencyMsMin) * bucketsPerDoubling));
}

export function latencyMsOf(bucket: number): number {
  return latencyMsMin * 2 ** ((bucket + 0.5) / bucketsPerDoubling);
}

/** Equal for all reports about one instance. */
export function reportedKey({
  datacenter = '',
  service,
  slot,
}: Pick<ReportedInstance, 'datacenter' | 'service' | 'slot'>): string {
  return `${datacenter}/${service}/${slot}`;
}
