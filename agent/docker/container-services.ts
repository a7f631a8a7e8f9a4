// Turns one container into the services that registrator would register for it: one for each
// published port. A pure function; containers.ts decides which containers exist.
//
//     docker run -p 8080:80 -e SERVICE_NAME=web -e SERVICE_TAGS=v2 --name shop nginx
//     -> service web, id host-a:shop:80, port 8080 on the address of the host, tag v2

import { isIP } from 'node:net';
import { isLoopback } from '../../common/config/host-port.ts';
import { dnsLabel } from '../../registry/records/names/dns-label.ts';
import type { CheckDefinition } from '../checks/check-definition.ts';
import type { SourcedService } from '../definitions/definition-files.ts';
import { type FieldPath, FieldReader, formatProblem } from '../definitions/field-reader.ts';
import { asPortCheck, impliedChecks } from '../definitions/port-check.ts';
import { idleCheck } from '../definitions/read-accepted.ts';
import { protocolRule } from '../definitions/read-ports.ts';
import { readService } from '../definitions/read-service.ts';
import {
  type CheckEndpoint,
  checkFields,
  checkTargets,
  flagOf,
  healthCheckFields,
  idleCheckSettings,
} from './container-checks.ts';
import type { ContainerPort, InspectedContainer } from './inspected-container.ts';
import { hasPassword, publicTags } from './private-variables.ts';
import { ownSettings, type ServiceSettings, scriptSettings, serviceSettings, splitTags } from './service-settings.ts';

export interface ContainerRules {
  readonly node: string;
  /** Registers the addresses and ports within the container network. */
  readonly internal: boolean;
  /** Registers only ports that have a `SERVICE_NAME` or `SERVICE_<port>_NAME`. */
  readonly explicit: boolean;
  /** Undefined while it is not known. */
  readonly hostAddress?: () => string | undefined;
  /** Whether the machine has this IP address itself. Default: it has all. */
  readonly hasAddress?: (address: string) => boolean;
}

export interface ContainerServices {
  readonly services: readonly SourcedService[];
  /** The ports whose services got the number as a suffix, with the name that they would have alone. */
  readonly suffixed: ReadonlyMap<number, string>;
  /** One line each. */
  readonly problems: readonly string[];
}

/** Services of one container: an image may expose a range of thousands of ports. */
const portsMax = 100;
/** Names of settings in messages. */
const shownLengthMax = 100;
/** A longer name would leave no room for the container in the ids of service and checks. */
const nodeInIdCharsMax = 128;

export function containerServices(container: InspectedContainer, rules: ContainerRules): ContainerServices {
  const source = `container ${container.name}`;
  const reader = new FieldReader(source);
  /** About settings of registered ports. */
  const notes = new Set<string>();
  const suffixed = new Map<number, string>();
  const reachable = container.ports.flatMap((port) => {
    const place = placeOf(container, port, rules);
    return place === undefined ? [] : [{ port, place }];
  });
  if (reachable.length > portsMax) {
    reader.fail([], `has ${reachable.length} ports; only the first ${portsMax} are registered`);
  }
  const services = reachable.slice(0, portsMax).flatMap(({ port, place }) => {
    const settings = serviceSettings(container.variables, port.port);
    if (settings.values.get('ignore')) return [];
    if (rules.explicit && !settings.values.get('name')) return [];
    if (place.isIpv6 && isIP(rules.hostAddress?.() ?? '') === 4) {
      const advice = 'publish it on 0.0.0.0 or on one address as well';
      reader.fail([], `port ${port.port} is published for IPv6 alone, but this host has an IPv4 address: ${advice}`);
      return [];
    }
    for (const note of settingNotes(settings)) notes.add(`${source}: ${note}`);
    const name = settings.values.get('name') || imageName(container);
    const hasSuffix = reachable.length > 1 && !settings.ofPort.has('name');
    const service = hasSuffix ? `${name}-${port.port}` : name;
    const facts = { container, port, place, settings, service, node: rules.node, rules };
    const fields = { ...serviceFields(facts), protocol: protocolOf(facts, reader) };
    const origin = (path: FieldPath): FieldPath => [
      (writtenSetting(settings, path) ?? path.join('.')).slice(0, shownLengthMax),
    ];
    const definition = readService(fields, [], reader.translated(origin), { node: rules.node, lenientNames: true });
    if (definition !== undefined && hasSuffix) suffixed.set(port.port, name);
    if (definition === undefined) return [];
    const skipped = container.health === undefined ? skippedCheck(settings, definition.id) : undefined;
    if (skipped === undefined)
      return {
        source,
        definition: hasPortCheck(facts) ? { ...definition, checks: definition.checks.map(asPortCheck) } : definition,
      };
    notes.add(`${source}: ${service} is critical: ${skipped.notes}`);
    return { source, definition: { ...definition, checks: [...definition.checks, skipped] } };
  });
  const withoutEffect = [...container.variables.keys()]
    .filter((name) => /^SERVICE_(\d+_)?CHECK_(SCRIPT|CMD)$/i.test(name))
    .map((name) => `${source}: ${name} has no effect: give the image a HEALTHCHECK instead`);
  const withheld = (services.length === 0 ? [] : container.withheld).map(
    (name) =>
      `${source}: ${name.slice(0, shownLengthMax)} may be a secret, and is not published: a label of that name would be, unless it has a password`,
  );
  const ofNoPort = services.length === 0 ? [] : settingsOfNoPort(container).map((note) => `${source}: ${note}`);
  const failures = new Set(reader.problems.map(formatProblem));
  return { services, suffixed, problems: [...failures, ...withoutEffect, ...withheld, ...notes, ...ofNoPort] };
}

