// What a core node that has joined does by itself, several times a second: it takes the steps that
// access/identity/upkeep.ts decides on, and asks its peers for keys that it lacks.

import { peopleAccess } from '../../access/etcd-roles/people-roles.ts';
import { combinedAccess, coreAccess, rootAccess } from '../../access/etcd-roles/wanted-access.ts';
import { heard, learned, mustAskPeers, reconciled } from '../../access/identity/core-machine.ts';
import { type Change, KnownRecords } from '../../access/identity/known-records.ts';
import { leaderSteps, ownStep, publication, type UpkeepFacts, type UpkeepStep } from '../../access/identity/upkeep.ts';
import { clearHost } from '../../access/join/end-access.ts';
import { digestOf, newGeneration, trustedPem, withSuccessor } from '../../access/trust/authority.ts';
import { askCluster } from '../../access/trust/join-client.ts';
import type { JoinEnvironment } from '../../access/trust/join-exchange.ts';
import { joinedEndpoints } from '../../access/trust/join-records.ts';
import { type CoreRequest, coreAnswerSchema, JoinRefused, joinPaths } from '../../access/trust/join-routes.ts';
import { type JoinToken, secretDigest, tokenIdOf } from '../../access/trust/join-token.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import { newSecret, randomMark } from '../../common/runtime/random.ts';
import { unless } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import {
  authorityRecord,
  coreRecords,
  type HostRecord,
  hostRecords,
  joinTokenRecords,
  rotationRecord,
} from '../../registry/records/access/join-records.ts';
import { readerOfName, readerRecords } from '../../registry/records/reports/reader-record.ts';
import type { CoreNode } from '../node/core-node.ts';
import type { ServerValues } from '../options/server-options.ts';
import type { CoreIdentity } from './core-identity.ts';
import { type RoleParts, settleRole } from './host-role.ts';
import type { JoinView } from './join-view.ts';

export const questionPauses = { minMs: 500, maxMs: 10_000 } as const;
/** So many are taken at once, and share log entries. */
const stepsMax = 32;
const readersEveryMs = 4_000;

export interface UpkeepParts extends RoleParts, JoinEnvironment {
  readonly node: Pick<CoreNode, 'identity' | 'membership' | 'raft' | 'hasUsers' | 'removed'>;
  readonly identity: CoreIdentity;
  readonly view: JoinView;
  readonly isConnected: (member: bigint) => boolean;
  /** From --init-dir: the cluster accepts them from its start. */
  readonly firstTokens: readonly JoinToken[];
  /** From --cert-lifetime. */
  readonly certificateLifeMs: number | undefined;
  readonly given: Pick<ServerValues, 'initDir' | 'replaceCa'>;
}

export class Upkeep {
  /** The cluster has its users, its CA, and the record of this node. */
  isSettled = false;
  readonly #parts: UpkeepParts;
  /** Questions in a row after which this node still had a reason to ask. */
  #questions = 0;
  /** --cert-lifetime counts once for each start, so that two nodes with different values do not fight. */
  #wantedLifeMs: number | undefined;
  /** By subject: since when each pass has asked about it, on the monotonic clock. */
  #since = new Map<string, number>();
  /** The hosts that have the record of a reader. One without an agent has no other. */
  #readers = { nodes: new Set<string>(), atMs: Number.NEGATIVE_INFINITY };

  constructor(parts: UpkeepParts) {
    this.#parts = parts;
    this.#wantedLifeMs = parts.certificateLifeMs;
  }

