// Consul's lock for `lock --agent`, through the API of an agent. It is the lock that `consul lock NAME` takes: a session
// holds the key `NAME/.lock`. agent/kv/DESIGN.md has the rules of sessions.

import { once } from 'node:events';
import { posix } from 'node:path';
import * as v from 'valibot';
import type { Timer } from '../../common/runtime/clock.ts';
import { jsonAs } from '../../common/runtime/json-in.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { apiEntries, entryTarget } from '../../registry/kv/api-entries.ts';
import { keyBytes } from '../../registry/records/kv/kv-records.ts';
import { exitCodes, failure, RemoteError } from '../exit-error.ts';
import { bytesOf, printableBytes } from '../format/byte-text.ts';
import type { AgentRequest, LocalAgent } from '../local-agent.ts';
import type { Session } from '../session.ts';
import { holdLeftMs, holdValue } from './hold.ts';
import { heldByOther, type JobLock, type LockWish } from './job-lock.ts';

/** Consul's clients refuse to use a key with other flags as a lock. */
const lockFlags = 0x2ddccbc058a50c18n;
/** The shortest that the API accepts. */
const ttlMsMin = 10_000;
/** After a session has ended, nobody gets its lock for this time. Its holder uses a third to notice that. */
const lockDelayMs = 15_000;
const delayLeftMs = (lockDelayMs * 2) / 3;
const watchMs = 60_000;
const answerMs = 5_000;
const retryMs = 1_000;

export async function takeConsulLock(session: Session, agent: LocalAgent, wish: LockWish): Promise<JobLock> {
  const lock = new ConsulLock(session, agent, wish);
  await lock.acquire().catch((error: unknown) => lock.close().then(() => Promise.reject(error)));
  return lock;
}

class ConsulLock implements JobLock {
  readonly #session: Session;
  readonly #agent: LocalAgent;
  readonly #wish: LockWish;
  /** In latin1. */
  readonly #key: string;
  readonly #ttlMs: number;
  readonly #loss = new AbortController();
  readonly #interrupt = new AbortController();
  readonly #closing = new AbortController();
  #id = '';
  /** The sessions to which `#handOver` may have passed the lock. */
  readonly #heirs = new Set<string>();
  /** In uptime: until then, nobody else can have the lock unless somebody ends the session. */
  #safeUntilMs = 0;
  #timer: Timer | undefined;
  #listener = (): void => {};
  /** The value of the key; empty without a hold. */
  #hold = '';

