import test from 'ava';
import { probeResult } from '../../../agent/checks/probe.ts';
import { ProbeGate } from '../../../agent/checks/probe-gate.ts';
import { startCheck } from '../../../agent/checks/running-check.ts';
import { FieldReader } from '../../../agent/definitions/field-reader.ts';
import { readService } from '../../../agent/definitions/read-service.ts';
import { CriticalServices } from '../../../agent/state/critical-services.ts';
import type { LocalService } from '../../../agent/state/local-service.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { serving } from '../api/serving-agent.ts';

const down = probeResult('critical', 'refused');
const http = { HTTP: 'http://10.0.0.9/', Interval: '5s', DeregisterCriticalServiceAfter: '1s' };
const ids = ({ agent }: Awaited<ReturnType<typeof serving>>) => agent.services().map(({ definition }) => definition.id);

test('a service whose check stays critical is deregistered after the minimum of a minute', async (t) => {
  const it = await serving(t);
  await it.register({ Name: 'web', Port: 80, Check: http });
  await it.register({ Name: 'stays', Port: 81, Check: { ...http, DeregisterCriticalServiceAfter: '' } });
  await it.clock.runFor(120_000);
  t.deepEqual(ids(it), ['stays', 'web']);
  it.probeAnswers(down);
  await it.clock.runFor(50_000);
  t.deepEqual(ids(it), ['stays', 'web']);
  it.probeAnswers(probeResult('passing', '200 OK'));
  await it.clock.runFor(10_000);
  it.probeAnswers(down);
  await it.clock.runFor(50_000);
  t.deepEqual(ids(it), ['stays', 'web'], 'a success starts the time again');
  await it.clock.runFor(40_000);
  t.deepEqual(ids(it), ['stays']);
});

test('one from a file returns when the files are loaded again', async (t) => {
  const it = await serving(t);
  const yaml = 'service: web\nid: web-1\nport: 80\nchecks: [{ tcp: ":80", deregister_critical_after: 1m }]\n';
  it.probeAnswers(down);
  it.file('web.yaml', yaml);
  await it.clock.runFor(90_000);
  t.deepEqual(ids(it), []);
  it.file('web.yaml', yaml);
  t.deepEqual(ids(it), ['web-1']);
});

test('the grace period does not count', async (t) => {
  const it = await serving(t);
  it.probeAnswers(down);
  it.file('a.yaml', 'service: a\nid: a\nport: 1\nchecks: [{ tcp: ":1", deregister_critical_after: 1m, grace: 5m }]\n');
  await it.clock.runFor(300_000);
  t.deepEqual(ids(it), ['a']);
  await it.clock.runFor(90_000);
  t.deepEqual(ids(it), []);
});

test('a check that recovers between two looks starts the time again', async (t) => {
  const it = await serving(t);
  await it.register({ Name: 'web', Port: 80, Check: { ...http, Interval: '1s' } });
  // So that every look, once in ten seconds, finds it critical.
  await it.clock.runFor(4_000);
  for (let round = 0; round < 20; round++) {
    it.probeAnswers(down);
    await it.clock.runFor(8_000);
    it.probeAnswers(probeResult('passing', '200 OK'));
    await it.clock.runFor(2_000);
  }
  t.deepEqual(ids(it), ['web']);
});

test('the time goes on after a restart of the agent, which looks for another minute', async (t) => {
  const clock = new SimulatedClock();
  const removedAfter = async (criticalMs: number): Promise<number> => {
    const past = { status: 'critical', summary: '', output: '', streak: 0, criticalMs } as const;
    const reader = new FieldReader('');
    const fields = { service: 'web', port: 80, checks: [{ tcp: ':80', deregister_critical_after: '10m' }] };
    const definition = readService(fields, [], reader, { node: 'host-a' })!;
    const checks = definition.checks.map((check) =>
      startCheck(
        check,
        past,
        { clock, random: seededRandom(1), gate: new ProbeGate({ clock }), probeFor: () => async () => down },
        { onChange: () => {} },
      ),
    );
    const startMs = clock.monotonicMs();
    let endMs = 0;
    const service = { checks, definition } as unknown as LocalService;
    const critical = new CriticalServices({
      clock,
      services: () => (endMs === 0 ? [service] : []),
      onExpired: () => {
        endMs = clock.monotonicMs();
      },
    });
    await clock.runFor(700_000);
    critical.close();
    for (const check of checks) check.stop();
    return endMs - startMs;
  };
  t.is(await removedAfter(0), 610_000);
  t.is(await removedAfter(300_000), 310_000);
  t.is(await removedAfter(595_000), 70_000);
});
