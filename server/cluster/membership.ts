// The single source of the cluster's membership, filled from the log through apply. Everything else
// is derived from it: the core's voters, the API's member list, and the peers that the transport
// connects to.

import { apiError } from '../../common/wire/api/errors.ts';
import { encode } from '../../common/wire/protobuf/codec.ts';
import {
  type MemberAttributesCommand,
  MemberRow,
  type MembershipCommand,
  MembershipCommandKind,
} from '../commands/generated/commands.ts';
import { encodeMemberKey, encodeRemovedMemberKey } from '../storage/keys.ts';
import type { RowStore } from '../storage/row-store.ts';

const present = Buffer.of(1);

export class Membership {
  readonly #rows: RowStore;
  #byId = new Map<bigint, MemberRow>();
  /** Ids of removed members, which can never be used again (etcd membership, "removed" bucket). */
  #removed = new Set<bigint>();
  #list: readonly MemberRow[] = [];
  #listener: () => void = () => {};
  voters: readonly bigint[] = [];
  learners: readonly bigint[] = [];

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  /** Members by id, lowest first, as etcd lists them. */
  get members(): MemberRow[] {
    return [...this.#list];
  }

  get(id: bigint): MemberRow | undefined {
    return this.#byId.get(id);
  }

  isRemoved(id: bigint): boolean {
    return this.#removed.has(id);
  }

  /** Calls `listener` after every change to the members. */
  onChange(listener: () => void): void {
    this.#listener = listener;
  }

  /** Takes over the content of `other`. */
  adopt(other: Membership): void {
    this.#byId = other.#byId;
    this.#removed = other.#removed;
    this.#changed();
  }

  /** Restores a member from its row at start. */
  restore(member: MemberRow): void {
    this.#byId.set(member.id, member);
    this.#changed();
  }

  restoreRemoved(id: bigint): void {
    this.#removed.add(id);
  }

  /** Throws the error with which the command is rejected; depends only on the members. */
  check({ kind, member }: MembershipCommand): void {
    if (member === undefined) throw apiError('memberNotFound');
    const known = this.#byId.get(member.id);
    const urlsTaken = this.#list.some(
      (other) => other.id !== member.id && other.peerUrls.some((url) => member.peerUrls.includes(url)),
    );
    switch (kind) {
      case MembershipCommandKind.ADD:
        if (known !== undefined || this.#removed.has(member.id)) throw apiError('memberExists');
        if (urlsTaken) throw apiError('peerUrlsExist');
        return;
      case MembershipCommandKind.REMOVE:
        if (known === undefined) throw apiError('memberNotFound');
        // Two removals may each have been valid when they were requested.
        if (!known.isLearner && this.voters.length === 1) throw apiError('notEnoughStartedMembers');
        return;
      case MembershipCommandKind.UPDATE:
        if (known === undefined) throw apiError('memberNotFound');
        if (urlsTaken) throw apiError('peerUrlsExist');
        return;
      case MembershipCommandKind.PROMOTE:
        if (known === undefined) throw apiError('memberNotFound');
        if (!known.isLearner) throw apiError('canOnlyPromoteLearner');
        return;
      default:
        throw apiError('memberNotFound');
    }
  }

  /** Applies a committed membership entry, or throws the reason for rejecting it. */
  apply(command: MembershipCommand): void {
    this.check(command);
    const member = command.member!;
    const known = this.#byId.get(member.id);
    switch (command.kind) {
      case MembershipCommandKind.ADD:
        this.#set(member);
        break;
      case MembershipCommandKind.REMOVE:
        this.#remove(member.id);
        break;
      case MembershipCommandKind.UPDATE:
        this.#set({ ...known!, peerUrls: member.peerUrls });
        break;
      default:
        // PROMOTE: check has rejected all other kinds.
        this.#set({ ...known!, isLearner: false });
    }
  }

  #remove(id: bigint): void {
    this.#byId.delete(id);
    this.#removed.add(id);
    this.#rows.delete(encodeMemberKey(id));
    this.#rows.put(encodeRemovedMemberKey(id), present);
    this.#changed();
  }

  /**
   * Sets what a started member reports: its name, its client URLs and the extent of its log.
   * Ignored if it is not (or no longer) a member.
   */
  setAttributes({ memberId, name, clientUrls, heldIndex }: MemberAttributesCommand): void {
    const member = this.#byId.get(memberId);
    if (member === undefined) return;
    this.#set({ ...member, name, clientUrls, heldIndex: Math.max(member.heldIndex, heldIndex) });
  }

  #set(member: MemberRow): void {
    this.#byId.set(member.id, member);
    this.#rows.put(encodeMemberKey(member.id), encode(MemberRow, member));
    this.#changed();
  }

  #changed(): void {
    this.#list = [...this.#byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    this.voters = this.#list.filter((member) => !member.isLearner).map((member) => member.id);
    this.learners = this.#list.filter((member) => member.isLearner).map((member) => member.id);
    this.#listener();
  }
}