/**
 * A check that stays critical, for a setting that asks for one which the agent does not run. As in
 * registrator, an HTTP check takes precedence over a script. Any check does over a mistyped setting.
 */
function skippedCheck({ values, written }: ServiceSettings, serviceId: string): CheckDefinition | undefined {
  if (values.get('check_http') || values.get('check_https')) return undefined;
  const hasCheck = checkTargets.some((target) => values.get(`check_${target}`));
  const name = [...values.keys()].find(
    (each) =>
      values.get(each) &&
      (scriptSettings.includes(each) || (!hasCheck && each.startsWith('check_') && !ownSettings.has(each))),
  );
  if (name === undefined) return undefined;
  const reason = `the agent cannot run the check in ${written.get(name)!.slice(0, shownLengthMax)}`;
  const check = idleCheck({ id: `service:${serviceId}:skipped`.slice(0, 255), name: 'Check that cannot run' }, 0);
  return { ...check, notes: reason, target: { kind: 'unknown', reason } };
}

/** What is left out of the settings of a port, and why. */
function settingNotes({ values, written }: ServiceSettings): readonly string[] {
  const shown = (name: string): string => written.get(name)!.slice(0, shownLengthMax);
  const ofMeta = [...values.keys()].filter((name) => !ownSettings.has(name));
  const tags = values.get('tags') ?? '';
  return [
    ...ofMeta
      .filter((name) => hasPassword(values.get(name)!))
      .map((name) => `${shown(name)} has a password, and is not published`),
    ...(publicTags(tags).length < splitTags(tags).length
      ? [`${shown('tags')} has a password; such tags are not published`]
      : []),
    ...idleCheckSettings(values).map((name) => `${shown(name)}: has no effect: no check uses it`),
    ...ofMeta
      .filter((name) => name.startsWith('check_'))
      .map((name) => `${shown(name)}: has no effect: it is no setting of a check, and becomes meta`),
  ];
}

/** The number in a name is easily taken for that of the published port. */
function settingsOfNoPort({ ports, variables }: InspectedContainer): readonly string[] {
  return [...variables.keys()].flatMap((name) => {
    const number = /^SERVICE_(\d+)_(?!IGNORE$)/i.exec(name)?.[1];
    if (number === undefined || ports.some(({ port }) => port === Number(number))) return [];
    return `${name.slice(0, shownLengthMax)}: has no effect: the container has no such port`;
  });
}

function placeOf(
  { address, networkMode }: InspectedContainer,
  { bindings, port }: ContainerPort,
  { hostAddress, internal }: ContainerRules,
): CheckEndpoint | undefined {
  if (networkMode === 'host') return { address: '', port };
  if (internal) return address === '' ? undefined : { address, port };
  // Docker binds `::` for IPv6 alone, and may choose another port there than for IPv4.
  const forIpv6 = bindings.find((binding) => binding.address === '::');
  const everywhere = bindings.find((binding) => binding.address === '' || binding.address === '0.0.0.0');
  const family = isIP(hostAddress?.() ?? '');
  if (everywhere !== undefined && (forIpv6 === undefined || family !== 6))
    return { address: '', port: everywhere.port };
  // Other hosts cannot reach a port that is published on loopback only.
  const own = bindings.find((binding) => binding !== forIpv6 && !isLoopback(binding.address));
  if (forIpv6 === undefined || (own !== undefined && family === 4)) return own;
  return { address: '', port: forIpv6.port, isIpv6: true };
}

