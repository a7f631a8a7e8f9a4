// Whom an intention refuses, in words, each with the command or setting that admits them. What several
// hosts have seen of one caller is one refusal. The map and the commands share this. Pure.

import { shellWord } from '../../common/shell-word.ts';
import type { Intention } from '../../registry/records/intentions/intention.ts';
import type { Node } from '../../registry/records/nodes/node.ts';
import { callersOf, type GuardRecords, noReport, refusedCallers, type Visitor, viaOf } from './review.ts';

export const guardAdvice = '"systemctl enable --now rollcall-guard" or "sudo rollcall guard"';

export interface ReviewedIntention {
  readonly service: string;
  readonly intention: Intention;
  readonly records: GuardRecords;
  /** See `nodesByAddress`. */
  readonly owners: ReadonlyMap<string, string>;
}

export interface Stranger {
  /** `user bob on host-a`, `10.0.0.7 (host-b)` */
  readonly who: string;
  /** The declared caller that it certainly belongs to. */
  readonly caller?: string | undefined;
  readonly advice: string;
}

export interface Refusal extends Stranger {
  readonly wasRefused: boolean;
  readonly lastMs: number;
  readonly seenBy: readonly string[];
}

export function nodesByAddress(
  { callers, reports }: GuardRecords,
  nodes: readonly Pick<Node, 'address' | 'name'>[],
): Map<string, string> {
  return new Map([
    ...callers.flatMap(({ addresses, node, routed = [] }) =>
      addresses.filter((it) => !routed.includes(it)).map((it) => [it, node] as const),
    ),
    ...[...reports].flatMap(([node, { addresses }]) => addresses.map((address) => [address, node] as const)),
    ...nodes.map(({ address, name }) => [address, name] as const),
  ]);
}

/** The latest come first. */
export function refusalsOf(reviewed: ReviewedIntention, nowMs: number): Refusal[] {
  const sightings = refusedCallers(reviewed.records, { ...reviewed, nowMs }).sort((a, b) => b.lastMs - a.lastMs);
  const refusals = new Map<string, Refusal & { readonly seenBy: string[] }>();
  for (const seen of sightings) {
    const stranger = strangerOf(reviewed, seen);
    const refusal = refusals.get(stranger.who) ?? {
      ...stranger,
      wasRefused: seen.wasRefused,
      lastMs: seen.lastMs,
      seenBy: [seen.node],
    };
    if (!refusal.seenBy.includes(seen.node)) refusal.seenBy.push(seen.node);
    refusals.set(stranger.who, refusal);
  }
  return [...refusals.values()];
}

/** `seen` is not admitted. */
export function strangerOf(reviewed: ReviewedIntention, seen: Visitor): Stranger {
  const { kind, name, node, who } = seen;
  if (kind === 'overflow') {
    return {
      who: `more callers than ${node} can report`,
      advice: 'admit or stop the others; this entry ends a day after the last overflow',
    };
  }
  if (kind === 'outside') {
    const via = viaOf(reviewed.records, reviewed.service, node)?.interfaces.join(' or ');
    if (via === undefined) return machineAt(reviewed, { ...seen, kind: 'address' });
    const owner = reviewed.owners.has(who) ? ` (${reviewed.owners.get(who)})` : '';
    return { who: `${who}${owner}, not through ${via}`, advice: `let it call the address that ${node} has on ${via}` };
  }
  const { addresses, callers } = reviewed.records.reports.get(node) ?? noReport;
  const names = [...callersOf(callers, seen), ...seen.callers];
  if ((kind === 'address' || kind === 'aside') && names.length === 0) return machineAt(reviewed, seen);
  const programs: Partial<Record<Visitor['kind'], readonly [text: string, setting: string]>> = {
    user: [`user ${name || who}`, `NAME=${name || who}`],
    proxy: ['a client of a route or of the HTTP port', 'NAME'],
    check: [`the check ${who}`, 'NAME'],
  };
  const [program, setting] = programs[kind] ?? [`the container ${who}`, `NAME=${who}`];
  const caller =
    names.find((it) => reviewed.intention.callers.includes(it)) ?? names[0] ?? callers.find((it) => it.isWhole)?.name;
  const stranger = { who: `${program} on ${node}`, caller };
  if (caller !== undefined) return { ...stranger, advice: callerAdvice(reviewed, { caller, node }) };
  const declare = declareAdvice(reviewed, { node, setting });
  if (!(kind in programs)) return { ...stranger, advice: `give the container a SERVICE_NAME or ${declare}` };
  const places = reviewed.records.places.filter(({ service }) => service === reviewed.service);
  const isLocal = places.length > 0 && places.every((place) => place.node === node);
  const address = isLocal ? '127.0.0.1' : addresses[0];
  const whole = `admits all programs of ${isLocal ? "the instances' own machines" : 'that machine'}`;
  return {
    ...stranger,
    advice: address === undefined ? declare : `${declare}; ${allowCommand(reviewed, address)} ${whole}`,
  };
}

/** A receiver knows only the address of another machine, and not the program. */
function machineAt(reviewed: ReviewedIntention, { kind, who: address }: Visitor): Stranger {
  const node = reviewed.owners.get(address);
  const byAddress = `run ${allowCommand(reviewed, address)}`;
  if (node === undefined) return { who: address, advice: byAddress };
  const who = `${address} (${node})`;
  const declared = reviewed.records.callers.filter((it) => it.node === node);
  const usable = declared.filter(({ addresses }) => addresses.includes(address));
  if (declared.length > 0 && usable.length === 0) return { who, advice: byAddress };
  const whole = usable.find(({ isWhole }) => isWhole)?.name;
  const caller = whole ?? (usable.find(({ name }) => reviewed.intention.callers.includes(name)) ?? usable[0])?.name;
  if (caller === undefined)
    return { who, advice: `${byAddress}; or ${declareAdvice(reviewed, { node, setting: 'NAME' })}` };
  const advice = callerAdvice(reviewed, { caller, node });
  if (whole !== undefined) return { who, caller, advice };
  const otherwise = `to admit the whole machine, ${byAddress}`;
  if (kind === 'address') return { who, advice: `if it is ${caller}, ${advice}; ${otherwise}` };
  return {
    who: `${who}, at an address that is not registered`,
    advice: `let it call the registered address and port of the instance, or register those that it calls; ${otherwise}`,
  };
}

function callerAdvice(
  reviewed: ReviewedIntention,
  { caller, node }: { readonly caller: string; readonly node: string },
): string {
  const { callers, guard } = reviewed.records.reports.get(node) ?? noReport;
  const needsGuard = guard !== 'running' && !callers.some(({ isWhole, name }) => isWhole && name === caller);
  const steps = [
    ...(reviewed.intention.callers.includes(caller) ? [] : [allowCommand(reviewed, caller)]),
    ...(needsGuard ? [`${guard === 'open' ? '"rollcall guard close"' : guardAdvice} on ${node}`] : []),
  ];
  return steps.length > 0
    ? `run ${steps.join(', and ')}`
    : `see with "rollcall doctor" why ${node} has not published ${caller}`;
}

function declareAdvice(
  reviewed: ReviewedIntention,
  { node, setting }: { readonly node: string; readonly setting: string },
): string {
  return `add ${shellWord(setting)} to --callers on ${node}, and run ${allowCommand(reviewed, 'NAME')} (its join token must allow NAME)`;
}

function allowCommand({ service }: ReviewedIntention, entry: string): string {
  return `"rollcall intention allow ${shellWord(entry)} ${service}"`;
}
