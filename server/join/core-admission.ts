// Gives a core node the keys of the CA, and one without data a place as a learner. It takes the
// place of a member with the same name, but only of one that the leader has found dead. upkeep.ts
// promotes it. Each step can be repeated.

import type { KeyObject } from 'node:crypto';
import { keyDigest } from '../../common/join/authority.ts';
import { type CoreAnswer, type CoreRequest, JoinDelayed, JoinRefused } from '../../common/join/join-routes.ts';
import { endpointsOf } from '../../common/join/machine-files.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { type CoreRecord, coreRecordKey } from '../../registry/model/join-records.ts';
import type { MemberRow } from '../commands/generated/commands.ts';
import type { CoreNode } from '../node/core-node.ts';
import type { CoreIdentity } from './core-identity.ts';
import type { Received } from './entrance.ts';
import type { JoinStore } from './join-store.ts';
import { acceptToken } from './token-check.ts';

/** Longer than a restart takes. */
const deadAfterMs = 5_000;
/** A learner that has not started in this time gives way to the next. */
const abandonedAfterMs = 30_000;
/** What was seen of a member longer ago proves nothing. */
const observedForMs = 10_000;

export interface CoreParts extends RoleEnvironment {
  readonly store: JoinStore;
  readonly node: Pick<CoreNode, 'identity' | 'membership' | 'raft' | 'replica'>;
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

  /** Rejects with JoinRefused or JoinDelayed. */
  async admit({ from, name, peerUrls, secret }: Received<CoreRequest>, publicKey: KeyObject): Promise<CoreAnswer> {
    const { clock, endpoints, identity, node, store } = this.#parts;
    const key = keyDigest(publicKey);
    const { record, revision } = await store.read<CoreRecord>(coreRecordKey(name));
    const recorded = record && node.membership.get(BigInt(`0x${record.memberId}`));
    const isKnown = recorded !== undefined && record?.key === key;
    if (!isKnown && secret === undefined) {
      throw new JoinRefused(`the core node "${name}" is not a member any more; to join again, it needs a token`);
    }
    const token = isKnown
      ? undefined
      : await acceptToken(store, { kind: 'core', secret: secret!, key, from }, clock.wallMs());
    const namesake = recorded ?? node.membership.members.find((member) => member.name === name);
    const spend = async (): Promise<void> => token?.spend();
    const keepsPlace = isKnown && (peerUrls === undefined || (recorded.name === '' && isAt(recorded, peerUrls)));
    const member = keepsPlace
      ? recorded
      : peerUrls === undefined
        ? await this.#adopt(name, namesake, spend)
        : await this.#exclusively(() => this.#addLearner(namesake, peerUrls, spend));
    if (!isKnown || member.id !== recorded.id) {
      const next = { key, signer: '', memberId: member.id.toString(16), wantsVote: peerUrls !== undefined };
      if (!(await store.swap(coreRecordKey(name), revision, next)))
        throw new JoinDelayed('its record has just changed');
    }
    const { authority, keys } = identity.state;
    const members = node.membership.members.map(({ id, name, peerUrls, isLearner }) => {
      return { id: id.toString(16), name, peerUrls, isLearner };
    });
    const place = { clusterId: node.identity.clusterId.toString(16), memberId: member.id.toString(16), members };
    return { authority, keys, endpoints: endpoints(), ...(peerUrls === undefined ? {} : { place }) };
  }

  /** Only the leader knows who takes part in the cluster, and it makes one change at a time. */
  async #exclusively<T>(change: () => Promise<T>): Promise<T> {
    const { membership, raft } = this.#parts.node;
    if (raft.role !== 'leader') {
      throw new JoinDelayed(
        'only the leader adds core nodes',
        endpointsOf(membership.get(raft.leader)?.clientUrls ?? [])[0],
      );
    }
    if (this.#isChanging) throw new JoinDelayed('another core node is joining');
    this.#isChanging = true;
    try {
      return await change();
    } finally {
      this.#isChanging = false;
    }
  }

