// What hosts store for intentions: the callers that they have, the places that they guard, and their
// reports. Services and callers are DNS labels here. A value that cannot be read admits nobody. Pure.

import * as v from 'valibot';
import { canonicalAddress } from '../../../common/host/network.ts';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { isWholeIn } from '../../../common/runtime/parsed-values.ts';
import { declareKey, declareRecord, defaultPrefix } from '../declaration.ts';
import type { Lifetime } from '../lifetimes.ts';

export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

/**
 * What `Sighting.who` is:
 * - `address`: the source of a packet to an instance's registered address. It may be a container of the reporter.
 * - `aside`: the same at another address of the instance's machine, where users and containers of other machines never pass.
 * - `container`: the source of a packet that the reporter forwards, or of a client at a virtual address.
 * - `user`: the id of a user of the reporter.
 * - `proxy`: empty. The proxy could not tell which program its client was, so that counts as the whole machine.
 * - `check`: the id of a health check from the API, which counts as the whole machine too.
 * - `outside`: the source of a packet that has arrived on another interface than those of `--calls-via`.
 * - `overflow`: empty. There were more than a report has room for.
 */
export const deniedKinds = ['address', 'aside', 'container', 'user', 'proxy', 'check', 'outside', 'overflow'] as const;

export const deniedKeptMs = 86_400_000;
export const deniedStepMs = 60_000;

/** `away`: the guard does not answer, and the kernel keeps its last plan. `open`: after `rollcall guard open`. */
export const guardStates = ['none', 'running', 'away', 'open'] as const;

const listMax = 2_000;
const texts = field.list(field.text, listMax);
const withHost: Lifetime = {
  by: 'owner',
  text: 'when the host that wrote the key deletes it, or when that host is removed',
  withHost: true,
};

/** One caller on one machine. */
export const callerRecords = declareRecord({
  key: 'guard/callers/SERVICE/NODE',
  description: 'the `addresses` of a host that declares a caller of this name',
  writers: ['guard'],
  lifetime: withHost,
  schema: v.object({
    /** The addresses from which it calls. */
    addresses: field.list(
      v.pipe(
        v.string(),
        v.check((address) => canonicalAddress(address) === address),
      ),
      listMax,
    ),
    /** Those of them that are containers. Another machine may have containers with the same addresses. */
    routed: v.optional(texts),
    /** Every program of the machine is this caller. */
    isWhole: field.flag,
    /** Otherwise, the machine keeps other programs from these services' endpoints that were created up to the revision. */
    filters: field.list(v.object({ service: field.text, revision: field.count }), listMax),
  }),
  unreadable: 'empty',
});
export type CallerRecord = RecordOf<typeof callerRecords>;

/** An endpoint that a host guards. `endpointKey` makes the key. */
export const guardEndpointRecords = declareKey({
  key: 'guard/places/SERVICE/NODE~ADDRESS~PORT',
  description:
    'the host guards this port for the service; without `NODE`, the host is removed, and callers still filter it',
  writers: ['guard'],
  lifetime: withHost,
  encoding: 'empty',
});

/** The programs of one machine that are one caller. */
const declaredCaller = v.object({
  name: field.text,
  isWhole: field.flag,
  users: field.list(field.count, listMax),
  /** Their addresses. */
  containers: texts,
});
export type DeclaredCaller = field.Value<typeof declaredCaller>;

/** Why a declaration of a caller admits less than it says. */
const callerObstacle = v.object({
  caller: field.text,
  text: field.text,
  advice: field.text,
  /** No intention needs this caller. Every service in a container has a name, and few are meant as callers. */
  isIdle: v.optional(field.flag),
});
export type CallerObstacle = field.Value<typeof callerObstacle>;

/** Somebody whom the intention of a service has refused, or would have. */
const deniedCaller = v.object({
  service: field.text,
  kind: v.fallback(v.picklist(deniedKinds), 'overflow'),
  who: field.text,
  /** The name of a user; otherwise empty. */
  name: field.text,
  /** The reporter's callers to which the program belonged at that time. */
  callers: texts,
  wasRefused: field.flag,
  /** On the wall clock of the reporter. It may lag by `deniedStepMs`. */
  lastMs: field.count,
});
export type DeniedCaller = field.Value<typeof deniedCaller>;

/** What a machine has made of one intention. */
const confirmation = v.object({
  service: field.text,
  /** The revision of the intention. */
  revision: field.count,
  /** On a machine with an instance, the latest revision among the records of the allowed callers. */
  callersRevision: field.count,
  /** The number of those records. A deleted one leaves no revision to compare. */
  callersCount: field.count,
  /** Why ports of its instances are not guarded, one sentence each. */
  gaps: texts,
  /** The registered endpoints that have a gap, as `HOST PORT`. Their instances may report a guard nevertheless. */
  exposed: v.optional(texts),
  /** The `interfaces` of `--calls-via`, if the kernel has that condition, and the machine's addresses `outside` them. A `problem` says why all callers are refused. */
  via: v.optional(v.object({ interfaces: texts, outside: texts, problem: field.optionalText })),
  /** Why the host does not confirm a later revision. */
  obstacle: field.optionalText,
});
export type Confirmation = field.Value<typeof confirmation>;

/** What one host enforces, and whom it has refused. */
export const guardReportRecords = declareRecord({
  key: 'guard/reports/NODE',
  description: 'the intentions that a host has `confirmed`, and the refused callers that it has `seen`',
  writers: ['guard'],
  lifetime: withHost,
  schema: v.object({
    guard: v.fallback(v.picklist(guardStates), 'none'),
    /** Only commands of 0.7.0 read it. */
    knowsTests: field.flag,
    /** The advertised address, and the other IPv4 addresses of its interface. */
    addresses: texts,
    callers: field.list(declaredCaller, listMax),
    obstacles: v.optional(field.list(callerObstacle, listMax)),
    confirmed: field.list(confirmation, listMax),
    seen: field.list(deniedCaller, listMax),
    /** The names under which the host may have records, so that its next process finds them. */
    owns: texts,
  }),
  unreadable: 'empty',
});
export type GuardReport = RecordOf<typeof guardReportRecords>;

export function callerKey(caller: string, node: string): string {
  return `${callerRecords.prefix}${caller}/${node}`;
}

/** The node of a place that a removed host has left. */
export const noNode = '';

/** The value of a place whose machine lacks the address. That of any other place of a host is empty. */
export const standbyValue = 'standby';

export function endpointKey(service: string, node: string, { address, port }: Endpoint): string {
  return `${guardEndpointRecords.prefix}${service}/${node}~${address}~${port}`;
}

/** `name` is the last part of the key. */
export function parseEndpointName(name: string): (Endpoint & { readonly node: string }) | undefined {
  const [node = '', address = '', port] = name.split('~');
  const isValid = canonicalAddress(address) === address && isWholeIn(Number(port), 1, 65_535);
  return isValid ? { node, address, port: Number(port) } : undefined;
}

/** Whether a receiver admits this caller's machine at the place that was created at `revision`. */
export function isAdmittedAt({ filters, isWhole }: CallerRecord, service: string, revision: number): boolean {
  return isWhole || filters.some((filter) => filter.service === service && filter.revision >= revision);
}

export const guardPrefix = `${defaultPrefix}guard/`;
