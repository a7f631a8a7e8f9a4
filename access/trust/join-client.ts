// Asks the join routes of a cluster: which core node is asked, how it must prove itself, and what
// counts as a final refusal. A secret goes only to a server that has proved the token's CA.

import type { KeyObject } from 'node:crypto';
import { HttpTimeout } from '../../common/http/http-error.ts';
import type * as field from '../../common/records/fields.ts';
import { createBackoff } from '../../common/runtime/backoff.ts';
import { codeOf, messageOf } from '../../common/runtime/error-text.ts';
import { expected } from '../../common/runtime/json-in.ts';
import { StartError } from '../../common/runtime/role.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { digestsIn, provedBy } from './authority.ts';
import type { JoinEnvironment, Reply } from './join-exchange.ts';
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
const joinTimeoutMs = 5 * 60_000;

/**
 * A dead core node is left soon. But if a thousand machines keep giving up on handshakes that a busy
 * one then makes in vain, none of them gets in. So each round without an answer doubles the time.
 */
const connectMsMin = 3_000;
const connectMsMax = 48_000;

const ofOtherCluster = 'the token is of another cluster: this core node does not have the CA that the token names';

export interface Question<Answer = unknown> {
  /** `host:port`. */
  readonly endpoints: readonly string[];
  /** A token at the first contact, and afterwards the CAs that the machine has, in PEM. */
  readonly trust: JoinToken | string;
  /** With the second: the digest of the CA that a new token names. Its cluster may have been rebuilt. */
  readonly alsoTrusted?: string | undefined;
  readonly key: KeyObject;
  readonly path: string;
  readonly body: object;
  /** An endpoint whose answer does not fit counts as failed. */
  readonly answer: field.Field<Answer>;
  /** How many rounds have ended with `NoAnswer`. */
  readonly failures?: number;
  /** Is told by how much this clock is ahead of that of a core node that has named its CAs. */
  readonly onClock?: (aheadMs: number) => void;
}

/** It rests on what a server says before it has proved anything, so it is final only if all agree. */
class UnprovedRefusal extends JoinRefused {}

/** Every endpoint has taken too long. */
export class NoAnswer extends JoinDelayed {}

