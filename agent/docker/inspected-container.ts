// Reads the response of `GET /containers/{id}/json` of a Docker or Podman engine: the facts that
// decide how a container is registered. Fields of unexpected types count as absent, because the
// engine's version is not ours to choose.

import * as v from 'valibot';
import { canonicalAddress, parseNetwork } from '../../common/host/network.ts';
import * as field from '../../common/records/fields.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import { type ContainerHealth, containerHealthSchema, hostBindingSchema } from './container-parts.ts';
import { isPrivate } from './private-variables.ts';

export const containerPortSchema = v.object({
  port: v.number(),
  /** `tcp`, `udp` or `sctp`. */
  protocol: v.string(),
  /** Empty if the port is exposed but not published. */
  bindings: v.array(hostBindingSchema),
});
export type ContainerPort = field.Value<typeof containerPortSchema>;

export const containerNetworkSchema = v.object({
  name: v.string(),
  /** Podman gives the name, which a later network may have too. */
  id: v.string(),
  subnets: v.array(v.string()),
  gateways: v.array(v.string()),
  /** Added by `withNetworks`, if the engine tells it. */
  driver: field.optionalString,
});
export type ContainerNetwork = field.Value<typeof containerNetworkSchema>;

/** A container, as far as it matters for discovery. The schema reads its saved form (container-memory.ts). */
export const containerSchema = v.object({
  id: v.string(),
  name: v.string(),
  /** As the user wrote it: `registry.example:5000/team/web:2`. */
  image: v.string(),
  /** Its processes can answer. */
  isRunning: v.boolean(),
  /** Process id on the engine's host. A container that is paused or stopping has one; afterwards it is 0. */
  pid: v.number(),
  /**
   * Those of the environment and labels whose names begin with `SERVICE_`; labels take precedence,
   * as in registrator.
   */
  variables: field.mapped(
    v.array(v.tuple([v.string(), v.string()])),
    (pairs): ReadonlyMap<string, string> => new Map(pairs),
  ),
  /** The names of those in the environment that were left out, because they may be secrets. */
  withheld: field.list(v.string()),
  /** Ordered by number and protocol. */
  ports: v.array(containerPortSchema),
  /** `bridge`, `host`, `container:ID`, or the name of a network. */
  networkMode: v.string(),
  /** Address within the container network; empty if it has none. */
  address: v.string(),
  /** Its addresses in further networks, and for IPv6. Absent if it has none. */
  otherAddresses: v.optional(v.array(v.string())),
  /** The network that has `address`. */
  networkId: v.optional(v.string()),
  /** Podman also reports those that it shares with another container. Absent in files of 0.5.0. */
  networks: v.optional(v.array(containerNetworkSchema)),
  /** Its addresses behind docker_gwbridge. Added by `withNetworks`. */
  gatewayAddresses: v.optional(v.array(v.string())),
  /** Its addresses are those of a user's private namespace, and mean nothing on the machine. */
  isRootless: field.optionalFlag,
  /** Ports that are published without a port of the host, as in Docker's routed mode. */
  routedPorts: v.optional(v.array(v.number())),
  /** Undefined without a HEALTHCHECK. */
  health: v.optional(containerHealthSchema),
});
export type InspectedContainer = field.Value<typeof containerSchema>;

/** Further variables are ignored. */
const variablesMax = 256;
/** Much more than an agent shows. */
const outputLengthMax = 4096;

