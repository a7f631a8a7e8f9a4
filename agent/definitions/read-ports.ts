// Reads where a service listens: `port`, `protocol`, and the named `ports`. The default among the
// named ones becomes the port and the protocol of the service, so that everything that knows no
// names uses it. consul-ports.ts translates Consul's form.

import {
  type NamedPort,
  namedPorts,
  namedPortsMax,
  namedProtocol,
  portNameCharsMax,
  storedProtocol,
} from '../../registry/records/instances/named-ports.ts';
import { dnsLabel, labelProblem } from '../../registry/records/names/dns-label.ts';
import { portKeys } from './definition-keys.ts';
import type { FieldPath, FieldReader } from './field-reader.ts';
import type { DefinitionFields, ServiceDefinition } from './service-definition.ts';

const portFields = Object.keys(portKeys);
const portRule = { min: 1, max: 65535 };
export const protocolRule = {
  lengthMax: 32,
  pattern: /^[a-z][a-z0-9.+-]*$/i,
  expected: 'a protocol such as tcp, udp or http',
};
const nameRule = { lengthMax: portNameCharsMax, pattern: /^(?=.*\S)\P{Cc}+$/u, expected: 'a name such as http' };

export interface Listening extends Pick<ServiceDefinition, 'namesTcp' | 'ports' | 'protocol'> {
  /** 0 if the service has none; undefined if it cannot be read. */
  readonly port: number | undefined;
}

/**
 * `fields` and `path` are those of the service. A port that names no protocol has the service's `protocol`.
 * `isLenient`: names need not be DNS labels.
 */
export function readPorts(
  fields: DefinitionFields,
  path: FieldPath,
  reader: FieldReader,
  isLenient: boolean,
): Listening {
  const port = fields.port === undefined ? 0 : reader.integer(fields.port, [...path, 'port'], portRule);
  const common = readProtocol(fields.protocol, [...path, 'protocol'], reader);
  const ports =
    fields.ports === undefined
      ? []
      : reader.faultless(() => readList(fields.ports, [...path, 'ports'], reader, isLenient));
  const main = ports?.find(({ isDefault }) => isDefault);
  if (ports === undefined || main === undefined) return { port: ports && port, ...storedProtocol(common) };
  // Clients that have read a service register it again with both.
  if (port !== undefined && port !== 0 && port !== main.port) {
    const advice = 'leave it out, or make them equal';
    reader.fail([...path, 'port'], `is ${port}, but the default port "${main.name}" is ${main.port}; ${advice}`);
  }
  const ofMain = storedProtocol(main.protocol ?? common);
  // A stored port leaves out the protocol that the default port has too.
  const stored = ports
    .map((each) => ({ ...each, ...storedProtocol(each.protocol ?? common) }))
    .map(({ protocol, ...each }) => (protocol === ofMain.protocol ? each : { ...each, protocol }));
  return { port: main.port, ...ofMain, ...namedPorts({ ports: stored }) };
}

/** The named ports in the form of a definition file, or else the protocol. Only named protocols are given. */
export function portsAsFields({ ports, ...main }: Listening): DefinitionFields {
  if (ports === undefined) return { protocol: namedProtocol(main) };
  return {
    ports: ports.map(({ isDefault, name, port, ...own }) => ({
      name,
      port,
      default: isDefault,
      protocol: namedProtocol({ protocol: main.protocol, ...own }),
    })),
  };
}

/** Two names may have one number, as TCP and UDP often do. */
function readList(value: unknown, path: FieldPath, reader: FieldReader, isLenient: boolean): readonly NamedPort[] {
  const list = reader.list(value, path, namedPortsMax) ?? [];
  const byLabel = new Map<string, NamedPort>();
  let main: NamedPort | undefined;
  for (const [index, each] of list.entries()) {
    const port = reader.faultless(() => readPort(each, [...path, index], reader, isLenient));
    if (port === undefined) continue;
    const label = dnsLabel(port.name);
    if (byLabel.has(label)) reader.fail([...path, index, 'name'], `another port also has the name "${label}" in DNS`);
    else byLabel.set(label, port);
    if (!port.isDefault) continue;
    if (main !== undefined) reader.fail([...path, index, 'default'], `the port "${main.name}" is the default already`);
    main ??= port;
  }
  const areAllRead = list.length > 0 && byLabel.size === list.length;
  if (areAllRead && main === undefined) reader.fail(path, 'one port must be the default: set its "default" to true');
  return [...byLabel.values()];
}

function readPort(value: unknown, path: FieldPath, reader: FieldReader, isLenient: boolean): NamedPort | undefined {
  const fields = reader.mapping(value, path, portFields);
  if (fields === undefined) return undefined;
  const at = (field: string): FieldPath => [...path, field];
  const missing = (field: string): undefined => reader.fail(at(field), 'is required');
  const name = fields.name === undefined ? missing('name') : reader.text(fields.name, at('name'), nameRule);
  const problem = name === undefined || isLenient ? undefined : labelProblem('name', name);
  if (problem !== undefined) reader.fail(at('name'), problem.replace(/^name /, ''));
  const port = fields.port === undefined ? missing('port') : reader.integer(fields.port, at('port'), portRule);
  const isDefault = fields.default !== undefined && reader.boolean(fields.default, at('default')) === true;
  const protocol = readProtocol(fields.protocol, at('protocol'), reader);
  if (name === undefined || port === undefined) return undefined;
  return { name, port, ...(isDefault ? { isDefault } : {}), ...(protocol === undefined ? {} : { protocol }) };
}

function readProtocol(value: unknown, path: FieldPath, reader: FieldReader): string | undefined {
  return value === undefined ? undefined : reader.text(value, path, protocolRule)?.toLowerCase();
}
