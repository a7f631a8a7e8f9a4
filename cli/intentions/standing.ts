// How an intention stands in the cluster: whom it refuses, and what keeps hosts from enforcing it.
// `intention show` prints that, and `intention mode … enforce` is decided by it.

import { nodesByAddress, type Refusal, refusalsOf } from '../../network/intentions/refusals.ts';
import { type GuardRecords, unconfirmedNodes } from '../../network/intentions/review.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import type { StoredIntention } from '../../registry/records/intentions/intention.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import type { Node } from '../../registry/records/nodes/node.ts';
import { failure } from '../exit-error.ts';
import { firstLines } from '../format/first-lines.ts';
import { readAllLayouts } from '../reads/all-layouts.ts';
import { readGuardRecords } from '../reads/guard-read.ts';
import { recordedNodes } from '../reads/node-read.ts';
import { readServiceNames } from '../reads/registry-read.ts';
import type { Session } from '../session.ts';
import { unconfirmedText, unguardedTexts, viaTexts, weakGuardTexts } from './guard-state.ts';
import { noIntention, readIntention } from './intention-record.ts';

export interface Facts {
  readonly service: string;
  readonly intention: StoredIntention;
  readonly records: GuardRecords;
  readonly instances: readonly Instance[];
}

export interface Standing extends Facts {
  readonly unconfirmed: readonly string[];
  readonly refused: readonly Refusal[];
  /** Sentences about hosts and instances. */
  readonly problems: readonly string[];
}

export async function readFacts(session: Session, service: string): Promise<Facts> {
  const intention = await readIntention(session, service);
  if (intention === undefined && (await session.agent?.facts(session.call()))?.isFiltered)
    throw failure(`${service} has no intention, or the ACLs hide it from you`);
  if (intention === undefined) throw noIntention(service);
  const [records, readInstances] = await Promise.all([readGuardRecords(session), instanceReader(session, service)]);
  return { service, intention, records, instances: await readInstances() };
}

export async function readStanding(session: Session, facts: Facts): Promise<Standing> {
  return standingOf(facts, await recordedNodes(session), session.clock.wallMs());
}

export function standingOf(facts: Facts, nodes: readonly Node[], nowMs: number): Standing {
  const { instances, intention, records, service } = facts;
  const registered = new Set(nodes.map(({ name }) => name));
  const unconfirmed = unconfirmedNodes(records, service, intention);
  const problems = [
    unconfirmed.map((node) => unconfirmedText(facts, node, registered)),
    weakGuardTexts(facts, unconfirmed),
    unguardedTexts(facts, instances),
    viaTexts(facts, instances),
  ].flatMap(firstLines);
  const refused = refusalsOf({ ...facts, owners: nodesByAddress(records, nodes) }, nowMs);
  return { ...facts, unconfirmed, refused, problems };
}

/** Returns a function that reads the instances of all services with this label, because one intention covers them. */
export async function instanceReader(session: Session, label: string): Promise<() => Promise<Instance[]>> {
  const names = new Set([label, ...(await readServiceNames(session)).filter((name) => labelOfService(name) === label)]);
  return async () => {
    const contents = await Promise.all([...names].map((name) => readAllLayouts(session, name)));
    return [...new Map(contents.flatMap(({ instances }) => instances).map((it) => [it.key, it.instance])).values()];
  };
}
