// A plan together with what it was made from, and what the packets that it refuses say about their senders. Pure.

import type { DeniedCaller } from '../../registry/records/intentions/guard-records.ts';
import type { Refused } from './gate.ts';
import type { Applied } from './host-memory.ts';
import type { Gathered } from './knowledge.ts';
import {
  type DeniedPacket,
  type FirewallRule,
  type Plan,
  type RuleKind,
  ruleId,
  ruleKinds,
  type Sender,
} from './plan.ts';

export interface Planned extends Gathered {
  readonly plan: Plan;
  /** What will be true once the kernel has the plan. */
  readonly result: Applied;
  /** What the id of each door stands for. */
  readonly doors: ReadonlyMap<number, { service: string; kind: RuleKind; wasRefused: boolean }>;
}

export function ruleMeanings(services: readonly { readonly service: string }[]): Planned['doors'] {
  const meanings = services.flatMap(({ service }) =>
    ruleKinds.flatMap((kind) => [false, true].map((wasRefused) => ({ service, kind, wasRefused }))),
  );
  return new Map(meanings.map((it) => [ruleId(it.service, it.kind, it.wasRefused), it]));
}

/** Who was refused. Undefined for the user of a new instance, who may have been faster than the plan that admits it. */
export function refusedBy({ doors, machine, plan }: Planned, { door, sender }: DeniedPacket): Refused | undefined {
  const [meaning, own] = [doors.get(door), plan.doors.filter(({ id }) => id === door)];
  if (meaning === undefined || allAdmit(own, sender)) return undefined;
  const who = String(sender ?? '');
  const ofAddress = meaning.kind !== 'outside' && machine.innerAddresses.includes(who) ? 'container' : meaning.kind;
  return { ...meaning, kind: sender === undefined ? 'overflow' : typeof sender === 'number' ? 'user' : ofAddress, who };
}

/** Whether a user who belongs to no caller has turned out to serve the ports of the service. */
export function isServer({ doors, plan }: Planned, { callers, kind, service, who }: DeniedCaller): boolean {
  const own = plan.doors.filter(({ id }) => kind === 'user' && doors.get(id)?.service === service);
  return callers.length === 0 && allAdmit(own, Number(who));
}

function allAdmit(doors: readonly FirewallRule[], sender: Sender | undefined): boolean {
  return doors.length > 0 && doors.every(({ users }) => users?.some((user) => user === sender));
}
