// Decides when this process writes what its clients ask for. A new use is written at once, within a
// budget; steady use is written again only to show that the record is still kept.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { TokenBucket } from '../../common/runtime/limits/token-bucket.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { inBackground } from '../../common/wire/api/background-call.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { get, isUnchanged, put } from '../../common/wire/api/txn.ts';
import { type Reporter, reporterKey } from '../records/reports/usage-keys.ts';
import {
  coveredUntilMs,
  demandKey,
  inUseMs,
  type UsageRecord,
  type Use,
  usageRecords,
  usageRenewalMs,
} from '../records/reports/usage-record.ts';
import { type Counted, HostUsage } from './host-usage.ts';
import { idleMs } from './use-table.ts';

const sweepMs = 5_000;
/** A program that starts asks for several services. The report waits for a pause, or for the next sweep. */
const gatherMs = 400;
const newUses = { burst: 5, perSecond: 1 / 20 } as const;
/** For names that do not exist, and for uses that come back after a pause. */
const otherNews = { burst: 8, perSecond: 1 / 120 } as const;
/** The report that a use has ended waits for this long after the last write. */
const endedMs = inUseMs - idleMs - sweepMs;
/** A shorter time without a report is a restart. */
const gapMs = 3_600_000;
/** A wall clock that has jumped is usually corrected within this time. */
const distrustMs = 86_400_000;
const timeoutMs = 5_000;
const lastWriteMs = 1_000;
const retry = { minMs: 4_000, maxMs: 60_000 } as const;

export interface UsageReporterOptions extends TaskEnvironment {
  readonly service: Pick<Service, 'txn'>;
  readonly prefix: string;
  readonly reporter: Reporter;
  readonly datacenter: string;
  /** Over which time the fleet spreads its reports. Default: 0. */
  readonly jitterMs?: () => number;
}

interface Written {
  /** The keys of the ongoing uses. */
  readonly ongoing: ReadonlySet<string>;
  /** The keys of real uses that were ongoing in this process, and are still in the record. */
  readonly announced: ReadonlySet<string>;
  /** On the monotonic clock. */
  readonly atMs: number;
  readonly renewAfterMs: number;
}

export class UsageReporter {
  readonly usage: HostUsage;
  readonly #options: UsageReporterOptions;
  readonly #key: string;
  readonly #budgets: Readonly<Record<'newUses' | 'otherNews', TokenBucket>>;
  readonly #task: Task;
  #sinceMs: number;
  /** The revision of the stored record, as far as this process knows. */
  #modRevision = 0;
  #written: Written | undefined;
  #timer: Timer | undefined;
  #gathering: Timer | undefined;
  /** The wall clock minus the monotonic one, and since when on the latter it has been about that. */
  #offset: { readonly ms: number; readonly sinceMs: number };

