// The printers are compared with etcdctl itself (Debian's 3.4.23): the same commands run in
// sequence on two equal etcds. Where etcdctl 3.6 prints something different from 3.4, we follow
// 3.6, and the case is in printers.test.ts.

import type { ExecutionContext } from 'ava';
import { networkClient } from '../../common/client/network-client.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import {
  AlarmRequest,
  AlarmRequestAlarmAction,
  AlarmType,
  MemberListRequest,
} from '../../common/wire/api/generated/messages.ts';
import { withEtcd } from '../harness/tools.ts';
import { normalise, runBoth, runEtcdctl, startTwins, type Twins } from './etcd-twins.ts';
import { runToEnd } from './verb-run.ts';

interface Case {
  readonly argv: readonly string[];
  readonly stdin?: string | Buffer;
}

const line = (text: string): Case => ({ argv: text.split(' ') });

async function compareAll(t: ExecutionContext, twins: Twins, cases: readonly Case[]): Promise<void> {
  for (const { argv, stdin } of cases) {
    const { theirs, ours } = await runBoth(twins, argv, stdin);
    t.deepEqual(ours, theirs, `etcdctl ${argv.join(' ')}`);
  }
}

withEtcd('keys are put, got and deleted with etcdctl’s output in every format', async (t) => {
  const binary = '\u0001<>&"\\ \u2028 é \n\t\u007f';
  await compareAll(t, await startTwins(t), [
    ...['put a 1', 'put b 2 -w json', 'put ab 3 -w fields', 'put a 4 --prev-kv', 'put a 5 --prev-kv -w json'].map(line),
    ...['put a 6 --prev-kv -w fields', 'put new x --prev-kv -w json', 'put a 1 -w table'].map(line),
    { argv: ['put', 'bin', binary] },
    { argv: ['put', 'stdin'], stdin: Buffer.from([0xff, 0x00, 0xc3, 0x28, 0x0a]) },
    { argv: ['put', 'dash', '--', '-v'] },
    { argv: ['put', 'spaces', ' a  b '] },
    { argv: ['put', 'empty', ''] },
    ...['get a', 'get bin', 'get stdin', 'get empty', 'get nothing'].map(line),
    ...['get bin -w json', 'get stdin -w json', 'get bin -w fields', 'get stdin -w fields'].map(line),
    ...['get bin --hex', 'get stdin --hex', 'get stdin --print-value-only', 'get a -w table'].map(line),
    ...['get --prefix a', 'get a --prefix --keys-only', 'get --from-key b', 'get a b', 'get a b -w json'].map(line),
    { argv: ['get', '', '--prefix', '--keys-only'] },
    { argv: ['get', '', '--from-key', '-w', 'json'] },
    ...['get --prefix a --limit 1 -w json', 'get --prefix a --limit=1 -w fields'].map(line),
    ...['ASCEND', 'descend'].flatMap((order) =>
      ['CREATE', 'key', 'MODIFY', 'VALUE', 'VERSION'].map((by) =>
        line(`get --from-key a --order ${order} --sort-by ${by} --keys-only`),
      ),
    ),
    ...['get --from-key a --sort-by VERSION', 'get a --rev 2', 'get a --rev=3 -w json'].map(line),
    ...['get a --consistency=s', 'get a --consistency x', 'get a --order up', 'get a --sort-by size'].map(line),
    ...['get', 'get --prefix --from-key a', 'get a b --prefix', 'get a --rev 9999', 'get a -w xml'].map(line),
    ...['get a --print-value-only -w json', '-w json get a', 'get a b c'].map(line),
    ...['put', 'put a b --lease zz', 'put a b --lease 77', 'put a b --ignore-value', 'put none --ignore-value'].map(
      line,
    ),
    ...['put a --ignore-value', 'put a x --ignore-lease', 'get a -w json'].map(line),
    { argv: ['put', 'a'], stdin: '' },
    ...['del nothing', 'del b', 'del a --prev-kv', 'del --prefix s --prev-kv -w json', 'del', 'del a b c'].map(line),
    ...['del a --prefix --from-key', 'del a b --prefix', 'put k 1', 'put l 2', 'del k --prefix -w json'].map(line),
    ...['put k 1', 'del --from-key k --prev-kv -w fields', 'del x -w table'].map(line),
    { argv: ['del', '', '--prefix'] },
  ]);
});

