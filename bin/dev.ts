// `rollcall dev`, which `npm start` runs: a server and a host in one process, to get started
// quickly. Each works as it does on its own, with the flags that a user would type.

import { commonOptions } from '../common/config/common-options.ts';
import { loadOptions } from '../common/config/load-options.ts';
import { defineOptions, type OptionTable, type OptionValues } from '../common/config/option.ts';
import { rowsIn } from '../common/config/option-rows.ts';
import { LogFeed } from '../common/log-feed.ts';
import { LimitList } from '../common/runtime/limits/limit-list.ts';
import type { RoleEnvironment, RunningRole } from '../common/runtime/role.ts';
import { TaskList } from '../common/runtime/tasks/task-list.ts';
import { versionText } from '../common/version-text.ts';
import type { HostValues } from '../host/options.ts';
import { defaultDomain } from '../registry/records/names/dns-label.ts';
import { commandName } from './command-name.ts';
import { devGuide } from './dev-guide.ts';
import { type DevPorts, startOnPorts } from './dev-ports.ts';
import { devHelp } from './help.ts';
import type { RunContext } from './process-shell.ts';
import { loadRole } from './roles.ts';
import { loggerFor } from './run-role.ts';
import { supervise } from './supervise.ts';
import { allocateYoung } from './young-objects.ts';

const host = '127.0.0.1';
const section = 'Dev';
const { text } = rowsIn(section);
const port = (byDefault: number, help: string) =>
  ({ kind: 'integer', default: byDefault, min: 0, max: 65535, placeholder: 'PORT', section, help }) as const;
const { 'config-file': _, ...logging } = commonOptions;

export const devOptions = defineOptions({
  'data-dir': {
    ...text('DIR', 'directory for everything that is stored; it survives restarts'),
    default: './rollcall-data',
  },
  'config-dir': text('DIR', 'directory of service definitions for the agent'),
  'client-port': port(2379, 'port of the server for clients; 0 takes a free one, here and below'),
  'peer-port': port(2380, 'port of the server for other members'),
  'http-port': port(8500, "port of the agent's HTTP API"),
  'dns-port': port(8600, 'port of the DNS responder, UDP and TCP'),
  'proxy-port': port(23790, 'port of the proxy'),
  'services-port': port(0, "the proxy's HTTP port for all services, also usable as http_proxy"),
  domain: { ...text('DOMAIN', 'domain of the DNS names'), default: defaultDomain },
  ...logging,
  // Log lines about every step would hide the ready lines and the guide.
  'log-level': { ...logging['log-level'], default: 'warn' },
});

export async function runDev(argv: readonly string[], context: RunContext): Promise<number> {
  const { shell, clock } = context;
  const loaded = loadOptions(devOptions, { argv, env: shell.env, prefixes: ['ROLLCALL_DEV_'] });
  if (loaded.wantsHelp) return shell.print(devHelp(devOptions));
  if (loaded.wantsVersion) return shell.print(versionText());
  const { values } = loaded;
  const [logFeed, leaving] = [new LogFeed(), new AbortController()];
  const log = loggerFor(values, clock, logFeed);
  for (const warning of loaded.warnings) log.warn(warning);
  const leave = (): void => leaving.abort();
  return supervise({
    start: () => withDevPorts(values, (ports) => startAll(values, ports, { ...context, log, logFeed, leave })),
    announce: allocateYoung,
    leaving: leaving.signal,
    shell,
    log,
    clock,
  });
}

function withDevPorts(
  values: OptionValues<typeof devOptions>,
  start: (ports: DevPorts) => Promise<RunningRole>,
): Promise<RunningRole> {
  const wanted = [
    { flag: '--client-port', port: values.clientPort, udp: false },
    { flag: '--peer-port', port: values.peerPort, udp: false },
    { flag: '--http-port', port: values.httpPort, udp: false },
    { flag: '--dns-port', port: values.dnsPort, udp: true },
    { flag: '--proxy-port', port: values.proxyPort, udp: false },
    { flag: '--services-port', port: values.servicesPort, udp: false },
  ];
  return startOnPorts(host, wanted, ([client, peer, http, dns, proxy, services]) =>
    start({ client: client!, peer: peer!, http: http!, dns: dns!, proxy: proxy!, services: services! }),
  );
}

