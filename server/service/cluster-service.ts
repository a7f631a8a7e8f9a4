// The Cluster calls of a core node, and the Maintenance call that belongs to them: moving the
// leader.

import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import type {
  Member,
  MemberAddRequest,
  MemberAddResponse,
  MemberListRequest,
  MemberListResponse,
  MemberPromoteRequest,
  MemberPromoteResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
  MemberUpdateRequest,
  MemberUpdateResponse,
  MoveLeaderRequest,
  MoveLeaderResponse,
  ResponseHeader,
} from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { memberId as idOf } from '../cluster/member-ids.ts';
import type { Membership } from '../cluster/membership.ts';
import type { ReconfigurationGuard } from '../cluster/reconfiguration-guard.ts';
import { emptyCommand } from '../commands/empty-command.ts';
import { MemberRow, type MembershipCommand, MembershipCommandKind } from '../commands/generated/commands.ts';
import { isPeerUrl } from '../peer/peer-target.ts';
import type { Raft } from '../raft/raft.ts';
import type { Replica } from '../replica/replica.ts';
import type { Headers } from './headers.ts';

export interface ClusterParts {
  readonly raft: Raft;
  readonly replica: Replica;
  readonly membership: Membership;
  readonly clusterToken: string;
  readonly clock: Clock;
  readonly guard: ReconfigurationGuard;
  readonly headers: Headers;
}

type ClusterCalls = 'memberList' | 'memberAdd' | 'memberRemove' | 'memberUpdate' | 'memberPromote' | 'moveLeader';

export class ClusterService implements Pick<Service, ClusterCalls> {
  readonly #parts: ClusterParts;

  constructor(parts: ClusterParts) {
    this.#parts = parts;
  }

  async memberList(request: MemberListRequest): Promise<MemberListResponse> {
    const { replica, headers } = this.#parts;
    if (request.linearizable) await replica.linearize();
    return { header: headers.withoutRevision(), members: this.#members() };
  }

  async memberAdd(request: MemberAddRequest): Promise<MemberAddResponse> {
    const { clusterToken, clock, guard } = this.#parts;
    const peerUrls = checkedUrls(request.peerUrls);
    // The time in seconds gives a member that returns with its old URLs a new id (etcd
    // membership.NewMember).
    const id = idOf(peerUrls, clusterToken, Math.floor(clock.wallMs() / 1000));
    const member = MemberRow.create({ id, peerUrls, isLearner: request.isLearner });
    const command = { kind: MembershipCommandKind.ADD, member };
    await this.#checkLinearized(command);
    guard.checkAdd(request.isLearner);
    const members = await this.#change(command);
    return { ...members, member: members.members.find((other) => other.id === id) };
  }

  async memberRemove(request: MemberRemoveRequest): Promise<MemberRemoveResponse> {
    const command = { kind: MembershipCommandKind.REMOVE, member: MemberRow.create({ id: request.id }) };
    await this.#checkLinearized(command);
    this.#parts.guard.checkRemove(request.id);
    const { header, members } = await this.#change(command);
    // A member that has removed itself does not receive the list without it any more.
    return { header, members: members.filter(({ id }) => id !== request.id) };
  }

  async memberUpdate(request: MemberUpdateRequest): Promise<MemberUpdateResponse> {
    const peerUrls = checkedUrls(request.peerUrls);
    const command = { kind: MembershipCommandKind.UPDATE, member: MemberRow.create({ id: request.id, peerUrls }) };
    await this.#checkLinearized(command);
    return this.#change(command);
  }

  async memberPromote(request: MemberPromoteRequest): Promise<MemberPromoteResponse> {
    const command = { kind: MembershipCommandKind.PROMOTE, member: MemberRow.create({ id: request.id }) };
    await this.#checkLinearized(command);
    this.#parts.guard.checkPromote();
    return this.#change(command);
  }

  /** Rejects early what apply would reject. */
  async #checkLinearized(command: MembershipCommand): Promise<void> {
    await this.#parts.replica.linearize();
    this.#parts.membership.check(command);
  }

  async #change(membership: MembershipCommand): Promise<{ header: ResponseHeader; members: Member[] }> {
    await this.#parts.replica.propose({ ...emptyCommand, membership });
    return { header: this.#parts.headers.withoutRevision(), members: this.#members() };
  }

  #members(): Member[] {
    return this.#parts.membership.members.map(({ id, name, peerUrls, clientUrls, isLearner }) => {
      return { id, name, peerUrls, clientUrls, isLearner };
    });
  }

  /** Only the leader accepts this call, as in etcd. It is answered once the other member leads. */
  async moveLeader(request: MoveLeaderRequest): Promise<MoveLeaderResponse> {
    const { raft, replica, headers, membership, clock } = this.#parts;
    const member = membership.get(request.targetId);
    if (raft.role !== 'leader') throw apiError('notLeader');
    if (member === undefined || member.isLearner) throw apiError('badLeaderTransferee');
    if (request.targetId === raft.id) return { header: headers.now() };
    const refusal = raft.transferLeadership(request.targetId);
    if (refusal !== undefined) throw apiError('timeoutDueToLeaderFail');
    replica.wake();
    for (let round = 0; round < transferRoundsMax && raft.leader !== request.targetId; round++) {
      await sleep(clock, transferPollMs);
    }
    if (raft.leader !== request.targetId) throw apiError('timeoutDueToLeaderFail');
    return { header: headers.now() };
  }
}

/** How long to wait for a transfer: it ends by itself within an election timeout. */
const transferPollMs = 20;
const transferRoundsMax = 150;

/** Checks the peer URLs of a request. Fails with etcd's "given member URLs are invalid". */
function checkedUrls(urls: readonly string[]): string[] {
  const valid = urls.length > 0 && urls.every(isPeerUrl);
  if (!valid) throw apiError('memberBadUrls');
  return [...urls].sort();
}
