import test from 'ava';
import { syncFindings } from '../../../cli/doctor/sync-findings.ts';

test('doctor says which sync is gone and for how long its instances stay, and what the others report', (t) => {
  const status = { term: 1, trouble: 'cannot read', problems: ['a/b: wrong'], problemCount: 12 };
  const findings = syncFindings(
    [
      { node: 'east.sync', leader: undefined, status, leftSeconds: 600 },
      { node: 'west.sync', leader: 'pod-1', status, leftSeconds: undefined },
    ],
    [],
  );
  t.deepEqual(
    findings.map(({ state, text }) => `${state}: ${text}`),
    [
      'problem: no copy of east.sync runs; its instances (0) are not updated, and leave in 10m',
      'problem: west.sync: cannot read',
      'warning: west.sync: a/b: wrong',
      'warning: west.sync: 11 more problems',
    ],
  );
});