/** The arguments that a user would type after `rollcall ROLE`. */
function roleArguments(
  values: OptionValues<typeof devOptions>,
  ports: DevPorts,
): Readonly<Record<'server' | 'host', string[]>> {
  const clientUrl = `http://${host}:${ports.client}`;
  const peerUrl = `http://${host}:${ports.peer}`;
  const directory = (name: string): string => `${values.dataDir.replace(/(?<!\/)\/+$/, '')}/${name}`;
  const listen = (portNumber: number): string => `${host}:${portNumber}`;
  return {
    server: [
      '--name=dev',
      `--data-dir=${directory('server')}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
    ],
    host: [
      `--endpoints=${clientUrl}`,
      `--data-dir=${directory('agent')}`,
      `--domain=${values.domain}`,
      `--http-addr=${listen(ports.http)}`,
      `--advertise=${host}`,
      ...(values.configDir === '' ? [] : [`--config-dir=${values.configDir}`]),
      `--dns-listen=${listen(ports.dns)}`,
      '--dns-workers=1',
      `--proxy-listen-addr=${listen(ports.proxy)}`,
      `--proxy-http-listen=${listen(ports.services)}`,
    ],
  };
}

/**
 * Starts the server first, because the host is its client. A failed start stops what has started.
 */
async function startAll(
  values: OptionValues<typeof devOptions>,
  ports: DevPorts,
  { leave, log, logFeed, ...context }: RunContext & Required<Pick<RoleEnvironment, 'leave' | 'log' | 'logFeed'>>,
): Promise<RunningRole> {
  const argv = roleArguments(values, ports);
  const running: RunningRole[] = [];
  const command = commandName({ script: process.argv[1] ?? '', directory: process.cwd(), env: context.shell.env });
  const environment = {
    clock: context.clock,
    random: context.random,
    log,
    logFeed,
    leave,
    tasks: new TaskList(),
    limitList: new LimitList(),
    command,
    dns: () => running.find(({ dns }) => dns !== undefined)?.dns,
  };
  // Printed when all roles listen: until then, the ports may change.
  const ready: string[] = [];
  const announce = (name: string, role: RunningRole): void =>
    void ready.push(`ready: ${name}: ${role.addresses.join(', ')}\n`);
  // Environment variables are for roles that run on their own; here the flags are complete.
  const load = (table: OptionTable, flags: readonly string[]) =>
    loadOptions(table, { argv: flags, env: {}, prefixes: [] }).values;
  try {
    const [serverModule, hostModule] = [await loadRole('server'), await import('../host/host.ts')];
    const server = await serverModule.start(load(serverModule.options, argv.server), {
      ...environment,
      tasks: new TaskList(),
      limitList: new LimitList(),
      log: log.child({ role: 'server' }),
    });
    running.push(server);
    await Promise.race([server.readiness?.reached, server.failed]);
    announce('server', server);
    running.push(
      await hostModule.start(load(hostModule.options, argv.host) as HostValues, environment, { onStarted: announce }),
    );
  } catch (error) {
    await stopAll(running);
    throw error;
  }
  context.shell.print(ready.join('') + devGuide({ command, ports, domain: values.domain }));
  return {
    addresses: running.flatMap(({ addresses }) => addresses),
    failed: Promise.race(running.map(({ failed }) => failed)),
    stop: () => stopAll(running),
    reload: async () => {
      await Promise.all(running.map((role) => role.reload?.()));
    },
  };
}

/**
 * Stops clients before the server that they use: the agent deregisters, and the proxy finishes its
 * calls.
 */
async function stopAll(running: readonly RunningRole[]): Promise<void> {
  const failures: unknown[] = [];
  for (const role of running.toReversed()) await role.stop().catch((error: unknown) => failures.push(error));
  if (failures.length > 0) throw failures[0];
}
