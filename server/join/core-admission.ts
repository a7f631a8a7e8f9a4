// Answers core nodes: gives a member the keys of the CA without needing a leader, and otherwise takes the
// steps that access/identity/admit-core.ts decides on. upkeep.ts promotes the learners.

import { admitCore, type CoreCase, type KnownMember, namesakeOf } from '../../access/identity/admit-core.ts';
import type { Received } from '../../access/identity/host-case.ts';
import type { KnownRecords } from '../../access/identity/known-records.ts';
import type { JoinStore } from '../../access/join/join-store.ts';
import { type CoreAnswer, type CoreRequest, JoinDelayed } from '../../access/trust/join-routes.ts';
import { tokenIdOf } from '../../access/trust/join-token.ts';
import { endpointsOf } from '../../access/trust/machine-files.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { coreRecords, joinTokenRecords } from '../../registry/records/access/join-records.ts';
import type { CoreNode } from '../node/core-node.ts';
import type { CoreIdentity } from './core-identity.ts';

/** What was seen of a member longer ago proves nothing. */
const observedForMs = 10_000;
/** It may remove a namesake, the occupant of its address and a learner, and has two steps for each. */
const stepsMax = 12;

export interface CoreParts extends RoleEnvironment {
  readonly store: JoinStore;
  readonly node: Pick<CoreNode, 'identity' | 'membership' | 'raft'>;
  readonly identity: CoreIdentity;
  readonly learnersMax: number;
  /** `host:port` of the core nodes that have joined. */
  readonly endpoints: () => readonly string[];
  readonly isConnected: (member: bigint) => boolean;
  /** Whether a server responds at this client URL now. */
  readonly responds: (url: string) => Promise<boolean>;
}

export class CoreAdmission {
  readonly #parts: CoreParts;
  /** By member: the first and the last of a series of requests that found it silent. */
  readonly #silences = new Map<bigint, { readonly firstMs: number; readonly lastMs: number }>();
  #isChanging = false;

  constructor(parts: CoreParts) {
    this.#parts = parts;
  }

  /** The keys that restore a majority must not need one. Undefined if only the cluster can decide. */
  async answerAlone({ key, name, peerUrls, secret }: Received<CoreRequest>): Promise<CoreAnswer | undefined> {
    const { identity, node, store } = this.#parts;
    if (peerUrls !== undefined || secret !== undefined || node.raft.leader !== 0n) return undefined;
    // 0.3.0 has saved no roster.
    const record = (await store.read([coreRecords.key(name)], 'local')).cores.get(name);
    const isMember = node.membership.members.some(({ id }) => id.toString(16) === record?.memberId);
    const keys = Object.values(identity.state.roster ?? (isMember ? [record!.key] : []));
    return keys.includes(key) ? this.#answer() : undefined;
  }

  /** Rejects with JoinRefused or JoinDelayed. The leader makes one change of its members at a time. */
  async answer(request: Received<CoreRequest>): Promise<CoreAnswer> {
    if (request.peerUrls === undefined) return this.#takeSteps(request);
    if (this.#isChanging) throw new JoinDelayed('another core node is joining');
    this.#isChanging = true;
    return this.#takeSteps(request).finally(() => (this.#isChanging = false));
  }

  async #takeSteps(request: Received<CoreRequest>): Promise<CoreAnswer> {
    const { identity, log, node, store } = this.#parts;
    const { key, name, peerUrls, secret } = request;
    let replaces: string | undefined;
    for (let steps = 0; steps < stepsMax; steps++) {
      const records = await store.read([
        coreRecords.range,
        ...(secret === undefined ? [] : [joinTokenRecords.key(tokenIdOf(secret))]),
      ]);
      const isOnRoster = node.membership.members.some(({ id }) => identity.state.roster?.[id.toString(16)] === key);
      if (isOnRoster && peerUrls === undefined && !records.cores.has(name)) return this.#answer();
      const step = admitCore(await this.#caseOf(request, records));
      if ('give' in step) return this.#answer(peerUrls && step.give.id);
      if ('writes' in step) await store.commit(records, step);
      else if ('remove' in step) {
        await this.#remove(step.remove);
        replaces ||= step.remove.name || undefined;
      } else {
        const learner = m.MemberAddRequest.create({ peerUrls: [...peerUrls!], isLearner: true });
        const memberId = (await store.service.memberAdd(learner, store.call())).member!.id.toString(16);
        await store.commit(records, { writes: { [coreRecords.key(name)]: { ...step.add, memberId } } });
        log.info('a core node has joined as a learner', { peerUrls: peerUrls!.join(), replaces });
      }
    }
    throw new JoinDelayed('its record keeps changing');
  }

  async #caseOf(request: Received<CoreRequest>, records: KnownRecords): Promise<CoreCase> {
    const { clock, learnersMax, node, responds } = this.#parts;
    const { membership, raft } = node;
    const namesake = namesakeOf(records, membership.members, request.name);
    const isClaimed = request.secret !== undefined || request.peerUrls !== undefined;
    const answers = await Promise.all((isClaimed ? (namesake?.clientUrls ?? []) : []).map(responds));
    const namesakeResponds = namesake?.id === raft.id || answers.includes(true);
    if (namesakeResponds) this.#silences.delete(namesake!.id);
    const [leader] = endpointsOf(membership.get(raft.leader)?.clientUrls ?? []);
    return {
      request,
      records,
      members: membership.members,
      isRemoved: request.memberId !== undefined && membership.isRemoved(BigInt(`0x${request.memberId}`)),
      namesakeResponds,
      silentForMs: (id) => this.#silentForMs(id),
      notLeader: raft.role === 'leader' ? undefined : new JoinDelayed('only the leader adds core nodes', leader),
      learnersMax,
      nowMs: clock.wallMs(),
    };
  }

  #answer(learner?: bigint): CoreAnswer {
    const { endpoints, identity, node } = this.#parts;
    const { authority, keys, roster } = identity.state;
    const answer = { authority, keys, roster, endpoints: endpoints() };
    if (learner === undefined) return answer;
    const members = node.membership.members.map(({ id, name, peerUrls, isLearner }) => {
      return { id: id.toString(16), name, peerUrls, isLearner };
    });
    return {
      ...answer,
      place: { clusterId: node.identity.clusterId.toString(16), memberId: learner.toString(16), members },
    };
  }

  #silentForMs(id: bigint): number {
    const { clock, isConnected } = this.#parts;
    const nowMs = clock.monotonicMs();
    for (const [other, { lastMs }] of this.#silences) if (nowMs - lastMs > observedForMs) this.#silences.delete(other);
    const firstMs = isConnected(id) ? nowMs : (this.#silences.get(id)?.firstMs ?? nowMs);
    this.#silences.set(id, { firstMs, lastMs: nowMs });
    return nowMs - firstMs;
  }

  async #remove({ id, name }: KnownMember): Promise<void> {
    const { store } = this.#parts;
    try {
      await store.service.memberRemove(m.MemberRemoveRequest.create({ id }), store.call());
    } catch (error) {
      const isRisky = isApiError(error, 'unhealthy') || isApiError(error, 'notEnoughStartedMembers');
      throw isRisky ? new JoinDelayed(`too few other members run to remove "${name}" safely`) : error;
    }
  }
}