/** Asks each endpoint at most once, until one decides. Rejects with JoinRefused or JoinDelayed. */
export async function askCluster<Answer>(question: Question<Answer>, environment: JoinEnvironment): Promise<Answer> {
  const start = environment.random.below(Math.max(1, question.endpoints.length));
  const waiting = [...new Set([...question.endpoints.slice(start), ...question.endpoints.slice(0, start)])];
  const problems = new Map<string, unknown>();
  for (let endpoint = waiting.shift(); endpoint !== undefined; endpoint = waiting.shift()) {
    if (problems.has(endpoint)) continue;
    try {
      return expected(question.answer, await askCore(endpoint, question, environment), 'that of a core node');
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
  const isUnreached = typeof question.trust !== 'string' && !question.trust.isLogin && errors.every(isWithoutServer);
  if (isUnreached) reasons.push('if these core nodes have been replaced, create a new token');
  throw new (errors.every((error) => error instanceof HttpTimeout) ? NoAnswer : JoinDelayed)(reasons.join('; '));
}

function isWithoutServer(error: unknown): boolean {
  return error instanceof HttpTimeout || !(error instanceof JoinDelayed || error instanceof JoinRefused);
}

/** For a first start: repeats the question while that may help. Rejects with a StartError. */
export async function askUntilDecided<Answer>(
  question: Question<Answer>,
  environment: JoinEnvironment,
): Promise<Answer> {
  const { clock, log, random } = environment;
  const backoff = createBackoff({ minMs: 300, maxMs: 4_000, random });
  const endMs = clock.monotonicMs() + joinTimeoutMs;
  let logged = '';
  let silences = 0;
  for (;;) {
    try {
      return await askCluster<Answer>({ ...question, failures: silences }, environment);
    } catch (error) {
      const reason = messageOf(error);
      if (error instanceof JoinRefused || clock.monotonicMs() > endMs) {
        throw new StartError(`cannot join: ${reason}`, { cause: error });
      }
      if (reason !== logged) log.warn('cannot join yet; trying again', { reason });
      logged = reason;
      if (error instanceof NoAnswer) silences++;
      await sleep(clock, backoff.nextMs());
    }
  }
}

async function askCore(endpoint: string, question: Question, environment: JoinEnvironment): Promise<object> {
  const { alsoTrusted, body, failures = 0, key, path, trust } = question;
  const place = { endpoint, connectMs: Math.min(connectMsMax, connectMsMin * 2 ** failures) };
  const post = async (trusted: string): Promise<object> =>
    answerIn(await environment.exchange({ ...place, path, post: { body, key, trusted } }));
  const postAfterProof = async (known: readonly string[]): Promise<object> => {
    const { trusted, nowMs } = await claimsOf(place, known, environment);
    const aheadMs = environment.clock.wallMs() - nowMs;
    question.onClock?.(aheadMs);
    const clocks = clockProblem(aheadMs);
    if (clocks !== undefined) throw new UnprovedRefusal(clocks);
    return post(trusted);
  };
  try {
    if (typeof trust !== 'string') return await postAfterProof([trust.authority]);
    // Its copy of the CA may have dates that are wrong, or be too old for the chain that the server shows.
    return await post(trust).catch((error: unknown) =>
      isUnverified(error) ? postAfterProof([...digestsIn(trust), alsoTrusted ?? '']) : Promise.reject(error),
    );
  } catch (error) {
    // A machine that has joined does not give up because of what a stranger says.
    if (error instanceof UnprovedRefusal && typeof trust === 'string') {
      throw new JoinDelayed(error.message === ofOtherCluster ? 'it has no CA that this machine trusts' : error.message);
    }
    if (!/^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/.test(codeOf(error))) throw error;
    throw new JoinDelayed(`its ${messageOf(error)} by the clock of this machine; is that clock right?`);
  }
}

/** These are the codes of OpenSSL's verification. */
function isUnverified(error: unknown): boolean {
  return /^(CERT_|UNABLE_TO_|PATH_LENGTH_|SELF_SIGNED_)/.test(codeOf(error));
}

/** What a server says before it has proved anything: its time, and the CAs that follow from the `known` digests. */
export async function claimsOf(
  { endpoint, connectMs = connectMsMin }: { readonly endpoint: string; readonly connectMs?: number },
  known: readonly string[],
  environment: JoinEnvironment,
): Promise<{ trusted: string; nowMs: number }> {
  const { body, status } = await environment.exchange({
    endpoint,
    path: joinPaths.authorities,
    connectMs,
  });
  const { certificates, crosses, isWaiting, nowMs } = (body ?? {}) as Partial<AuthoritiesAnswer & WaitingBody>;
  if (isWaiting === true) throw new JoinDelayed('it waits for the other core nodes');
  if (!Array.isArray(certificates) || typeof nowMs !== 'number') throw withoutRoutes(status);
  const lineage = certificates.map((certificate, at) => ({
    certificate,
    ...(crosses?.[at] && { cross: crosses[at] }),
  }));
  const trusted = provedBy(known, lineage).join('');
  if (trusted === '') throw new UnprovedRefusal(ofOtherCluster);
  return { trusted, nowMs };
}

function clockProblem(aheadMs: number): string | undefined {
  if (Math.abs(aheadMs) <= clockSkewMsMax) return undefined;
  const amount = formatDuration(Math.round(Math.abs(aheadMs) / 60_000) * 60_000);
  const direction = aheadMs > 0 ? 'ahead of' : 'behind';
  return `the clock of this machine is ${amount} ${direction} that of the cluster; synchronize them with NTP`;
}

function answerIn({ body, status }: Reply): object {
  if (status === 200 && body !== undefined) return body;
  const { ask, error, kind } = (body ?? {}) as Partial<RefusalBody>;
  if (typeof error !== 'string') throw withoutRoutes(status);
  throw status === 403 ? new JoinRefused(error, kind) : new JoinDelayed(error, ask);
}

function withoutRoutes(status: number): JoinDelayed {
  return new JoinDelayed(`it has no join routes (HTTP status ${status})`);
}
