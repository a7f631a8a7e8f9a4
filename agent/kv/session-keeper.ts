// What the agent does for the sessions of its node, whichever agent created them. It keeps those
// alive that no client renews, so they end some time after the agent does, but outlive its restart.
// And it ends a session when one of its checks is critical or gone.

import { createMirror, type Mirror } from '../../common/client/mirror.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { CheckStatus } from '../../registry/model/instance.ts';
import { nodeSessionsPrefix } from '../../registry/model/kv-layout.ts';
import { renewLeases } from '../../registry/publish/renew-leases.ts';
import { agentSessionTtlMs, boundChecks, isKeptByAgent, readSession, type Session } from './session.ts';
import type { SessionStore } from './session-store.ts';

const renewPeriodMs = agentSessionTtlMs / 3;
const renewTimeoutMs = 5000;
/**
 * Checks start as critical and services may be registered again, so after its own start, the agent
 * waits this long before it believes that a check has failed that it has not seen healthy.
 */
const settlingMs = 30_000;
/** By default, an agent may not read sessions, and asks again after this time. */
const deniedPauseMs = 300_000;
const deleteEvent = 1;

export interface SessionKeeperOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly node: string;
  readonly sessions: Pick<SessionStore, 'end'>;
  /** The checks of this node and of its services, by id. */
  readonly checks: () => ReadonlyMap<string, CheckStatus>;
}

export class SessionKeeper {
  readonly #options: SessionKeeperOptions;
  readonly #startedAtMs: number;
  readonly #sessions = new Map<string, Session>();
  readonly #ending = new Set<string>();
  /** Checks of sessions that were healthy since this agent started. */
  #healthy = new Set<string>();
  #mirror: Mirror;
  #retry: Timer | undefined;
  readonly #timers: readonly Timer[];

  constructor(options: SessionKeeperOptions) {
    const { clock } = options;
    this.#options = options;
    this.#startedAtMs = clock.monotonicMs();
    this.#mirror = this.#follow();
    this.#timers = [
      clock.every(renewPeriodMs, () => {
        void this.renew();
        // The cluster may have been away when a check failed.
        this.checksChanged();
      }),
      clock.after(settlingMs, () => this.checksChanged()),
    ];
  }

  /**
   * Resolves when the sessions that the agent keeps have a whole TTL again, or after a few seconds.
   */
  renew(): Promise<void> {
    const { clock, service } = this.#options;
    const leases = [...this.#sessions.values()].filter(isKeptByAgent).map(({ lease }) => lease);
    return renewLeases(service, leases, { clock, timeoutMs: renewTimeoutMs });
  }

  /** Must be called when `checks` may give another result. */
  checksChanged(): void {
    const { clock, log, sessions } = this.#options;
    const bound = [...this.#sessions.values()].filter((session) => boundChecks(session).length > 0);
    if (bound.length === 0) return;
    const checks = this.#options.checks();
    const isSettled = clock.monotonicMs() - this.#startedAtMs >= settlingMs;
    const healthy = new Set<string>();
    for (const session of bound) {
      for (const check of boundChecks(session)) {
        const status = checks.get(check);
        const isFailing = status === undefined || status === 'critical';
        if (!isFailing || this.#healthy.has(check)) healthy.add(check);
        if (!isFailing || this.#ending.has(session.id) || !(isSettled || healthy.has(check))) continue;
        log.info('a session ends because of its check', { session: session.id, check, status: status ?? 'gone' });
        this.#ending.add(session.id);
        sessions
          .end(session)
          .catch((error: unknown) => log.warn('could not end a session; retrying', { error: messageOf(error) }))
          .finally(() => this.#ending.delete(session.id));
      }
    }
    this.#healthy = healthy;
  }

  /** Somebody has created a session through this agent, so it must have the permission by now. */
  lookAgain(): void {
    if (this.#retry === undefined) return;
    this.#retry.cancel();
    this.#retry = undefined;
    this.#mirror = this.#follow();
  }

  close(): void {
    this.#mirror.close();
    this.#retry?.cancel();
    for (const timer of this.#timers) timer.cancel();
  }

  #follow(): Mirror {
    const { clock, log, node, random, service } = this.#options;
    let mayBeOutdated = false;
    const mirror = createMirror(service, {
      clock,
      random,
      log,
      prefix: Buffer.from(nodeSessionsPrefix(node), 'latin1'),
      onSnapshot: (kvs) => {
        mayBeOutdated = false;
        this.#sessions.clear();
        for (const kv of kvs) this.#add(kv);
        if (kvs.length > 0) void this.renew();
        this.checksChanged();
      },
      onChange: (events) => {
        for (const { type, kv } of events) {
          if (kv === undefined) continue;
          if (type === deleteEvent) this.#sessions.delete(kv.key.toString('latin1'));
          else this.#add(kv);
        }
        this.checksChanged();
      },
      onConnection: (state, error) => {
        // A restored cluster that has passed the last revision looks like the old one.
        if (state === 'live' && mayBeOutdated) {
          mirror.close();
          this.#mirror = this.#follow();
          return;
        }
        mayBeOutdated ||= state === 'lost';
        if (error === undefined || !/permission denied/.test(error.message)) return;
        mirror.close();
        this.#retry = clock.after(deniedPauseMs, () => this.lookAgain());
      },
    });
    return mirror;
  }

  #add(kv: KeyValue): void {
    const key = kv.key.toString('latin1');
    this.#sessions.set(key, readSession({ ...kv, key }));
  }
}
