// What hosts store for intentions: the callers that they have, the places that they guard, and their
// reports. Services and callers are DNS labels here. A value that cannot be read admits nobody. Pure.

import { canonicalAddress } from '../../../common/host/network.ts';
import { isWholeIn } from '../../../common/runtime/json-in.ts';
import { defaultPrefix, guardCallersPrefix, guardPlacesPrefix } from '../key-kinds.ts';
import { countOf, type Fields, fieldsOf, listOf, parseFields, textOf } from '../stored-json.ts';

/** The segment size that the SYN of a probe announces. No link has it, and firewalls take only smaller ones for attacks. */
export const probeSegmentBytes = 537;
/** The segment size of a probe that tests a guard. The guard judges it as any caller, also if it comes from a core node. */
export const testSegmentBytes = 538;

export interface Place {
  readonly address: string;
  readonly port: number;
}

/** One caller on one machine. */
export interface CallerRecord {
  /** The addresses from which it calls. */
  readonly addresses: readonly string[];
  /** Those of them that are containers. Another machine may have containers with the same addresses. */
  readonly routed?: readonly string[] | undefined;
  /** Every program of the machine is this caller. */
  readonly isWhole: boolean;
  /** Otherwise, the machine keeps other programs from these services' places that were created up to the revision. */
  readonly filters: readonly { readonly service: string; readonly revision: number }[];
}

/** The programs of one machine that are this caller. */
export interface DeclaredCaller {
  readonly name: string;
  readonly isWhole: boolean;
  readonly users: readonly number[];
  /** Their addresses. */
  readonly containers: readonly string[];
}

/** Why a declaration of a caller admits less than it says. */
export interface CallerObstacle {
  readonly caller: string;
  readonly text: string;
  readonly advice: string;
  /** No intention needs this caller. Every service in a container has a name, and few are meant as callers. */
  readonly isIdle?: boolean;
}

/**
 * What `Sighting.who` is:
 * - `address`: the source of a packet to an instance's registered address. It may be a container of the reporter.
 * - `aside`: the same at another address of the instance's machine, where users and containers of other machines never pass.
 * - `container`: the source of a packet that the reporter forwards, or of a client at a virtual address.
 * - `user`: the id of a user of the reporter.
 * - `proxy`: empty. The proxy could not tell which program its client was, so that counts as the whole machine.
 * - `check`: the id of a health check from the API, which counts as the whole machine too.
 * - `overflow`: empty. There were more than a report has room for.
 */
export const sightingKinds = ['address', 'aside', 'container', 'user', 'proxy', 'check', 'overflow'] as const;

/** Somebody whom the intention of a service has refused, or would have. */
export interface Sighting {
  readonly service: string;
  readonly kind: (typeof sightingKinds)[number];
  readonly who: string;
  /** The name of a user; otherwise empty. */
  readonly name: string;
  /** The reporter's callers to which the program belonged at that time. */
  readonly callers: readonly string[];
  readonly wasRefused: boolean;
  /** On the wall clock of the reporter. It may lag by `sightingStepMs`. */
  readonly lastMs: number;
}

export const sightingKeptMs = 86_400_000;
export const sightingStepMs = 60_000;

/** What a machine has made of one intention. */
export interface Confirmation {
  readonly service: string;
  /** The revision of the intention. */
  readonly revision: number;
  /** On a machine with an instance, the latest revision among the records of the allowed callers. */
  readonly callersRevision: number;
  /** The number of those records. A deleted one leaves no revision to compare. */
  readonly callersCount?: number;
  /** Why ports of its instances are not guarded, one sentence each. */
  readonly gaps: readonly string[];
  /** The registered places that have a gap, as `HOST PORT`. Their instances may report a guard nevertheless. */
  readonly exposed?: readonly string[];
  /** Why the host does not confirm a later revision. */
  readonly obstacle?: string | undefined;
}

/** `away`: the guard does not answer, and the kernel keeps its last plan. `open`: after `rollcall guard open`. */
export const guardStates = ['none', 'running', 'away', 'open'] as const;

