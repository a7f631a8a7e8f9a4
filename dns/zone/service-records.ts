// Builds records from instances: addresses, SRV with its glue, DNS-SD pointers and texts. It gets
// only instances that discovery may return; owners.ts decides which ones, and under which name.
// With thousands of instances, this code only filters them: the encoder builds the records of those
// that it selects.

import { isIP } from 'node:net';
import { addressOctets } from '../../common/host/address-octets.ts';
import type { InstanceEntry, Selection, Versioned } from '../../registry/catalog/selection.ts';
import { type Instance, weightOf } from '../../registry/records/instances/instance.ts';
import { dnsLabel, instanceLabel, labelOctetsMax, serviceOctetsMax } from '../../registry/records/names/dns-label.ts';
import { secondAddress } from '../../registry/records/nodes/second-address.ts';
import { noSplit } from '../../registry/records/routing/split.ts';
import { bestOf } from '../../registry/resolve/shares.ts';
import { type Name, nameFromText, nameOctetsMax, nameOf } from '../wire/name.ts';
import { RecordType } from '../wire/protocol.ts';
import type { AnswerRecord, ResourceRecord } from '../wire/record.ts';
import { txtRecord } from '../wire/text-record.ts';
import { octetsOf } from './addresses.ts';
import type { AnswerRecords } from './answer.ts';
import { type Sources, Versions } from './owner.ts';
import { type Drawn, drawnAmong } from './split-records.ts';
import type { Zone } from './zone.ts';

/** Instances under an owner name. */
export interface Subject {
  readonly sources: Sources;
  readonly name: Name;
  /** All of them belong to one service. */
  readonly selection: Selection;
}

/** The versions on which answers about these instances depend. Undefined if they cannot be cached. */
export function dependenciesOf({ catalog, bootstrap, hosts }: Sources, selection: Selection): Versioned | undefined {
  if (selection.traits.families[0] === 0) return selection;
  // The glue of SRV records is made after the decision about caching, and may come from a prepared query.
  const mayNameQuery = selection.serving.some(({ instance }) => /\.query\./i.test(instance.address));
  return mayNameQuery ? undefined : new Versions(selection, catalog, bootstrap, hosts);
}

/** A or AAAA records, for IP addresses and for the addresses of host names. */
export function addressRecords({ sources, name, selection }: Subject, type: number): AnswerRecords | 'unknown' {
  const { marks, serving, split, traits } = selection;
  const family = type === RecordType.A ? 4 : 6;
  if (traits.families[family] + traits.families[0] + traits.dualStack === 0) return [];
  const isPlain = traits.families[family] === serving.length && !traits.isTiered && split === undefined;
  const chosen = isPlain ? { members: serving, marks, isTiered: false } : addressedAmong(sources, selection, type);
  if (chosen === 'unknown') return chosen;
  const ttl = isUneven(selection, chosen) ? 0 : ttlOf(sources.zone, selection);
  return {
    ...chosen,
    recordsOf({ instance, family: own }) {
      const address = own === family ? instance.address : (secondAddress(instance) ?? instance.address);
      const addresses = (octetsOf(sources, address) ?? []).filter((octets) => typeOf(octets) === type);
      const share = { priority: instance.priority, weight: weightOf(instance) / addresses.length };
      return addresses.map((octets) => ({ record: octetsRecord(name, octets, ttl), glue: [], share }));
    },
  };
}

/** A host name that has no address leaves its clients to the others. One that is still being looked up keeps its priority. */
function addressedAmong(sources: Sources, { serving, split = noSplit }: Selection, type: number): Drawn | 'unknown' {
  const lookedUp = ({ instance }: InstanceEntry) => octetsOf(sources, instance.address);
  const best = bestOf(serving.filter((member) => member.family !== 0 || lookedUp(member)?.length !== 0));
  const known = best.filter((member) => member.family !== 0 || lookedUp(member) !== undefined);
  const drawn = drawnAmong(known, split, (member) =>
    member.family === 0
      ? lookedUp(member)!.some((octets) => typeOf(octets) === type)
      : (member.family === 4) === (type === RecordType.A) || secondAddress(member.instance) !== undefined,
  );
  return drawn.members.length === 0 && known.length < best.length ? 'unknown' : drawn;
}

/**
 * Whether no cache may keep the addresses. It would give all its clients one side of a split, rotate unequal weights
 * evenly, and hide a standby after its primary has failed.
 */
function isUneven({ serving, split, traits }: Selection, { members }: Drawn): boolean {
  if (split !== undefined) return serving.length > 1;
  if (traits.isTiered && bestOf(serving).length < serving.length) return true;
  return members.some(({ instance }) => weightOf(instance) !== weightOf(members[0]!.instance));
}

/** An A or AAAA record, or undefined if `address` is a host name. */
export function addressRecord(name: Name, address: string, ttl: number): ResourceRecord | undefined {
  const octets = addressOctets(address);
  return octets === undefined ? undefined : octetsRecord(name, octets, ttl);
}

export function octetsRecord(name: Name, octets: Buffer, ttl: number): ResourceRecord {
  return { name, type: typeOf(octets), ttl, data: { kind: 'octets', octets } };
}

function typeOf(octets: Buffer): number {
  return octets.length === 4 ? RecordType.A : RecordType.AAAA;
}

