// What the agent does for the sessions of its node, whichever agent created them. It keeps those
// alive that no client renews, so they end some time after the agent does, and outlive its restart but no
// reboot. And it ends a session when one of its checks is critical or gone. Those without a TTL or a check end
// only if the host leaves and stays away.

import { isDenied } from '../../common/client/is-denied.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { renewLeases } from '../../common/client/renew-leases.ts';
import { followKeys } from '../../common/client/watch/follow-keys.ts';
import type { Mirror } from '../../common/client/watch/mirror.ts';
import { WatchStream } from '../../common/client/watch/watch-stream.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isEndless, moveSessionsOf } from '../../registry/kv/node-sessions.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';
import { nodeSessionsPrefix } from '../../registry/records/kv/kv-records.ts';
import { agentSessionTtlMs, boundChecks, isKeptByAgent, readSession, type Session } from './session.ts';
import { sessionsInUse } from './session-limit.ts';
import type { SessionStore } from './session-store.ts';

const renewPeriodMs = agentSessionTtlMs / 3;
const renewTimeoutMs = 5000;
/** A host that leaves waits this long for its sessions. Those that it has not reached end with the sweep. */
const leavePatienceMs = 3000;
/** A renewal that waited for the next period would leave a holder too little time to notice a later loss. */
const renewRetryMs = 1000;
/**
 * Checks start as critical and services may be registered again, so after its own start, the agent
 * waits this long before it believes that a check has failed that it has not seen healthy.
 */
const settlingMs = 30_000;
/** The keepalives of the agent notice a dead member. */
const silenceMs = 60_000;
/** By default, an agent may not read sessions, and asks again after this time. */
const deniedPauseMs = 300_000;

export interface SessionKeeperOptions extends TaskEnvironment {
  readonly service: Service;
  readonly node: string;
  /** Differs after a reboot, which has ended the programs that hold the sessions. Empty if it is not known. */
  readonly bootId?: string | undefined;
  readonly sessions: Pick<SessionStore, 'end'>;
  /** The checks of this node and of its services, by id. */
  readonly checks: () => ReadonlyMap<string, CheckStatus>;
  /** Another machine may have the name of this node, and the checks here say nothing about its sessions. */
  readonly lacksName?: () => boolean;
  /** This node has sessions at this revision. */
  readonly onSessions: (revision: number) => void;
}

export class SessionKeeper {
  readonly #options: SessionKeeperOptions;
  readonly #startedAtMs: number;
  #sessions: ReadonlyMap<string, Session> = new Map();
  readonly #ending = new Set<string>();
  /** Checks that were healthy since this agent started: all while `#isUnread`, and then those of sessions. */
  #healthy = new Set<string>();
  /** The cluster has neither told the sessions nor refused to. */
  #isUnread = true;
  #mirror: Mirror;
  readonly #timers: readonly Timer[];
  #retry: Timer | undefined;
  #isClosed = false;
  readonly #returning: Task;

  constructor(options: SessionKeeperOptions) {
    const { clock } = options;
    this.#options = options;
    this.#startedAtMs = clock.monotonicMs();
    this.#returning = new Task(options, { name: 'keep the sessions of this host', run: () => this.#move(false) });
    this.checksChanged();
    this.#mirror = this.#follow();
    options.limitList?.add(sessionsInUse(() => this.#sessions));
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
  async renew(): Promise<void> {
    const { bootId, clock, service } = this.#options;
    const isKept = (it: Session): boolean =>
      it.hasLeft ? !this.#returning.isStopped : isKeptByAgent(it) && (!bootId || (it.bootId ?? bootId) === bootId);
    const leases = [...this.#sessions.values()].filter(isKept).map(({ lease }) => lease);
    const isRenewed = await renewLeases(service, leases, { clock, timeoutMs: renewTimeoutMs });
    this.#retry?.cancel();
    if (!isRenewed && !this.#isClosed) this.#retry = clock.after(renewRetryMs, () => void this.renew());
  }

  /** Must be called when `checks` may give another result. */
  checksChanged(): void {
    const { clock, log, sessions } = this.#options;
    const isSettled = clock.monotonicMs() - this.#startedAtMs >= settlingMs;
    if (this.#isUnread && !isSettled) {
      for (const [check, status] of this.#options.checks()) if (status !== 'critical') this.#healthy.add(check);
    }
    const bound = [...this.#sessions.values()].filter((session) => boundChecks(session).length > 0);
    if (bound.length === 0) return;
    const checks = this.#options.checks();
    const healthy = new Set<string>();
    for (const session of bound) {
      for (const check of boundChecks(session)) {
        const status = checks.get(check);
        const isFailing = status === undefined || status === 'critical';
        if (!isFailing || this.#healthy.has(check)) healthy.add(check);
        if (!isFailing || this.#ending.has(session.id) || !(isSettled || healthy.has(check))) continue;
        if (this.#options.lacksName?.()) continue;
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

  /** This host leaves. Never rejects. */
  async leave(): Promise<void> {
    const { clock, log } = this.#options;
    const moved = this.#returning
      .stop()
      .then(() => ([...this.#sessions.values()].some(isEndless) ? this.#move(true) : undefined))
      .catch((error: unknown) => log.warn('sessions without a TTL outlive this host', { error: messageOf(error) }));
    await atMost(clock, leavePatienceMs, moved);
  }

  #move(hasLeft: boolean): Promise<void> {
    const { node, service } = this.#options;
    return moveSessionsOf({ service, call: () => outgoingCall({ timeoutMs: renewTimeoutMs }) }, node, hasLeft);
  }

  /** Somebody has created a session through this agent, so it must have the permission by now. */
  lookAgain(): void {
    if (this.#mirror.state === 'lost') this.#followAgain();
  }

  close(): void {
    this.#isClosed = true;
    void this.#returning.stop();
    this.#retry?.cancel();
    this.#mirror.close();
    for (const timer of this.#timers) timer.cancel();
  }

  #followAgain(): void {
    this.#mirror.close();
    this.#mirror = this.#follow();
  }

  #follow(): Mirror {
    let mayBeOutdated = false;
    const followed = followKeys({
      ...this.#options,
      deniedPauseMs,
      // It reads again after each loss, so its stream need not ask how far it has got.
      stream: new WatchStream(this.#options.service, { ...this.#options, silenceMs }),
      prefix: Buffer.from(nodeSessionsPrefix(this.#options.node), 'latin1'),
      parse: (kv) => readSession({ ...kv, key: kv.key.toString('latin1') }),
      onChange: (names) => {
        this.#sessions = followed.values;
        this.#isUnread = false;
        if (this.#sessions.size > 0) this.#options.onSessions(followed.revision);
        if (names === undefined) mayBeOutdated = false;
        if (names === undefined && this.#sessions.size > 0) void this.renew();
        if ([...this.#sessions.values()].some(({ hasLeft }) => hasLeft)) this.#returning.want();
        this.checksChanged();
      },
      onConnection: (state, error) => {
        if (isDenied(error)) this.#isUnread = false;
        // A restored cluster that has passed the last revision looks like the old one.
        if (state === 'live' && mayBeOutdated) this.#followAgain();
        mayBeOutdated ||= state === 'lost';
      },
    });
    return followed;
  }
}
