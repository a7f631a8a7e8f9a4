// What a host and its guard say to each other. A plan has only numbers, addresses and names of interfaces, and the guard
// checks each of them before it becomes part of a rule. Pure.

import { createHash } from 'node:crypto';
import { isIPv4 } from 'node:net';
import * as v from 'valibot';
import { interfaceName } from '../../common/host/address-selector.ts';
import { canonicalAddress, parseNetwork } from '../../common/host/network.ts';
import * as field from '../../common/records/fields.ts';
import type { Endpoint } from '../../registry/records/intentions/guard-records.ts';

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

const idMax = 2 ** 32 - 1;
const whole = (min: number, max: number) => v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max));
const port = whole(1, 65_535);
const address = v.pipe(
  v.string(),
  v.check((text) => canonicalAddress(text) === text),
);
const networks = v.array(
  v.pipe(
    v.string(),
    v.check((text) => isIPv4(text) || parseNetwork(text)?.text === text),
  ),
);
const users = v.array(whole(0, userIdMax));
const endpoints = v.array(v.object({ address, port }));

/** What a door does with a packet that NAT has led to it. */
const detour = v.object({
  /** The doors of one service share it. A packet that has passed one of them is not judged again. */
  token: whole(1, idMax),
  /** They filter only the places of the service, so they are refused on any other way, whatever `sources` has. */
  machines: networks,
  /** They are reported under this number. */
  id: whole(0, idMax),
});

/** A firewall rule for some endpoints of one service. */
const firewallRule = v.object({
  /** Refused callers are reported under this number. Doors may share it. */
  id: whole(0, idMax),
  isEnforced: v.boolean(),
  /** Its places are on other machines. */
  isRemote: v.boolean(),
  places: endpoints,
  /** They count at each address of this machine for which the plan has no place. */
  ports: v.array(port),
  /** The addresses and networks whose packets pass. */
  sources: networks,
  /** These addresses and networks keep their TCP connections, but get no new ones. */
  kept: networks,
  /** The users of this machine whose packets pass. Undefined admits all. */
  users: v.optional(users),
  /** For the doors of this machine. A plan of 0.5.0 lacks it, and is judged only before NAT. */
  detour: v.optional(detour),
  /** Packets must arrive on one of these interfaces, whatever their source. Other senders are reported under `id`. */
  via: v.optional(
    v.object({
      interfaces: v.pipe(v.array(v.pipe(v.string(), v.regex(interfaceName))), v.minLength(1)),
      id: whole(0, idMax),
    }),
  ),
});

/** All that the guard puts into the kernel. */
const planSchema = v.object({
  /** The first that has a place decides. */
  doors: v.array(firewallRule),
  /** Places that are open although a door has their port. */
  spared: endpoints,
  /** The ports of this machine whose programs take no UDP. Any client may get such a port for its own datagrams. */
  tcpOnly: v.array(port),
  /** The addresses of core nodes, whose SYN passes. */
  probers: v.array(address),
  /** These users pass every door. */
  trusted: users,
  /** The SYN of a connection to these networks gets the id of its user. */
  stamped: networks,
});

export type FirewallRule = field.Value<typeof firewallRule>;
export type Detour = field.Value<typeof detour>;
export type Plan = field.Value<typeof planSchema>;

export const emptyPlan: Plan = { doors: [], spared: [], tcpOnly: [], probers: [], trusted: [], stamped: [] };

/** A user of this machine, or the source address of a packet. */
export type Sender = number | string;

export const deniedPacket = v.object({
  door: v.number(),
  /** Absent if the kernel had no room to note who it was. */
  sender: field.omittable(v.union([v.number(), v.string()])),
  ageMs: v.number(),
});
export type DeniedPacket = field.Value<typeof deniedPacket>;

/** A port of this machine that has no door, and to which NAT leads packets that have passed one. 0 stands for another address. */
export const leadSchema = v.object({
  /** That of the door's `detour`. */
  token: v.number(),
  port: v.number(),
});
export type Lead = field.Value<typeof leadSchema>;

export const guardStatusSchema = v.object({
  /** The digest of the plan that the kernel has, or would have if the machine were not open. Empty if it has none. */
  digest: v.string(),
  isOpen: v.boolean(),
  sshPorts: v.array(v.number()),
  /** The `filtersOf` that plan. */
  filters: field.omittable(v.array(v.number())),
  /** Why the latest plan is not applied or not saved. */
  problem: field.optionalString,
  /** The ids of the doors that deny a connection which the kernel cannot close. */
  unclosed: field.omittable(v.array(v.number())),
  /** Every guard since 0.7.0 says so. */
  knowsVia: field.omittable(v.boolean()),
  /** Those of the last hour. */
  leads: field.omittable(v.array(leadSchema)),
  /** What it cannot do on this machine. Unlike a problem, that does not keep the host from confirming intentions. */
  limitation: field.optionalString,
  /** The denied packets and connections since the last status, and perhaps earlier ones. */
  knocks: v.array(deniedPacket),
});
export type GuardStatus = field.Value<typeof guardStatusSchema>;

/** The ids of the doors on which other machines rely, because they admit this one for only some of its programs. */
export function filtersOf({ doors }: Plan = emptyPlan): number[] {
  return doors.flatMap(({ id, isRemote, sources }) => (isRemote && !sources.includes('0.0.0.0/0') ? id : []));
}

export function digestOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 24);
}

/** The kinds of sightings that the source address of a packet can be. Each kind has doors of its own. */
export const ruleKinds = ['address', 'aside', 'container', 'outside'] as const;
export type RuleKind = (typeof ruleKinds)[number];

export function ruleId(service: string, kind: RuleKind, isEnforced: boolean): number {
  return Number.parseInt(digestOf([service, kind, isEnforced]).slice(0, 8), 16);
}

export function distinctEndpoints(places: readonly Endpoint[]): Endpoint[] {
  const byText = new Map(places.map(({ address, port }) => [endpointText({ address, port }), { address, port }]));
  return [...byText.keys()].sort().map((text) => byText.get(text)!);
}

export function tokenOf(service: string): number {
  return Number.parseInt(digestOf(service).slice(0, 7), 16) + 1;
}

export function endpointText({ address, port }: Endpoint): string {
  return `${address} ${port}`;
}

/** Throws unless every field is what `Plan` says. Other fields are never used, but count for the digest. */
export function checkedPlan(value: unknown): Plan {
  if (!v.is(planSchema, value))
    throw new Error('the plan has something other than numbers and addresses in their places');
  return value;
}
