import test from 'ava';
import { syncFindings } from '../../../cli/doctor/sync-findings.ts';
import { syncNotes } from '../../../cli/explain/explain.ts';
import { labelProblem } from '../../../registry/records/names/dns-label.ts';
import { settingsOf } from '../../../sync/kubernetes/annotations.ts';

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
      'problem: no copy of east.sync is working; its instances (0) are not updated, and leave in 10m',
      'problem: west.sync: cannot read',
      'warning: west.sync: a/b: wrong',
      'warning: west.sync: 11 more problems',
    ],
  );
});

test('explain says that instances are not updated, and why a Service may be missing', (t) => {
  const origin = 'Kubernetes Service shop/web';
  const status = { term: 1, problems: [`${origin}: wrong`, 'Kubernetes Service shop/db: wrong'], problemCount: 2 };
  const running = { node: 'prod.sync', leader: 'pod-1', status, leftSeconds: undefined };
  const ofWeb = { service: 'other-name', instances: [{ node: 'prod.sync', origin }] };
  t.deepEqual(syncNotes([running], ofWeb), [`prod.sync reports: ${origin}: wrong`]);
  t.regex(
    syncNotes([{ ...running, leader: undefined }], ofWeb)[0]!,
    /^the instances of prod.sync may be out of date: no copy/,
  );
  t.deepEqual(syncNotes([running], { service: 'db-shop', instances: [] }), [
    `prod.sync reports: ${status.problems[1]}`,
  ]);
  const [namespace, name] = ['n'.repeat(40), 's'.repeat(40)];
  const long = { ...running, status: { ...status, problems: [`Kubernetes Service ${namespace}/${name}: wrong`] } };
  const service = settingsOf({ name, namespace, annotations: {}, ports: [] } as never, {
    problems: [],
    registered: () => undefined,
  })!.name;
  t.regex(labelProblem('it', `${name}-${namespace}`, 62)!, new RegExp(`use "${service}" instead`));
  t.regex(syncNotes([long], { service, instances: [] })[0]!, /: wrong$/);
  t.regex(syncNotes([running], { service: 'cart', instances: [] })[0]!, /"rollcall doctor" lists them$/);
  t.deepEqual(syncNotes([running], { service: 'cart', instances: [{ node: 'host-a' }] }), []);
});
