// --force-new-cluster: turns one member of a lost cluster into a cluster of one (etcd's
// restartAsStandaloneNode). Entries at the end of the log remove all other members and are declared
// committed. Entries not yet known to be committed are kept, although etcd discards them: members
// that no longer exist may have acknowledged them. The last entry raises the revision, because
// clients may have seen writes that this member lacks.

import { StartError } from '../../common/runtime/role.ts';
import { decode, encode } from '../../common/wire/protobuf/codec.ts';
import { MemberRow, MembershipCommand, MembershipCommandKind } from '../commands/generated/commands.ts';
import { raiseRevisionEntry } from '../commands/raise-revision.ts';
import type { LogEntry, StoredHardState } from '../storage/wal/log-entry.ts';

export interface LogToFork {
  readonly hardState: StoredHardState;
  readonly lastIndex: number;
  readonly wallMs: number;
}

export interface Fork {
  readonly entries: readonly LogEntry[];
  readonly hardState: StoredHardState;
}

/** All that have been members as far as the state store (`stored`) and the log show, with their newest URLs. */
export function knownMembers(stored: readonly MemberRow[], entries: readonly LogEntry[]): MemberRow[] {
  const members = new Map(stored.map((member) => [member.id, member]));
  for (const { kind, data } of entries) {
    const member = kind === 'membership' ? decode(MembershipCommand, data).member : undefined;
    if (member !== undefined && (member.peerUrls.length > 0 || !members.has(member.id))) members.set(member.id, member);
  }
  return [...members.values()];
}

/**
 * The entries to append to the log. A removal that no longer fits (because the member is already
 * gone) is refused when it is applied, which does no harm.
 */
export function standalone(self: bigint, known: readonly MemberRow[], log: LogToFork): Fork {
  const { hardState, lastIndex, wallMs } = log;
  const others = new Set(known.map(({ id }) => id));
  if (!others.delete(self)) {
    throw new StartError(
      `--force-new-cluster: this data directory belongs to member ${self.toString(16)}, which was removed from the cluster`,
    );
  }
  const term = hardState.term + 1;
  const change = (kind: MembershipCommandKind, id: bigint) =>
    encode(MembershipCommand, { kind, member: MemberRow.create({ id }) });
  const changes = [
    change(MembershipCommandKind.PROMOTE, self),
    ...[...others].sort((a, b) => (a < b ? -1 : 1)).map((id) => change(MembershipCommandKind.REMOVE, id)),
  ];
  const appended = changes.map((data, i): LogEntry => ({ index: lastIndex + 1 + i, term, kind: 'membership', data }));
  const commit = lastIndex + appended.length + 1;
  return {
    entries: [...appended, raiseRevisionEntry({ index: commit, term }, wallMs)],
    hardState: { term, vote: self, commit },
  };
}
