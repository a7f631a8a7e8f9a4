// The alerts and the Grafana dashboard: their rules do what they say, and every metric that they
// use exists.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { registerAgentMetrics, registerProbeMetrics } from '../../agent/agent-metrics.ts';
import { registerLimitMetric } from '../../common/metrics/limit-metrics.ts';
import { MetricsRegistry } from '../../common/metrics/metrics.ts';
import { registerTaskMetrics } from '../../common/metrics/task-metrics.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { registerDnsMetrics } from '../../dns/dns-metrics.ts';
import { createStats } from '../../dns/stats.ts';
import { createHttpMetrics } from '../../proxy/http/http-metrics.ts';
import { createProxyMetrics } from '../../proxy/proxy-metrics.ts';
import { registerInstanceMetrics } from '../../proxy/reports/instance-metrics.ts';
import { registerServiceMetrics } from '../../proxy/reports/status-report.ts';
import { Catalog } from '../../registry/catalog/catalog.ts';
import { registerHealthMetrics } from '../../registry/health-counter.ts';
import { registerRegistryMetrics } from '../../registry/resolve/registry-metrics.ts';
import { registerSiteMetrics } from '../../registry/resolve/site-metrics.ts';
import { registerVacancyMetric } from '../../registry/usage/vacancy-metric.ts';
import { ServerMetrics } from '../../server/metrics/server-metrics.ts';
import { registerSyncMetrics } from '../../sync/sync-metrics.ts';
import { execute, temporaryDirectory } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';

const deploy = join(import.meta.dirname, '../../deploy');
const dashboards = readdirSync(join(deploy, 'grafana')).map((file) => `grafana/${file}`);

withTools('promtool')('the alerts fire when they should, and not otherwise', async (t) => {
  const { code, stdout, stderr } = await execute('promtool', [
    'test',
    'rules',
    join(deploy, 'prometheus/rollcall.rules.test.yml'),
    join(deploy, 'prometheus/rollcall.days.test.yml'),
  ]);
  t.is(code, 0, stdout + stderr);
});

function metricNames(): ReadonlySet<string> {
  const { registry } = createProxyMetrics(() => []);
  const clock = { monotonicMs: () => 0 };
  const balancer = { isInUse: () => true, services: () => [], statusOf: () => undefined };
  createHttpMetrics(registry, { clock, exists: () => true });
  registerServiceMetrics(registry, balancer, clock);
  registerInstanceMetrics(registry, balancer, clock);
  const dns = new MetricsRegistry();
  registerDnsMetrics(dns, createStats, () => 'live');
  registerRegistryMetrics(dns, { catalog: new Catalog([]), lostForMs: 0 });
  registerSiteMetrics(dns, { remotes: new Map(), placements: new Map() } as never);
  registerVacancyMetric(dns, () => []);
  registerHealthMetrics(dns, () => undefined);
  registerSyncMetrics(dns, 'prod', () => undefined);
  registerTaskMetrics(dns, { clock: realClock } as never);
  registerLimitMetric(dns, {});
  const agent = new MetricsRegistry();
  registerAgentMetrics(agent, { services: () => [], registrar: () => undefined });
  registerProbeMetrics(agent, { gate: { running: 0, queued: 0 }, late: { count: 0 } } as unknown as Parameters<
    typeof registerProbeMetrics
  >[1]);
  const server = new ServerMetrics(realClock);
  server.observeBackups({ atMs: undefined });
  server.stop();
  const text = server.registry.text() + registry.text() + dns.text() + agent.text();
  return new Set([...text.matchAll(/^# TYPE (\S+)/gm)].map(([, name]) => name!));
}

test('every metric in the alerts and the dashboard exists', (t) => {
  const known = metricNames();
  for (const file of ['prometheus/rollcall.rules.yml', ...dashboards]) {
    const used = new Set(readFileSync(join(deploy, file), 'utf8').match(/\brollcall_[a-z_]+\b/g));
    t.true(used.size > 4, file);
    t.deepEqual(
      [...used].filter((name) => !known.has(name.replace(/_bucket$/, ''))),
      [],
      file,
    );
  }
  t.true(dashboards.length > 0);
});

withTools('promtool')('Prometheus can read every query of the dashboards', async (t) => {
  const panels = dashboards.flatMap((file) => JSON.parse(readFileSync(join(deploy, file), 'utf8')).panels);
  const rules = panels
    .flatMap(({ targets = [] }) => targets)
    .map(({ expr }, index) => ({ record: `query${index}`, expr: expr.replaceAll('$__rate_interval', '1m') }));
  const file = join(temporaryDirectory(t), 'rules.json');
  writeFileSync(file, JSON.stringify({ groups: [{ name: 'dashboards', rules }] }));
  const { code, stdout, stderr } = await execute('promtool', ['check', 'rules', file]);
  t.is(code, 0, stdout + stderr);
});
