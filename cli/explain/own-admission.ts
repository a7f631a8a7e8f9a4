// What the intention of a service means for the machine and the user that run `explain` or `intention verify`.

import { isIP } from 'node:net';
import { hostNetwork } from '../../common/host/host-network.ts';
import { printableLine } from '../../common/printable-text.ts';
import {
  nodesByAddress,
  type ReviewedIntention,
  type Stranger,
  strangerOf,
} from '../../network/intentions/refusals.ts';
import { admissionTest, noReport, refusedCallers, type Visitor } from '../../network/intentions/review.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import type { Intention } from '../../registry/records/intentions/intention.ts';
import { ownNodeName } from '../../registry/records/names/node-name.ts';
import { readGuardRecordsIfAllowed } from '../reads/guard-read.ts';
import { recordedNodes } from '../reads/node-read.ts';
import type { Session } from '../session.ts';

/** `intention show` lists the others. */
const othersMax = 5;
/** The routes to so many instances are looked up, which sends no packet. */
const destinationsMax = 8;

export interface OwnAdmission {
  readonly mode: Intention['mode'];
  /** Undefined if this user may not read the records that decide it, or if there is no instance to reach. */
  readonly isAdmitted?: boolean;
  /** This user if it is refused, and then the other programs of this machine that were. */
  readonly refused: readonly Stranger[];
  /** This machine and those of the instances, if an operator has opened them. */
  readonly open?: readonly string[];
  /** The ACLs may hide the caller that admits them. */
  readonly isFiltered?: boolean | undefined;
}

export interface Asker {
  /** The default name of this machine, which its host need not have. */
  readonly node: string;
  readonly addresses: readonly string[];
  /** The addresses from which this machine reaches the instances. */
  readonly sources: readonly string[];
  readonly userId: number;
}

export async function readOwnAdmission(
  session: Session,
  {
    instances,
    intention,
    service,
  }: { readonly service: string; readonly intention: Intention; readonly instances: readonly Instance[] },
): Promise<OwnAdmission> {
  const records = await readGuardRecordsIfAllowed(session);
  if (records === undefined) return { mode: intention.mode, refused: [] };
  const owners = nodesByAddress(records, await recordedNodes(session));
  const asker = await askerFor(instances.map(({ address }) => address).filter((address) => isIP(address) !== 0));
  const isFiltered = (await session.agent?.facts(session.call()))?.isFiltered;
  return { ...ownAdmission({ service, intention, records, owners }, asker, session.clock.wallMs()), isFiltered };
}

/** `destinations` are IP addresses. */
export async function askerFor(destinations: readonly string[]): Promise<Asker> {
  const sources = await Promise.all(destinations.slice(0, destinationsMax).map((it) => hostNetwork.sourceTo(it)));
  return {
    node: ownNodeName(),
    addresses: hostNetwork.addresses(),
    sources: sources.flatMap((it) => it ?? []),
    userId: process.getuid?.() ?? 0,
  };
}

export function nodeOf({ owners, records }: ReviewedIntention, { addresses, node, sources }: Asker): string {
  // Many machines have the same address on loopback or on a bridge, so the sources come first.
  const ownerOf = (own: readonly string[]) => own.map((it) => owners.get(it)).find(Boolean);
  return ownerOf(sources) ?? (records.reports.has(node) ? node : ownerOf(addresses)) ?? node;
}

/** Whether the mode `enforce` admits the asker at one instance, whatever the state of the guards. */
export function admitsAsker(reviewed: ReviewedIntention, asker: Asker, isLocal: boolean): boolean {
  const { intention, records, service } = reviewed;
  const node = nodeOf(reviewed, asker);
  // A listed 127.0.0.1 counts only at the places of this machine.
  const test = admissionTest({ ...records, places: isLocal ? records.places : [] }, service, intention);
  const passes = (kind: Visitor['kind'], who: string): boolean => test({ kind, who, node, name: '', callers: [] });
  const asUser = asker.userId === 0 || passes('user', String(asker.userId));
  const isFiltering = records.callers.some((it) => it.node === node && intention.callers.includes(it.name));
  return isLocal ? asUser : (asUser || !isFiltering) && asker.sources.every((it) => passes('address', it));
}

export function ownAdmission(reviewed: ReviewedIntention, asker: Asker, nowMs: number): OwnAdmission {
  const { intention, records, service } = reviewed;
  const node = nodeOf(reviewed, asker);
  const { addresses, callers, guard } = records.reports.get(node) ?? noReport;
  const places = records.places.filter((place) => place.service === service);
  const isAllLocal = places.length > 0 && places.every((place) => place.node === node);
  const visitor = (kind: Visitor['kind'], who: string): Visitor => ({ kind, who, node, name: '', callers: [] });
  const sources = [asker.sources, addresses].find(({ length }) => length > 0) ?? [];
  // The kernel trusts root, and a machine without a guard or callers cannot tell its users apart.
  const asUser = asker.userId !== 0 && (guard !== 'none' || callers.length > 0);
  const visitors = [
    ...(asUser ? [visitor('user', String(asker.userId))] : []),
    ...(isAllLocal ? [] : sources.map((it) => visitor('address', it))),
  ];
  const passes = admissionTest(records, service, intention);
  const own = visitors.find((it) => !passes(it));
  const others = refusedCallers(records, { ...reviewed, nowMs }).filter(
    (it) => it.node === node && it.who !== own?.who && !['address', 'aside', 'outside', 'overflow'].includes(it.kind),
  );
  const refused = [...(own ? [own] : []), ...others.slice(0, othersMax)].map((it) => strangerOf(reviewed, it));
  const open = [...new Set([node, ...places.map((it) => it.node)])].filter(
    (it) => records.reports.get(it)?.guard === 'open',
  );
  return {
    mode: intention.mode,
    refused,
    ...(open.length > 0 && { open }),
    ...((visitors.length > 0 || isAllLocal) && { isAdmitted: own === undefined }),
  };
}

export function admissionText(service: string, { isAdmitted, isFiltered, mode, open, refused }: OwnAdmission): string {
  const verb = mode === 'enforce' ? 'REFUSES' : 'would refuse';
  const lines = [
    `intention: mode ${mode}; "rollcall intention show ${service}" says more`,
    ...(isAdmitted ? ['it admits direct connections of this user from this machine'] : []),
    ...refused.flatMap(({ advice, who }, at) => [
      `it ${verb} ${at === 0 && isAdmitted === false ? 'you, as ' : ''}${who}`,
      `what to do: ${advice}`,
    ]),
    ...(open ? [`these machines are open, and refuse nobody: ${open.join(', ')}`] : []),
    ...(isFiltered && refused.length > 0
      ? ['this may be wrong if it allows a caller that the ACLs hide from you']
      : []),
  ];
  return `${lines.map(printableLine).join('\n  ')}\n`;
}
