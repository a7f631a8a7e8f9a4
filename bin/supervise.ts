// Runs a role until it is stopped: start, announce, serve, stop. The first signal stops it cleanly;
// the second exits immediately. A role that fails by itself is stopped and becomes a StartError:
// one line, exit code 1. A role that has finished its work (RoleOver) ends with 0.

import { createNotifier, type Notifier } from '../common/linux/notify-socket.ts';
import type { Logger } from '../common/log.ts';
import { atMost, withDeadline } from '../common/runtime/at-most.ts';
import type { Clock, Timer } from '../common/runtime/clock.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { RoleOver, type RunningRole, StartError, type StopSignal } from '../common/runtime/role.ts';
import { type ProcessShell, signalExitCode } from './process-shell.ts';

/** Time limit for a clean stop; systemd's own limit is 90 s. */
export const stopMsMax = 30_000;

/** How long a role that must deregister gets to finish its start after the signal. */
const finishStartMsMax = 10_000;

/**
 * A second signal this soon after the first does not count: npm forwards the Ctrl-C that the
 * terminal has sent to both processes (@npmcli/run-script, signal-manager).
 */
export const sameSignalMs = 200;

/** How often a role that is not ready yet logs that. */
export const noticeEveryMs = 30_000;
/** Each notice extends systemd's wait for READY=1 by this much; the default is 90 s. */
const startExtensionMs = 90_000;

export interface Supervised {
  readonly start: () => Promise<RunningRole>;
  /** Called once the role is ready. */
  readonly announce: (role: RunningRole) => void;
  /**
   * On these signals the role removes registrations, those of its last process included. So it is
   * stopped cleanly even if the signal comes while it starts.
   */
  readonly deregistersOn?: readonly StopSignal[];
  /** A signal that came before `supervise` was called. */
  readonly earlySignal?: StopSignal | undefined;
  /** Aborted when a client asks the process to leave, which counts as a first SIGINT. */
  readonly leaving?: AbortSignal;
  readonly shell: ProcessShell;
  readonly log: Logger;
  readonly clock: Clock;
}

type End = { readonly signal: StopSignal } | { readonly failure: Error };

/**
 * Resolves with the exit code. Rejects with the error of `start`, or with a StartError if the role
 * fails later.
 */
export async function supervise(supervised: Supervised): Promise<number> {
  const { start, announce, deregistersOn = [], earlySignal, shell, log, clock } = supervised;
  const notifier = createNotifier(shell.env, log);
  const signalled = new Promise<End>((resolve) => {
    let firstMs: number | undefined;
    const listener = (signal: StopSignal): void => {
      if (firstMs === undefined) {
        firstMs = clock.monotonicMs();
        resolve({ signal });
      } else if (clock.monotonicMs() - firstMs > sameSignalMs) {
        shell.exit(signalExitCode(signal));
      }
    };
    shell.onStopSignal(listener);
    // A service manager may send its own signal right afterwards, which must not cut the stop short.
    supervised.leaving?.addEventListener('abort', () => resolve({ signal: 'SIGINT' }));
    if (earlySignal !== undefined) listener(earlySignal);
  });
  const notices = startNotices({ clock, log, notifier });
  const starting = start();
  const started = await Promise.race([starting, signalled]).finally(() => notices.cancel());
  if ('signal' in started || 'failure' in started) {
    const mustStop = 'signal' in started && deregistersOn.includes(started.signal);
    const stopped = mustStop ? await stopOnceStarted(starting, started.signal, supervised) : true;
    log.info('stopped before it was ready');
    return stopped ? 0 : 1;
  }
  shell.onReloadSignal(() => reload(started, log));
  const ended = Promise.race([signalled, started.failed.then((failure): End => ({ failure }))]);
  if (await isReady(started, ended, { clock, log, notifier })) {
    announce(started);
    void notifier.notify('READY=1');
  }
  const end = await ended;
  if ('signal' in end) log.info('stopping', { signal: end.signal });
  const signal = 'signal' in end ? end.signal : undefined;
  const [stopped] = await Promise.all([
    stopInTime(() => started.stop(signal), clock, log),
    notifier.notify('STOPPING=1'),
  ]);
  if ('failure' in end && end.failure instanceof RoleOver) {
    log.warn(end.failure.message);
    return stopped ? 0 : 1;
  }
  if ('failure' in end) throw new StartError(end.failure.message, { cause: end.failure });
  return stopped ? 0 : 1;
}

/** Returns false if the role has started, but could not be stopped. */
async function stopOnceStarted(
  starting: Promise<RunningRole>,
  signal: StopSignal,
  { clock, log }: Supervised,
): Promise<boolean> {
  let role: RunningRole | undefined;
  let problem = `it did not start within ${finishStartMsMax} ms`;
  const settled = starting.then(
    (started) => (role = started),
    (error: unknown) => (problem = messageOf(error)),
  );
  await atMost(clock, finishStartMsMax, settled);
  if (role !== undefined) return stopInTime(() => role!.stop(signal), clock, log);
  log.warn('could not deregister; the registrations expire with their lease', { error: problem });
  return true;
}

/** Waits until the role is ready. Returns false if it ended before that. */
async function isReady({ readiness }: RunningRole, ended: Promise<End>, context: NoticeContext): Promise<boolean> {
  if (readiness === undefined) return true;
  const notices = startNotices(context, readiness.waitsFor);
  const ready = await Promise.race([readiness.reached.then(() => true), ended.then(() => false)]);
  notices.cancel();
  return ready;
}

interface NoticeContext {
  readonly clock: Clock;
  readonly log: Logger;
  readonly notifier: Notifier;
}

/**
 * Reports a slow start to the log and to systemd, which would otherwise kill a member that waits
 * for the others.
 */
function startNotices({ clock, log, notifier }: NoticeContext, waitsFor?: string): Timer {
  return clock.every(noticeEveryMs, () => {
    log.info(`not ready yet: ${waitsFor === undefined ? 'still starting' : `waiting for ${waitsFor}`}`);
    void notifier.notify(`EXTEND_TIMEOUT_USEC=${startExtensionMs * 1000}`);
  });
}

function reload(role: RunningRole, log: Logger): void {
  if (role.reload === undefined) {
    log.info('SIGHUP: nothing to reload');
    return;
  }
  role.reload().catch((error: unknown) => {
    log.error('reload failed', { error: messageOf(error) });
  });
}

async function stopInTime(stop: () => Promise<void>, clock: Clock, log: Logger): Promise<boolean> {
  const stopped = stop().then(
    () => true,
    (error: unknown) => {
      log.error('stopping failed', { error: messageOf(error) });
      return false;
    },
  );
  return withDeadline(clock, stopMsMax, stopped, () => {
    log.error('did not stop in time', { waitedMs: stopMsMax });
    return false;
  });
}