  /** Resolves with the pause after a question. */
  async fetchKeys(): Promise<number | undefined> {
    const { identity, isConnected, node, random, view } = this.#parts;
    const { authority, name, others } = identity.state;
    const { memberId } = node.identity;
    // `others` may be older than its log.
    const endpoints = [...others, ...joinedEndpoints(node.membership.members, (id) => id !== memberId)];
    // A learner never campaigns, so it does not forget a leader that refuses it.
    const { leader } = node.raft;
    const hasLeader = leader !== 0n && (node.membership.voters.includes(memberId) || isConnected(leader));
    if (endpoints.length === 0 || !mustAskPeers(identity.state, view.records.authority, hasLeader)) {
      this.#questions = 0;
      return undefined;
    }
    const body: CoreRequest = { name, memberId: memberId.toString(16) };
    const question = {
      endpoints,
      trust: trustedPem(authority),
      key: identity.key,
      path: joinPaths.core,
      answer: coreAnswerSchema,
      body,
    };
    const answer = await askCluster(question, this.#parts).catch((error: unknown) => {
      // The port for members would say so too, but not to a certificate of a retired CA.
      if (error instanceof JoinRefused && error.kind === 'removed') node.removed();
      throw error;
    });
    await identity.keep(heard(identity.state, answer));
    return backoffMs(this.#questions++, { ...questionPauses, random });
  }

