import test from 'ava';
import { absentHostFindings, nodeFindings } from '../../../cli/doctor/loss-findings.ts';

test('a failure whose time is not known is not dated to the present', (t) => {
  const failed = { node: 'h1', end: 'expired', cause: 'its lease expired', since: undefined };
  t.is(nodeFindings([failed as never], 1e12)[0]!.text, 'h1 failed at an unknown time: its lease expired');
});

test('hosts that only an operator can remove are named while they are away', (t) => {
  const hosts = { up: {}, off: {}, job: { forgetAfterMs: 1 }, link: { delegate: 'key' }, 'prod.sync': {} };
  const found = (...registered: string[]) =>
    absentHostFindings(new Map(Object.entries(hosts)) as never, new Set(registered));
  t.regex(found('up')[0]!.text, /running: off; /);
  t.deepEqual(found('up', 'off'), []);
});