export interface GuardReport {
  readonly guard: (typeof guardStates)[number];
  /** Its guard knows `testSegmentBytes`, unlike that of 0.5.0. */
  readonly knowsTests?: boolean;
  /** The advertised address, and the other IPv4 addresses of its interface. */
  readonly addresses: readonly string[];
  readonly callers: readonly DeclaredCaller[];
  readonly obstacles?: readonly CallerObstacle[];
  readonly confirmed: readonly Confirmation[];
  readonly seen: readonly Sighting[];
  /** The names under which the host may have records, so that its next process finds them. */
  readonly owns: readonly string[];
}

const listMax = 2_000;

export function callerKey(caller: string, node: string): string {
  return `${guardCallersPrefix}${caller}/${node}`;
}

/** The node of a place that a removed host has left. */
export const noNode = '';

/** The value of a place whose machine lacks the address. That of any other place of a host is empty. */
export const standbyValue = 'standby';

export function placeKey(service: string, node: string, { address, port }: Place): string {
  return `${guardPlacesPrefix}${service}/${node}~${address}~${port}`;
}

/** `name` is the last part of the key. */
export function parsePlaceName(name: string): (Place & { readonly node: string }) | undefined {
  const [node = '', address = '', port] = name.split('~');
  const isValid = canonicalAddress(address) === address && isWholeIn(Number(port), 1, 65_535);
  return isValid ? { node, address, port: Number(port) } : undefined;
}

/** Whether a receiver admits this caller's machine at the place that was created at `revision`. */
export function isAdmittedAt({ filters, isWhole }: CallerRecord, service: string, revision: number): boolean {
  return isWhole || filters.some((filter) => filter.service === service && filter.revision >= revision);
}

export function parseCallerRecord(value: Buffer | string): CallerRecord {
  const { addresses, filters, isWhole, routed } = parseFields(value);
  return {
    addresses: textsOf(addresses).filter((address) => canonicalAddress(address) === address),
    ...(routed !== undefined && { routed: textsOf(routed) }),
    isWhole: isWhole === true,
    filters: rowsOf(filters).map(({ revision, service }) => ({
      service: textOf(service),
      revision: countOf(revision),
    })),
  };
}

export function parseGuardReport(value: Buffer | string | undefined): GuardReport {
  const { addresses, callers, confirmed, guard, knowsTests, obstacles, owns, seen } = parseFields(value);
  return {
    guard: guardStates.find((state) => state === guard) ?? 'none',
    knowsTests: knowsTests === true,
    addresses: textsOf(addresses),
    callers: rowsOf(callers).map(({ containers, isWhole, name, users }) => ({
      name: textOf(name),
      isWhole: isWhole === true,
      users: listOf(users, listMax).map(countOf),
      containers: textsOf(containers),
    })),
    ...(obstacles !== undefined && { obstacles: rowsOf(obstacles).map(obstacleOf) }),
    confirmed: rowsOf(confirmed).map(
      ({ callersCount, callersRevision, exposed, gaps, obstacle, revision, service }) => ({
        service: textOf(service),
        revision: countOf(revision),
        callersRevision: countOf(callersRevision),
        callersCount: countOf(callersCount),
        gaps: textsOf(gaps),
        exposed: textsOf(exposed),
        obstacle: textOf(obstacle) || undefined,
      }),
    ),
    seen: rowsOf(seen).map(sightingOf),
    owns: textsOf(owns),
  };
}

function obstacleOf({ advice, caller, isIdle, text }: Fields): CallerObstacle {
  return { caller: textOf(caller), text: textOf(text), advice: textOf(advice), isIdle: isIdle === true };
}

function sightingOf({ callers, kind, lastMs, name, service, wasRefused, who }: Fields): Sighting {
  return {
    service: textOf(service),
    kind: sightingKinds.find((each) => each === kind) ?? 'overflow',
    who: textOf(who),
    name: textOf(name),
    callers: textsOf(callers),
    wasRefused: wasRefused === true,
    lastMs: countOf(lastMs),
  };
}

function textsOf(list: unknown): string[] {
  return listOf(list, listMax).map(textOf);
}

function rowsOf(list: unknown): Fields[] {
  return listOf(list, listMax).map(fieldsOf);
}

export const guardPrefix = `${defaultPrefix}guard/`;
