// Resolves a question to an answer, as a pure function of the catalog: refusals, NXDOMAIN or NODATA
// (RFC 2308, RFC 8020), ANY (RFC 8482 section 4.1). owners.ts decides which names exist and what
// they own, fit.ts how an answer is truncated.

import type { CatalogFeed, Freshness } from '../registry/catalog/catalog-feed.ts';
import type { Versioned } from '../registry/catalog/selection.ts';
import type { Link } from '../registry/sites/link.ts';
import type { Sites } from '../registry/sites/sites.ts';
import { type Answer, type AnswerRecords, isEmpty, type Question, type Refusal } from './answer.ts';
import { datacenterIn } from './consul-names.ts';
import { localhostOwner } from './localhost-owner.ts';
import { labelsAbove, type Name, nameOf } from './name.ts';
import type { Owner, Sources } from './owner.ts';
import { findOwner, isBootstrapName } from './owners.ts';
import { PlacedServices } from './placed-services.ts';
import { ExtendedError, Rcode, RecordType } from './protocol.ts';
import { reverseOwner } from './reverse-owners.ts';
import { negativeSoa, zoneOf } from './zone.ts';

export interface ZoneView extends Sources {
  readonly freshness: Freshness;
  /** `CatalogFeed.need`; absent if the catalog always has everything. */
  readonly need?: CatalogFeed['need'] | undefined;
  /** Absent without other datacenters and policies. */
  readonly sites?: Sites | undefined;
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
 * and Consul's two for the datacenter.
 */
const labelsMax = 12;

/** `view.zone` is any of the zones. Reverse names lead to names in that one. */
export function resolve(view: ZoneView, question: Question): Answer | Refusal {
  const { catalog, sites } = view;
  const zone = sites !== undefined && catalog.routing.version > 0 ? zoneOf(view.zone, question.name) : undefined;
  if (sites === undefined || zone === undefined) return whenRead(view, question);
  const datacenter = datacenterIn(labelsAbove(question.name, zone.apex)!);
  const link = sites.link(datacenter);
  if (link !== undefined) return inRemote(view, question, link);
  if (datacenter === zone.datacenter || !sites.hasPolicies) return whenRead(view, question);
  const services = new PlacedServices(catalog, sites);
  const result = whenRead({ ...view, services }, question);
  if (!('answers' in result)) return result;
  const until = isEmpty(result.answers) ? services.awaitFallbacks() : undefined;
  if (until !== undefined) return { ...refusal(Rcode.SERVFAIL, ExtendedError.NOT_READY), until };
  if (result.rcode === Rcode.NXDOMAIN && services.isUncertain) return refusal(Rcode.SERVFAIL, troubles.expired);
  return services.isStale ? { ...result, isStale: true } : result;
}

function inRemote(view: ZoneView, question: Question, link: Link): Answer | Refusal {
  const { catalog, freshness, name: remote } = link;
  const unavailable = refusal(Rcode.SERVFAIL, ExtendedError.NO_REACHABLE_AUTHORITY);
  const isRead = link.need('routing');
  if (isRead !== true) return isRead === false ? unavailable : { ...unavailable, until: isRead };
  const result = whenRead({ ...view, catalog, freshness, remote, need: (need) => link.need(need) }, question);
  return 'answers' in result && freshness === 'stale' ? { ...result, isStale: true } : result;
}

/** The answer, if the catalog has all that it needs. */
function whenRead(view: ZoneView, question: Question): Answer | Refusal {
  if (view.need === undefined) return lookUp(view, question);
  const { result, needs } = view.catalog.needsOf(() => lookUp(view, question));
  for (const need of needs) {
    const isMet = view.need(need);
    if (isMet === true) continue;
    const isOurs = zoneOf(view.zone, question.name) !== undefined;
    const without = isOurs
      ? refusal(Rcode.SERVFAIL, ExtendedError.NOT_READY)
      : refusal(Rcode.REFUSED, ExtendedError.NOT_AUTHORITATIVE);
    return isMet === false ? without : { ...without, until: isMet };
  }
  return result;
}

function lookUp(view: ZoneView, question: Question): Answer | Refusal {
  const zone = zoneOf(view.zone, question.name);
  if (zone === undefined) return outsideDomain(view, question);
  return insideDomain(zone === view.zone ? view : { ...view, zone }, question);
}

/** Names that need no registry. Some resolvers ask for `_tcp` before `_etcd-server._tcp`. */
const fixedLabels = new Set(['ns', '_tcp']);

function insideDomain(view: ZoneView, question: Question): Answer | Refusal {
  const { zone, bootstrap } = view;
  const labels = labelsAbove(question.name, zone.apex)!;
  // Never return NXDOMAIN because of our own problems: while missing data means nothing, the answer
  // is SERVFAIL.
  if (isBootstrapName(labels)) {
    if (!bootstrap.isKnown) return refusal(Rcode.SERVFAIL, ExtendedError.NOT_READY);
  } else if (view.freshness === 'loading' || view.freshness === 'expired') {
    const isFixed = labels.length === 0 || (labels.length === 1 && fixedLabels.has(labels[0]!));
    if (!(isFixed && bootstrap.isKnown)) return refusal(Rcode.SERVFAIL, troubles[view.freshness]);
  }
  const owner = findOwner(view, question.name, labels);
  return owner === undefined ? absent(view, labels) : answerOf(view, question, owner);
}

/**
 * Reverse names of registered addresses are ours. Without a current catalog they count as foreign,
 * so that a host whose resolver we are can still look up others.
 */
function outsideDomain(view: ZoneView, question: Question): Answer | Refusal {
  const local = localhostOwner(question.name, view.zone.ttlSeconds);
  if (local !== undefined) return answerOf(view, question, local);
  const isKnown = view.freshness === 'live' || view.freshness === 'stale';
  const owner = isKnown ? reverseOwner(view, question.name) : undefined;
  if (owner === undefined) return refusal(Rcode.REFUSED, ExtendedError.NOT_AUTHORITATIVE);
  return answerOf(view, question, owner);
}

function answerOf(view: ZoneView, question: Question, owner: Owner): Answer | Refusal {
  const answers =
    question.type === RecordType.ANY ? anyRecords(view, question.name, owner) : owner.records(question.type);
  if (answers === 'unknown') return refusal(Rcode.SERVFAIL, ExtendedError.NOT_READY);
  if (!isEmpty(answers)) return positive(answers, owner.dependsOn);
  // There are 65,536 types, so only the absence of usual ones is cached.
  return noData(view, question.name, usualTypes.has(question.type) ? owner.dependsOn : undefined);
}

const troubles = {
  loading: ExtendedError.NOT_READY,
  expired: ExtendedError.NO_REACHABLE_AUTHORITY,
} as const;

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
function noData({ zone, catalog }: ZoneView, name: Name, dependsOn: Versioned | undefined): Answer {
  return { rcode: Rcode.NOERROR, answers: [], authority: [negativeSoa(zone, name, catalog.revision)], dependsOn };
}

/** Missing names are not cached, because queries for random names must not evict real answers. */
function absent(view: ZoneView, labels: readonly string[]): Answer {
  const { zone, catalog } = view;
  const soa = negativeSoa(zone, closestEncloser(view, labels), catalog.revision);
  return { rcode: Rcode.NXDOMAIN, answers: [], authority: [soa], dependsOn: undefined };
}

/** The longest existing ancestor of a missing name. */
function closestEncloser(view: ZoneView, labels: readonly string[]): Name {
  const { apex } = view.zone;
  for (let start = Math.max(1, labels.length - labelsMax); start < labels.length; start++) {
    const above = labels.slice(start);
    const name = nameOf(...above) + apex;
    if (findOwner(view, name, above) !== undefined) return name;
  }
  return apex;
}

/**
 * Returns a single record set of the name, not all of them: sufficient for diagnosis, but too
 * little for amplification attacks.
 */
function anyRecords({ zone }: ZoneView, name: Name, owner: Owner): AnswerRecords | 'unknown' {
  const types = name === zone.apex ? [RecordType.SOA] : ownedTypes;
  const sets = types.map((type) => owner.records(type));
  return (
    sets.find((records) => records !== 'unknown' && !isEmpty(records)) ??
    sets.find((records) => records === 'unknown') ??
    []
  );
}
