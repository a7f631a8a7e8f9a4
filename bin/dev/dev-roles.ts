// Starts the server and the host of `rollcall dev`. Each works as it does on its own, with the flags that a user
// would type.

import { isIP } from 'node:net';
import type { Environment } from '../../common/config/environment.ts';
import { formatHostPort, isLoopback } from '../../common/config/host-port.ts';
import { loadOptions } from '../../common/config/load-options.ts';
import { type OptionTable, propertyName } from '../../common/config/option.ts';
import { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { type RoleEnvironment, type RunningRole, UsageError } from '../../common/runtime/role.ts';
import { TaskList } from '../../common/runtime/tasks/task-list.ts';
import * as host from '../../host/host.ts';
import type { HostValues } from '../../host/options.ts';
import { loadRole } from '../roles.ts';
import { type DevValues, hostFlags } from './dev-options.ts';
import { type DevPorts, startOnPorts } from './dev-ports.ts';

export interface DevRequest {
  readonly values: DevValues;
  /** The flags that the user has set. */
  readonly given: ReadonlySet<string>;
  readonly env: Environment;
  readonly environment: RoleEnvironment;
}

export interface RunningDev extends RunningRole {
  /** By role, the addresses of its ready line. */
  readonly ready: ReadonlyMap<string, readonly string[]>;
  /** `HOST:PORT` for programs on this machine. Undefined for a part that is turned off. */
  readonly places: Readonly<Record<'agent' | 'dns' | 'services', string | undefined> & { server: string }>;
  readonly domain: string;
  /** The endpoints of the cluster of `--shared`. */
  readonly sharedFrom: string | undefined;
}

/** Each port with its flag, and with the flag of `host` that takes its place. */
const portFlags = [
  ['client', 'client-port', ''],
  ['peer', 'peer-port', ''],
  ['http', 'http-port', 'http-addr'],
  ['dns', 'dns-port', 'dns-listen'],
  ['proxy', 'proxy-port', 'proxy-listen-addr'],
  ['services', 'services-port', 'proxy-http-listen'],
] as const;

/** Rejects with a UsageError or a StartError, after it has stopped what had started. */
export function startDev(request: DevRequest): Promise<RunningDev> {
  const { given, values } = request;
  if (isIP(values.listen) === 0) throw new UsageError('--listen: expected an IP address, such as 0.0.0.0');
  const wanted = portFlags.map(([name, flag, ofHost]) => {
    if (given.has(flag) && given.has(ofHost)) throw new UsageError(`--${flag}: cannot be combined with --${ofHost}`);
    return { flag: `--${flag}`, port: given.has(ofHost) ? 0 : values[`${name}Port`], udp: name === 'dns' };
  });
  return startOnPorts(values.listen, wanted, (ports) =>
    startRoles(request, Object.fromEntries(portFlags.map(([name], at) => [name, ports[at]])) as unknown as DevPorts),
  );
}

/** The address at which this machine reaches a listener. */
function ownAddress(listen: string): string {
  return listen === '0.0.0.0' || listen === '::' ? '127.0.0.1' : listen;
}

/** The arguments that a user would type after `rollcall ROLE`. */
function roleArguments({ dataDir, listen }: DevValues, ports: DevPorts): Record<'server' | 'host', string[]> {
  const at = (port: number, host: string = listen): string => formatHostPort({ host, port });
  const [clientUrl, peerUrl] = [`http://${at(ports.client, ownAddress(listen))}`, `http://127.0.0.1:${ports.peer}`];
  const directory = (name: string): string => `${dataDir.replace(/(?<!\/)\/+$/, '')}/${name}`;
  return {
    server: [
      '--name=dev',
      `--data-dir=${directory('server')}`,
      `--listen-client-urls=http://${at(ports.client)}`,
      `--advertise-client-urls=${clientUrl}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
    ],
    host: [
      `--endpoints=${clientUrl}`,
      `--data-dir=${directory('agent')}`,
      `--http-addr=${at(ports.http)}`,
      `--advertise=${ownAddress(listen)}`,
      `--dns-listen=${at(ports.dns)}`,
      '--dns-workers=1',
      `--proxy-listen-addr=${at(ports.proxy, '127.0.0.1')}`,
      `--proxy-http-listen=${at(ports.services)}`,
    ],
  };
}

/** Starts the server first, because the host is its client. */
async function startRoles({ env, environment, given, values }: DevRequest, ports: DevPorts): Promise<RunningDev> {
  const argv = roleArguments(values, ports);
  // Environment variables are for roles that run on their own; here the flags are complete.
  const load = (table: OptionTable, flags: readonly string[]) =>
    loadOptions(table, { argv: flags, env: {}, prefixes: [] }).values;
  const chosen = Object.entries(values).filter(([name]) =>
    Object.keys(hostFlags).some((flag) => given.has(flag) && propertyName(flag) === name),
  );
  const hostValues = { ...load(host.options, argv.host), ...Object.fromEntries(chosen) } as HostValues;
  host.check(hostValues);
  const ready = new Map<string, readonly string[]>();
  const onStarted = (name: string, { addresses }: RunningRole): void => void ready.set(name, addresses);
  const running: RunningRole[] = [];
  const ofRole = () => {
    const dns = () => running.find(({ dns }) => dns !== undefined)?.dns;
    return { ...environment, dns, tasks: new TaskList(), limitList: new LimitList() };
  };
  const server = formatHostPort({ host: ownAddress(values.listen), port: ports.client });
  let sharedFrom: string | undefined;
  try {
    const serverModule = await loadRole('server');
    const log = environment.log.child({ role: 'server' });
    running.push(await serverModule.start(load(serverModule.options, argv.server), { ...ofRole(), log }));
    await Promise.race([running[0]!.readiness?.reached, running[0]!.failed]);
    onStarted('server', running[0]!);
    if (values.shared) {
      running.push(await (await import('./dev-shared.ts')).startShared(server, env, environment));
      sharedFrom = running[1]!.addresses.join(', ');
    }
    running.push(
      await host.start(hostValues, { ...ofRole(), trustsNetwork: !isLoopback(values.listen) }, { onStarted }),
    );
  } catch (error) {
    await stopAll(running);
    throw error;
  }
  /** `kind` is the word before the address in the ready line. */
  const placeOf = (role: string, kind: string): string | undefined =>
    ready
      .get(role)
      ?.find((text) => text.startsWith(`${kind} `))
      ?.replace(/^\S+ (?:http:\/\/)?/, '')
      .replace(/^(?:0\.0\.0\.0|\[::\]):/, '127.0.0.1:');
  return {
    addresses: running.flatMap(({ addresses }) => addresses),
    ready,
    places: {
      server,
      agent: placeOf('agent', 'http'),
      dns: placeOf('dns', 'dns'),
      services: placeOf('proxy', 'services'),
    },
    domain: hostValues.domain[0]!,
    sharedFrom,
    failed: Promise.race(running.map(({ failed }) => failed)),
    stop: () => stopAll(running),
    reload: async () => void (await Promise.all(running.map((role) => role.reload?.()))),
  };
}

/**
 * Stops clients before the server that they use. The whole cluster ends, so nobody gains from a deregistration. The
 * host stops as for a restart instead, which keeps the drains of its instances.
 */
async function stopAll(running: readonly RunningRole[]): Promise<void> {
  const failures: unknown[] = [];
  for (const role of running.toReversed()) await role.stop('SIGTERM').catch((error: unknown) => failures.push(error));
  if (failures.length > 0) throw failures[0];
}