withEtcd('transactions are read and printed as etcdctl does', async (t) => {
  const txn = (stdin: string, ...flags: string[]): Case => ({ argv: ['txn', ...flags], stdin });
  await compareAll(t, await startTwins(t), [
    txn('mod("a") > "0"\n\nput a 1\n\nput a 0\nget a\n\n'),
    txn('ver("a") = "1"\ncreate("a") != "9"\n\nput b "x \\x41\\n"\nget b\ndel zz\n\nget b\n\n'),
    txn('value("a") = "0"\nc("a") < "99"\n\nget a\n\n\n', '-w', 'json'),
    txn('val("a") = "1"\n\n\nget --prefix a\nput c "1" --prev-kv\ndel a --prev-kv\n\n', '-w', 'json'),
    txn('m("b") > "1"\n\nput b 2 --prev-kv\nget b\ndel b --prev-kv\n\n\n', '-w', 'fields'),
    txn('version("b") = "0"\n\nput b \'q\'\n\n\n', '--interactive'),
    txn('\nput \\x00 1\n\n\n', '-i'),
    txn('mod(a > "0"\n\n\n\n'),
    txn('moo("a") > "0"\n\n\n\n'),
    txn('mod"a" > "0"\n\n\n\n'),
    txn('mod("a") > "x"\n\n\n\n'),
    txn('\nfoo\n\n\n'),
    txn('\nput a 1\nput a 2\n\n\n'),
    {
      argv: ['txn'],
      stdin: Buffer.concat([Buffer.from('\nput raw '), Buffer.of(0xff, 0xfe), Buffer.from('\nput esc "\\xff"\n\n\n')]),
    },
    txn('mod("a") > "0"'),
    txn(''),
    { argv: ['txn', 'x'] },
    { argv: ['get', '', '--prefix', '-w', 'json'] },
  ]);
});

withEtcd('leases, compaction, members and alarms print what etcdctl prints', async (t) => {
  const twins = await startTwins(t);
  await compareAll(t, twins, [
    ...['lease list', 'lease list -w json', 'lease list -w fields', 'lease list -w table'].map(line),
    ...['lease grant', 'lease grant x', 'lease grant 99999999999999999999', 'lease grant 1 2'].map(line),
    ...['lease revoke', 'lease revoke zz', 'lease revoke 1234', 'lease timetolive', 'lease timetolive x'].map(line),
    ...['lease timetolive 1234', 'lease timetolive 1234 -w json', 'lease timetolive 1234 -w fields'].map(line),
    ...['lease keep-alive', 'lease keep-alive --once 1234', 'lease keep-alive 1234'].map(line),
    ...['put a 1', 'put a 2', 'put a 3', 'compaction', 'compaction x', 'compaction 2', 'compact 3 -w json'].map(line),
    ...['compaction 3', 'compaction 99', 'compaction --physical 4', 'get a --rev 2', 'get a --rev 4'].map(line),
    ...['member list', 'member list -w json', 'member list -w table', 'member remove', 'member remove x'].map(line),
    ...['member remove 1', 'member add', 'member add a', 'member add a http://b:1', 'member update 1'].map(line),
    ...['member add bad --peer-urls=ftp://x', 'member add bad --peer-urls=http://x', 'member promote 1'].map(line),
    ...['member add bad --peer-urls=http://x:1/y', 'member update 1 --peer-urls=x', 'member promote'].map(line),
    ...['alarm list', 'alarm list -w json', 'alarm disarm', 'alarm disarm -w json', 'alarm list x'].map(line),
    ...['endpoint hashkv -w json', 'endpoint status -w json', 'endpoint health -w json'].map(line),
  ]);
});

