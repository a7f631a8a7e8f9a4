// `lock NAME [COMMAND …]`: holds a lock until it receives a signal, or while a command runs, whose
// exit code it returns.

import { parseEndpoint } from '../../common/client/endpoints/endpoint-address.ts';
import { noEndpointText } from '../../common/client/endpoints/endpoint-pool.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { defaultAgent } from '../../common/consul/own-agent.ts';
import { signalMarked } from '../../common/host/marked-processes.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { StartError } from '../../common/runtime/role.ts';
import { polled, sleep, waitUntil } from '../../common/runtime/wait.ts';
import { takeConsulLock } from '../concurrency/consul-lock.ts';
import { takeEtcdLock } from '../concurrency/etcd-lock.ts';
import type { JobLock, LockWish } from '../concurrency/job-lock.ts';
import { badArgs, ExitError, exitCodes, failure, RemoteError } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { type RunningCommand, startCommand } from '../terminal/child-command.ts';
import { defineVerb, durationFlag, flag, type Invocation, textFlag } from '../verb.ts';

const ttl = {
  kind: 'integer',
  default: 10,
  section: 'Flags',
  help: 'seconds until the lock of a dead holder is released',
} as const;

const options = {
  ttl,
  grace: durationFlag('5s', 'time between SIGTERM and SIGKILL for a command that has lost its lock'),
  agent: textFlag(
    '',
    'ADDR',
    "take Consul's lock NAME through this agent, such as 127.0.0.1:8500; it needs no user of the cluster",
  ),
  'no-wait': flag(`exit with ${exitCodes.lockHeld} if somebody else holds the lock`),
  timeout: {
    kind: 'duration',
    default: undefined,
    section: 'Flags',
    help: `exit with ${exitCodes.lockHeld} if somebody else still holds the lock after this time (default: no limit)`,
  },
  hold: durationFlag(
    '0s',
    'keep the lock until this time has passed since COMMAND began, so that a job on many hosts runs once; implies --no-wait',
    { maxMs: 86_400_000 },
  ),
} as const;

export const lock = defineVerb({
  name: 'lock',
  usage: '[flags] NAME [-- COMMAND ARGS…]',
  summary: 'holds a named lock until interrupted, or while a command runs',
  details: [
    'Prints its key once it holds the lock. COMMAND gets the key in ETCD_LOCK_KEY and the revision in ETCD_LOCK_REV, and its',
    'exit code is returned. If the lock is lost, COMMAND is stopped, and the exit code is 75. A lock of the same NAME that is',
    "held by etcdctl or one of etcd's client libraries blocks this one, and the reverse. With --agent, it is the lock of",
    '"consul lock" instead. The two kinds do not block each other.',
  ].join('\n'),
  options,
  async run(invocation) {
    const { args, given, values, session } = invocation;
    const [name, ...command] = args;
    if (name === undefined) throw badArgs('lock takes a lock name argument and an optional command to execute');
    if (values.noWait && given.has('timeout')) throw badArgs('--no-wait cannot be combined with --timeout');
    if (values.hold > 0 && command.length === 0) throw badArgs('--hold needs a command');
    const waitMs = values.timeout ?? (values.noWait || values.hold > 0 ? 0 : Number.POSITIVE_INFINITY);
    const held = await take(invocation, { name, ttlSeconds: values.ttl, waitMs });
    try {
      if (command.length > 0)
        return await holdForCommand({ session, held, name, graceMs: values.grace, holdMs: values.hold }, command);
      await held.holdUntilInterrupt();
      await held.unlock();
      return 0;
    } finally {
      await held.close();
    }
  },
});

/** Only the flag chooses the kind, so that one command line means the same lock for every user. */
async function take({ given, session, values }: Invocation<typeof options>, wish: LockWish): Promise<JobLock> {
  if (given.has('agent')) {
    const address = attempt(() => parseEndpoint(values.agent));
    if (address === undefined) throw badArgs('--agent: expected HOST:PORT, a URL or unix:///path');
    if (/^[/.]*$/.test(wish.name)) throw badArgs('lock needs a name');
    return takeConsulLock(session, session.openAgent!(address), wish);
  }
  try {
    return await takeEtcdLock(session, wish);
  } catch (error) {
    const { cause, message } = error as Error;
    // Scripts written for etcdctl name their endpoints, and expect only its messages.
    const isShutOut = error instanceof StartError || isDenied(cause) || message.includes(noEndpointText);
    if (isShutOut && !given.has('endpoints')) {
      session.out.complain(
        `Hint: "rollcall lock --agent ${defaultAgent}" needs no user of the cluster. It takes another lock, so use it on all hosts.`,
      );
    }
    throw error;
  }
}

