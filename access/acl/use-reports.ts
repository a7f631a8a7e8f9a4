// Counts in memory which tokens are used and what is denied, and writes that rarely: each token once a
// day, a new kind of denial within seconds, and its count once a minute.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { inBackground } from '../../common/wire/api/background-call.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { eitherOr, hasValue, put } from '../../common/wire/api/txn.ts';
import { type Denial, denialRecords, tokenUseRecords } from '../../registry/records/access/acl-records.ts';

const dayMs = 86_400_000;
const soonMs = 2_000;
const laterMs = 60_000;
const retry = { minMs: 10_000, maxMs: 60_000 } as const;
const timeoutMs = 5_000;
/** Within etcd's limit for the operations of a transaction. */
const tokensPerWrite = 100;
const denialsMax = 100;
const loggedPerMinuteMax = 100;
const needCharsMax = 300;

export interface UseReportsOptions extends RoleEnvironment {
  readonly service: Service;
  /** `NODE~ROLE`. */
  readonly reporter: string;
}

export class UseReports {
  readonly #options: UseReportsOptions;
  /** The tokens that were used on `#day`. Only stored ones get here. */
  readonly #used = new Set<string>();
  #day = 0;
  /** By accessor: the day that has yet to be written. */
  readonly #unwritten = new Map<string, number>();
  /** The most recent is the last. */
  readonly #denials = new Map<string, Denial>();
  /** How many denials there have been, and how many of them are written. */
  #counted = 0;
  #written = 0;
  #logged = { sinceMs: Number.NEGATIVE_INFINITY, count: 0 };
  readonly #task: Task;

  constructor(options: UseReportsOptions) {
    this.#options = options;
    this.#task = new Task(options, { name: 'report the use of ACL tokens', retry, run: () => this.#write() });
  }

  used(accessor: string, wallMs: number): void {
    const day = Math.floor(wallMs / dayMs);
    if (day !== this.#day) this.#used.clear();
    this.#day = day;
    if (this.#used.has(accessor)) return;
    this.#used.add(accessor);
    this.#unwritten.set(accessor, day);
    this.#task.want(soonMs);
  }

  denied({ need, token, via, wasEnforced }: Omit<Denial, 'count' | 'lastMs'>): void {
    const denial = { token, need: need.slice(0, needCharsMax), via, wasEnforced };
    const key = JSON.stringify(denial);
    const count = (this.#denials.get(key)?.count ?? 0) + 1;
    this.#denials.delete(key);
    this.#denials.set(key, { ...denial, count, lastMs: this.#options.clock.wallMs() });
    dropOldest(this.#denials, denialsMax);
    this.#counted++;
    this.#task.want(count === 1 && this.#log(denial) ? soonMs : laterMs);
  }

  /** Writes at once, which moves the cluster to its next revision. */
  touch(): void {
    this.#counted++;
    this.#task.want();
  }

  close(): void {
    void this.#task.stop();
  }

  /** Returns false if there were too many. */
  #log({ need, token, via, wasEnforced }: Omit<Denial, 'count' | 'lastMs'>): boolean {
    const { clock, log } = this.#options;
    if (clock.monotonicMs() >= this.#logged.sinceMs + 60_000) this.#logged = { sinceMs: clock.monotonicMs(), count: 0 };
    if (++this.#logged.count > loggedPerMinuteMax) return false;
    log.warn(wasEnforced ? 'ACLs deny a request' : 'ACLs would deny a request', { accessor: token, lacks: need, via });
    return true;
  }

  async #write(): Promise<void> {
    const { reporter, service } = this.#options;
    const run = async (success: m.RequestOp[]): Promise<unknown> =>
      service.txn(m.TxnRequest.create({ success }), outgoingCall({ metadata: inBackground, timeoutMs }));
    const counted = this.#counted;
    if (counted > this.#written)
      await run([put(denialRecords.key(reporter), JSON.stringify([...this.#denials.values()]))]);
    this.#written = counted;
    while (this.#unwritten.size > 0 && !this.#task.isStopped) {
      const part = [...this.#unwritten].slice(0, tokensPerWrite);
      await run(part.map(([accessor, day]) => unlessStored(tokenUseRecords.key(accessor), dayText(day))));
      for (const [accessor, day] of part) if (this.#unwritten.get(accessor) === day) this.#unwritten.delete(accessor);
    }
  }
}

function dayText(day: number): string {
  return new Date(day * dayMs).toISOString().slice(0, 10);
}

/** Most hosts find that another has written this day already. */
function unlessStored(key: string, day: string): m.RequestOp {
  return eitherOr([hasValue(key, day)], [], [put(key, day)]);
}