/** SRV records (RFC 2782), with the addresses of each target as glue. */
export function srvRecords({ sources, name, selection }: Subject): AnswerRecords {
  const ttl = ttlOf(sources.zone, selection);
  const above = instancesName(sources.zone, selection);
  const members = listening(sources.zone, selection);
  return {
    members,
    marks: members === selection.serving ? selection.marks : undefined,
    isTiered: selection.traits.isTiered,
    split: selection.split,
    recordsOf: ({ instance }, weight) => [srvRecord({ sources, name, ttl, above }, instance, weight)],
  };
}

/** How much longer `_web._sctp.service` is than `web.instance`. */
const browsingOctets = 6;

/**
 * The instances that records may point to. One that does not listen has only addresses, because
 * clients would really use port 0. So has one whose name would be too long with its datacenter.
 */
export function listening(zone: Zone, selection: Selection): readonly InstanceEntry[] {
  const { serving, traits } = selection;
  const members = traits.withoutPort === 0 ? serving : serving.filter(({ instance }) => instance.port !== 0);
  const room = nameOctetsMax - browsingOctets - instancesName(zone, selection).length - 1;
  return room >= labelOctetsMax ? members : members.filter(({ instance }) => instanceLabel(instance).length <= room);
}

interface SrvPlace {
  readonly sources: Sources;
  readonly name: Name;
  readonly ttl: number;
  /** `web.instance.D` */
  readonly above: Name;
}

function srvRecord(
  { sources, name, ttl, above }: SrvPlace,
  instance: Instance,
  weight = weightOf(instance),
): AnswerRecord {
  const { priority, port } = instance;
  const own = sources.hasAddressTargets ? addressOctets(instance.address) : undefined;
  const target = own ? nameOf(own.toString('hex'), 'addr') + sources.zone.apex : targetOf(instance, above);
  const glue = (octetsOf(sources, instance.address) ?? []).map((octets) => octetsRecord(target, octets, ttl));
  const data = { kind: 'srv', priority, weight, port, target } as const;
  return { record: { name, type: RecordType.SRV, ttl, data }, glue, share: data };
}

/**
 * A host name with dots is used as the target itself, because certificates are issued for it. A
 * name without dots (`localhost`, a container) is valid only where it is resolved, so the target is
 * the name of the instance, whose addresses we answer.
 */
export function targetOf(instance: Instance, above: Name): Name {
  const { address } = instance;
  if (address.includes('.') && isIP(address) === 0) return nameFromText(address);
  return nameOf(instanceLabel(instance)) + above;
}

/** TXT records with the metadata as `key=value` (RFC 6763 section 6). */
export function textRecords({ sources, name, selection }: Subject): AnswerRecords {
  const ttl = ttlOf(sources.zone, selection);
  return {
    members: selection.serving,
    isTiered: false,
    recordsOf: ({ instance }) => [{ record: txtRecord(name, ttl, metaStrings(instance.meta)), glue: [] }],
  };
}

export function metaStrings(meta: Readonly<Record<string, string>>): string[] {
  return Object.entries(meta).map(([key, value]) => `${key}=${value}`);
}

/**
 * DNS-SD browsing: `_web._tcp.service.D PTR web-1._web._tcp.service.D`, with SRV, TXT and address
 * records as glue (RFC 6763 section 12.1).
 */
export function browseRecords({ sources, name, selection }: Subject, transport: string): AnswerRecords {
  const { zone } = sources;
  const ttl = ttlOf(zone, selection);
  const above = instancesName(zone, selection);
  return {
    members: listening(zone, selection),
    isTiered: false,
    recordsOf({ instance }) {
      const target =
        nameOf(instanceLabel(instance)) + transportName(zone, instance.service, transport, instance.datacenter);
      const srv = srvRecord({ sources, name: target, ttl, above }, instance);
      const glue = [srv.record, txtRecord(target, ttl, metaStrings(instance.meta)), ...srv.glue];
      return [{ record: pointerRecord(name, ttl, target), glue }];
    },
  };
}

export function pointerRecord(name: Name, ttl: number, target: Name): ResourceRecord {
  return { name, type: RecordType.PTR, ttl, data: { kind: 'name', target } };
}

/** `web.instance.D`, or `web.instance.dc2.D` */
export function instancesName(zone: Zone, { serving }: Selection): Name {
  const { service = '', datacenter } = serving[0]?.instance ?? {};
  const above = datacenter === undefined ? zone.instances : nameOf('instance', datacenter) + zone.apex;
  return nameOf(dnsLabel(service, serviceOctetsMax)) + above;
}

/** `_web._tcp.service.D` */
export function transportName(zone: Zone, service: string, transport: string, datacenter?: string): Name {
  const above = datacenter === undefined ? zone.services : nameOf('service', datacenter) + zone.apex;
  return nameOf(`_${dnsLabel(service, serviceOctetsMax)}`, `_${transport}`) + above;
}

/** A whole record set has the same TTL (RFC 2181 section 5.2). */
export function ttlOf(zone: Zone, { serving, traits }: Selection): number {
  if (traits.withTtl === 0) return zone.ttlSeconds;
  return serving.reduce((ttl, { instance }) => Math.min(ttl, instance.ttlSeconds ?? ttl), zone.ttlSeconds);
}
