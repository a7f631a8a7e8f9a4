// The record with which a DNS responder or proxy says how far it has followed the registry.
// presence/reader-presence.ts decides when it is written.

import { defaultPrefix, readersPrefix } from '../key-kinds.ts';
import { type AclReport, aclReportField } from '../nodes/acl-report.ts';
import { type Fields, fieldsOf, parseFields } from '../stored-json.ts';
import type { Complaint } from './proxy-reports.ts';
import type { Reporter } from './usage-keys.ts';

/** Instances in one record. Those with requests come first. */
const openMax = 1_000;

/** What a proxy has open at an instance that gets no new clients. */
export interface OpenTraffic {
  readonly service: string;
  readonly slot: string;
  /** Only for an instance in another datacenter, and never stored. */
  readonly datacenter?: string | undefined;
  /** HTTP requests and gRPC calls, which end by themselves, and the connections in `waiting`. */
  readonly requests: number;
  /** Connections whose clients wait for an answer. Absent if there are none, and in the records of older proxies. */
  readonly waiting?: number | undefined;
  /** The other connections of routes, tunnels and upgrades, which may stay forever. */
  readonly connections: number;
  /** Those of `connections` whose clients may be waiting too. Absent like `waiting`. */
  readonly unsure?: number | undefined;
}

/** How far a reader is with one cluster. */
export interface ReadPosition {
  /** Its answers contain all changes up to this revision. */
  readonly revision: number;
  /**
   * If it follows only these services: for each, the revision of the newest mark that its answers
   * contain. That counts instead of `revision`.
   */
  readonly follows?: Readonly<Record<string, number>> | undefined;
  /** Absent if there is none, and in the records of older proxies. */
  readonly open?: readonly OpenTraffic[];
}

export interface RemotePosition extends ReadPosition {
  /** In hex; empty if the reader has never reached that cluster. */
  readonly clusterId: string;
}

export interface ReaderState extends ReadPosition {
  /** The other datacenters that it uses. Readers before version 0.3 do not say. */
  readonly remotes?: readonly RemotePosition[];
  /** It obeys traffic rules, which readers up to version 0.4.0 ignore. */
  readonly knowsRules?: true;
  /** It keeps no copy of the registry or of the ACLs on disk. */
  readonly lacksDataDir?: true;
  /** The ACLs do not have the token with which it answers DNS. */
  readonly lacksToken?: true;
  /** The token of DNS may read no instance. */
  readonly lacksRights?: true;
  /** What it enforces, unless the record of its node says so. */
  readonly acls?: AclReport;
  /** The instances that fail for its proxy. `parseReaderRecord` leaves them out. */
  readonly complaints?: readonly Complaint[];
  /** Its tasks that keep failing (problem-list.ts), unless the record of its node has them. */
  readonly problems?: readonly string[];
  /** How long clients may go on using an answer. */
  readonly ttlSeconds: number;
}

/** Why a DNS responder answers no name under ACLs. */
export type DnsLack = keyof Pick<ReaderState, 'lacksToken' | 'lacksRights'>;

/** What a reader says about itself, in its own cluster. */
export interface ReaderRecord extends ReaderState {
  /** `dns on host-a`. */
  readonly name: string;
  /** It may have begun to follow further services since it wrote this, and will soon write again. */
  readonly isAdding?: true;
}

/** Whether a key under an agent's lease is the record of its process, in a registry of any prefix. */
export function isReaderRecord(key: string): boolean {
  return /\/answering\/host-on-[^/]*~[0-9a-f]+$/.test(key);
}

/** `/rollcall/answering/dns-on-host-a~`, the prefix of the records with this name. */
export function readerRecordsOf(name: string, prefix: string = defaultPrefix): string {
  return `${readersPrefix(prefix)}${name.replaceAll(' ', '-')}~`;
}

/** Who may write this key. Both fields are empty if it is not the key of a record. */
export function readerOfKey(key: Buffer, prefix?: string): Reporter {
  const [, role = '', node = ''] =
    /^([a-z]+)-on-([^~]*)~/.exec(key.toString().slice(readersPrefix(prefix).length)) ?? [];
  return { node, role };
}

/** Undefined if the value is not a record. */
export function parseReaderRecord(value: Buffer): ReaderRecord | undefined {
  const fields = parseFields(value);
  const { lacksDataDir, lacksRights, lacksToken, name, problems, remotes, ttlSeconds } = fields;
  const position = positionOf(fields);
  if (typeof name !== 'string' || position === undefined) return undefined;
  const record = { name, ...position, ttlSeconds: typeof ttlSeconds === 'number' ? ttlSeconds : 0 };
  if (!Array.isArray(remotes)) return record;
  const read = (value: unknown): RemotePosition[] => {
    const remote = fieldsOf(value);
    const there = positionOf(remote);
    return there === undefined ? [] : [{ ...there, clusterId: String(remote.clusterId) }];
  };
  const lacks: Partial<ReaderRecord> = {
    ...(fields.isAdding === true && { isAdding: true }),
    ...(fields.knowsRules === true && { knowsRules: true }),
    ...(lacksDataDir === true && { lacksDataDir }),
    ...(lacksToken === true && { lacksToken }),
    ...(lacksRights === true && { lacksRights }),
    ...aclReportField(fields.acls),
    ...(Array.isArray(problems) && { problems: problems.map(String) }),
  };
  return { ...record, remotes: remotes.flatMap(read), ...lacks };
}

function positionOf({ follows, open, revision }: Fields): ReadPosition | undefined {
  if (typeof revision !== 'number') return undefined;
  return {
    revision,
    ...(typeof follows === 'object' && follows !== null && { follows: follows as Record<string, number> }),
    ...(Array.isArray(open) && { open: open.filter(isOpenTraffic) }),
  };
}

/** The field `open` of a position. */
export function openField(open: readonly OpenTraffic[]): Pick<ReadPosition, 'open'> {
  const first = open.toSorted((a, b) => b.requests - a.requests).slice(0, openMax);
  const traffic = first.map(({ service, slot, requests, connections, waiting, unsure }) => {
    return { service, slot, requests, connections, ...(waiting ? { waiting } : {}), ...(unsure ? { unsure } : {}) };
  });
  return traffic.length === 0 ? {} : { open: traffic };
}

function isOpenTraffic(value: unknown): value is OpenTraffic {
  const { service, slot, requests, connections, waiting = 0 } = (value ?? {}) as Partial<Record<string, unknown>>;
  return (
    typeof service === 'string' &&
    typeof slot === 'string' &&
    [requests, connections, waiting].every(Number.isSafeInteger)
  );
}
