// Tells operators that a DNS responder or proxy follows the registry, and up to which revision. So
// `service drain` knows who must drop an instance, and when they have. The key belongs to a lease
// and is outside the range that readers watch. It is written at the start, and when a mark of a
// drained instance changes, so a thousand readers cost next to nothing. A proxy also lists what it
// still has open at such instances, and writes again when that changes, until nothing is left.

import { isApiError } from '../../common/api/errors.ts';
import { PutRequest } from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { type Backoff, createBackoff } from '../../common/client/backoff.ts';
import { createLeaseKeeper, type LeaseKeeper } from '../../common/client/lease-keeper.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { type Logger, silentLogger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Random } from '../../common/runtime/random.ts';
import { defaultPrefix } from '../model/key-layout.ts';

/** A reader that was killed counts as one that does not confirm for this long. */
const leaseTtlSeconds = 30;
const retryPauses = { minMs: 200, maxMs: 10_000 } as const;
const callTimeoutMs = 3_000;
const recountMs = 500;
/** Instances in one record. Those with requests come first. */
const openMax = 1_000;

/** What a proxy has open at an instance that gets no new clients. */
export interface OpenTraffic {
  readonly service: string;
  readonly slot: string;
  /** HTTP requests and gRPC calls, which end by themselves. */
  readonly requests: number;
  /** Connections of routes, tunnels and upgrades, which may stay forever. */
  readonly connections: number;
}

/** What a reader says about itself. */
export interface ReaderRecord {
  /** `dns on host-a`. */
  readonly name: string;
  /** Its answers contain all changes up to this revision. */
  readonly revision: number;
  /** How long clients may go on using an answer. */
  readonly ttlSeconds: number;
  /**
   * If it follows only these services: for each, the revision of the newest mark that its answers
   * contain. That counts instead of `revision`.
   */
  readonly follows?: Readonly<Record<string, number>> | undefined;
  /** Absent if there is none, and in the records of older proxies. */
  readonly open?: readonly OpenTraffic[];
}

export interface ReaderPresenceOptions extends Pick<ReaderRecord, 'name' | 'ttlSeconds'> {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly prefix?: string;
  /** The revision of the answers at this moment; 0 before there are any. */
  readonly revision: () => number;
  readonly follows?: () => ReaderRecord['follows'];
  readonly openTraffic?: () => readonly OpenTraffic[];
}

export function readersPrefix(prefix: string = defaultPrefix): string {
  return `${prefix}answering/`;
}

/** `/rollcall/answering/dns-on-host-a~`, the prefix of the records with this name. */
export function readerRecordsOf(name: string, prefix: string = defaultPrefix): string {
  return `${readersPrefix(prefix)}${name.replaceAll(' ', '-')}~`;
}

/** Undefined if the value is not a record. */
export function parseReaderRecord(value: Buffer): ReaderRecord | undefined {
  try {
    const { name, revision, ttlSeconds, open, follows } = JSON.parse(value.toString()) as Partial<
      Record<string, unknown>
    >;
    if (typeof name !== 'string' || typeof revision !== 'number') return undefined;
    const record = {
      name,
      revision,
      ttlSeconds: typeof ttlSeconds === 'number' ? ttlSeconds : 0,
      ...(typeof follows === 'object' && follows !== null && { follows: follows as Record<string, number> }),
    };
    return Array.isArray(open) ? { ...record, open: open.filter(isOpenTraffic) } : record;
  } catch {
    return undefined;
  }
}

function isOpenTraffic(value: unknown): value is OpenTraffic {
  const { service, slot, requests, connections } = (value ?? {}) as Partial<Record<string, unknown>>;
  return typeof service === 'string' && typeof slot === 'string' && [requests, connections].every(Number.isSafeInteger);
}

export class ReaderPresence {
  readonly #options: ReaderPresenceOptions;
  readonly #backoff: Backoff;
  #lease: LeaseKeeper | undefined;
  #isWriting = false;
  #isWanted = false;
  /** Until a failed write is repeated, or the open traffic is counted again. */
  #retry: Timer | undefined;

  constructor(options: ReaderPresenceOptions) {
    this.#options = options;
    this.#backoff = createBackoff({ ...retryPauses, random: options.random });
  }

  start(): void {
    const { clock, random, service } = this.#options;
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

  /** Somebody waits for a change that the answers now contain. */
  changed(): void {
    this.#isWanted = true;
    if (!this.#isWriting) void this.#write();
  }

  /** Operators no longer wait for this process. */
  async close(): Promise<void> {
    const lease = this.#lease;
    this.#lease = undefined;
    this.#retry?.cancel();
    await lease?.revoke(callTimeoutMs).catch(() => {}); // otherwise, it expires
  }

  #openTraffic(): readonly OpenTraffic[] {
    const open = [...(this.#options.openTraffic?.() ?? [])];
    return open.sort((a, b) => b.requests - a.requests).slice(0, openMax);
  }

  #recount(written: string): void {
    this.#retry = this.#options.clock.every(recountMs, () => {
      if (JSON.stringify(this.#openTraffic()) !== written) this.changed();
    });
  }

  async #write(): Promise<void> {
    const { clock, log, name, prefix, revision, service, ttlSeconds } = this.#options;
    this.#isWriting = true;
    this.#retry?.cancel();
    while (this.#isWanted && this.#lease?.leaseId !== undefined) {
      this.#isWanted = false;
      const lease = this.#lease.leaseId;
      const open = this.#openTraffic();
      const record: ReaderRecord = {
        name,
        revision: revision(),
        ttlSeconds,
        follows: this.#options.follows?.(),
        ...(open.length > 0 && { open }),
      };
      const key = Buffer.from(readerRecordsOf(name, prefix) + lease.toString(16));
      const put = PutRequest.create({ key, value: Buffer.from(JSON.stringify(record)), lease });
      try {
        await service.put(put, outgoingCall({ timeoutMs: callTimeoutMs }));
        this.#backoff.reset();
        if (open.length > 0 && !this.#isWanted && this.#lease !== undefined) this.#recount(JSON.stringify(open));
      } catch (error) {
        if (isApiError(error, 'permissionDenied')) {
          log.info('operators cannot wait for this process when they drain instances: run "rollcall auth setup"');
          void this.close();
          break;
        }
        this.#retry = clock.after(this.#backoff.nextMs(), () => this.changed());
        break;
      }
    }
    this.#isWriting = false;
  }
}
