// --force-new-cluster: turns one member of a lost cluster into a cluster of one (etcd's
// restartAsStandaloneNode). Entries at the end of the log remove all other members and are declared
// committed. Entries not yet known to be committed are kept, although etcd discards them: members
// that no longer exist may have acknowledged them.

import { StartError } from '../../common/runtime/role.ts';
import { decode, encode } from '../../common/wire/protobuf/codec.ts';
import { MemberRow, MembershipCommand, MembershipCommandKind } from '../commands/generated/commands.ts';
import type { LogEntry, StoredHardState } from '../storage/wal/log-entry.ts';

export interface LogToFork {
  readonly entries: readonly LogEntry[];
  readonly hardState: StoredHardState;
  readonly lastIndex: number;
}

export interface Fork {
  readonly entries: readonly LogEntry[];
  readonly hardState: StoredHardState;
}

/**
 * The entries to append to the log. `stored` are the members in the state store; the log may
 * contain more. A removal that no longer fits (because the member is already gone) is refused when
 * it is applied, which does no harm.
 */
export function standalone(self: bigint, stored: readonly MemberRow[], log: LogToFork): Fork {
  const { entries, hardState, lastIndex } = log;
  const others = new Set(stored.map(({ id }) => id));
  for (const { kind, data } of entries) {
    if (kind === 'membership') others.add(decode(MembershipCommand, data).member?.id ?? self);
  }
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
  return { entries: appended, hardState: { term, vote: self, commit: lastIndex + appended.length } };
}
