// The words of commands on a real terminal, and in a pipe.

import { batchKey, journalRecords } from '../../registry/records/journal/journal-batch.ts';
import { journalEntry } from '../../registry/records/journal/journal-entry.ts';
import { putRows } from '../access/acl/records.ts';
import { freePorts } from '../harness/free-ports.ts';
import { execute, memoryDirectory, rollcallBin, serverArgs, startRollcall } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';
import { runToEnd } from './verb-run.ts';

const passing = { status: 'passing', isServing: true } as const;
const output = 'its agent became unreachable, and was not answered';

withTools('script')('a terminal gets the words of the manual, and a pipe, JSON and names keep theirs', async (t) => {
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
  const cases: readonly (readonly [line: string, terminal: RegExp, pipe: RegExp])[] = [
    [
      'explain gone',
      /^gone: 1 of 2 available\n\nanswered at .*: available\n.* > available: all ok.*NOT AVAILABLE.*went silent, and was not answered.*\n {2}available {4}BROKEN/s,
      /^gone: 1 of 2 available\n.* > answered: all ok.*NOT AVAILABLE.*\n {2}answered {5}BROKEN/s,
    ],
    ['explain', /CONDITION {2}AVAILABLE {2}PROBLEM\ndb {7}down {7}0\/1 {8}db-1/, /AVAILABLE/],
    ['explain gone -w json', /"link":"answered"/, /"link":"answered"/],
    [
      'service list',
      /db-1: expired at \S+ its agent became unreachable, and/,
      /db-1: expired at \S+ its agent went silent/,
    ],
    ['service list -w json', /expired at/, /expired at/],
    ['service history', /its agent became unreachable/, /its agent went silent/],
    ['service wait gone', /^available gone\/answered/, /^available gone\/answered/],
    ['node list', /host-a +- +failed .*\nsilent +- +left /s, /host-a +- +gone .*\nsilent +- +gone /s],
    ['doctor', /unreachable agents/, /silent agents/],
  ];
  for (const [line, terminal, pipe] of cases) {
    const words = [...line.split(' '), `--endpoints=${endpoint}`, '--command-timeout=30s', '--dial-timeout=20s'];
    const command = `'${process.execPath}' '${rollcallBin}' ${words.join(' ')} || true`;
    const [shown, piped] = await Promise.all([execute('script', ['-qec', command, '/dev/null']), runToEnd(words)]);
    t.regex(shown.stdout.replaceAll('\r\n', '\n'), terminal);
    t.regex(piped.stdout, pipe);
  }
});
