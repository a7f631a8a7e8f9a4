// Lists the metrics of a core node and of a host, for the tables of docs/reference/metric-names.md. It starts both
// on loopback and records what they register. A scrape would not do: it shows no labels of a metric
// that has no series yet.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startOnPorts } from '../bin/dev/dev-ports.ts';
import { loadRole } from '../bin/roles.ts';
import { loadOptions } from '../common/config/load-options.ts';
import { silentLogger } from '../common/log.ts';
import { type MetricOptions, MetricsRegistry } from '../common/metrics/metrics.ts';
import { realClock } from '../common/runtime/real-clock.ts';
import type { RunningRole } from '../common/runtime/role.ts';
import { systemRandom } from '../common/runtime/system-random.ts';
import { registerSyncMetrics } from '../sync/sync-metrics.ts';

/** Table rows, by the name of the metric. */
type Rows = Map<string, string>;

/** The tables `server`, `host` and `sync`, and `both` for the metrics that the first two share. */
export async function metricTables(): Promise<Map<string, string>> {
  const directory = mkdtempSync(join(tmpdir(), 'rollcall-metrics-'));
  const running: RunningRole[] = [];
  const start = (name: 'server' | 'host', argv: readonly string[]): Promise<Rows> =>
    registeredDuring(async () => {
      const role = await loadRole(name);
      const dataDir = `--data-dir=${join(directory, name)}`;
      const { values } = loadOptions(role.options, { argv: [...argv, dataDir], env: {}, prefixes: [] });
      const started = await role.start(values, { clock: realClock, random: systemRandom, log: silentLogger });
      running.unshift(started);
      await started.readiness?.reached;
    });
  try {
    const anyPort = { flag: '--listen-client-urls', port: 0, udp: false };
    const { url, server } = await startOnPorts('127.0.0.1', [anyPort], async ([port]) => {
      const url = `http://127.0.0.1:${port}`;
      // A setting that adds metrics must be turned on here.
      const server = await start('server', [
        `--listen-client-urls=${url}`,
        `--advertise-client-urls=${url}`,
        '--listen-peer-urls=http://127.0.0.1:0',
        `--audit-log=${join(directory, 'audit.log')}`,
      ]);
      return { url, server };
    });
    const listeners = ['http-addr', 'dns-listen', 'proxy-listen-addr', 'proxy-http-listen'];
    const host = await start('host', [`--endpoints=${url}`, ...listeners.map((flag) => `--${flag}=127.0.0.1:0`)]);
    const sync = await registeredDuring(async () => registerSyncMetrics(new MetricsRegistry(), '', () => undefined));
    return new Map([
      ['sync', table([...sync])],
      ['server', table([...server].filter(([name]) => !host.has(name)))],
      ['host', table([...host].filter(([name]) => !server.has(name)))],
      ['both', table([...host].filter(([name]) => server.has(name)))],
    ]);
  } finally {
    for (const role of running) await role.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** The methods that register a metric, with the type that it has unless its options name one. */
const defaultTypes = {
  counter: 'counter',
  gauge: 'gauge',
  histogram: 'histogram',
  reads: 'gauge',
  readsSeries: 'gauge',
} as const;

type Options = MetricOptions & { readonly type?: string };

/** Roles create their own registries, so this wraps the methods of the class while `work` runs. */
async function registeredDuring(work: () => Promise<void>): Promise<Rows> {
  const rows: Rows = new Map();
  const { prototype } = MetricsRegistry;
  const originals = Object.getOwnPropertyDescriptors(prototype);
  for (const [method, defaultType] of Object.entries(defaultTypes)) {
    Object.defineProperty(prototype, method, {
      value(this: MetricsRegistry, options: Options): unknown {
        const { name, help, labels = [], untyped, type = untyped === true ? 'untyped' : defaultType } = options;
        rows.set(name, `| \`${name}\` | ${type} | ${labels.join(', ')} | ${help.replaceAll('|', '\\|')} |`);
        return originals[method]!.value.call(this, options);
      },
    });
  }
  try {
    await work();
  } finally {
    Object.defineProperties(prototype, originals);
  }
  return rows;
}

/** These have the meaning that etcd, gRPC and Prometheus' libraries document, so the page only names them. */
const standardName = /^(etcd|grpc|os|process)_/;

function table(rows: readonly (readonly [name: string, row: string])[]): string {
  const sorted = rows.toSorted(([one], [other]) => (one < other ? -1 : 1));
  const own = sorted.filter(([name]) => !standardName.test(name)).map(([, row]) => row);
  const standard = sorted.filter(([name]) => standardName.test(name)).map(([name]) => `\`${name}\``);
  const list =
    standard.length === 0 ? [] : ['', 'The following metrics have the same names as in etcd:', standard.join(',\n')];
  return `${['| metric | type | labels | meaning |', '|---|---|---|---|', ...own, ...list].join('\n')}\n`;
}
