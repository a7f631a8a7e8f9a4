// What a core node that has joined does by itself, several times a second: it compares what should
// be with what is, and makes the next step. So every step is repeated until it has worked, whoever leads.

import { type Authority, signerOf, trustedPem } from '../../common/join/authority.ts';
import { askCluster } from '../../common/join/join-client.ts';
import { type CoreAnswer, joinPaths } from '../../common/join/join-routes.ts';
import { secretDigest, tokenIdOf } from '../../common/join/join-token.ts';
import { backoffMs } from '../../common/runtime/backoff.ts';
import { newSecret } from '../../common/runtime/random.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { unless } from '../../registry/etcd-roles/change-access.ts';
import { coreAccess, rootAccess } from '../../registry/etcd-roles/wanted-access.ts';
import { coreRecordKey, joinedEndpoints, tokenRecordKey } from '../../registry/model/join-records.ts';
import { authorityKey } from '../../registry/model/key-kinds.ts';
import type { CoreNode } from '../node/core-node.ts';
import type { EnteredCluster } from './enter-cluster.ts';
import type { JoinStore } from './join-store.ts';
import type { JoinView } from './join-view.ts';
import { publish, rotateAuthority } from './rotation.ts';

export const questionPauses = { minMs: 500, maxMs: 10_000 } as const;

export interface UpkeepParts
  extends RoleEnvironment,
    Pick<EnteredCluster, 'identity' | 'firstTokens' | 'certificateLifeMs' | 'given'> {
  readonly node: Pick<CoreNode, 'identity' | 'membership' | 'raft' | 'hasUsers'>;
  readonly store: JoinStore;
  readonly view: JoinView;
  readonly foreignPrefixes: readonly string[];
  readonly isConnected: (member: bigint) => boolean;
}

export class Upkeep {
  /** The cluster has its users, its CA, and the record of this node. */
  isSettled = false;
  readonly #parts: UpkeepParts;
  /** Questions in a row after which this node still had a reason to ask. */
  #questions = 0;
  /** --cert-lifetime counts once for each start, so that two nodes with different values do not fight. */
  #wantedLifeMs: number | undefined;

  constructor(parts: UpkeepParts) {
    this.#parts = parts;
    this.#wantedLifeMs = parts.certificateLifeMs;
  }

