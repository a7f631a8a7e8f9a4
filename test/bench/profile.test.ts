import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { describe, describeProfiles, profiledRollcall } from './profile.ts';

const inProject = (path: string): string => pathToFileURL(join(import.meta.dirname, '..', '..', path)).href;

test('profiles are summed up by part and by function, without idle time', (t) => {
  const frame = (functionName: string, url: string) => ({ functionName, url, lineNumber: 9 });
  const nodes = [
    { id: 1, callFrame: frame('(idle)', '') },
    { id: 2, callFrame: frame('(garbage collector)', '') },
    { id: 3, callFrame: frame('append', inProject('server/raft/raft-log.ts')) },
    { id: 4, callFrame: frame('', inProject('server/raft/raft-core.ts')) },
    { id: 5, callFrame: frame('writev', '') },
  ];
  const profile = { nodes, samples: [1, 2, 3, 4, 3, 5], timeDeltas: [9_000, 1_000, 2_000, 3_000, 2_000, 2_000] };
  const rows = describe([profile, profile])
    .split('\n')
    .map((row) => row.split(/ {2,}/).join(' | '));
  t.deepEqual(rows, [
    'part | own time | share',
    'server/raft | 14 ms | 70.0 %',
    'native code, system calls among it | 4 ms | 20.0 %',
    'garbage collection | 2 ms | 10.0 %',
    '',
    'function | own time | share',
    'append server/raft/raft-log.ts:10 | 8 ms | 40.0 %',
    '(anonymous) server/raft/raft-core.ts:10 | 6 ms | 30.0 %',
    'writev | 4 ms | 20.0 %',
    '(garbage collector) | 2 ms | 10.0 %',
  ]);
});

test('the profile of a process shows the parts of the source', (t) => {
  const directory = temporaryDirectory(t);
  const { command, prefix } = profiledRollcall(directory);
  // At the default interval of a millisecond, such a short run has only a few samples in our own
  // modules.
  t.is(spawnSync(command, ['--cpu-prof-interval=50', ...prefix, '--version']).status, 0);
  t.regex(describeProfiles(directory), /^(server|common|registry|access|host|cli|bin)\b/m);
});
