// Resolves a question to an answer, from what the registry's resolver says: refusals, NXDOMAIN or NODATA
// (RFC 2308, RFC 8020), ANY (RFC 8482 section 4.1). owners.ts decides which names exist and what
// they own, fit.ts how an answer is truncated.

import type { Versioned } from '../../registry/catalog/selection.ts';
import type { Freshness, Obstacle } from '../../registry/catalog/source.ts';
import type { Resolver } from '../../registry/resolve/resolver.ts';
import type { HostUsage } from '../../registry/usage/host-usage.ts';
import { isWithin, labelsAbove, type Name, nameFromText, nameOf } from '../wire/name.ts';
import { ExtendedError, Rcode, RecordType } from '../wire/protocol.ts';
import type { ResourceRecord } from '../wire/record.ts';
import { type Answer, type AnswerRecords, isEmpty, type Question, type Refusal } from './answer.ts';
import { datacenterIn } from './consul-names.ts';
import type { DnsRights } from './dns-rights.ts';
import { bare, type Owner, owner, type Sources } from './owner.ts';
import { findOwner, isBootstrapName } from './owners.ts';
import { RegistryLookup } from './registry-lookup.ts';
import { isLoopback, reversedAddress, reverseOwner } from './reverse-owners.ts';
import { octetsRecord, pointerRecord } from './service-records.ts';
import { type AddressSource, VirtualLookup } from './virtual-lookup.ts';
import { negativeSoa, zoneOf } from './zone.ts';

export interface ZoneView extends Pick<Sources, 'bootstrap' | 'hosts' | 'zone'> {
  readonly resolver: Resolver;
  readonly rights?: Pick<DnsRights, 'current'> | undefined;
  readonly usage?: HostUsage | undefined;
  readonly virtual?: AddressSource | undefined;
  /** Its questions leave no trace. */
  readonly isOnlyLooking?: true;
  /** That of our own datacenter. */
  readonly freshness: Freshness;
}

/** The types that an owner may have. ANY returns the first one that it has. */
const ownedTypes = [
  RecordType.A,
  RecordType.AAAA,
  RecordType.SRV,
  RecordType.TXT,
  RecordType.PTR,
  RecordType.SVCB,
  RecordType.HTTPS,
];

const usualTypes = new Set<number>([...ownedTypes, RecordType.SOA, RecordType.NS, RecordType.ANY]);

/**
 * The number of labels in the longest name that can exist: a tag of eight labels below a service,
 * and Consul's two each for the port and the datacenter.
 */
const labelsMax = 14;

/**
 * `view.zone` is any of the zones. Reverse names lead to names in that one. Without `mayWait`, a
 * refusal has no `until`.
 */
export function resolve(view: ZoneView, question: Question, mayWait = true): Answer | Refusal {
  const { bootstrap, hosts, resolver } = view;
  const zone = zoneOf(view.zone, question.name);
  const labels = zone && labelsAbove(question.name, zone.apex)!;
  const named = labels === undefined ? '' : datacenterIn(labels);
  const remote = resolver.isOther(named) ? named : undefined;
  const registry = new RegistryLookup(
    resolver,
    named === zone?.datacenter ? resolver.home.datacenter : remote,
    mayWait,
    view.rights,
  );
  const { catalog } = resolver.status;
  const virtual = view.virtual && new VirtualLookup(view.virtual, question.client ?? '', view.isOnlyLooking === true);
  const sources = { zone: zone ?? view.zone, bootstrap, hosts, registry, remote, catalog, virtual };
  if (labels === undefined) return outsideDomain(sources, question);
  if (needsNoRegistry(sources, labels)) {
    return bootstrap.isKnown
      ? insideDomain(sources, question, labels)
      : refusal(Rcode.SERVFAIL, ExtendedError.NOT_READY);
  }
  const result = insideDomain({ ...sources, catalog: registry.list('routing') ?? catalog }, question, labels);
  const isStale = registry.isStale || (remote !== undefined && resolver.remotes.get(remote)?.freshness === 'stale');
  const use = view.usage && registry.useIn(view.usage);
  const counted = use === undefined ? result : { ...result, use };
  return isStale && 'answers' in counted ? { ...counted, isStale } : counted;
}

/** Some resolvers ask for `_tcp` before `_etcd-server._tcp`. */
const fixedLabels = new Set(['ns', '_tcp']);

/** Whether the name has its data from the member list or the flags. */
function needsNoRegistry({ bootstrap }: Sources, labels: readonly string[]): boolean {
  const isFixed = labels.length === 0 || (labels.length === 1 && fixedLabels.has(labels[0]!));
  return isBootstrapName(labels) || (isFixed && bootstrap.isKnown);
}