  constructor(options: UsageReporterOptions) {
    const { clock, datacenter, prefix, reporter } = options;
    const nowMs = clock.monotonicMs();
    this.#options = options;
    this.#key = usageRecords.under(prefix).key(reporterKey(reporter));
    this.#budgets = { newUses: new TokenBucket(newUses, nowMs), otherNews: new TokenBucket(otherNews, nowMs) };
    this.#task = new Task(options, { name: 'report which services are used', retry, run: () => this.#write() });
    this.#sinceMs = clock.wallMs();
    this.#offset = { ms: this.#sinceMs - nowMs, sinceMs: Number.NEGATIVE_INFINITY };
    this.usage = new HostUsage({ datacenter, onNews: () => this.#gather() });
  }

  start(): void {
    this.#timer = this.#options.clock.every(sweepMs, () => this.#review());
    this.#gather();
  }

  /** Writes when each use was last seen. Never rejects. */
  async close(): Promise<void> {
    if (this.#timer === undefined) return;
    this.#timer.cancel();
    this.#timer = undefined;
    this.#gathering?.cancel();
    await atMost(this.#options.clock, lastWriteMs, this.#task.finish());
  }

  #gather(): void {
    const { clock, random } = this.#options;
    if (this.#timer === undefined) return;
    this.#gathering?.cancel();
    this.#gathering = clock.after(gatherMs * (1 + random.next()), () => {
      this.#gathering = undefined;
      this.#review();
    });
  }

  #review(): void {
    const { clock, jitterMs, random } = this.#options;
    const counted = this.#sweep(clock.wallMs());
    const spreadMs = jitterMs?.() ?? 0;
    if (this.#task.isIdle && this.#isDue(counted)) this.#task.want(spreadMs && spreadMs * random.next());
  }

  #sweep(wallMs: number): Counted {
    const nowMs = this.#options.clock.monotonicMs();
    if (Math.abs(wallMs - nowMs - this.#offset.ms) > gapMs) this.#offset = { ms: wallMs - nowMs, sinceMs: nowMs };
    return this.usage.sweep(wallMs, nowMs - this.#offset.sinceMs >= distrustMs);
  }

  #isDue(counted: Counted): boolean {
    const written = this.#written;
    const nowMs = this.#options.clock.monotonicMs();
    if (written === undefined || nowMs - written.atMs >= written.renewAfterMs) return true;
    const real = keysOf(counted.uses);
    const isNew = ongoingKeys(counted.uses).some((key) => !written.announced.has(key));
    // Its client has turned out to read everything.
    const isWithdrawn = [...written.announced].some((key) => !real.has(key));
    if (isNew || isWithdrawn) return this.#budgets.newUses.take(nowMs);
    const ongoing = allOngoing(counted);
    if ([...ongoing].some((key) => !written.ongoing.has(key))) return this.#budgets.otherNews.take(nowMs);
    return ongoing.size < written.ongoing.size && nowMs - written.atMs >= endedMs;
  }

  async #write(): Promise<void> {
    const isLast = this.#task.isStopped;
    const withinMs = isLast ? lastWriteMs : timeoutMs;
    if (!(await this.#replace(withinMs, isLast)) && !(await this.#replace(withinMs, isLast))) {
      throw new Error('another process writes the same key');
    }
  }

  /** Resolves with false if another process has written the record, whose uses are then taken over. */
  async #replace(withinMs: number, isLast: boolean): Promise<boolean> {
    const { clock, datacenter, random, service } = this.#options;
    const writtenMs = clock.wallMs();
    const counted = this.#sweep(writtenMs);
    const record = { datacenter, sinceMs: this.#sinceMs, writtenMs, ...(isLast ? stopped(counted) : counted) };
    const [key, modRevision] = [Buffer.from(this.#key), this.#modRevision];
    const request = m.TxnRequest.create({
      compare: [isUnchanged(key, modRevision)],
      success: [put(key, JSON.stringify(record satisfies UsageRecord))],
      failure: [get(key)],
    });
    const call = outgoingCall({ metadata: isLast ? undefined : inBackground, timeoutMs: withinMs });
    const { header, responses, succeeded } = await service.txn(request, call);
    if (!succeeded) {
      this.#takeOver(responses[0]?.responseRange?.kvs[0]);
      return false;
    }
    const earlier = [...keysOf(counted.uses)].filter((each) => this.#written?.announced.has(each));
    this.#modRevision = header?.revision ?? 0;
    this.#written = {
      ongoing: allOngoing(counted),
      announced: new Set([...earlier, ...ongoingKeys(counted.uses)]),
      atMs: clock.monotonicMs(),
      renewAfterMs: usageRenewalMs * (0.7 + 0.2 * random.next()),
    };
    return true;
  }

  #takeOver(kv: m.KeyValue | undefined): void {
    const stored = kv && usageRecords.parse(kv.value);
    this.#modRevision = kv?.modRevision ?? 0;
    if (stored === undefined) return;
    this.usage.addPast(stored, this.#options.clock.wallMs());
    if (this.#sinceMs - coveredUntilMs(stored) <= gapMs) this.#sinceMs = Math.min(this.#sinceMs, stored.sinceMs);
  }
}

function keysOf(uses: readonly Use[]): Set<string> {
  return new Set(uses.map(demandKey));
}

function ongoingKeys(uses: readonly Use[]): string[] {
  return uses.filter(({ isOngoing }) => isOngoing).map(demandKey);
}

function allOngoing(counted: Counted): Set<string> {
  const parts = ['uses', 'missing', 'scanners'] as const;
  return new Set(parts.flatMap((part) => ongoingKeys(counted[part]).map((key) => `${part} ${key}`)));
}

function stopped({ missing, overflowMs, scanners, uses }: Counted): Counted & Pick<UsageRecord, 'isStopped'> {
  const ended = (all: readonly Use[]): Use[] => all.map((use) => ({ ...use, isOngoing: undefined }));
  return { isStopped: true, overflowMs, uses: ended(uses), missing: ended(missing), scanners: ended(scanners) };
}
