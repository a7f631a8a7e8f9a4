// Tells operators that a DNS responder or proxy follows the registry, and up to which revision. So
// `service drain` knows who must drop an instance, and when they have. The key belongs to a lease
// and is outside the range that readers watch. It is written at the start, and when a mark of a
// drained instance changes, at a random moment within the time that the mark names. A proxy also
// lists what it still has open at such instances, and writes again when that changes, until nothing
// is left. It also lists the instances that fail for it (../usage/DESIGN.md).

import { createLeaseKeeper, type LeaseKeeper } from '../../common/client/lease-keeper.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { type Logger, silentLogger } from '../../common/log.ts';
import { type Backoff, createBackoff } from '../../common/runtime/backoff.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { DeleteRangeRequest, PutRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { defaultPrefix } from '../model/key-layout.ts';
import type { Complaint } from '../model/proxy-reports.ts';
import type { Reporter } from '../model/usage-keys.ts';

/** A reader that was killed counts as one that does not confirm for this long. */
const leaseTtlSeconds = 30;
const retryPauses = { minMs: 200, maxMs: 10_000 } as const;
const callTimeoutMs = 3_000;
const recountMs = 500;
/** Half of the time for which `service drain` waits by default. */
const spreadMaxMs = 15_000;
/** Instances in one record. Those with requests come first. */
const openMax = 1_000;

/** What a proxy has open at an instance that gets no new clients. */
export interface OpenTraffic {
  readonly service: string;
  readonly slot: string;
  /** Only for an instance in another datacenter, and never stored. */
  readonly datacenter?: string | undefined;
  /** HTTP requests and gRPC calls, which end by themselves. */
  readonly requests: number;
  /** Connections of routes, tunnels and upgrades, which may stay forever. */
  readonly connections: number;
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
  /** It keeps no copy of the registry or of the ACLs on disk. */
  readonly lacksDataDir?: true;
  /** The ACLs do not have the token with which it answers DNS. */
  readonly lacksToken?: true;
  /** The token of DNS may read no instance. */
  readonly lacksRights?: true;
  /** The instances that fail for its proxy. `parseReaderRecord` leaves them out. */
  readonly complaints?: readonly Complaint[];
  /** How long clients may go on using an answer. */
  readonly ttlSeconds: number;
}

/** Why a DNS responder answers no name under ACLs. */
export type DnsLack = keyof Pick<ReaderState, 'lacksToken' | 'lacksRights'>;

/** What a reader says about itself, in its own cluster. */
export interface ReaderRecord extends ReaderState {
  /** `dns on host-a`. */
  readonly name: string;
}

export interface ReaderPresenceOptions extends Pick<ReaderRecord, 'name'> {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly prefix?: string;
  readonly state: () => ReaderState;
}

export function readersPrefix(prefix: string = defaultPrefix): string {
  return `${prefix}answering/`;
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
  try {
    const fields = JSON.parse(value.toString()) as Fields;
    const { lacksDataDir, lacksRights, lacksToken, name, remotes, ttlSeconds } = fields;
    const position = positionOf(fields);
    if (typeof name !== 'string' || position === undefined) return undefined;
    const record = { name, ...position, ttlSeconds: typeof ttlSeconds === 'number' ? ttlSeconds : 0 };
    if (!Array.isArray(remotes)) return record;
    const read = (remote: Fields): RemotePosition[] => {
      const there = positionOf(remote);
      return there === undefined ? [] : [{ ...there, clusterId: String(remote.clusterId) }];
    };
    const lacks: Partial<ReaderRecord> = {
      ...(lacksDataDir === true && { lacksDataDir }),
      ...(lacksToken === true && { lacksToken }),
      ...(lacksRights === true && { lacksRights }),
    };
    return { ...record, remotes: remotes.flatMap(read), ...lacks };
  } catch {
    return undefined;
  }
}

type Fields = Partial<Record<string, unknown>>;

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
  const traffic = first.map(({ service, slot, requests, connections }) => ({ service, slot, requests, connections }));
  return traffic.length === 0 ? {} : { open: traffic };
}

/** Empty if nothing is open. */
function openText({ open, remotes = [] }: ReaderState): string {
  return [open, ...remotes.map((remote) => remote.open)].map((each) => (each ? JSON.stringify(each) : '')).join('');
}

function isOpenTraffic(value: unknown): value is OpenTraffic {
  const { service, slot, requests, connections } = (value ?? {}) as Partial<Record<string, unknown>>;
  return typeof service === 'string' && typeof slot === 'string' && [requests, connections].every(Number.isSafeInteger);
}

