// Reads the bodies of PUT /v1/catalog/register and /v1/catalog/deregister.

import { isMapping } from '../../common/runtime/parsed-values.ts';
import { consulDetails } from '../../registry/records/instances/consul-details.ts';
import {
  checkOutputCharsMax,
  checkStatuses,
  type Instance,
  type InstanceCheck,
  nameCharsMax,
  notesCharsMax,
  serviceNames,
} from '../../registry/records/instances/instance.ts';
import { parseAddress } from '../../registry/records/instances/instance-value.ts';
import { locality } from '../../registry/records/instances/locality.ts';
import { namedPorts } from '../../registry/records/instances/named-ports.ts';
import type { Node, ExternalNode as NodeDetails } from '../../registry/records/nodes/node.ts';
import { knownStatus } from '../definitions/consul-check.ts';
import { ConsulFields, isUnused, saysNothing } from '../definitions/consul-fields.ts';
import { localityIn, serviceFieldNames, translateService, weightFields } from '../definitions/consul-service.ts';
import { type FieldPath, type FieldReader, shown } from '../definitions/field-reader.ts';
import { warnOf, warnOfLocality } from '../definitions/idle-fields.ts';
import { readLocality, readMeta, readService } from '../definitions/read-service.ts';
import { definitionLimits } from '../definitions/service-definition.ts';
import type { ExternalRegistration, ExternalRemoval } from './external-node.ts';

/** There is only one scope. A removal that names another must not delete what is here. */
export const scopeFields = ['Namespace', 'Partition', 'PeerName'];
const idleFields = [...scopeFields, 'Token', 'WriteRequest'];
const envelope = ['Datacenter', 'Locality', ...idleFields];
const registrationFields = ['ID', 'Node', 'Address', 'TaggedAddresses', 'NodeMeta', 'Service', 'Check', 'Checks'];
const known = [...registrationFields, 'SkipNodeUpdate', 'CreateIndex', 'ModifyIndex', ...envelope];
/** Go's client sends a whole catalog entry, of which we use a part. */
const entryFields = ['service', 'createindex', 'modifyindex', 'contenthash', 'peername', 'datacenter', 'name'];
const checkFields = ['Node', 'CheckID', 'Name', 'Notes', 'Status', 'Output', 'ServiceID', 'ServiceName', 'ServiceTags'];
const checkDetails = ['Type', 'Interval', 'Timeout', 'ExposedPort', 'Definition', 'CreateIndex', 'ModifyIndex'];

const entryFieldsOf = {
  Service: serviceFieldNames,
  Check: [...checkFields, ...checkDetails, ...envelope],
};

const name = { lengthMax: nameCharsMax, pattern: /^[^\p{Cc}/~]+$/u, expected: 'a name without "/" and "~"' };
const text = { lengthMax: definitionLimits.textLength, expected: 'text' };

/** Returns undefined if there is a problem; the reader has it. */
export function readExternalRegistration(body: unknown, reader: FieldReader): ExternalRegistration | undefined {
  const fields = new ConsulFields(body);
  if (!isMapping(body)) return reader.fail([], `expected an object with Node, Address …, got ${shown(body)}`);
  fields.refuse([], reader, known, []);
  const placed = { fields, path: [], reader };
  warnOf(placed, idleFields);
  warnOfLocality(placed);
  const nodeName = readNodeName(fields, reader);
  const service = isSet(fields.get('Service')) ? readExternalService(fields, reader) : undefined;
  const keepsNode = fields.typed('SkipNodeUpdate') === true;
  if (!keepsNode) warnOf(placed, ['SkipNodeUpdate'], 'expected true or false');
  const hasAddress = !keepsNode || fields.get('Address') !== undefined;
  const node = hasAddress ? readNode(fields, nodeName, reader) : nodeOf(service, nodeName);
  const list = reader.list(fields.get('Checks'), [fields.written('Checks')], definitionLimits.checksPerService) ?? [];
  const given = [
    ...(isSet(fields.get('Check')) ? [{ value: fields.get('Check'), at: [fields.written('Check')] }] : []),
    ...list.map((value, index) => ({ value, at: [fields.written('Checks'), index] })),
  ];
  for (const kind of ['Service', 'Check'] as const) {
    if (!isSet(fields.get(kind))) vetEntry(kind, fields.get(kind), [fields.written(kind)], reader);
  }
  const checks = given.flatMap(({ value, at }) => readExternalCheck(value, at, reader, nodeName) ?? []);
  if (reader.problems.length > 0 || nodeName === undefined) return undefined;
  return { name: nodeName, node, keepsNode, service, checks };
}