function insideDomain(sources: Sources, question: Question, labels: readonly string[]): Answer | Refusal {
  const { registry } = sources;
  const owner = findOwner(sources, question.name, labels);
  const result = owner && answerOf(sources, question, owner);
  // Never return NXDOMAIN because of our own problems: while missing data means nothing, the answer
  // is SERVFAIL.
  const { obstacle, until } = registry;
  if (until !== undefined) return { ...refusal(Rcode.SERVFAIL, ExtendedError.NOT_READY), until };
  if (sources.virtual?.refusal !== undefined) return sources.virtual.refusal;
  if (obstacle !== undefined) return refusal(Rcode.SERVFAIL, errorOf(obstacle));
  registry.finish();
  return result ?? (registry.hasDeparted ? noData(sources, question.name, undefined) : absent(sources, labels));
}

/**
 * Reverse names of registered addresses are ours. Without a current catalog they count as foreign,
 * so that a host whose resolver we are can still look up others.
 */
function outsideDomain(sources: Sources, question: Question): Answer | Refusal {
  const owner = localhostOwner(question.name, sources.zone.ttlSeconds) ?? reverseOwner(sources, question.name);
  if (owner !== undefined) return answerOf(sources, question, owner);
  const { until } = sources.registry;
  return { ...refusal(Rcode.REFUSED, ExtendedError.NOT_AUTHORITATIVE), ...(until && { until }) };
}

function answerOf(sources: Sources, question: Question, owner: Owner): Answer | Refusal {
  const answers =
    question.type === RecordType.ANY ? anyRecords(sources, question.name, owner) : owner.records(question.type);
  if (answers === 'unknown') return refusal(Rcode.SERVFAIL, ExtendedError.NOT_READY);
  const dependsOn = sources.registry.hasQueryAddress ? undefined : owner.dependsOn;
  if (!isEmpty(answers)) return positive(answers, dependsOn);
  // There are 65,536 types, so only the absence of usual ones is cached.
  return noData(sources, question.name, usualTypes.has(question.type) ? dependsOn : undefined);
}

function errorOf({ cause, datacenter }: Obstacle): ExtendedError {
  return cause === 'expired' || datacenter !== undefined
    ? ExtendedError.NO_REACHABLE_AUTHORITY
    : ExtendedError.NOT_READY;
}

function refusal(rcode: Rcode, extendedError: ExtendedError): Refusal {
  return { rcode, extendedError };
}

function positive(answers: AnswerRecords, dependsOn: Versioned | undefined): Answer {
  return { rcode: Rcode.NOERROR, answers, authority: [], dependsOn };
}

/**
 * The name exists, but has no records of this type. The SOA makes that cacheable (RFC 2308 sections
 * 2 and 5).
 */
function noData({ zone, catalog }: Sources, name: Name, dependsOn: Versioned | undefined): Answer {
  return { rcode: Rcode.NOERROR, answers: [], authority: [negativeSoa(zone, name, catalog.revision)], dependsOn };
}

/** Missing names are not cached, because queries for random names must not evict real answers. */
function absent(sources: Sources, labels: readonly string[]): Answer {
  const { zone, catalog } = sources;
  const soa = negativeSoa(zone, closestEncloser(sources, labels), catalog.revision);
  return { rcode: Rcode.NXDOMAIN, answers: [], authority: [soa], dependsOn: undefined };
}

/** The longest existing ancestor of a missing name. */
function closestEncloser(sources: Sources, labels: readonly string[]): Name {
  const { apex } = sources.zone;
  for (let start = Math.max(1, labels.length - labelsMax); start < labels.length; start++) {
    const above = labels.slice(start);
    const name = nameOf(...above) + apex;
    if (findOwner(sources, name, above) !== undefined) return name;
  }
  return apex;
}

/**
 * Returns a single record set of the name, not all of them: sufficient for diagnosis, but too
 * little for amplification attacks.
 */
function anyRecords({ zone }: Sources, name: Name, owner: Owner): AnswerRecords | 'unknown' {
  const types = name === zone.apex ? [RecordType.SOA] : ownedTypes;
  const sets = types.map((type) => owner.records(type));
  return (
    sets.find((records) => records !== 'unknown' && !isEmpty(records)) ??
    sets.find((records) => records === 'unknown') ??
    []
  );
}

const localhost = nameFromText('localhost');
const loopback4 = Buffer.from([127, 0, 0, 1]);
const loopback6 = Buffer.from([...Array<number>(15).fill(0), 1]);

/**
 * `localhost` and the names below it always mean the client's own machine (RFC 6761 section 6.3), and the loopback
 * addresses lead back to `localhost` (RFC 6303). They are answered here and never forwarded: another server may say
 * something else.
 */
function localhostOwner(name: Name, ttl: number): Owner | undefined {
  const records = localRecords(name, ttl);
  return records === undefined ? undefined : owner(undefined, (type) => bare(records, type));
}

function localRecords(name: Name, ttl: number): readonly ResourceRecord[] | undefined {
  if (isWithin(name, localhost)) return [octetsRecord(name, loopback4, ttl), octetsRecord(name, loopback6, ttl)];
  const address = reversedAddress(name);
  return address !== undefined && isLoopback(address) ? [pointerRecord(name, ttl, localhost)] : undefined;
}
