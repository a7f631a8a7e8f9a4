// Decides what a core node does next by itself: it compares what should be with what is. So every step is
// repeated until it has worked, whoever leads, and no step depends on the one before it. Pure.

import { formatDuration } from '../../common/runtime/units.ts';
import {
  type Authority,
  authorityRecord,
  type CoreRecord,
  claimRecords,
  coreRecords,
  type Generation,
  type HostRecord,
  hostRecords,
  passwordsRecord,
  removalRecords,
  rotationRecord,
} from '../../registry/records/access/join-records.ts';
import { digestOf, hasLimits, signerIndex } from '../trust/authority.ts';
import { joinedEndpoints } from '../trust/join-records.ts';
import type { KnownMember } from './admit-core.ts';
import { type CoreNews, type CoreState, isSameAuthority, reconciled } from './core-machine.ts';
import type { Change, KnownRecords } from './known-records.ts';
import { expiry } from './removal.ts';

/** Running machines get this long for a new CA, and each process has its new files within the shorter time. */
const gracePeriodMs = 60_000;
const reloadMs = 5_000;
/** A host makes two requests, each with a TLS handshake. 25 hosts a second take a third of a core. */
const spreadPerHostMs = 40;
/** What was on its way when a host lost a name or a right has arrived by then. */
const lingerMs = 3_000;
const dayMs = 86_400_000;

export interface UpkeepFacts {
  readonly records: KnownRecords;
  readonly own: CoreState;
  readonly self: { readonly id: bigint; readonly key: string; readonly isSaved: boolean };
  readonly members: readonly KnownMember[];
  readonly isConnected: (member: bigint) => boolean;
  /** Whether the host is registered. */
  readonly isLive: (node: string) => boolean;
  /** How long this node has asked about a subject in every pass. Wall clocks may be wrong, so they time nothing. */
  readonly ageMs: (subject: string) => number;
  /** --cert-lifetime, until the cluster has it. */
  readonly wantedLifeMs: number | undefined;
  /** --replace-ca, on the only member. */
  readonly mayReplace: boolean;
  readonly nowMs: number;
}

/**
 * `setUp`: create the first users, and then make this change. `report`: write the record of this node.
 * `rotate`: make a new CA. `clear`: finish a removal for good. `settle`: make the role of this host right.
 */
export type UpkeepStep =
  | Change
  | { readonly setUp: Change }
  | { readonly learn: CoreNews }
  | { readonly report: CoreRecord }
  | { readonly rotate: true }
  | { readonly promote: KnownMember }
  | { readonly secure: KnownMember }
  | { readonly clear: string }
  | { readonly settle: string };

/** The next step that makes this node and its cluster agree. It comes before those of a leader. */
export function ownStep(facts: UpkeepFacts): UpkeepStep | 'wait' | undefined {
  const { members, own, records, self, wantedLifeMs } = facts;
  const stored = records.authority;
  if (stored === undefined) return { setUp: founding(facts) };
  // The store was restored from a backup.
  if (stored.serial < own.authority.serial && stored.cluster === own.authority.cluster)
    return publication(facts, own.authority);
  const roster = rosterOf(facts);
  const others = joinedEndpoints(members, (id) => id !== self.id && records.coreOf(id) !== undefined);
  if (signerIndex(stored, own.keys) < 0) {
    const next = own.authority.serial === 0 ? reconciled(stored, own, facts.mayReplace) : undefined;
    if (next === undefined) return 'wait';
    const line =
      reconciled(stored, own, false) === undefined
        ? '--replace-ca: the CA of the restored data is replaced; hosts that lack the new one need a new token'
        : 'the restored data gets the newer CA of --init-dir';
    return { ...publication(facts, next), line: [line] };
  }
  if (
    !isSameAuthority(stored, own.authority) ||
    JSON.stringify([roster, others]) !== JSON.stringify([own.roster, own.others])
  ) {
    return { learn: { authority: stored, roster, others } };
  }
  if ((wantedLifeMs ?? stored.certificateLifeMs) !== stored.certificateLifeMs) {
    return publication(facts, { ...own.authority, certificateLifeMs: wantedLifeMs! });
  }
  const record = ownRecord(facts, stored);
  return JSON.stringify(record) === JSON.stringify(records.cores.get(own.name)) ? undefined : { report: record };
}

function ownRecord({ own, self }: UpkeepFacts, stored: Authority): CoreRecord {
  return {
    key: self.key,
    signer: digestOf(stored.lineage[signerIndex(stored, own.keys)]!),
    memberId: self.id.toString(16),
    wantsVote: false,
    serial: stored.serial,
    isUnsaved: self.isSaved ? undefined : true,
  };
}

/** In one step, so whoever finds the authority can create a token, and log in. */
function founding(facts: UpkeepFacts): Change {
  const { allowsPasswords, authority, name } = facts.own;
  // If somebody has deleted the records later, the operator may have turned passwords off before.
  const passwords = allowsPasswords === true && authority.serial === 0 ? { [passwordsRecord.key()]: {} } : {};
  return {
    writes: {
      ...publication(facts, authority).writes,
      [coreRecords.key(name)]: ownRecord(facts, authority),
      ...passwords,
    },
  };
}

