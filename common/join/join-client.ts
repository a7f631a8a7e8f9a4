// Asks the join routes of a cluster: which core node is asked, how it must prove itself, and what
// counts as a final refusal. A secret goes only to a server that has proved the token's CA.

import type { KeyObject } from 'node:crypto';
import { HttpTimeout } from '../http/http-error.ts';
import { createBackoff } from '../runtime/backoff.ts';
import { messageOf } from '../runtime/error-text.ts';
import { type RoleEnvironment, StartError } from '../runtime/role.ts';
import { formatDuration } from '../runtime/units.ts';
import { digestOf } from './authority.ts';
import { exchange, type Reply } from './join-exchange.ts';
import {
  type AuthoritiesAnswer,
  JoinDelayed,
  JoinRefused,
  joinPaths,
  type RefusalBody,
  type WaitingBody,
} from './join-routes.ts';
import type { JoinToken } from './join-token.ts';

/** More would make new certificates seem invalid to somebody. */
const clockSkewMsMax = 5 * 60_000;
/** Machines may start in any order. After this time, the service manager starts the next attempt. */
const patienceMs = 5 * 60_000;

/**
 * A dead core node is left soon. But if a thousand machines keep giving up on handshakes that a busy
 * one then makes in vain, none of them gets in. So each round without an answer doubles the time.
 */
const connectMsMin = 3_000;
const connectMsMax = 48_000;

export interface Question {
  /** `host:port`. */
  readonly endpoints: readonly string[];
  /** A token at the first contact, and afterwards the CAs that the machine has, in PEM. */
  readonly trust: JoinToken | string;
  readonly key: KeyObject;
  readonly path: string;
  readonly body: object;
  /** How many rounds have ended with `NoAnswer`. */
  readonly failures?: number;
}

/** It rests on what a server says before it has proved anything, so it is final only if all agree. */
class UnprovedRefusal extends JoinRefused {}

/** Every endpoint has taken too long. */
export class NoAnswer extends JoinDelayed {}

/** Asks each endpoint at most once, until one decides. Rejects with JoinRefused or JoinDelayed. */
export async function askCluster<Answer>(question: Question, environment: RoleEnvironment): Promise<Answer> {
  const start = environment.random.below(Math.max(1, question.endpoints.length));
  const waiting = [...new Set([...question.endpoints.slice(start), ...question.endpoints.slice(0, start)])];
  const problems = new Map<string, unknown>();
  for (let endpoint = waiting.shift(); endpoint !== undefined; endpoint = waiting.shift()) {
    if (problems.has(endpoint)) continue;
    try {
      return (await askCore(endpoint, question, environment)) as Answer;
    } catch (error) {
      if (error instanceof JoinRefused && !(error instanceof UnprovedRefusal)) throw error;
      if (error instanceof JoinDelayed && error.ask !== undefined) waiting.unshift(error.ask);
      problems.set(endpoint, error);
    }
  }
  const reasons = [...problems].map(([endpoint, error]) => `${endpoint}: ${messageOf(error)}`).sort();
  const errors = [...problems.values()];
  if (errors.length > 0 && errors.every((error) => error instanceof UnprovedRefusal))
    throw new JoinRefused(reasons.join('; '));
  const isUnreached = typeof question.trust !== 'string' && errors.every(isWithoutServer);
  if (isUnreached) reasons.push('if these core nodes have been replaced, create a new token');
  throw new (errors.every((error) => error instanceof HttpTimeout) ? NoAnswer : JoinDelayed)(reasons.join('; '));
}

function isWithoutServer(error: unknown): boolean {
  return error instanceof HttpTimeout || !(error instanceof JoinDelayed || error instanceof JoinRefused);
}

/** For a first start: repeats the question while that may help. Rejects with a StartError. */
export async function askUntilDecided<Answer>(question: Question, environment: RoleEnvironment): Promise<Answer> {
  const { clock, log, random } = environment;
  const backoff = createBackoff({ minMs: 300, maxMs: 4_000, random });
  const endMs = clock.monotonicMs() + patienceMs;
  let logged = '';
  let silences = 0;
  for (;;) {
    try {
      return await askCluster<Answer>({ ...question, failures: silences }, environment);
    } catch (error) {
      const reason = messageOf(error);
      if (error instanceof JoinRefused || clock.monotonicMs() > endMs) throw new StartError(`cannot join: ${reason}`);
      if (reason !== logged) log.warn('cannot join yet; trying again', { reason });
      logged = reason;
      if (error instanceof NoAnswer) silences++;
      await new Promise<void>((resolve) => clock.after(backoff.nextMs(), resolve));
    }
  }
}

async function askCore(endpoint: string, question: Question, environment: RoleEnvironment): Promise<object> {
  const { body, failures = 0, key, path, trust } = question;
  const connectMs = Math.min(connectMsMax, connectMsMin * 2 ** failures);
  const claims = typeof trust === 'string' ? undefined : await claimsOf(endpoint, trust, connectMs);
  const trusted = claims?.certificate ?? (trust as string);
  const clocks = claims === undefined ? undefined : clockProblem(environment.clock.wallMs() - claims.nowMs);
  if (clocks !== undefined) throw new UnprovedRefusal(clocks);
  const reply = await exchange({ endpoint, path, connectMs, post: { body, key, trusted } }).catch((error: unknown) => {
    const isOutOfDate = /^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/.test((error as NodeJS.ErrnoException).code ?? '');
    throw isOutOfDate ? new Error(`its ${messageOf(error)} by the clock of this machine; is that clock right?`) : error;
  });
  return answerIn(reply);
}

/** What a server says before it has proved anything: the CA that the token names, and its time. */
export async function claimsOf(
  endpoint: string,
  token: JoinToken,
  connectMs = connectMsMin,
): Promise<{ certificate: string; nowMs: number }> {
  const { body, status } = await exchange({ endpoint, path: joinPaths.authorities, connectMs });
  const { certificates, isWaiting, nowMs } = (body ?? {}) as Partial<AuthoritiesAnswer & WaitingBody>;
  if (isWaiting === true) throw new JoinDelayed('it waits for the other core nodes');
  if (!Array.isArray(certificates) || typeof nowMs !== 'number') throw withoutRoutes(status);
  const certificate = certificates.find((pem) => digestOf({ certificate: pem }) === token.authority);
  if (certificate !== undefined) return { certificate, nowMs };
  throw new UnprovedRefusal(
    'the token is of another cluster: this core node does not have the CA that the token names',
  );
}

function clockProblem(aheadMs: number): string | undefined {
  if (Math.abs(aheadMs) <= clockSkewMsMax) return undefined;
  const amount = formatDuration(Math.round(Math.abs(aheadMs) / 60_000) * 60_000);
  const direction = aheadMs > 0 ? 'ahead of' : 'behind';
  return `the clock of this machine is ${amount} ${direction} that of the cluster; synchronize them with NTP`;
}

function answerIn({ body, status }: Reply): object {
  if (status === 200 && body !== undefined) return body;
  const { ask, error } = (body ?? {}) as Partial<RefusalBody>;
  if (typeof error !== 'string') throw withoutRoutes(status);
  throw status === 403 ? new JoinRefused(error) : new JoinDelayed(error, ask);
}

function withoutRoutes(status: number): JoinDelayed {
  return new JoinDelayed(`it has no join routes (HTTP status ${status})`);
}