  /**
   * Asks the other core nodes for a key that this one lacks. A node without a leader asks too: the
   * others may refuse it because the CA was replaced while it was off. Resolves with the pause after a question.
   */
  async fetchKeys(): Promise<number | undefined> {
    const { identity, node, random, view } = this.#parts;
    const { authority, keys, name, others } = identity.state;
    const newest = (view.authority.record?.serial ?? 0) > authority.serial ? view.authority.record! : authority;
    const lacksKey = newest === authority ? identity.signer.index > 0 : signerOf(newest, keys)?.index !== 0;
    if (others.length === 0 || (!lacksKey && node.raft.leader !== 0n)) {
      this.#questions = 0;
      return undefined;
    }
    const question = {
      endpoints: others,
      trust: trustedPem(authority),
      key: identity.key,
      path: joinPaths.core,
      body: { name },
    };
    await identity.learn(await askCluster<CoreAnswer>(question, this.#parts));
    return backoffMs(this.#questions++, { ...questionPauses, random });
  }

  /**
   * Why this node must end: --init has given it a CA, but its data has another. It reads its own
   * copy, because the other members refuse it. It discards that CA, so that the next start is free.
   */
  async authorityConflict(): Promise<string | undefined> {
    const { given, identity, node, store } = this.#parts;
    const { authority: own, keys } = identity.state;
    if (own.serial > 0 || this.#mayReplaceAuthority) return undefined;
    const stored = (await store.read<Authority>(authorityKey, 'local')).record;
    if (stored === undefined || signerOf(stored, keys) !== undefined) return undefined;
    await identity.discard();
    const cause =
      given.initDir === ''
        ? '--init: the cluster has a CA already, and this node lacks its key'
        : `--init-dir ${given.initDir}: the cluster has another CA than this one`;
    const remedy =
      node.membership.members.length > 1
        ? 'Replace --init by --join, with a token of "rollcall join-token create --core"'
        : 'Give --init-dir with its ca.pem and ca-key.pem. If they are lost, or yours are newer, add --replace-ca';
    return `${cause}. ${remedy}`;
  }

  get #mayReplaceAuthority(): boolean {
    const { given, node } = this.#parts;
    return given.replaceCa && node.membership.members.length === 1;
  }

  async followCluster(): Promise<void> {
    const { identity, node, view } = this.#parts;
    if (!view.isLive) return;
    const stored = view.authority.record;
    const own = identity.state.authority;
    if (stored === undefined) return this.#setUp();
    if (stored.serial < own.serial && stored.cluster === own.cluster) {
      // The store was restored from a backup.
      return void (await publish(this.#parts, own));
    }
    if (JSON.stringify(stored) !== JSON.stringify(own)) return this.#takeOver(stored);
    if (this.#wantedLifeMs !== undefined && this.#wantedLifeMs !== stored.certificateLifeMs) {
      return void (await publish(this.#parts, { ...stored, certificateLifeMs: this.#wantedLifeMs }));
    }
    this.#wantedLifeMs = undefined;
    await this.#record();
    if (node.raft.role !== 'leader') return;
    await this.#tendMembers();
    await rotateAuthority(this.#parts, stored);
  }

  /** The authority is written last: it says that the rest is done. */
  async #setUp(): Promise<void> {
    const { clock, firstTokens, foreignPrefixes, identity, log, node, random, store } = this.#parts;
    // Nobody knows this password. A user without one could never be given one.
    await store.grant(rootAccess, newSecret(random));
    await store.grant(coreAccess(foreignPrefixes));
    for (const { kind, secret, sync } of firstTokens) {
      const token = { kind, sync, digest: secretDigest(secret), services: ['*'], kv: false, createdMs: clock.wallMs() };
      await store.swap(tokenRecordKey(tokenIdOf(secret)), 0, token);
    }
    if (identity.state.isFounder) await store.service.authEnable(m.AuthEnableRequest.create(), store.call());
    else if (!node.hasUsers)
      log.warn('authentication is off; when all machines have joined, run "rollcall auth enable"');
    await publish(this.#parts, identity.state.authority);
  }

  async #takeOver(stored: Authority): Promise<void> {
    const { identity, log } = this.#parts;
    const { authority: own, keys } = identity.state;
    if (signerOf(stored, keys) !== undefined) return identity.learn({ authority: stored });
    if (own.serial > 0 || !this.#mayReplaceAuthority) return;
    log.warn('--replace-ca: the CA of the restored data is replaced; hosts that lack the new one need a new token');
    await publish(this.#parts, { ...own, cluster: stored.cluster });
  }

  /** Tells the cluster which key and CA this node has, and remembers the other core nodes. */
  async #record(): Promise<void> {
    const { identity, node, store, view } = this.#parts;
    const { memberId } = node.identity;
    const { record, revision = 0 } = view.cores.get(identity.state.name) ?? {};
    const wanted = {
      key: identity.keyDigest,
      signer: identity.signer.digest,
      memberId: memberId.toString(16),
      wantsVote: false,
    };
    if (JSON.stringify(record) !== JSON.stringify(wanted))
      await store.swap(coreRecordKey(identity.state.name), revision, wanted);
    const others = joinedEndpoints(node.membership.members, (id) => id !== memberId && view.coreOf(id) !== undefined);
    if (others.join() !== identity.state.others.join()) await identity.setOthers(others);
    this.isSettled = true;
  }

  /** Promotes the learners that have joined. Once all members have certificates, they dial each other with TLS. */
  async #tendMembers(): Promise<void> {
    const { log, node, store, view } = this.#parts;
    const { members } = node.membership;
    for (const { id, isLearner, name } of members) {
      if (!isLearner || name === '' || view.coreOf(id)?.wantsVote !== true) continue;
      const promote = () => store.service.memberPromote(m.MemberPromoteRequest.create({ id }), store.call());
      if (await unless(['learnerNotReady'], promote)) log.info('a core node has caught up, and votes now', { name });
    }
    if (!members.every(({ id }) => (view.coreOf(id)?.signer ?? '') !== '')) return;
    for (const { id, peerUrls } of members.filter((member) => member.peerUrls.some((url) => url.startsWith('http:')))) {
      const request = m.MemberUpdateRequest.create({
        id,
        peerUrls: peerUrls.map((url) => url.replace(/^http:/, 'https:')),
      });
      await store.service.memberUpdate(request, store.call());
    }
  }
}
