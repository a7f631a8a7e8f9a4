// The record with which a DNS responder or proxy says how far it has followed the registry.
// presence/reader-presence.ts decides when it is written.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { declareRecord, defaultPrefix } from '../declaration.ts';
import { withLease } from '../lifetimes.ts';
import { aclReport } from '../nodes/acl-report.ts';
import { outlierReport, outlierReportsMax } from './proxy-reports.ts';
import type { Reporter } from './usage-keys.ts';

/** Instances in one record. Those with requests come first. */
const openMax = 1_000;

const integer = v.pipe(v.number(), v.safeInteger());

/**
 * Why a direct client may still use an instance. `unconfirmed`: it has not accepted a list without the instance.
 * `settling`: it has, and its next load report or the end of a grace period is due. `calling`: it reports open calls.
 * `unreported`: nothing says whether it has any.
 */
export const directStates = ['unconfirmed', 'settling', 'calling', 'unreported'] as const;
export type DirectState = (typeof directStates)[number];

/** What a proxy, or a direct client, has open at an instance that gets no new clients. */
const openTraffic = v.object({
  service: v.string(),
  slot: v.string(),
  /** HTTP requests and gRPC calls, which end by themselves, and the connections in `waiting`. */
  requests: integer,
  /** The other connections of routes, tunnels and upgrades, which may stay forever. */
  connections: integer,
  /** Connections whose clients wait for an answer, or keep sending. Absent if there are none, and in the records of older proxies. */
  waiting: v.optional(integer),
  /** Those of `connections` whose clients may be waiting too. Absent like `waiting`. */
  unsure: field.optionalNumber,
  /**
   * Set if this is about direct clients. `id` is that of the instance, and `names` has the first few clients.
   * A client that must be waited for counts as a request, so older commands wait for it too.
   */
  direct: field.optional(
    v.object({ id: field.text, state: v.picklist(directStates), clients: integer, names: field.list(field.text) }),
  ),
});
/** `datacenter` is set only for an instance in another datacenter, and never stored. */
export type OpenTraffic = field.Value<typeof openTraffic> & { readonly datacenter?: string | undefined };

/** How far a reader is with one cluster. */
const readPosition = v.object({
  /** Its answers contain all changes up to this revision. */
  revision: v.number(),
  /**
   * If it follows only these services: for each, the revision of the newest drain marker that its answers
   * contain. That counts instead of `revision`.
   */
  follows: field.optional(field.dictionary(field.number)),
  /** Absent if there is none, and in the records of older proxies. */
  open: field.optionalList(openTraffic),
});
export type ReadPosition = field.Value<typeof readPosition>;

/** What a DNS responder or a proxy says about itself, in its own cluster. */
export const readerRecords = declareRecord({
  key: 'answering/ROLE-on-NODE~LEASE',
  description: 'which drains a DNS responder or proxy has seen, and what fails for it',
  writers: ['agent', 'keeper'],
  lifetime: withLease,
  schema: v.object({
    /** `dns on host-a`. */
    name: v.string(),
    ...readPosition.entries,
    /** How long clients may go on using an answer. */
    ttlSeconds: field.number,
    /**
     * The other datacenters that it uses. Readers before version 0.3 do not say. `clusterId` is in hex, and empty
     * if the reader has never reached that cluster.
     */
    remotes: field.optionalList(v.object({ ...readPosition.entries, clusterId: field.string })),
    /** It may have begun to follow further services since it wrote this, and will soon write again. */
    isAdding: field.optionalFlag,
    /** It obeys traffic rules, which readers up to version 0.4.0 ignore. */
    knowsRules: field.optionalFlag,
    /** It obeys aliases, which readers up to version 0.6.0 ignore. */
    knowsAliases: field.optionalFlag,
    /** It keeps no copy of the registry or of the ACLs on disk. */
    lacksDataDir: field.optionalFlag,
    /** The ACLs do not have the token with which it answers DNS. */
    lacksToken: field.optionalFlag,
    /** The token of DNS may read no instance. */
    lacksRights: field.optionalFlag,
    /** What it enforces, unless the record of its node says so. */
    acls: aclReport,
    /** The instances that fail for its proxy. */
    complaints: field.optionalList(outlierReport, outlierReportsMax),
    /** Its tasks that keep failing, unless the record of its node has them. */
    problems: field.optionalList(v.string()),
  }),
  unreadable: 'absent',
});
export type ReaderRecord = RecordOf<typeof readerRecords>;

export type ReaderState = Omit<ReaderRecord, 'name' | 'isAdding'>;

/** Why a DNS responder answers no name under ACLs. */
export type DnsLack = keyof Pick<ReaderState, 'lacksToken' | 'lacksRights'>;

/** Whether a key under an agent's lease is the record of its process, in a registry of any prefix. */
export function isReaderRecord(key: string): boolean {
  return /\/answering\/(?:host|agent)-on-[^/]*~[0-9a-f]+$/.test(key);
}

/** `/rollcall/answering/dns-on-host-a~`, the prefix of the records with this name. */
export function readerRecordsOf(name: string, prefix: string = defaultPrefix): string {
  return `${readerRecords.under(prefix).prefix}${name.replaceAll(' ', '-')}~`;
}

/** Who may write the record with this name. Both fields are empty if it is not the name of a record. */
export function readerOfName(name: string): Reporter {
  const [, role = '', node = ''] = /^([a-z]+)-on-([^~]*)~/.exec(name) ?? [];
  return { node, role };
}

/** The field `open` of a position. */
export function openField(open: readonly OpenTraffic[]): Pick<ReadPosition, 'open'> {
  const first = open.toSorted((a, b) => b.requests - a.requests).slice(0, openMax);
  const traffic = first.map(({ service, slot, requests, connections, waiting, unsure, direct }) => {
    const optional = { ...(waiting ? { waiting } : {}), ...(unsure ? { unsure } : {}), ...(direct && { direct }) };
    return { service, slot, requests, connections, ...optional };
  });
  return traffic.length === 0 ? {} : { open: traffic };
}