export class ReaderPresence {
  readonly #options: ReaderPresenceOptions;
  readonly #backoff: Backoff;
  #lease: LeaseKeeper | undefined;
  /** Set if the record is under the lease of the agent in this process. */
  #borrowed: { leaseId: bigint | undefined } | undefined;
  #state: 'new' | 'started' | 'closed' = 'new';
  /** The key of the last put. */
  #key: Buffer | undefined;
  #writing: Promise<unknown> | undefined;
  /** Runs until this reader's turn to confirm a mark. */
  #turn: Timer | undefined;
  #spreadMs = 0;
  #isWriting = false;
  #isWanted = false;
  /** Until a failed write is repeated, or the open traffic is counted again. */
  #retry: Timer | undefined;

  constructor(options: ReaderPresenceOptions) {
    this.#options = options;
    this.#backoff = createBackoff({ ...retryPauses, random: options.random });
  }

  /**
   * The agent of this process keeps a lease alive anyway. Returns what it must call with each of its
   * leases, or undefined if they last so long that a killed process would delay drains.
   */
  offerLease(ttlMs: number): ((leaseId: bigint | undefined) => void) | undefined {
    if (this.#state !== 'new' || ttlMs > leaseTtlSeconds * 1000) return undefined;
    this.#borrowed = { leaseId: undefined };
    return (leaseId) => {
      this.#borrowed = { leaseId };
      if (leaseId !== undefined) this.changed();
    };
  }

  start(): void {
    const { clock, random, service } = this.#options;
    this.#state = 'started';
    if (this.#borrowed !== undefined) {
      this.changed();
      return;
    }
    this.#lease = createLeaseKeeper(service, {
      clock,
      random,
      log: silentLogger,
      ttlSeconds: leaseTtlSeconds,
      resumes: true,
      onGranted: () => this.changed(),
      onLost: () => {},
    });
  }

  /** A mark has changed, and its readers confirm that within `spreadMs`. */
  marked(spreadMs: number): void {
    const { clock, random } = this.#options;
    this.#spreadMs = Math.min(spreadMaxMs, spreadMs);
    if (spreadMs === 0) this.changed();
    else if (this.#state === 'started')
      this.#turn ??= clock.after(random.next() * this.#spreadMs, () => this.changed());
  }

  /** Somebody waits for a change that the answers now contain. */
  changed(): void {
    this.#turn?.cancel();
    this.#turn = undefined;
    this.#isWanted = true;
    if (!this.#isWriting) this.#writing = this.#write();
  }

  /** Operators no longer wait for this process. */
  async close(): Promise<void> {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#turn?.cancel();
    this.#retry?.cancel();
    await (this.#lease?.revoke(callTimeoutMs) ?? this.#delete()).catch(() => {}); // otherwise, it expires
  }

  /** An agent leaves its lease to its successor. */
  async #delete(): Promise<void> {
    if (this.#key === undefined) return;
    await this.#writing;
    const request = DeleteRangeRequest.create({ key: this.#key });
    await this.#options.service.deleteRange(request, outgoingCall({ timeoutMs: callTimeoutMs }));
  }

  get #leaseId(): bigint | undefined {
    return this.#state === 'started' ? (this.#borrowed ?? this.#lease)?.leaseId : undefined;
  }

  #recount(written: string): void {
    this.#retry = this.#options.clock.every(Math.max(recountMs, this.#spreadMs), () => {
      if (this.#turn === undefined && openText(this.#options.state()) !== written) this.changed();
    });
  }

  async #write(): Promise<void> {
    const { clock, log, name, prefix, service, state } = this.#options;
    this.#isWriting = true;
    this.#retry?.cancel();
    while (this.#isWanted && this.#leaseId !== undefined) {
      this.#isWanted = false;
      const lease = this.#leaseId;
      const record: ReaderRecord = { name, ...state() };
      const open = openText(record);
      const key = Buffer.from(readerRecordsOf(name, prefix) + lease.toString(16));
      this.#key = key;
      const put = PutRequest.create({ key, value: Buffer.from(JSON.stringify(record)), lease });
      try {
        await service.put(put, outgoingCall({ timeoutMs: callTimeoutMs }));
        this.#backoff.reset();
        if (open !== '' && !this.#isWanted && this.#state === 'started') this.#recount(open);
      } catch (error) {
        if (isApiError(error, 'permissionDenied')) {
          log.info('operators cannot wait for this process when they drain instances: run "rollcall auth setup"');
          this.#key = undefined;
          void this.close();
          break;
        }
        if (this.#state === 'closed') break;
        this.#retry = clock.after(this.#backoff.nextMs(), () => this.changed());
        break;
      }
    }
    this.#isWriting = false;
  }
}