interface CommandHold {
  readonly session: Session;
  readonly held: JobLock;
  readonly name: string;
  readonly graceMs: number;
  readonly holdMs: number;
}

/** How often to check whether the stopped processes have ended. */
const lookEveryMs = 50;

/**
 * The command runs only while the lock is held: if the lock is lost, the command is stopped. A
 * command that ends when another client may already have the lock has not succeeded, whatever its
 * exit code.
 */
async function holdForCommand(
  { session, held, name, graceMs, holdMs }: CommandHold,
  argv: readonly string[],
): Promise<number> {
  if (held.isLost()) throw failure('session expired');
  const holdEndMs = session.uptimeMs() + holdMs;
  const command = startCommand(argv, { ...session.env, ...held.variables });
  session.relaySignals((signal) => command.signal(signal));
  const hasEnded = await Promise.race([command.ended.then(() => true), held.lost.then(() => false)]);
  if (held.isLost()) {
    if (!hasEnded) session.out.complain(`the lock ${name} is lost: stopping the command`);
    await stopCommand(command, { session, mark: held.mark, graceMs });
    throw lockLost(name);
  }
  const { failure: problem, exitCode } = await command.ended;
  const unlocked = holdEndMs > session.uptimeMs() ? keepUntil(holdEndMs, { session, held, name }) : held.unlock();
  if (problem === undefined) {
    if (!(await unlocked)) throw lockLost(name);
    return 0;
  }
  // Reports the command's failure; if the lock cannot be released now, it expires.
  await unlocked.catch((error: Error) => holdMs > 0 && session.out.complain(`Warning: ${error.message}`));
  throw new ExitError(exitCode, problem);
}

/** Outlasts a restart of the agent, or an election. */
const keepPatienceMs = 30_000;
const keepRetryMs = 500;

async function keepUntil(
  endMs: number,
  { session, held, name }: Pick<CommandHold, 'held' | 'name' | 'session'>,
): Promise<boolean> {
  const { clock, uptimeMs } = session;
  const lastMs = Math.min(endMs, uptimeMs() + keepPatienceMs);
  const notKept = (reason: string): ExitError => {
    const text = `the command has ended, but the lock ${name} could not be kept, so it may run again`;
    return new RemoteError(exitCodes.error, `${text}: ${reason}`);
  };
  for (let isRetry = false; ; isRetry = true) {
    const isKept = await held.unlockAfter(Math.max(1, endMs - uptimeMs())).catch((error: unknown) => {
      if (uptimeMs() >= lastMs) throw notKept(messageOf(error));
    });
    // It was held when the command ended, so a later loss does not mean that the command has failed.
    if (isKept === false && isRetry) throw notKept('it was lost while the agent or the cluster was away');
    if (isKept !== undefined) return isKept;
    await sleep(clock, keepRetryMs);
  }
}

function lockLost(name: string): ExitError {
  return new ExitError(exitCodes.lockLost, `the lock ${name} was lost before the command had ended`);
}

interface Stop {
  readonly session: Session;
  readonly mark: JobLock['mark'];
  readonly graceMs: number;
}

/**
 * Sends SIGTERM to the command and to all processes that it has started, and SIGKILL to those that
 * are left after the grace period.
 */
async function stopCommand(command: RunningCommand, { session, mark, graceMs }: Stop): Promise<void> {
  const others = { ...mark, except: command.pid };
  const signalAll = (signal: NodeJS.Signals): void => {
    command.signal(signal);
    signalMarked(others, signal);
  };
  signalAll('SIGTERM');
  let hasEnded = false;
  void command.ended.then(() => {
    hasEnded = true;
  });
  const isMet = (): boolean => hasEnded && signalMarked(others, 0) === 0;
  if (await waitUntil(session.clock, { isMet, changes: polled(session.clock, lookEveryMs), timeoutMs: graceMs }))
    return;
  signalAll('SIGKILL');
  await command.ended;
}