export function readExternalRemoval(body: unknown, reader: FieldReader): ExternalRemoval | undefined {
  const fields = new ConsulFields(body);
  if (!isMapping(body)) return reader.fail([], `expected an object with Node, got ${shown(body)}`);
  fields.refuse([], reader, ['Node', 'Address', 'ServiceID', 'CheckID', ...envelope], scopeFields);
  warnOf({ fields, path: [], reader }, ['Token', 'WriteRequest', 'Locality', 'Address']);
  const nodeName = readNodeName(fields, reader);
  const id = (field: string): string | undefined => {
    const value = fields.get(field);
    return value === undefined ? undefined : reader.text(value, [fields.written(field)], text);
  };
  const removal = { serviceId: id('ServiceID'), checkId: id('CheckID') };
  return reader.problems.length > 0 || nodeName === undefined ? undefined : { name: nodeName, ...removal };
}

function isSet(value: unknown): boolean {
  return value !== undefined && !(isMapping(value) && saysNothing(value));
}

/** Refuses the fields of a service or check that Consul does not know, also if nothing else is read of it. */
export function vetEntry(kind: 'Service' | 'Check', value: unknown, path: FieldPath, reader: FieldReader): void {
  new ConsulFields(value).refuse(path, reader, entryFieldsOf[kind], []);
}

function readNodeName(fields: ConsulFields, reader: FieldReader): string | undefined {
  const path = [fields.written('Node')];
  const value = fields.get('Node');
  return value === undefined ? reader.fail(path, 'is required') : reader.text(value, path, name);
}

function readNode(fields: ConsulFields, nodeName = '', reader: FieldReader): Node | undefined {
  const path = [fields.written('Address')];
  const value = fields.get('Address');
  if (value === undefined) return reader.fail(path, 'is required, unless SkipNodeUpdate is true');
  const address = reader.text(value, path, { ...text, lengthMax: definitionLimits.addressLength });
  if (address === undefined) return undefined;
  const parsed = parseAddress(address.replace(/^\[(.*)\]$/, '$1'));
  if ('problem' in parsed) return reader.fail(path, parsed.problem);
  const tagged = fields.get('TaggedAddresses');
  const id = fields.get('ID');
  const external: NodeDetails = {
    id: id === undefined ? '' : (reader.text(id, [fields.written('ID')], text) ?? ''),
    ...(tagged === undefined ? {} : { taggedAddresses: readMeta(tagged, [fields.written('TaggedAddresses')], reader) }),
  };
  const meta = readMeta(fields.get('NodeMeta'), [fields.written('NodeMeta')], reader);
  const place = readLocality(localityIn(fields, [], reader), () => [fields.written('Locality')], reader);
  const given = address === parsed.address ? {} : { givenAddress: address };
  return { name: nodeName, address: parsed.address, ...given, meta, external, ...place };
}

/** Until the node itself is registered, its address is that of its first service. */
function nodeOf(service: Instance | undefined, nodeName = ''): Node | undefined {
  if (service === undefined || service.address === '') return undefined;
  return { name: nodeName, address: service.address, meta: {}, external: { id: '' } };
}

function readExternalService(fields: ConsulFields, reader: FieldReader): Instance | undefined {
  const path = [fields.written('Service')];
  const value = fields.get('Service');
  const entry = new ConsulFields(value);
  const nameField = entry.written('Service');
  const placed = { fields: entry, path, reader };
  warnOf(placed, ['PeerName']);
  for (const field of ['Check', 'Checks'].filter((each) => !isUnused(entry.get(each)))) {
    const why = 'no agent runs checks there; report their status in the Checks of the request';
    reader.fail([...path, entry.written(field)], why);
  }
  warnOf(placed, ['DropExpired'], 'it has no lease');
  if (entry.get('Name') !== entry.get('Service')) warnOf(placed, ['Name'], 'the name is in the field Service');
  // The entry calls the name `Service`, and Go's client sends weights of 0 if there are none.
  if (isUnused(entry.get('Weights'))) {
    new ConsulFields(entry.get('Weights')).refuse([...path, entry.written('Weights')], reader, weightFields, []);
  }
  const like = Object.entries(isMapping(value) ? value : {}).filter(([field, content]) => {
    const name = field.toLowerCase();
    return !entryFields.includes(name) && !(name === 'weights' && isUnused(content));
  });
  const service = translateService({ ...Object.fromEntries(like), Name: entry.get('Service') }, path, reader);
  if (service === undefined || reader.problems.length > 0) return undefined;
  const originOf = (at: FieldPath): FieldPath => (at[0] === 'service' ? [...path, nameField] : service.originOf(at));
  const definition = readService(service.fields, [], reader.translated(originOf), { node: '', lenientNames: true });
  if (definition === undefined) return undefined;
  const { id, address, port, protocol, tags, meta, weight, priority } = definition;
  return {
    ...serviceNames(definition.service),
    id,
    slot: '',
    address,
    port,
    protocol,
    tags,
    meta,
    weight,
    priority,
    status: 'passing',
    node: '',
    checks: [],
    ...consulDetails(definition),
    ...locality(definition),
    ...namedPorts(definition),
    ...(address === '' ? { onHostAddress: true } : {}),
  };
}