/** A member stays on it even if somebody has deleted its record. */
function rosterOf({ members, own, records }: UpkeepFacts): Record<string, string> {
  const entries = members.flatMap(({ id }) => {
    const key = records.coreOf(id)?.key ?? own.roster?.[id.toString(16)];
    return key === undefined ? [] : [[id.toString(16), key]];
  });
  return Object.fromEntries(entries);
}

/** Writes a changed authority. Hosts see its serial, and renew. */
export function publication({ nowMs, records }: Pick<UpkeepFacts, 'nowMs' | 'records'>, changed: Authority): Change {
  const serial = Math.max(changed.serial, records.authority?.serial ?? 0) + 1;
  return {
    writes: {
      [authorityRecord.key()]: { ...changed, serial, changedMs: nowMs, spreadMs: records.hosts.size * spreadPerHostMs },
    },
  };
}

/** They do not depend on each other. */
export function leaderSteps(facts: UpkeepFacts): UpkeepStep[] {
  return [...memberSteps(facts), ...authoritySteps(facts), ...removalSteps(facts), ...hostSteps(facts)];
}

function* memberSteps({ ageMs, members, records }: UpkeepFacts): Generator<UpkeepStep> {
  const haveCertificates = members.every(({ id }) => (records.coreOf(id)?.signer ?? '') !== '');
  for (const member of members) {
    if (member.isLearner && member.name !== '' && records.coreOf(member.id)?.wantsVote === true)
      yield { promote: member };
    if (haveCertificates && member.peerUrls.some((url) => url.startsWith('http:'))) yield { secure: member };
  }
  for (const [name, { givesWay, memberId, wantsVote }] of records.cores) {
    if (members.some(({ id }) => id.toString(16) === memberId)) continue;
    // A node that never had a vote may still ask for a place.
    const key = coreRecords.key(name);
    if (ageMs(`${key} ${records.revisionOf(key)}`) > (wantsVote || givesWay ? dayMs : gracePeriodMs))
      yield { writes: { [key]: undefined } };
  }
}

function* authoritySteps(facts: UpkeepFacts): Generator<UpkeepStep> {
  const { own, records } = facts;
  const stored = records.authority!;
  const isSignedAgain = (generation: Generation, at: number): boolean =>
    generation.certificate !== own.authority.lineage[at]?.certificate && hasLimits(generation);
  if (records.has(rotationRecord.key())) yield { rotate: true };
  else if (stored.lineage.slice(0, stored.trusted).some(isSignedAgain)) yield publication(facts, own.authority);
  else if (stored.trusted > 1 && mayRetire(facts, stored)) {
    yield { ...publication(facts, { ...own.authority, trusted: 1 }), line: ['retired the old CA'] };
  }
}

/** Machines that miss the new CA come back with their keys, so the wait only spares them a few refused connections. */
function mayRetire({ ageMs, isConnected, isLive, members, records }: UpkeepFacts, authority: Authority): boolean {
  const waitedMs = ageMs(`authority ${authority.serial}`);
  const newest = digestOf(authority.lineage[0]!);
  const voters = members.flatMap(({ id, isLearner }) => (isLearner ? [] : [{ id, record: records.coreOf(id) }]));
  const behind = voters.filter(({ record }) => record?.signer !== newest || record.isUnsaved);
  // Every majority must have somebody who can pass the key on. A member that was set up by hand could not ask for it.
  if (2 * behind.length >= voters.length || voters.some(({ record }) => record === undefined)) return false;
  if (waitedMs < reloadMs + authority.spreadMs) return false;
  if (waitedMs > gracePeriodMs + 2 * authority.spreadMs) return true;
  const isAwaited = ([node, host]: [string, HostRecord]): boolean =>
    host.signer !== newest && (host.delegate !== undefined || isLive(node));
  return !behind.some(({ id }) => isConnected(id)) && ![...records.hosts].some(isAwaited);
}

function* removalSteps({ ageMs, nowMs, records }: UpkeepFacts): Generator<UpkeepStep> {
  for (const [node, { atMs, isFinal }] of records.removals) {
    const key = removalRecords.key(node);
    // An online restore may have brought the host back.
    if (records.hosts.has(node) || (isFinal && nowMs - atMs > dayMs)) yield { writes: { [key]: undefined } };
    else if (ageMs(`${key} ${records.revisionOf(key)}`) > (isFinal ? dayMs : lingerMs)) {
      yield isFinal ? { writes: { [key]: undefined } } : { clear: node };
    }
  }
  for (const [claimed, { node }] of records.claims) {
    if (!records.hosts.has(node)) yield { writes: { [claimRecords.key(claimed)]: undefined } };
  }
}

function* hostSteps({ ageMs, isLive, nowMs, records }: UpkeepFacts): Generator<UpkeepStep> {
  for (const [node, { forgetAfterMs, formerRights, key }] of records.hosts) {
    if (formerRights !== undefined && ageMs(`role ${node} ${records.revisionOf(hostRecords.key(node))}`) > lingerMs) {
      yield { settle: node };
    } else if (forgetAfterMs !== undefined && !isLive(node) && ageMs(`away ${key}`) >= forgetAfterMs) {
      yield expiry(records, node, `it is ephemeral, and has been away for ${formatDuration(forgetAfterMs)}`, nowMs);
    }
  }
}
