// `lock NAME [COMMAND …]`: holds a lock until it receives a signal, or while a command runs, whose
// exit code it returns.

import { parseEndpoint } from '../../common/client/endpoints/endpoint-address.ts';
import { noEndpointText } from '../../common/client/endpoints/endpoint-pool.ts';
import { isDenied } from '../../common/client/is-denied.ts';
import { defaultAgent } from '../../common/consul/own-agent.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import { StartError } from '../../common/runtime/role.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { takeConsulLock } from '../concurrency/consul-lock.ts';
import { takeEtcdLock } from '../concurrency/etcd-lock.ts';
import { holdMsMax } from '../concurrency/hold.ts';
import type { JobLock, LockWish } from '../concurrency/job-lock.ts';
import { sessionTtlSeconds } from '../concurrency/lease-session.ts';
import { runLocked } from '../concurrency/locked-job.ts';
import { badArgs, exitCodes } from '../exit-error.ts';
import { defineVerb, durationFlag, flag, type Invocation, textFlag } from '../verb.ts';

const ttl = {
  kind: 'integer',
  default: 15,
  section: 'Flags',
  help: 'seconds until the lock of a dead holder is released; three times --grace if that is longer',
} as const;

const options = {
  ttl,
  grace: durationFlag(
    '5s',
    'time between SIGTERM and SIGKILL when COMMAND is stopped; by default at most a third of --ttl',
  ),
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
    { maxMs: holdMsMax },
  ),
} as const;

export const lock = defineVerb({
  name: 'lock',
  usage: '[flags] NAME [-- COMMAND ARGS…]',
  summary: 'holds a named lock until interrupted, or while a command runs',
  details: [
    'Prints its key once it holds the lock. COMMAND gets the key in ETCD_LOCK_KEY and the revision in ETCD_LOCK_REV, and its',
    'exit code is returned. It reads the standard input, and all of its processes are stopped before the lock can pass on.',
    'If the lock is lost, COMMAND is stopped, and the exit code is 75. A lock of the same NAME that is',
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
    const wish = { name, waitMs, holdMs: values.hold, ...timesOf(invocation, command.length > 0) };
    const held = await take(invocation, wish);
    try {
      if (command.length > 0) return await runLocked({ session, held, wish }, command);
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
    return takeConsulLock(session, await session.openAgent!(address), wish);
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

/** The grace period is a part of the TTL, and the rest must last for renewals and a change of leader. */
function timesOf(
  { given, session, values }: Invocation<typeof options>,
  hasJob: boolean,
): Pick<LockWish, 'graceMs' | 'ttlSeconds'> {
  const asked = values.ttl > 0 ? values.ttl : sessionTtlSeconds;
  if (!hasJob) return { ttlSeconds: asked, graceMs: 0 };
  const ttlSeconds = given.has('ttl') ? asked : Math.max(asked, Math.ceil((values.grace * 3) / 1000));
  const graceMs = Math.min(values.grace, Math.floor((ttlSeconds * 1000) / (given.has('grace') ? 2 : 3)));
  if (given.has('grace') && graceMs < values.grace) {
    session.out.complain(`Warning: --grace is shortened to ${formatDuration(graceMs)}, which is half of --ttl`);
  }
  return { ttlSeconds, graceMs };
}