function readExternalCheck(value: unknown, path: FieldPath, reader: FieldReader, nodeName = '') {
  const fields = new ConsulFields(value);
  if (!isMapping(value)) return reader.fail(path, `expected an object with CheckID, Status …, got ${shown(value)}`);
  fields.refuse(path, reader, entryFieldsOf.Check, []);
  warnOf({ fields, path, reader }, [...idleFields, 'Locality', 'ExposedPort']);
  const read = (field: string, otherwise = ''): string => {
    const content = fields.get(field);
    return content === undefined ? otherwise : (reader.text(content, [...path, fields.written(field)], text) ?? '');
  };
  const description = (field: string, lengthMax: number): string => {
    const at = [...path, fields.written(field)];
    return reader.text(reader.cut(fields.get(field) ?? '', at, lengthMax), at, { ...text, lengthMax }) ?? '';
  };
  const nodeOfCheck = read('Node', nodeName);
  if (nodeOfCheck !== nodeName) {
    return reader.fail(
      [...path, fields.written('Node')],
      `is ${shown(nodeOfCheck)}, but the request is for another node`,
    );
  }
  const checkName = description('Name', nameCharsMax);
  const id = read('CheckID', checkName);
  if (id === '') return reader.fail([...path, 'CheckID'], 'is required');
  // Readers would drop the whole record.
  if (id.length > nameCharsMax) return reader.fail([...path, 'CheckID'], `longer than ${nameCharsMax} characters`);
  const status = knownStatus(fields.get('Status') ?? 'critical', [...path, fields.written('Status')], reader);
  const notes = description('Notes', notesCharsMax);
  const timing = { interval: read('Interval'), timeout: read('Timeout') };
  const definition = readProbe(fields, path, reader);
  const type = read('Type', probeType(definition));
  const check: InstanceCheck = {
    id,
    status: reader.oneOf(status, [...path, fields.written('Status')], checkStatuses) ?? 'critical',
    output: description('Output', checkOutputCharsMax),
    name: checkName,
    ...(notes === '' ? {} : { notes }),
    ...(type === '' ? {} : { type }),
    ...(timing.interval === '' ? {} : { interval: timing.interval }),
    ...(timing.timeout === '' ? {} : { timeout: timing.timeout }),
    ...(definition === undefined ? {} : { definition }),
  };
  return { serviceId: read('ServiceID'), check };
}

/** Nobody here probes it: it is for programs such as Consul's ESM, which get it back as it is. */
function readProbe(fields: ConsulFields, path: FieldPath, reader: FieldReader): InstanceCheck['definition'] {
  const value = fields.get('Definition');
  if (value === undefined || (isMapping(value) && saysNothing(value))) return undefined;
  const at = [...path, fields.written('Definition')];
  if (!isMapping(value)) return reader.fail(at, `expected an object, got ${shown(value)}`);
  // Go's client sends durations that are not set as `0s`.
  const isSaid = (each: unknown): boolean => each !== null && each !== '' && each !== '0s' && !saysNothing(each);
  const said = Object.entries(value).filter(([, each]) => isSaid(each));
  const definition = Object.fromEntries(said);
  if (JSON.stringify(definition).length <= definitionLimits.probeLength) return definition;
  return reader.fail(at, `longer than ${definitionLimits.probeLength} characters`);
}

function probeType(definition: InstanceCheck['definition']): string {
  const fields = new ConsulFields(definition);
  return ['HTTP', 'TCP', 'UDP', 'GRPC'].find((name) => fields.get(name) !== undefined)?.toLowerCase() ?? '';
}
