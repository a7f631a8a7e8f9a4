import test from 'ava';
import { decode, encode } from '../../../common/wire/protobuf/codec.ts';
import { knownMembers, standalone } from '../../../server/bootstrap/force-new-cluster.ts';
import { MemberRow, MembershipCommand, MembershipCommandKind } from '../../../server/commands/generated/commands.ts';
import type { LogEntry } from '../../../server/storage/wal/log-entry.ts';

const { ADD, REMOVE, PROMOTE } = MembershipCommandKind;
const row = (id: bigint) => MemberRow.create({ id, peerUrls: [`http://h${id}:2380`] });
const change = (index: number, kind: MembershipCommandKind, id: bigint): LogEntry => {
  return { index, term: 3, kind: 'membership', data: encode(MembershipCommand, { kind, member: row(id) }) };
};
const hardState = { term: 3, vote: 2n, commit: 7 };

function changesOf(entries: readonly LogEntry[]): [number, MembershipCommandKind, bigint][] {
  return entries
    .filter(({ kind }) => kind === 'membership')
    .map(({ index, data }) => {
      const { kind, member } = decode(MembershipCommand, data);
      return [index, kind, member!.id];
    });
}

test('the member is the only voter after entries that remove all others, which are committed in a new term', (t) => {
  const fork = standalone(1n, [row(1n), row(2n), row(3n)], { hardState, lastIndex: 9, wallMs: 0 });
  t.deepEqual(changesOf(fork.entries), [
    [10, PROMOTE, 1n],
    [11, REMOVE, 2n],
    [12, REMOVE, 3n],
  ]);
  t.true(fork.entries.every(({ term }) => term === 4));
  t.deepEqual(fork.hardState, { term: 4, vote: 1n, commit: 13 });
});

test('members that a change in the log would bring back are removed after it (etcd-io/raft#300)', (t) => {
  const entries = [change(8, ADD, 5n), change(9, REMOVE, 2n)];
  const fork = standalone(1n, knownMembers([row(1n), row(2n)], entries), { hardState, lastIndex: 9, wallMs: 0 });
  t.deepEqual(
    changesOf(fork.entries).filter(([, kind]) => kind === REMOVE),
    [
      [11, REMOVE, 2n],
      [12, REMOVE, 5n],
    ],
  );
});

test('the data of a removed member cannot become a cluster', (t) => {
  const log = { hardState, lastIndex: 9, wallMs: 0 };
  t.throws(() => standalone(1n, [row(2n)], log), { name: 'StartError', message: /which was removed from the cluster/ });
});
