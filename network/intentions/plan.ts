// What a host and its guard say to each other. A plan has only numbers and addresses, and the guard
// checks each of them before it becomes part of a rule. Pure.

import { createHash } from 'node:crypto';
import { isIPv4 } from 'node:net';
import { canonicalAddress, parseNetwork } from '../../common/host/network.ts';
import { isWholeIn } from '../../common/runtime/json-in.ts';
import type { Place } from '../../registry/records/intentions/guard-records.ts';
import { fieldsOf } from '../../registry/records/stored-json.ts';

export const defaultGuardSocket = '/run/rollcall-guard/guard.sock';
/** The file beside the socket that says that an operator has opened the machine. */
export const openMark = 'open';
export const everybody = ['0.0.0.0/0', '::/0'];
export const sshPort = 22;
export const userIdMax = 2 ** 32 - 2;
/** Completes "the guard" or "its guard". */
export const cannotClose =
  'cannot close a denied connection, because the kernel lacks CONFIG_INET_DIAG_DESTROY; it ends at its next packet';
export const messageBytesMax = 16 * 1024 * 1024;

export interface Door {
  /** Refused callers are reported under this number. Doors may share it. */
  readonly id: number;
  readonly isEnforced: boolean;
  /** Its places are on other machines. */
  readonly isRemote: boolean;
  readonly places: readonly Place[];
  /** They count at each address of this machine for which the plan has no place. */
  readonly ports: readonly number[];
  /** The addresses and networks whose packets pass. */
  readonly sources: readonly string[];
  /** These addresses and networks keep their TCP connections, but get no new ones. */
  readonly kept: readonly string[];
  /** The users of this machine whose packets pass. Undefined admits all. */
  readonly users: readonly number[] | undefined;
  /** For the doors of this machine. A plan of 0.5.0 lacks it, and is judged only before NAT. */
  readonly detour?: Detour;
}

/** What a door does with a packet that NAT has led to it. */
export interface Detour {
  /** The doors of one service share it. A packet that has passed one of them is not judged again. */
  readonly token: number;
  /** They filter only the places of the service, so they are refused on any other way, whatever `sources` has. */
  readonly machines: readonly string[];
  /** They are reported under this number. */
  readonly id: number;
}

export interface Plan {
  /** The first that has a place decides. */
  readonly doors: readonly Door[];
  /** Places that are open although a door has their port. */
  readonly spared: readonly Place[];
  /** The ports of this machine whose programs take no UDP. Any client may get such a port for its own datagrams. */
  readonly tcpOnly: readonly number[];
  /** The addresses of core nodes, whose SYN passes. */
  readonly probers: readonly string[];
  /** These users pass every door. */
  readonly trusted: readonly number[];
  /** The SYN of a connection to these networks gets the id of its user. */
  readonly stamped: readonly string[];
}

export const emptyPlan: Plan = { doors: [], spared: [], tcpOnly: [], probers: [], trusted: [], stamped: [] };

/** A user of this machine, or the source address of a packet. */
export type Sender = number | string;

export interface Knock {
  readonly door: number;
  /** Absent if the kernel had no room to note who it was. */
  readonly sender?: Sender;
  readonly ageMs: number;
}

/** A port of this machine that has no door, and to which NAT leads packets that have passed one. 0 stands for another address. */
export interface Lead {
  /** That of the door's `detour`. */
  readonly token: number;
  readonly port: number;
}

export interface GuardStatus {
  /** The digest of the plan that the kernel has, or would have if the machine were not open. Empty if it has none. */
  readonly digest: string;
  readonly isOpen: boolean;
  readonly sshPorts: readonly number[];
  /** The `filtersOf` that plan. */
  readonly filters?: readonly number[];
  /** Why the latest plan is not applied or not saved. */
  readonly problem?: string | undefined;
  /** The ids of the doors that deny a connection which the kernel cannot close. A guard of 0.5.0 lacks this field. */
  readonly unclosed?: readonly number[];
  /** Those of the last hour. */
  readonly leads?: readonly Lead[];
  /** What it cannot do on this machine. Unlike a problem, that does not keep the host from confirming intentions. */
  readonly limitation?: string | undefined;
  /** Those since the last status, and perhaps earlier ones. */
  readonly knocks: readonly Knock[];
}

/** The ids of the doors on which other machines rely, because they admit this one for only some of its programs. */
export function filtersOf({ doors }: Plan = emptyPlan): number[] {
  return doors.flatMap(({ id, isRemote, sources }) => (isRemote && !sources.includes('0.0.0.0/0') ? id : []));
}

export function digestOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 24);
}

/** The kinds of sightings that the source address of a packet can be. Each kind has doors of its own. */
export const doorKinds = ['address', 'aside', 'container'] as const;
export type DoorKind = (typeof doorKinds)[number];

export function doorId(service: string, kind: DoorKind, isEnforced: boolean): number {
  return Number.parseInt(digestOf([service, kind, isEnforced]).slice(0, 8), 16);
}

export function placesOf(places: readonly Place[]): Place[] {
  const byText = new Map(places.map(({ address, port }) => [placeText({ address, port }), { address, port }]));
  return [...byText.keys()].sort().map((text) => byText.get(text)!);
}

export function tokenOf(service: string): number {
  return Number.parseInt(digestOf(service).slice(0, 7), 16) + 1;
}

export function placeText({ address, port }: Place): string {
  return `${address} ${port}`;
}

/** Throws unless every field is what `Plan` says. Other fields are never used. */
export function checkedPlan(value: unknown): Plan {
  if (!isPlan(value)) throw new Error('the plan has something other than numbers and addresses in their places');
  return value as Plan;
}

type Test = (value: unknown) => boolean;

function listOf(test: Test): Test {
  return (value) => Array.isArray(value) && value.every((each) => test(each));
}

function recordOf<T>(tests: Record<keyof T, Test>): Test {
  return (value) => Object.entries<Test>(tests).every(([name, test]) => test(fieldsOf(value)[name]));
}

const isFlag: Test = (value) => typeof value === 'boolean';
const isPort: Test = (value) => isWholeIn(value, 1, 65_535);
const isAddress: Test = (value) => typeof value === 'string' && canonicalAddress(value) === value;
const areUsers = listOf((value) => isWholeIn(value, 0, userIdMax));
const areNetworks = listOf(
  (value) => typeof value === 'string' && (isIPv4(value) || parseNetwork(value)?.text === value),
);
const arePlaces = listOf(recordOf<Place>({ address: isAddress, port: isPort }));
const isId: Test = (value) => isWholeIn(value, 0, 2 ** 32 - 1);
const isDetour = recordOf<Detour>({ token: (value) => value !== 0 && isId(value), machines: areNetworks, id: isId });
const isDoor = recordOf<Door>({
  id: isId,
  isEnforced: isFlag,
  isRemote: isFlag,
  places: arePlaces,
  ports: listOf(isPort),
  sources: areNetworks,
  kept: areNetworks,
  users: (value) => value === undefined || areUsers(value),
  detour: (value) => value === undefined || isDetour(value),
});
const isPlan = recordOf<Plan>({
  doors: listOf(isDoor),
  spared: arePlaces,
  tcpOnly: listOf(isPort),
  probers: listOf(isAddress),
  trusted: areUsers,
  stamped: areNetworks,
});