/** Returns undefined if `value` does not describe a container. */
export function inspectedContainer(value: unknown): InspectedContainer | undefined {
  const container = fields(value);
  const id = text(container.Id);
  if (id === '') return undefined;
  const config = fields(container.Config);
  const state = fields(container.State);
  const network = fields(container.NetworkSettings);
  const host = fields(container.HostConfig);
  const networkMode = text(host.NetworkMode);
  const ports = { exposed: fields(config.ExposedPorts), published: fields(network.Ports) };
  const address = text(network.IPAddress) || networkAddress(fields(network.Networks), networkMode);
  const otherAddresses = Object.values(fields(network.Networks))
    .flatMap((each) => [text(fields(each).IPAddress), text(fields(each).GlobalIPv6Address)])
    .filter((each) => each !== '' && each !== address);
  const home = Object.values(fields(network.Networks))
    .map(fields)
    .find((each) => address !== '' && [each.IPAddress, each.GlobalIPv6Address].includes(address));
  const networkId = text(home?.NetworkID);
  const routedPorts = Object.entries(ports.published)
    .filter(([, list]) => Array.isArray(list) && list.some((each) => !portNumber(fields(each).HostPort)))
    .map(([name]) => Number.parseInt(name, 10));
  return {
    id,
    name: text(container.Name).replace(/^\//, '') || id.slice(0, 12),
    image: text(config.Image),
    // A container that is paused or waits for its next start is reported as running, too.
    isRunning: state.Running === true && state.Restarting !== true && state.Paused !== true,
    pid: typeof state.Pid === 'number' && Number.isInteger(state.Pid) && state.Pid > 0 ? state.Pid : 0,
    ...variablesOf(config.Env, config.Labels),
    ports: onlyPauses(container) ? [] : portsOf(sharesNetwork(networkMode) ? podPorts(ports, host) : ports),
    networkMode,
    address,
    ...(otherAddresses.length > 0 && { otherAddresses }),
    ...(networkId !== '' && { networkId }),
    networks: Object.entries(fields(network.Networks)).flatMap(([name, each]) => networkOf(name, fields(each)) ?? []),
    // This is all that shows it if the engine may not be asked about itself.
    ...(/^(?:\/var)?\/run\/user\//.test(text(network.SandboxKey)) && { isRootless: true }),
    ...(routedPorts.length > 0 && { routedPorts }),
    health: healthOf(fields(state.Health)),
  };
}

function variablesOf(env: unknown, labels: unknown): Pick<InspectedContainer, 'variables' | 'withheld'> {
  const own = (pairs: readonly (readonly [string, unknown])[]): (readonly [string, string])[] =>
    pairs.filter(([name]) => name.startsWith('SERVICE_')).map(([name, value]) => [name, text(value)]);
  const lines = (Array.isArray(env) ? env : []).map((line: unknown) => /^([^=]+)=(.*)$/s.exec(text(line)) ?? []);
  const ofEnv = own(lines.map(([, name = '', value]) => [name, value]));
  const all = new Map([...ofEnv.filter((pair) => !isPrivate(...pair)), ...own(Object.entries(fields(labels)))]);
  return {
    variables: new Map([...all].slice(0, variablesMax)),
    withheld: ofEnv.flatMap(([name]) => (all.has(name) ? [] : name)).slice(0, variablesMax),
  };
}

/** Both by names such as `80/tcp`. */
interface ReportedPorts {
  readonly exposed: Readonly<Record<string, unknown>>;
  readonly published: Readonly<Record<string, unknown>>;
}

/** The first container of a pod holds the network for the others. It offers nothing itself. */
function onlyPauses({ Args, Path }: Readonly<Record<string, unknown>>): boolean {
  const program = text(Path).split('/').at(-1);
  return program === 'pause' || (program === 'catatonit' && Array.isArray(Args) && Args[0] === '-P');
}

/** The network is that of another container. */
function sharesNetwork(networkMode: string): boolean {
  return networkMode.startsWith('container:');
}

/**
 * Podman reports the ports of a shared network for each container in it. In a pod, where containers
 * share more than the network, a port belongs to the container that exposes it; otherwise to the
 * one that the network is from.
 */
function podPorts({ exposed, published }: ReportedPorts, host: Readonly<Record<string, unknown>>): ReportedPorts {
  if (host.IpcMode !== host.NetworkMode) return { exposed: {}, published: {} };
  return { exposed, published: Object.fromEntries(Object.entries(published).filter(([name]) => name in exposed)) };
}

/** Published are `{"80/tcp": [{"HostIp": "0.0.0.0", "HostPort": "8080"}], "443/tcp": null}`. */
function portsOf({ exposed, published }: ReportedPorts): readonly ContainerPort[] {
  const names = [...new Set([...Object.keys(exposed), ...Object.keys(published)])];
  const ports = names.flatMap((name) => {
    const [, number, protocol = 'tcp'] = /^(\d{1,5})(?:\/([a-z]+))?$/.exec(name) ?? [];
    const port = portNumber(number);
    if (port === undefined) return [];
    const list = published[name];
    const bindings = (Array.isArray(list) ? list : []).flatMap((each) => {
      const hostPort = portNumber(fields(each).HostPort);
      return hostPort === undefined ? [] : { address: text(fields(each).HostIp), port: hostPort };
    });
    return { port, protocol, bindings };
  });
  return ports.sort((a, b) => a.port - b.port || (a.protocol < b.protocol ? -1 : 1));
}

/** A container may be in several networks; the one that it was started in comes first. */
function networkAddress(networks: Readonly<Record<string, unknown>>, mode: string): string {
  const names = [mode, ...Object.keys(networks).sort()];
  const addresses = names.map((name) => fields(networks[name]));
  return addresses.map((each) => text(each.IPAddress) || text(each.GlobalIPv6Address)).find((it) => it !== '') ?? '';
}

/** Undefined for the modes without a network on the machine, which engines list like networks. */
function networkOf(name: string, it: Readonly<Record<string, unknown>>): ContainerNetwork | undefined {
  if (/^(?:host|none|slirp4netns|pasta)$/.test(name) && !it.IPAddress && !it.GlobalIPv6Address) return undefined;
  const own = [`${it.IPAddress}/${it.IPPrefixLen}`, `${it.GlobalIPv6Address}/${it.GlobalIPv6PrefixLen}`];
  const subnets = own.flatMap((each) => parseNetwork(each)?.text ?? []);
  const gateways = [it.Gateway, it.IPv6Gateway].flatMap((each) => canonicalAddress(text(each)) ?? []);
  return { name, id: text(it.NetworkID) || name, subnets, gateways };
}

function healthOf(health: Readonly<Record<string, unknown>>): ContainerHealth | undefined {
  const status = text(health.Status);
  if (status === '' || status === 'none') return undefined;
  const last: unknown = Array.isArray(health.Log) ? health.Log.at(-1) : undefined;
  return { status, output: text(fields(last).Output).slice(0, outputLengthMax) };
}

function portNumber(value: unknown): number | undefined {
  const number = Number(value);
  return Number.isInteger(number) && number >= 1 && number <= 65535 ? number : undefined;
}

function fields(value: unknown): Readonly<Record<string, unknown>> {
  return isMapping(value) ? value : {};
}

function text(value: unknown): string {
  return typeof value === 'string' ? value : '';
}
