import test from 'ava';
import {
  checkStatuses,
  type Instance,
  instanceStatuses,
  isServing,
} from '../../../../registry/records/instances/instance.ts';
import {
  type Circumstances,
  type LinkName,
  problemOf,
  verdictOf,
} from '../../../../registry/records/instances/verdict.ts';
import fc from '../../../harness/fast-check.ts';

const web: Instance = {
  service: 'web',
  id: 'web-1',
  slot: 'host-a~web-1~0r5k2x9d',
  address: '10.0.0.5',
  port: 8080,
  protocol: 'tcp',
  tags: [],
  meta: {},
  weight: 1,
  priority: 1,
  status: 'passing',
  since: 1_000,
  node: 'host-a',
  checks: [],
};
const refused = {
  id: 'http',
  type: 'http',
  status: 'critical',
  output: 'connect ECONNREFUSED\n 10.0.0.5:8080',
  since: 500,
} as const;
const slow = { id: 'tcp', type: 'tcp', status: 'warning', output: '', since: 400 } as const;
const maintenance = { id: '_service_maintenance:web-1', status: 'critical', output: 'new disk', since: 300 } as const;
const hold = { sinceMs: 2_000, untilMs: 602_000, reason: 'its port answers' };

const cases: readonly {
  readonly title: string;
  readonly instance: Partial<Instance>;
  readonly link: LinkName | undefined;
  readonly sinceMs?: number;
  readonly problem?: RegExp;
  readonly advice?: RegExp;
}[] = [
  { title: 'a passing instance', instance: {}, link: undefined },
  {
    title: 'a maintenance beside a warning',
    instance: { status: 'critical', checks: [{ ...slow, ofNode: true }, maintenance] },
    link: 'maintenance',
    sinceMs: 300,
    problem: /in maintenance: new disk/,
  },
  {
    title: 'a failing check, with the time of the first one',
    instance: { status: 'critical', checks: [slow, refused] },
    link: 'checks',
    sinceMs: 400,
    problem: /^tcp: no output; http: connect ECONNREFUSED 10\.0\.0\.5:8080$/,
    advice: /nothing listens there.*if it listens only on 127\.0\.0\.1/,
  },
  {
    title: 'a check that is refused on loopback',
    instance: { status: 'critical', checks: [{ ...refused, output: 'connect ECONNREFUSED 127.0.0.1:8080' }] },
    link: 'checks',
    problem: /ECONNREFUSED/,
    advice: /^nothing listens there: start the service, or correct its address or port$/,
  },
  {
    title: 'a service that reports the problem of another one',
    instance: { status: 'critical', checks: [{ ...refused, output: '503 Service Unavailable: db: ECONNREFUSED' }] },
    link: 'checks',
    problem: /^http: 503 Service Unavailable: db: ECONNREFUSED$/,
    advice: /the service itself reports an error/,
  },
  {
    title: 'a container whose HEALTHCHECK fails',
    instance: {
      status: 'critical',
      checks: [{ ...refused, id: 'service:host-a:shop:80:healthcheck', type: 'ttl', output: 'starting' }],
    },
    link: 'checks',
    problem: /healthcheck: starting$/,
    advice: /look at the log of the container/,
  },
  {
    title: 'a status without a check',
    instance: { status: 'critical' },
    link: 'checks',
    sinceMs: 1_000,
    problem: /registered as critical/,
  },
  {
    title: 'maintenance of the instance',
    instance: { status: 'critical', checks: [maintenance] },
    link: 'maintenance',
    sinceMs: 300,
    problem: /the instance is in maintenance: new disk/,
    advice: /PUT \/v1\/agent\/service\/maintenance\/web-1\?enable=false to the agent of host-a/,
  },
  {
    title: 'maintenance of the node',
    instance: { status: 'critical', checks: [{ ...maintenance, id: '_node_maintenance' }] },
    link: 'maintenance',
    problem: /node host-a is in maintenance/,
    advice: /PUT \/v1\/agent\/maintenance\?enable=false/,
  },
  { title: 'draining', instance: { status: 'draining' }, link: 'maintenance', sinceMs: 1_000, problem: /draining/ },
  {
    title: 'an instance held on evidence is answered, with a warning',
    instance: { hold },
    link: undefined,
    problem: /its lease has expired/,
  },
];

for (const { title, instance, link, sinceMs, problem, advice } of cases) {
  test(`the first broken link: ${title}`, (t) => {
    const verdict = verdictOf({ ...web, ...instance });
    t.is(verdict.broken?.link, link);
    if (sinceMs !== undefined) t.is(verdict.broken?.sinceMs, sinceMs);
    if (problem === undefined) t.is(problemOf(verdict), undefined);
    else t.regex(problemOf(verdict) ?? '', problem);
    if (advice !== undefined) t.regex(verdict.broken?.advice ?? '', advice);
  });
}

test('a verdict agrees with isServing, whatever the record says', async (t) => {
  const checkIds = fc.constantFrom('http', '_node_maintenance', '_service_maintenance:web-1');
  const check = fc.record({ id: checkIds, status: fc.constantFrom(...checkStatuses), output: fc.string() });
  const record = fc.record({ status: fc.constantFrom(...instanceStatuses), checks: fc.array(check, { maxLength: 4 }) });
  const situation = fc.constantFrom<Circumstances & Partial<Instance>>({}, { leaseId: 0n }, { hold });
  await fc.assert(
    fc.property(record, situation, (fields, { leaseId, ...more }) => {
      const instance = { ...web, ...fields, ...more };
      const { broken, chain, isServing: verdict } = verdictOf(instance, { leaseId });
      t.is(verdict, isServing(instance));
      t.is(broken === undefined, verdict);
      t.is(chain.length, 6);
      t.is(
        broken,
        chain.find(({ state }) => state === 'broken'),
      );
    }),
  );
});

test('a long output does not fill the table', (t) => {
  const checks = [{ ...refused, output: 'x'.repeat(4096) }];
  t.is(problemOf(verdictOf({ ...web, status: 'critical', checks }))?.length, 200);
});
