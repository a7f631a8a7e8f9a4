// `lock NAME [COMMAND …]`: holds a lock until it receives a signal, or while a command runs, whose
// exit code it returns.

import { signalMarked } from '../../common/host/marked-processes.ts';
import { polled, waitUntil } from '../../common/runtime/wait.ts';
import { askCluster } from '../cluster-call.ts';
import { showHolder } from '../concurrency/contender.ts';
import { type LeaseSession, openLeaseSession } from '../concurrency/lease-session.ts';
import { acquireLock, type HeldLock } from '../concurrency/mutex.ts';
import { badArgs, ExitError, exitCodes, orExit } from '../exit-error.ts';
import { bytesOf } from '../format/byte-text.ts';
import type { Session } from '../session.ts';
import { type RunningCommand, startCommand } from '../terminal/child-command.ts';
import { defineVerb, durationFlag } from '../verb.ts';

const ttl = {
  kind: 'integer',
  default: 10,
  section: 'Flags',
  help: 'seconds until the lock of a dead holder is released',
} as const;

const grace = durationFlag('5s', 'time between SIGTERM and SIGKILL for a command that has lost its lock');

export const lock = defineVerb({
  name: 'lock',
  usage: '[flags] NAME [-- COMMAND ARGS…]',
  summary: 'holds a named lock until interrupted, or while a command runs',
  details: [
    'Prints its key once it holds the lock. COMMAND gets the key in ETCD_LOCK_KEY and the revision in ETCD_LOCK_REV, and its',
    'exit code is returned. If the lock is lost, COMMAND is stopped, and the exit code is 75. A lock of the same NAME that is',
    "held by etcdctl or one of etcd's client libraries blocks this one, and the reverse.",
  ].join('\n'),
  options: { ttl, grace },
  async run({ args, values, session }) {
    const [name, ...command] = args;
    if (name === undefined) throw badArgs('lock takes a lock name argument and an optional command to execute');
    const stay = await orExit(openLeaseSession(session, { ttlSeconds: values.ttl, lostMessage: 'session expired' }));
    try {
      const { lease, signal } = stay;
      const held = await orExit(acquireLock(session, { name: bytesOf(name), lease, signal }));
      stay.dependOn(held.key, held.revision);
      const hold = { session, held, stay };
      if (command.length === 0) return await holdUntilOver(hold);
      return await holdForCommand({ ...hold, name, graceMs: values.grace }, command);
    } finally {
      await stay.close();
    }
  },
});

interface Hold {
  readonly session: Session;
  readonly held: HeldLock;
  readonly stay: LeaseSession;
}

interface CommandHold extends Hold {
  readonly name: string;
  readonly graceMs: number;
}

/** The key is unique, so this variable identifies the command's processes. */
const keyVariable = 'ETCD_LOCK_KEY';
/** How often to check whether the stopped processes have ended. */
const lookEveryMs = 50;

/**
 * The command runs only while the lock is held: if the lock is lost, the command is stopped. A
 * command that ends when another client may already have the lock has not succeeded, whatever its
 * exit code.
 */
async function holdForCommand(
  { session, held, stay, name, graceMs }: CommandHold,
  argv: readonly string[],
): Promise<number> {
  const key = held.key.toString();
  if (stay.isLost()) throw stay.lostError;
  const environment = { ...session.env, [keyVariable]: key, ETCD_LOCK_REV: String(held.revision) };
  const command = startCommand(argv, environment);
  session.relaySignals((signal) => command.signal(signal));
  const hasEnded = await Promise.race([command.ended.then(() => true), stay.lost.then(() => false)]);
  if (stay.isLost()) {
    if (!hasEnded) session.out.complain(`the lock ${name} is lost: stopping the command`);
    await stopCommand(command, { session, key, graceMs });
    throw lockLost(name);
  }
  const { failure, exitCode } = await command.ended;
  if (failure === undefined) {
    if (!(await orExit(held.unlock()))) throw lockLost(name);
    return 0;
  }
  // Reports the command's failure; if the lock cannot be released now, it expires with the lease.
  await held.unlock().catch(() => {});
  throw new ExitError(exitCode, failure);
}

function lockLost(name: string): ExitError {
  return new ExitError(exitCodes.lockLost, `the lock ${name} was lost before the command had ended`);
}

interface Stop {
  readonly session: Session;
  readonly key: string;
  readonly graceMs: number;
}

/**
 * Sends SIGTERM to the command and to all processes that it has started, and SIGKILL to those that
 * are left after the grace period.
 */
async function stopCommand(command: RunningCommand, { session, key, graceMs }: Stop): Promise<void> {
  const others = { name: keyVariable, value: key, except: command.pid };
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

async function holdUntilOver({ session, held, stay }: Hold): Promise<number> {
  const response = await askCluster(session, 'range', { key: held.key });
  if (response.kvs.length === 0) throw new ExitError(exitCodes.error, 'lock lost on init');
  showHolder(session, response);
  if ((await stay.over) === 'lost') throw stay.lostError;
  await orExit(held.unlock());
  return 0;
}
