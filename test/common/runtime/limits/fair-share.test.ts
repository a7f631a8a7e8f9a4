import test from 'ava';
import { limitFindings, memberLimitFindings } from '../../../../cli/doctor/limit-findings.ts';
import { registerLimitMetric } from '../../../../common/metrics/limit-metrics.ts';
import { MetricsRegistry } from '../../../../common/metrics/metrics.ts';
import { FairShare } from '../../../../common/runtime/limits/fair-share.ts';
import { LimitList } from '../../../../common/runtime/limits/limit-list.ts';
import { limitProblems } from '../../../../registry/records/nodes/problem-list.ts';

function takeAll(share, holderOf) {
  let taken = 0;
  while (share.take(holderOf(taken))) taken++;
  return taken;
}

test('one client gets the whole limit, and each further one half of what is left of the reserve', (t) => {
  const share = new FairShare({ name: 'waits', max: 100, reserve: 20 });
  t.deepEqual(
    ['a', 'b', 'c'].map((name) => takeAll(share, () => [name])),
    [100, 10, 5],
  );
});

test('any number of clients stay within limit and reserve', (t) => {
  const share = new FairShare({ name: 'waits', max: 100, reserve: 20 });
  t.is(
    takeAll(share, (at) => [`client ${at}`]),
    120,
  );
});

test('a client that varies the end of its path leaves room for its neighbors at each level', (t) => {
  const share = new FairShare({ name: 'waits', max: 100, reserve: 60 });
  t.is(
    takeAll(share, (at) => ['here', 'app', `key ${at}`]),
    120,
  );
  t.is(
    takeAll(share, () => ['here', 'jobs', 'lock']),
    10,
  );
  t.is(
    takeAll(share, () => ['there', 'app', 'key 1']),
    15,
  );
});

test('beside its largest neighbor, a client gets a share of its own, but a third one shares that', (t) => {
  const share = new FairShare({ name: 'bytes', max: 100, reserve: 40 });
  const takeBeside = (holder) => {
    const before = share.used;
    while (share.admitsBesideLargest(holder, 1, share.used)) share.add(holder);
    return share.used - before;
  };
  t.deepEqual(
    ['leak', 'web', 'db'].map((service) => takeBeside(['here', service])),
    [100, 20, 0],
  );
  t.is(takeBeside(['there', 'web']), 10);
});

test('what a small client gives back does not go to the large one', (t) => {
  const share = new FairShare({ name: 'waits', max: 100 });
  takeAll(share, () => ['large']);
  const release = share.take(['small']);
  release();
  release();
  t.is(share.used, 100);
  t.false(share.admits(['large']));
  t.true(share.admits(['small']));
});

test('an amount larger than the rest of the reserve is refused', (t) => {
  const share = new FairShare({ name: 'bytes', max: 100, reserve: 20 });
  share.add(['large'], 100);
  t.true(share.admits(['small'], 20));
  t.false(share.admits(['small'], 21));
});

test('doctor names the largest holder before the limit is reached, from a record and from the metric', (t) => {
  const share = new FairShare({ name: 'waits', max: 100 });
  const limitList = new LimitList();
  limitList.add(share);
  const [core, host] = [new MetricsRegistry(), new MetricsRegistry()];
  registerLimitMetric(core, { limitList, namesHolders: true });
  registerLimitMetric(host, { limitList });
  share.add(['address b', 'key x'], 9);
  for (let at = 0; at < 70; at++) share.add(['address a', 'key app/', `key app/${at}`]);
  t.deepEqual(limitProblems(limitList), []);
  t.deepEqual(memberLimitFindings([{ member: 'c1', text: core.text() }]), []);

  share.add(['address a', 'key y'], 6);
  const holder = 'of the limit of waits is in use, the largest part by address a, key app/';
  t.like(limitFindings([{ name: 'h1', problems: limitProblems(limitList) }]), [
    { state: 'warning', text: `h1: 80% ${holder}` },
  ]);
  t.like(memberLimitFindings([{ member: 'c1', text: core.text() }]), [{ text: `member c1: 85% ${holder}` }]);
  t.true(host.text().includes('rollcall_limit_used_ratio{holder="",limit="waits"} 0.85\n'));
});
