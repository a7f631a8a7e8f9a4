// The words of commands on a real terminal, and in a pipe.

import { batchKey, journalRecords } from '../../registry/records/journal/journal-batch.ts';
import { journalEntry } from '../../registry/records/journal/journal-entry.ts';
import { putRows } from '../access/acl/records.ts';
import { freePorts } from '../harness/free-ports.ts';
import { execute, memoryDirectory, rollcallBin, serverArgs, startRollcall } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { runToEnd } from './verb-run.ts';

const passing = { status: 'passing', isServing: true } as const;
const output = 'its agent went silent, and was not answered';

withTools('script')('a terminal and a pipe get the words of the manual, and names keep theirs', async (t) => {
  const [client, peer] = (await freePorts(2)) as [number, number];
  await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  const endpoint = `http://127.0.0.1:${client}`;
  const atMs = Date.now() - 3_600_000;
  const cause = 'its agent became unreachable, and it refuses connections';
  const lost = {
    atMs,
    kind: 'instance',
    event: 'expired',
    service: 'db',
    slot: 'db-1',
    before: passing,
    cause,
  } as const;
  const entries = [
    journalEntry({ ...lost, name: 'db-1' }),
    journalEntry({ atMs, kind: 'node', event: 'expired', name: 'host-a' }),
    journalEntry({ atMs, kind: 'node', event: 'deregistered', name: 'silent' }),
  ];
  const place = { address: '127.0.0.1', port: client, node: 'host-b' };
  const checks = [{ id: 'tcp', type: 'tcp', status: 'critical', output }];
  await putRows(endpoint, [
    [batchKey(atMs), journalRecords.format({ through: 1, entries })],
    ['/rollcall/services/gone/answered', JSON.stringify(place)],
    ['/rollcall/services/gone/b', JSON.stringify({ ...place, status: 'critical', checks })],
  ]);
  const cases: readonly (readonly [line: string, expected: RegExp])[] = [
    [
      'explain gone',
      /^gone: 1 of 2 available\n\nanswered at .*: available\n.* > available: all ok.*NOT AVAILABLE.*went silent, and was not answered.*\n {2}available {4}BROKEN/s,
    ],
    ['explain', /CONDITION {2}AVAILABLE {2}PROBLEM\ndb {7}down {7}0\/1 {8}db-1/],
    ['explain gone -w json', /"link":"answered"/],
    ['service list', /db-1: expired at \S+ its agent became unreachable, and/],
    ['service list -w json', /expired at/],
    ['service history', /its agent became unreachable/],
    ['service wait gone', /^available gone\/answered/],
    ['node list', /host-a +- +failed .*\nsilent +- +left /s],
    ['doctor', /unreachable agents/],
  ];
  for (const [line, expected] of cases) {
    const words = [...line.split(' '), `--endpoints=${endpoint}`, '--command-timeout=30s', '--dial-timeout=20s'];
    const command = `'${process.execPath}' '${rollcallBin}' ${words.join(' ')} || true`;
    const [shown, piped] = await Promise.all([execute('script', ['-qec', command, '/dev/null']), runToEnd(words)]);
    t.regex(shown.stdout.replaceAll('\r\n', '\n'), expected);
    t.regex(piped.stdout, expected);
  }
});