interface PortFacts {
  readonly container: InspectedContainer;
  readonly port: ContainerPort;
  readonly place: CheckEndpoint;
  readonly settings: ServiceSettings;
  readonly service: string;
  readonly node: string;
  readonly rules: ContainerRules;
}

/**
 * Whether nothing else would check the port. The host may be unable to reach an address in a container network, as
 * with macvlan, or its own public address behind NAT, so only ports at its own addresses get the check.
 */
function hasPortCheck({ container, place, port, rules, settings }: PortFacts): boolean {
  const address = place.address || (rules.hostAddress?.() ?? '');
  const isOwn = isIP(address) === 0 || rules.hasAddress?.(address) !== false;
  const isOnHost = isOwn && (!rules.internal || container.networkMode === 'host');
  const isChecked = checkTargets.some((target) => settings.values.get(`check_${target}`));
  const isSkipped = skippedCheck(settings, '') !== undefined;
  return isOnHost && port.protocol === 'tcp' && container.health === undefined && !isChecked && !isSkipped;
}

/** In the format of a definition file. */
function serviceFields(facts: PortFacts): Record<string, unknown> {
  const { container, port, place, settings, service, node } = facts;
  const { values } = settings;
  const isUdp = port.protocol === 'udp';
  const host = node.length > nodeInIdCharsMax ? dnsLabel(node) : node;
  const id = values.get('id') || `${host}:${container.name}:${port.port}${isUdp ? ':udp' : ''}`;
  const check = hasPortCheck(facts)
    ? impliedChecks({ port: place.port, protocol: port.protocol })[0]
    : checkFields(values, place);
  return {
    service,
    id,
    address: place.address,
    port: place.port,
    tags: [...publicTags(values.get('tags') ?? ''), ...(isUdp ? ['udp'] : [])],
    meta: Object.fromEntries([...values].filter(([name, value]) => !ownSettings.has(name) && !hasPassword(value))),
    drop_expired: flagOf(values.get('drop_expired')),
    checks: [
      ...(check === undefined ? [] : [{ ...check, id: `service:${id}` }]),
      ...(container.health === undefined ? [] : [healthCheckFields(id)]),
    ],
  };
}

/**
 * The setting applies to TCP ports. A program may have a variable of this name for its own purposes,
 * so it also stays in the meta, and a bad value is reported but does not cost the service.
 */
function protocolOf({ port, settings }: PortFacts, reader: FieldReader): string | undefined {
  if (port.protocol !== 'tcp') return port.protocol;
  const named = settings.values.get('protocol')?.toLowerCase();
  if (!named) return undefined;
  if (named !== 'udp' && named.length <= protocolRule.lengthMax && protocolRule.pattern.test(named)) return named;
  const setting = settings.written.get('protocol')!.slice(0, shownLengthMax);
  return reader.fail([setting], `has no effect on ${port.port}/tcp: expected a protocol such as http, grpc or tcp`);
}

/** `registry.example:5000/team/web:2` -> `web`. An image may also be named by its hash alone. */
function imageName({ image, name }: InspectedContainer): string {
  const [base = ''] = (image.split('/').at(-1) ?? '').split(/[:@]/);
  return base === '' || base === 'sha256' || /^[0-9a-f]{12,64}$/.test(base) ? name : base;
}

/** The label or variable that a problem is about. */
function writtenSetting({ written }: ServiceSettings, path: FieldPath): string | undefined {
  const [field, second, third] = path;
  if (field === 'service') return written.get('name');
  if (field === 'meta') return written.get(String(second));
  if (field !== 'checks') return written.get(String(field));
  const names: Readonly<Record<string, string>> = {
    status: 'check_initial_status',
    deregister_critical_after: 'check_deregister_after',
  };
  return written.get(names[String(third)] ?? `check_${String(third)}`);
}