  constructor(session: Session, agent: LocalAgent, wish: LockWish) {
    [this.#session, this.#agent, this.#wish] = [session, agent, wish];
    this.#key = posix.join(`/${bytesOf(wish.name).toString('latin1')}`, '.lock').slice(1);
    this.#ttlMs = Math.max(ttlMsMin, wish.ttlSeconds * 1000);
    session.onInterrupt(() => this.#interrupt.abort(failure('context canceled')));
  }

  get mark(): JobLock['mark'] {
    return { name: 'CONSUL_LOCK_SESSION', value: this.#id };
  }

  get variables(): JobLock['variables'] {
    return { CONSUL_LOCK_HELD: 'true', [this.mark.name]: this.#id };
  }

  safeUntilMs(): number {
    return this.#safeUntilMs;
  }

  onChange(listener: () => void): void {
    this.#listener = listener;
  }

  async acquire(): Promise<void> {
    const { clock, uptimeMs } = this.#session;
    const [askedMs, endMs] = [uptimeMs(), clock.monotonicMs() + this.#wish.waitMs];
    this.#id = await this.#createSession({ ttlMs: this.#ttlMs, delayMs: lockDelayMs });
    this.#renewed(askedMs);
    const signal = AbortSignal.any([this.#interrupt.signal, this.#loss.signal]);
    for (let read = await this.#read(); ;) {
      const { entry, index } = read;
      if (entry !== undefined && entry.flags !== lockFlags) throw failure(`the key ${entry.key} is not a lock`);
      const holdMs = holdLeftMs(clock, entry?.value ?? '');
      const holder = entry?.holder?.session;
      // A job may outlast its hold, so only the session that the value names is released.
      if (holdMs === 0 && holder !== undefined && `${entry?.value}`.endsWith(` ${holder}`)) {
        await this.#change({ release: holder });
        read = await this.#read();
        continue;
      }
      const isFree = holder === undefined && !holdMs;
      this.#hold = this.#wish.holdMs > 0 ? holdValue(clock, this.#wish.holdMs) : '';
      if (isFree && (await this.#change({ acquire: this.#id }, this.#hold))) break;
      const leftMs = endMs - clock.monotonicMs();
      if (leftMs <= 0) throw heldByOther(this.#wish);
      // The end of a lock delay changes no key, and neither does that of a hold.
      const waitMs = Math.ceil(Math.min(leftMs, isFree ? retryMs : watchMs, holdMs || watchMs));
      read = await this.#read({ index, waitMs, signal }).catch(() => sleep(clock, retryMs).then(() => read));
      signal.throwIfAborted();
    }
    void this.#watch();
  }

  async holdUntilInterrupt(): Promise<void> {
    this.#session.out.write(`${printableBytes(keyBytes(this.#key))}\n`);
    const over = AbortSignal.any([this.#interrupt.signal, this.#loss.signal]);
    if (!over.aborted) await once(over, 'abort');
    this.#loss.signal.throwIfAborted();
  }

  unlock(): Promise<boolean> {
    const leftMs = holdLeftMs(this.#session.clock, this.#hold);
    return leftMs ? this.#handOver(leftMs) : this.#change({ release: this.#id });
  }

  /** Keeps out clients that know nothing of holds, with a session that nobody renews. That ends after twice its TTL. */
  async #handOver(ms: number): Promise<boolean> {
    const holder = (await this.#read()).entry?.holder?.session;
    // The answer to an earlier attempt may have been lost.
    if (holder !== this.#id) return holder !== undefined && this.#heirs.has(holder);
    const heir = await this.#createSession({ ttlMs: Math.max(ttlMsMin, ms / 2), delayMs: 0 });
    this.#heirs.add(heir);
    const key = JSON.stringify(`${keyBytes(this.#key)}`);
    const value = Buffer.from(`${this.#hold} ${heir}`).toString('base64');
    // JSON.stringify cannot write a number of 64 bits.
    const step = (verb: string, id: string): string =>
      `{"KV":{"Verb":"${verb}","Key":${key},"Value":"${value}","Flags":${lockFlags},"Session":${JSON.stringify(id)}}}`;
    await this.#put('/v1/txn', { body: `[${step('unlock', this.#id)},${step('lock', heir)}]` });
    return true;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#timer?.cancel();
    // A session that cannot be destroyed expires by itself.
    if (this.#id !== '') await this.#put(`/v1/session/destroy/${this.#id}`).catch(() => {});
  }

  async #createSession({ delayMs, ttlMs }: Record<'delayMs' | 'ttlMs', number>): Promise<string> {
    const times = { TTL: `${Math.ceil(ttlMs / 1000)}s`, LockDelay: `${Math.ceil(delayMs)}ms` };
    const body = JSON.stringify({ Name: `rollcall lock ${this.#wish.name}`.slice(0, 200), NodeChecks: [], ...times });
    const created = jsonAs(v.object({ ID: v.string() }), (await this.#put('/v1/session/create', { body })).text);
    if (created === undefined) throw failure('--agent: this is not the API of an agent');
    return created.ID;
  }

  /** `askedMs`: when the request was sent that the agent has confirmed. */
  #renewed(askedMs: number): void {
    if (this.#loss.signal.aborted) return;
    this.#safeUntilMs = askedMs + this.#ttlMs + lockDelayMs / 3 + this.#wish.graceMs;
    this.#listener();
    this.#renewAfter(this.#ttlMs / 3);
  }

  #renewAfter(pauseMs: number): void {
    const { clock, uptimeMs } = this.#session;
    if (this.#closing.signal.aborted) return;
    const leftMs = (): number => this.#safeUntilMs - this.#wish.graceMs - uptimeMs();
    this.#timer = clock.after(Math.max(0, Math.min(pauseMs, leftMs())), () => {
      if (leftMs() <= 0) return this.#lose(this.#wish.graceMs);
      const askedMs = uptimeMs();
      this.#renew(Math.ceil(Math.min(answerMs, leftMs()))).then(
        (exists) => (exists ? this.#renewed(askedMs) : this.#lose(delayLeftMs)),
        () => this.#renewAfter(retryMs),
      );
    });
  }

  /** Notices that somebody has deleted the key, or ended the session. The renewals notice an agent that is away. */
  async #watch(): Promise<void> {
    const { signal } = this.#closing;
    for (let index = 0; !signal.aborted;) {
      const read = await this.#read({ index, waitMs: watchMs, signal }).catch(() => undefined);
      if (read !== undefined && read.entry?.holder?.session !== this.#id) {
        // Only the end of the session begins a lock delay. A key that was deleted or released is free at once.
        const mayBeDelayed = read.entry !== undefined && read.entry.holder === undefined;
        return this.#lose(mayBeDelayed && !(await this.#renew(retryMs).catch(() => true)) ? delayLeftMs : 0);
      }
      index = read?.index ?? 0;
      if (read === undefined && !signal.aborted) await sleep(this.#session.clock, retryMs);
    }
  }

  /** Resolves with whether the session exists. */
  async #renew(timeoutMs: number): Promise<boolean> {
    return (await this.#put(`/v1/session/renew/${this.#id}`, { timeoutMs, signal: this.#closing.signal })).isFound;
  }

  /** `leftMs`: for how long nobody else can get the lock. */
  #lose(leftMs: number): void {
    this.#safeUntilMs = Math.min(this.#safeUntilMs, this.#session.uptimeMs() + Math.min(leftMs, this.#wish.graceMs));
    this.#listener();
    this.#loss.abort(failure('session expired'));
  }

  async #read({ index = 0, waitMs = 0, signal }: { index?: number; waitMs?: number; signal?: AbortSignal } = {}) {
    const target = entryTarget(this.#key, index === 0 ? {} : { index: String(index), wait: `${waitMs}ms` });
    // The agent adds up to a sixteenth to a wait.
    const answer = await this.#request({ target, signal, timeoutMs: answerMs + Math.ceil(waitMs * 1.1) });
    return { entry: apiEntries(answer.text).at(0), index: answer.index };
  }

  async #change(condition: Readonly<Record<string, string>>, body = ''): Promise<boolean> {
    const { text } = await this.#put(entryTarget(this.#key, { ...condition, flags: String(lockFlags) }), { body });
    return text.trim() === 'true';
  }

  /** No error of the agent is about this command's own settings for the cluster. */
  #request(request: AgentRequest): ReturnType<LocalAgent['request']> {
    return this.#agent
      .request(request)
      .catch((cause: Error) => Promise.reject(new RemoteError(exitCodes.error, cause.message, { cause })));
  }

  #put(target: string, more: Partial<AgentRequest> = {}): ReturnType<LocalAgent['request']> {
    return this.#request({ method: 'PUT', target, timeoutMs: answerMs, ...more });
  }
}