  async #addLearner(
    namesake: MemberRow | undefined,
    peerUrls: readonly string[],
    spend: () => Promise<void>,
  ): Promise<MemberRow> {
    const { learnersMax, log, node, store } = this.#parts;
    const others = node.membership.members.filter(({ id }) => id !== namesake?.id);
    if (isOnLoopback(peerUrls) && others.some((member) => !isOnLoopback(member.peerUrls))) {
      throw new JoinRefused(
        `the other core nodes cannot reach ${peerUrls.join()}, which is loopback; correct --address`,
      );
    }
    const occupant = others.find((member) => member.peerUrls.some((url) => peerUrls.includes(url)));
    if (occupant !== undefined && occupant.name !== '') {
      throw new JoinRefused(
        `${peerUrls.join()} belongs to the member "${occupant.name}"; to replace it, give --name ${occupant.name}`,
      );
    }
    // Whoever was added at this address has not started, or this node could not have listened there.
    const leaving = [namesake, occupant].filter((member) => member !== undefined);
    if (namesake !== undefined) await this.#awaitDeath(namesake);
    const learners = others.filter((member) => member.isLearner && member !== occupant);
    if (learners.length >= learnersMax) leaving.push(this.#abandoned(learners));
    await spend();
    for (const member of leaving) await this.#remove(member);
    const request = m.MemberAddRequest.create({ peerUrls: [...peerUrls], isLearner: true });
    const { member } = await store.service.memberAdd(request, store.call());
    log.info('a core node has joined as a learner', { peerUrls: peerUrls.join(), replaces: namesake?.name });
    return node.membership.get(member!.id)!;
  }

  /** A member that was set up by hand, or has lost its keys, keeps its data and its place. */
  async #adopt(name: string, member: MemberRow | undefined, spend: () => Promise<void>): Promise<MemberRow> {
    if (member === undefined) {
      throw new JoinRefused(
        `this node has the data of a member, but the cluster has no member "${name}"; correct --name, or use an empty --data-dir`,
      );
    }
    // The caller does not listen yet, so a member that answers is another one.
    await this.#refuseLive(member);
    await spend();
    return member;
  }

  async #awaitDeath(member: MemberRow): Promise<void> {
    await this.#refuseLive(member);
    if (this.#silentForMs(member) < deadAfterMs)
      throw new JoinDelayed('making sure that the member with this name is dead');
  }

  async #refuseLive(member: MemberRow): Promise<void> {
    const { node, responds } = this.#parts;
    const answers = await Promise.all(member.clientUrls.map(responds));
    if (member.id !== node.raft.id && !answers.includes(true)) return;
    this.#silences.delete(member.id);
    throw new JoinRefused(
      `the name "${member.name}" is taken by a member that still answers; choose another --name, or stop that member`,
    );
  }

  #abandoned(learners: readonly MemberRow[]): MemberRow {
    const found = learners.find((learner) => learner.name === '' && this.#silentForMs(learner) >= abandonedAfterMs);
    if (found !== undefined) return found;
    const ids = learners.map(({ id }) => id.toString(16)).join(', ');
    throw new JoinDelayed(`the learner ${ids} must get its vote first, or be removed with "rollcall member remove"`);
  }

  #silentForMs({ id }: MemberRow): number {
    const { clock, isConnected } = this.#parts;
    const nowMs = clock.monotonicMs();
    for (const [other, { lastMs }] of this.#silences) if (nowMs - lastMs > observedForMs) this.#silences.delete(other);
    const firstMs = isConnected(id) ? nowMs : (this.#silences.get(id)?.firstMs ?? nowMs);
    this.#silences.set(id, { firstMs, lastMs: nowMs });
    return nowMs - firstMs;
  }

  async #remove({ id, name }: MemberRow): Promise<void> {
    const { store } = this.#parts;
    try {
      await store.service.memberRemove(m.MemberRemoveRequest.create({ id }), store.call());
    } catch (error) {
      const isRisky = isApiError(error, 'unhealthy') || isApiError(error, 'notEnoughStartedMembers');
      throw isRisky ? new JoinDelayed(`too few other members run to remove "${name}" safely`) : error;
    }
  }
}

function isOnLoopback(urls: readonly string[]): boolean {
  return urls.every((url) => /^https?:\/\/(127\.|localhost:|\[::1\])/.test(url));
}

function isAt(member: MemberRow, peerUrls: readonly string[]): boolean {
  return member.peerUrls.join() === [...peerUrls].sort().join();
}