  /**
   * Why this node must end: --init has given it a CA, but its data has another. It reads its own
   * copy, because the other members refuse it. It discards that CA, so that the next start is free.
   */
  async authorityConflict(): Promise<string | undefined> {
    const { given, identity, node, store } = this.#parts;
    if (identity.state.authority.serial > 0) return undefined;
    const stored = (await store.read([authorityRecord.key()], 'local')).authority;
    if (stored === undefined || reconciled(stored, identity.state, this.#mayReplace) !== undefined) return undefined;
    await identity.files.discard();
    return otherAuthorityText(given.initDir, node.membership.members.length);
  }

  get #mayReplace(): boolean {
    const { given, node } = this.#parts;
    return given.replaceCa && node.membership.members.length === 1;
  }

  /** Resolves with true if more steps are waiting. */
  async pass(): Promise<boolean> {
    const { node, view } = this.#parts;
    const before = this.#since;
    this.#since = new Map();
    if (!view.isLive) return false;
    const own = ownStep(this.#facts(before));
    // A full cluster takes no newer record of this node, and must still renew certificates.
    if (typeof own === 'object' && 'report' in own && view.records.coreOf(node.identity.memberId) !== undefined)
      this.isSettled = true;
    if (own !== undefined) return own !== 'wait' && this.#take(own).then(() => true);
    [this.isSettled, this.#wantedLifeMs] = [true, undefined];
    if (node.raft.role !== 'leader') return false;
    await this.#readReaders();
    const steps = view.records.authority === undefined ? [] : leaderSteps(this.#facts(before));
    const outcomes = await Promise.allSettled(steps.slice(0, stepsMax).map((step) => this.#take(step)));
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
    return steps.length > stepsMax;
  }

  #facts(before: ReadonlyMap<string, number>): UpkeepFacts {
    const { clock, identity, isConnected, node, view } = this.#parts;
    const nowMs = clock.monotonicMs();
    return {
      records: view.records,
      own: identity.state,
      self: { id: node.identity.memberId, key: identity.keyDigest, isSaved: identity.files.isSaved },
      members: node.membership.members,
      isConnected,
      isLive: (name) => view.registeredAs(name).includes(name) || this.#readers.nodes.has(name),
      ageMs: (subject) => nowMs - this.#since.set(subject, before.get(subject) ?? nowMs).get(subject)!,
      wantedLifeMs: this.#wantedLifeMs,
      mayReplace: this.#mayReplace,
      nowMs: clock.wallMs(),
    };
  }

  async #readReaders(): Promise<void> {
    const { clock, store, view } = this.#parts;
    const atMs = clock.monotonicMs();
    if (atMs - this.#readers.atMs < readersEveryMs) return;
    const isInDoubt = ([node, host]: [string, HostRecord]): boolean =>
      host.forgetAfterMs !== undefined && !view.registeredAs(node).includes(node);
    const request = m.RangeRequest.create({ ...prefixRange(`${readerRecords.prefix}host-on-`), keysOnly: true });
    const kvs = [...view.records.hosts].some(isInDoubt) ? (await store.service.range(request, store.call())).kvs : [];
    this.#readers = { nodes: new Set(kvs.map(({ key }) => readerOfName(readerRecords.nameOf(key)).node)), atMs };
  }

  async #take(step: UpkeepStep): Promise<unknown> {
    const { identity, log, store, view } = this.#parts;
    if ('writes' in step) return store.commit(view.records, step);
    if ('report' in step)
      return store.commit(view.records, { writes: { [coreRecords.key(identity.state.name)]: step.report } });
    if ('learn' in step) return identity.keep(learned(identity.state, step.learn));
    if ('setUp' in step) return this.#setUp(step.setUp);
    if ('rotate' in step) return this.#rotate();
    if ('clear' in step) return clearHost(store, step.clear, { isFinal: true });
    if ('settle' in step) return this.#settle(step.settle);
    if ('secure' in step) {
      const peerUrls = step.secure.peerUrls.map((url) => url.replace(/^http:/, 'https:'));
      return store.service.memberUpdate(m.MemberUpdateRequest.create({ id: step.secure.id, peerUrls }), store.call());
    }
    const { id, name } = step.promote;
    const promote = () => store.service.memberPromote(m.MemberPromoteRequest.create({ id }), store.call());
    return (
      (await unless(['learnerNotReady'], promote)) && log.info('a core node has caught up, and votes now', { name })
    );
  }

  async #settle(node: string): Promise<void> {
    const { store } = this.#parts;
    const records = await store.read([hostRecords.key(node)]);
    const host = records.hosts.get(node);
    if (host === undefined) return;
    await settleRole(this.#parts, node, host);
    await store.commit(records, { writes: { [hostRecords.key(node)]: { ...host, formerRights: undefined } } });
  }

  async #rotate(): Promise<void> {
    const { clock, identity, random, store, view } = this.#parts;
    const records = await store.read([authorityRecord.key(), rotationRecord.key()]);
    if (!records.has(rotationRecord.key()) || records.authority?.serial !== identity.state.authority.serial) return;
    const next = newGeneration(randomMark(random), identity.signer);
    const authority = withSuccessor(identity.state.authority, identity.signer, next);
    // The key is on disk before anybody depends on it.
    identity.files.demandSaved();
    await identity.keep(learned(identity.state, { keys: { [digestOf(next)]: next.key } }));
    identity.files.demandSaved();
    const { writes } = publication({ records: view.records, nowMs: clock.wallMs() }, authority);
    await store.commit(records, { writes: { ...writes, [rotationRecord.key()]: undefined }, line: ['added a new CA'] });
  }

  /** The authority is written last: it says that the rest is done. */
  async #setUp(founding: Change): Promise<void> {
    const { clock, firstTokens, foreignPrefixes, identity, log, node, random, store, view } = this.#parts;
    // Nobody knows this password. A user without one could never be given one.
    await store.grant(rootAccess, newSecret(random));
    await store.grant(
      combinedAccess([coreAccess(foreignPrefixes), peopleAccess(['viewer', 'operator'], foreignPrefixes)]),
    );
    const nothing = new KnownRecords();
    for (const { kind, secret, sync } of firstTokens) {
      const token = { kind, sync, digest: secretDigest(secret), services: ['*'], kv: false, createdMs: clock.wallMs() };
      await store.commit(nothing, { writes: { [joinTokenRecords.key(tokenIdOf(secret))]: token } });
    }
    if (identity.state.isFounder) await store.service.authEnable(m.AuthEnableRequest.create(), store.call());
    else if (!node.hasUsers)
      log.warn('authentication is off; when all machines have joined, run "rollcall auth enable"');
    await store.commit(view.records, { ...founding, absent: [authorityRecord.key()] });
  }
}

export function otherAuthorityText(initDir: string, members: number): string {
  const cause =
    initDir === ''
      ? '--init: the cluster has a CA already, and this node lacks its key'
      : `--init-dir ${initDir}: the cluster has another CA than this one`;
  const remedy =
    members > 1
      ? 'Replace --init by --join, with a token of "rollcall join-token create --core"'
      : 'Give --init-dir with its latest ca.pem and ca-key.pem. If they are lost, add --replace-ca';
  return `${cause}. ${remedy}`;
}