withEtcd('a lease’s life prints the same, but for its id', async (t) => {
  const twins = await startTwins(t);
  const ids: Record<keyof Twins, string> = { etcdctl: '', rollcall: '' };
  const granted = await runBoth(twins, ['lease', 'grant', '100']);
  for (const [side, result] of [['etcdctl', granted.theirs] as const, ['rollcall', granted.ours] as const]) {
    const match = /^lease ([0-9a-f]{16}) granted with TTL\(100s\)\n$/.exec(result.stdout);
    ids[side] = match?.[1] ?? '';
    t.not(ids[side], '', side);
  }
  const decimal = (id: string): string => BigInt(`0x${id}`).toString();
  const steps = [
    'put leased 1 --lease ID',
    'put leased2 1 --lease=ID -w json',
    'get leased -w json',
    'get leased -w fields',
    'lease timetolive ID --keys',
    'lease timetolive ID --keys -w json',
    'lease timetolive ID --keys -w fields',
    'lease list',
    'lease list -w json',
    'lease keep-alive --once ID',
    'lease keep-alive --once ID -w json',
    'lease keep-alive --once ID -w fields',
    'put leased 2 --ignore-lease -w json',
    'lease revoke ID',
    'get leased',
    'lease timetolive ID',
  ];
  for (const step of steps) {
    const argv = (id: string): string[] => step.replaceAll('ID', id).split(' ');
    const [theirs, ours] = await Promise.all([
      runEtcdctl(['--endpoints', twins.etcdctl, ...argv(ids.etcdctl)]),
      runToEnd(['--endpoints', twins.rollcall, ...argv(ids.rollcall)]),
    ]);
    const neutral = (text: string, id: string): string =>
      text
        .replaceAll(id, 'LEASE')
        .replaceAll(decimal(id), 'LEASE')
        // The TTL may be a second lower on the etcd that was asked later.
        .replace(/(remaining\(|"ttl":|"TTL" : )\d+/, '$1SECONDS')
        // Attached keys come in any order.
        .replace(
          /attached keys\(\[(.*)\]\)/,
          (_, keys: string) => `attached keys([${keys.split(' ').sort().join(' ')}])`,
        )
        .replace(/"keys":\[(.*)\]/, (_, keys: string) => `"keys":[${keys.split(',').sort().join(',')}]`)
        .replace(/("Key" : "leased2?"\n)+/, (keys) => keys.split('\n').sort().join('\n'));
    t.is(neutral(ours.stdout, ids.rollcall), neutral(theirs.stdout, ids.etcdctl), step);
    t.is(ours.exitCode, theirs.exitCode, step);
  }
});

withEtcd('users and roles are managed and shown as etcdctl does', async (t) => {
  await compareAll(t, await startTwins(t), [
    { argv: ['user', 'add', 'asked'], stdin: 'pw\npw\n' },
    { argv: ['user', 'add', 'mistyped'], stdin: 'pw\nother\n' },
    { argv: ['user', 'add', 'piped', '--interactive=false'], stdin: ' word more\n' },
    { argv: ['user', 'passwd', 'piped', '--interactive=false'], stdin: 'other\n' },
    { argv: ['user', 'passwd', 'piped'], stdin: 'a\na\n' },
    ...['user add both:secret', 'user add both:secret', 'user add :secret', 'user add', 'user add a b'].map(line),
    ...['user add bare --no-password', 'user add given --new-user-password=s -w json', 'user list'].map(line),
    ...['user add f --new-user-password s -w fields', 'user add p --new-user-password s -w protobuf'].map(line),
    ...['user list -w json', 'user list -w fields', 'user list -w table', 'user list -w protobuf', 'user list x'].map(
      line,
    ),
    ...['role add r', 'role add r', 'role add s -w json', 'role add u -w fields', 'role add', 'role list'].map(line),
    ...['role list -w json', 'role list -w fields', 'role list -w table', 'role list -w protobuf', 'role list x'].map(
      line,
    ),
    ...['role grant-permission r readwrite a b', 'role grant-permission r READ --prefix c'].map(line),
    ...['role grant-permission r write --from-key d', 'role grant-permission r read e -w json'].map(line),
    ...['role grant-permission r own x', 'role grant-permission r read', 'role grant-permission none read x'].map(line),
    ...['role grant-permission r read x y --prefix', 'role grant-permission r read x y --from-key'].map(line),
    ...['role grant-permission r read x --prefix --from-key', 'role grant-permission s read x y z'].map(line),
    { argv: ['role', 'grant-permission', 'r', 'write', '', '--prefix'] },
    { argv: ['role', 'grant-permission', 'u', 'write', ''] },
    { argv: ['role', 'grant-permission', 'u', 'read', '', '--prefix', '--from-key'] },
    ...['simple', 'json', 'fields', 'table', 'protobuf'].map((format) => line(`role get r -w ${format}`)),
    ...['role get u', 'role get none', 'role get', 'role get root'].map(line),
    ...['user grant-role bare r', 'user grant-role bare s -w json', 'user grant-role bare u -w fields'].map(line),
    ...['user grant-role bare', 'user grant-role none r', 'user grant-role bare none'].map(line),
    ...['simple', 'json', 'fields', 'table', 'protobuf'].map((format) => line(`user get bare -w ${format}`)),
    ...['user get bare --detail', 'user get bare --detail -w json', 'user get none', 'user get'].map(line),
    ...['user revoke-role bare s', 'user revoke-role bare s', 'user revoke-role bare'].map(line),
    ...['role revoke-permission r a b', 'role revoke-permission r c --prefix', 'role revoke-permission r zz'].map(line),
    ...['role revoke-permission r d --from-key -w json', 'role revoke-permission r e', 'role revoke-permission r'].map(
      line,
    ),
    ...['role delete r', 'role delete r', 'role delete s -w json', 'role delete'].map(line),
    ...['user delete bare', 'user delete bare', 'user delete', 'user passwd'].map(line),
    ...['auth disable', 'auth disable x', 'auth enable x', 'auth enable'].map(line),
    // `auth enable` grants root its role; from then on every client needs a password.
    ...['user add root:pw', 'auth enable', 'get a'].map(line),
  ]);
});

withEtcd('alarms are shown, disarmed, and make an endpoint unhealthy', async (t) => {
  const twins = await startTwins(t);
  const alarm = AlarmType.NOSPACE;
  for (const endpoint of [twins.etcdctl, twins.rollcall]) {
    const client = networkClient({
      endpoints: endpoint,
      clock: realClock,
      random: systemRandom,
      log: silentLogger,
      connectTimeoutMs: 20_000,
    });
    const { header } = await client.memberList(MemberListRequest.create(), outgoingCall());
    const request = { action: AlarmRequestAlarmAction.ACTIVATE, memberId: header?.memberId ?? 0n, alarm };
    await client.alarm(AlarmRequest.create(request), outgoingCall());
    await client.close();
  }
  await compareAll(t, twins, [
    // Not `-w fields`: etcdctl crashes, because etcd's answer has no header.
    ...['alarm list', 'alarm list -w json', 'alarm list -w table', 'put a 1'].map(line),
    ...['endpoint status -w json', 'alarm list -w protobuf'].map(line),
  ]);
  // etcdctl 3.4 does not request alarms.
  const health = normalise(await runToEnd(['--endpoints', twins.rollcall, 'endpoint', 'health']));
  t.deepEqual(health, {
    exitCode: 1,
    stdout: '',
    stderr: 'ENDPOINT is unhealthy: failed to commit proposal: Active Alarm(s): NOSPACE \nError: unhealthy cluster\n',
  });
  await compareAll(t, twins, ['alarm disarm', 'alarm list', 'put a 1', 'endpoint health -w json'].map(line));
});

withEtcd('messages come out as protobuf octets', async (t) => {
  await compareAll(t, await startTwins(t), [
    ...['put a 1', 'put a 2 --prev-kv', 'get a', 'get --prefix a --keys-only', 'del a --prev-kv'].map((text) =>
      line(`${text} -w protobuf`),
    ),
    { argv: ['txn', '-w', 'protobuf'], stdin: 'mod("a") = "0"\n\nput a 1\nget a\ndel a\n\n\n' },
    ...['lease list', 'lease timetolive 123', 'lease revoke 123', 'member list', 'alarm list'].map((text) =>
      line(`${text} -w protobuf`),
    ),
    ...['endpoint health', 'endpoint status', 'endpoint hashkv'].map((text) => line(`${text} -w protobuf`)),
  ]);
});

withEtcd('flags may stand between the words of a verb', async (t) => {
  await compareAll(t, await startTwins(t), [
    ...['member -w table list', 'member -w=json list', 'endpoint --cluster=false -w json health'].map(line),
    ...['-w json endpoint --cluster=false hashkv', 'lease -w fields list'].map(line),
  ]);
});

withEtcd('locks, elections, mirrors, checks and leadership fail in etcdctl’s words', async (t) => {
  await compareAll(t, await startTwins(t), [
    ...['lock', 'elect', 'elect a', 'elect a b c', 'elect -l a b', 'lock a true', 'lock a false'].map(line),
    ...['lock a -- no-such-command', 'lock a ./no-such-command', 'lock a --ttl 0 true'].map(line),
    { argv: ['lock', 'a', '--', 'sh', '-c', 'test "$ETCD_LOCK_REV" -gt 1 && test -n "$ETCD_LOCK_KEY"'] },
    ...['make-mirror', 'make-mirror a b', 'make-mirror --dest-prefix x --no-dest-prefix 127.0.0.1:1'].map(line),
    ...['check perf --load huge', 'check datascale --load=0', 'move-leader', 'move-leader x', 'move-leader 1'].map(
      line,
    ),
  ]);
});

withEtcd('leadership is moved in etcdctl’s words', async (t) => {
  const twins = await startTwins(t);
  const { theirs } = await runBoth(twins, ['member', 'list']);
  const id = theirs.stdout.split(',')[0]!;
  await compareAll(t, twins, [line(`move-leader ${id}`)]);
  // JSON of the whole message; etcdctl refuses the other formats.
  await compareAll(
    t,
    twins,
    ['json', 'protobuf', 'fields', 'table'].map((format) => line(`-w ${format} move-leader ${id}`)),
  );
});
