// Decides the next step for a core node that asks for the keys of the CA, or for a place as a learner.
// It takes the place of a member with the same name, but only of one that the leader has found dead.
// The caller takes the step, reads again, and asks again. Pure; refusals are thrown.

import { type CoreRecord, coreRecords } from '../../registry/records/access/join-records.ts';
import { withoutMember } from '../trust/join-records.ts';
import { type CoreRequest, JoinDelayed, JoinRefused } from '../trust/join-routes.ts';
import { tokenIdOf } from '../trust/join-token.ts';
import type { Received } from './host-case.ts';
import { hasUsed, judgeToken } from './judge-token.ts';
import type { Change, KnownRecords } from './known-records.ts';

/** Longer than a restart takes. */
const deadAfterMs = 5_000;
/** A learner that has not started in this time gives way to the next, and may ask again. */
const abandonedAfterMs = 30_000;

export interface KnownMember {
  readonly id: bigint;
  /** Empty until it has started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

export interface CoreCase {
  readonly request: Received<CoreRequest>;
  /** Those of the request's token, and of all core nodes. */
  readonly records: KnownRecords;
  readonly members: readonly KnownMember[];
  /** The member of `request.memberId` was removed. */
  readonly isRemoved: boolean;
  /** The member that has the requested name is this node, or responds on its client port. */
  readonly namesakeResponds: boolean;
  readonly silentForMs: (member: bigint) => number;
  /** Absent on the leader: only it knows who takes part in the cluster. */
  readonly notLeader: JoinDelayed | undefined;
  readonly learnersMax: number;
  readonly nowMs: number;
}

/** `add`: a learner with the requested URLs, and then its id to the record. `give`: the answer for this member. */
export type CoreStep =
  Change | { readonly remove: KnownMember } | { readonly add: CoreRecord } | { readonly give: KnownMember };

/** The member that has this name, or was added for it. */
export function namesakeOf(
  records: KnownRecords,
  members: readonly KnownMember[],
  name: string,
): KnownMember | undefined {
  const memberId = records.cores.get(name)?.memberId;
  return members.find(({ id }) => id.toString(16) === memberId) ?? members.find((member) => member.name === name);
}

export function admitCore(facts: CoreCase): CoreStep {
  const { members, records, request } = facts;
  const { key, name, peerUrls } = request;
  const namesake = namesakeOf(records, members, name);
  const own = records.cores.get(name)?.key === key ? records.cores.get(name) : undefined;
  const isMember = own !== undefined && own.memberId === namesake?.id.toString(16);
  if (isMember && (peerUrls === undefined || (namesake.name === '' && isAt(namesake, peerUrls))))
    return { give: namesake };
  const isAdmitted = peerUrls !== undefined && (isMember || own?.memberId === withoutMember || own?.givesWay === true);
  const spending = isAdmitted ? {} : spendingOf(facts, own);
  const record = { key, signer: '', memberId: withoutMember, wantsVote: true, serial: 0 };
  if (peerUrls === undefined) {
    // A member that was set up by hand, or has lost its keys, keeps its data and its place.
    if (namesake === undefined) {
      throw new JoinRefused(
        `this node has the data of a member, but the cluster has no member "${name}"; correct --name, or use an empty --data-dir`,
      );
    }
    // The caller does not listen yet, so a member that answers is another one.
    refuseLive(facts);
    return {
      writes: {
        [coreRecords.key(name)]: { ...record, memberId: namesake.id.toString(16), wantsVote: false },
        ...spending,
      },
    };
  }
  if (facts.notLeader !== undefined) throw facts.notLeader;
  const leaving = inTheWay(facts, namesake, peerUrls);
  if (leaving === undefined) {
    return own?.memberId === withoutMember
      ? { add: own }
      : { writes: { [coreRecords.key(name)]: record, ...spending } };
  }
  // First, so that its owner knows later that no operator has removed it.
  const [owner, placed] = [...records.cores].find(([, { memberId }]) => memberId === leaving.id.toString(16)) ?? [];
  const mayAskAgain = owner !== undefined && (owner === name ? isMember : leaving.name === '');
  if (!mayAskAgain || placed?.givesWay) return { remove: leaving };
  return { writes: { [coreRecords.key(owner)]: { ...placed, givesWay: true } } };
}

function spendingOf({ isRemoved, nowMs, records, request }: CoreCase, own: CoreRecord | undefined): Change['writes'] {
  const { key, memberId, name, peerUrls, secret } = request;
  // 0.3.0 did not record that a learner had only given way.
  const mayHaveGivenWay = own?.wantsVote === true && own.serial === undefined;
  const isRetry = memberId !== undefined && peerUrls !== undefined;
  if (secret === undefined || (isRetry && !mayHaveGivenWay)) {
    const text = `the core node "${name}" is not a member any more; to join again, it needs a token`;
    throw new JoinRefused(text, isRemoved ? 'removed' : undefined);
  }
  const used = records.tokens.get(tokenIdOf(secret));
  if (mayHaveGivenWay && used?.revokedMs === undefined && hasUsed(used, key)) return {};
  const token = judgeToken(records, secret, { ...request, kind: 'core' }, nowMs);
  if (token instanceof JoinRefused) throw token;
  return token.spending;
}

/**
 * The next member that must go before a learner can be added. A dead namesake goes first: the other order could
 * not reuse the address, and three voters with one dead are no safer than two.
 */
function inTheWay(
  facts: CoreCase,
  namesake: KnownMember | undefined,
  peerUrls: readonly string[],
): KnownMember | undefined {
  const { learnersMax, members, silentForMs } = facts;
  const others = members.filter((member) => member !== namesake);
  if (isOnLoopback(peerUrls) && others.some((member) => !isOnLoopback(member.peerUrls))) {
    throw new JoinRefused(`the other core nodes cannot reach ${peerUrls.join()}, which is loopback; correct --address`);
  }
  const occupant = others.find((member) => member.peerUrls.some((url) => peerUrls.includes(url)));
  if (occupant !== undefined && occupant.name !== '') {
    throw new JoinRefused(
      `${peerUrls.join()} belongs to the member "${occupant.name}"; to replace it, give --name ${occupant.name}`,
    );
  }
  if (namesake !== undefined) {
    refuseLive(facts);
    if (silentForMs(namesake.id) < deadAfterMs)
      throw new JoinDelayed('making sure that the member with this name is dead');
  }
  // Whoever was added at this address has not started, or the caller could not have listened there.
  const learners = others.filter((member) => member.isLearner && member !== occupant);
  if (learners.length < learnersMax) return namesake ?? occupant;
  const abandoned = learners.find(({ id, name }) => name === '' && silentForMs(id) >= abandonedAfterMs);
  if (abandoned !== undefined) return namesake ?? occupant ?? abandoned;
  const ids = learners.map(({ id }) => id.toString(16)).join(', ');
  throw new JoinDelayed(`the learner ${ids} must get its vote first, or be removed with "rollcall member remove"`);
}

function refuseLive({ namesakeResponds, request: { name } }: CoreCase): void {
  if (!namesakeResponds) return;
  throw new JoinRefused(
    `the name "${name}" is taken by a member that still answers; choose another --name, or stop that member`,
  );
}

function isOnLoopback(urls: readonly string[]): boolean {
  return urls.every((url) => /^https?:\/\/(127\.|localhost:|\[::1\])/.test(url));
}

function isAt(member: KnownMember, peerUrls: readonly string[]): boolean {
  return member.peerUrls.join() === [...peerUrls].sort().join();
}
