// Counts in memory which tokens are used and what is denied, and writes that rarely: each token once a
// day, a new kind of denial within seconds, and its count once a minute.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { put } from '../kv/txn-parts.ts';
import { type Denial, denialsPrefix, lastUseKey } from './acl-use.ts';

const dayMs = 86_400_000;
const soonMs = 2_000;
const laterMs = 60_000;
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
  #hasNewDenials = false;
  #logged = { sinceMs: Number.NEGATIVE_INFINITY, count: 0 };
  #due: { readonly timer: Timer; readonly afterMs: number } | undefined;
  #isFailing = false;
  #isClosed = false;

  constructor(options: UseReportsOptions) {
    this.#options = options;
  }

  used(accessor: string, wallMs: number): void {
    const day = Math.floor(wallMs / dayMs);
    if (day !== this.#day) this.#used.clear();
    this.#day = day;
    if (this.#used.has(accessor)) return;
    this.#used.add(accessor);
    this.#unwritten.set(accessor, day);
    this.#writeAfter(soonMs);
  }

  denied({ need, token, via, wasEnforced }: Omit<Denial, 'count' | 'lastMs'>): void {
    const denial = { token, need: need.slice(0, needCharsMax), via, wasEnforced };
    const key = JSON.stringify(denial);
    const count = (this.#denials.get(key)?.count ?? 0) + 1;
    this.#denials.delete(key);
    this.#denials.set(key, { ...denial, count, lastMs: this.#options.clock.wallMs() });
    if (this.#denials.size > denialsMax) this.#denials.delete(this.#denials.keys().next().value!);
    this.#hasNewDenials = true;
    this.#writeAfter(count === 1 && this.#log(denial) ? soonMs : laterMs);
  }

  close(): void {
    this.#isClosed = true;
    this.#due?.timer.cancel();
  }

  /** Returns false if there were too many. */
  #log({ need, token, via, wasEnforced }: Omit<Denial, 'count' | 'lastMs'>): boolean {
    const { clock, log } = this.#options;
    if (clock.monotonicMs() >= this.#logged.sinceMs + 60_000) this.#logged = { sinceMs: clock.monotonicMs(), count: 0 };
    if (++this.#logged.count > loggedPerMinuteMax) return false;
    log.warn(wasEnforced ? 'ACLs deny a request' : 'ACLs would deny a request', { accessor: token, lacks: need, via });
    return true;
  }

  #writeAfter(wishedMs: number): void {
    const afterMs = this.#isFailing ? laterMs : wishedMs;
    if (this.#isClosed || (this.#due !== undefined && this.#due.afterMs <= afterMs)) return;
    this.#due?.timer.cancel();
    const timer = this.#options.clock.after(afterMs, () => {
      this.#due = undefined;
      void this.#write();
    });
    this.#due = { timer, afterMs };
  }

  async #write(): Promise<void> {
    const { log, reporter, service } = this.#options;
    const run = async (success: m.RequestOp[]): Promise<unknown> =>
      service.txn(m.TxnRequest.create({ success }), outgoingCall({ timeoutMs }));
    try {
      if (this.#hasNewDenials) {
        await run([put(Buffer.from(denialsPrefix + reporter).toString('latin1'), this.#takeDenials())]);
      }
      while (this.#unwritten.size > 0 && !this.#isClosed) {
        const part = [...this.#unwritten].slice(0, tokensPerWrite);
        await run(part.map(([accessor, day]) => unlessStored(lastUseKey(accessor), dayText(day))));
        for (const [accessor, day] of part) if (this.#unwritten.get(accessor) === day) this.#unwritten.delete(accessor);
      }
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing && !this.#isClosed) {
        const advice = 'if permission is denied, run "rollcall auth setup" for this host again';
        log.warn('cannot report the use of tokens, or denials', { error: messageOf(error), advice });
      }
      this.#isFailing = true;
      this.#hasNewDenials = this.#denials.size > 0;
      this.#writeAfter(laterMs);
    }
  }

  #takeDenials(): Buffer {
    this.#hasNewDenials = false;
    return Buffer.from(JSON.stringify([...this.#denials.values()]));
  }
}

function dayText(day: number): string {
  return new Date(day * dayMs).toISOString().slice(0, 10);
}

/** Most hosts find that another has written this day already. */
function unlessStored(key: string, day: string): m.RequestOp {
  const value = Buffer.from(day);
  const compare = [
    m.Compare.create({
      key: Buffer.from(key),
      target: m.CompareCompareTarget.VALUE,
      result: m.CompareCompareResult.EQUAL,
      value,
    }),
  ];
  return m.RequestOp.create({ requestTxn: m.TxnRequest.create({ compare, failure: [put(key, value)] }) });
}
