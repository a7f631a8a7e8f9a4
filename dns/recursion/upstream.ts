// Gets the reply to a question from the recursors, in their order, within the time that clients
// wait. Each recursor is treated as if it were the only one: its query stays open while the next
// ones are asked. So a further recursor adds chances, and takes none away. forwarder.ts decides
// what is asked and cached.

import type { Timer } from '../../common/runtime/clock.ts';
import { Rcode } from '../wire/protocol.ts';
import { GuessedReplies } from './exchange.ts';
import type { Recursor } from './recursor.ts';
import type { RecursorCheckOptions } from './recursor-check.ts';
import { type ForeignQuestion, isPositive, type Reply, readReply, upstreamQuery } from './upstream-query.ts';

/** Most clients wait for five seconds. */
const totalMs = 4_500;
/** How long a recursor may take before the next one is asked as well. */
const headStartMsMax = 1_500;

export interface UpstreamOptions extends RecursorCheckOptions {
  /** Called if nothing shows that a recursor still works. Resolves when its state is known. */
  readonly doubt: (recursor: Recursor) => Promise<void>;
}

/** What all queries for one question share. */
interface Inquiry {
  readonly question: ForeignQuestion;
  readonly endMs: number;
  readonly signal: AbortSignal;
}

/** The question to one recursor. */
interface Attempt {
  readonly recursor: Recursor;
  isOpen: boolean;
  answer: Reply | undefined;
}

export class Upstream {
  readonly #options: UpstreamOptions;

  constructor(options: UpstreamOptions) {
    this.#options = options;
  }

  /**
   * An answer, or undefined if no recursor has one. It is truncated only if TCP works with none.
   */
  ask(question: ForeignQuestion): Promise<Reply | undefined> {
    const { clock, doubt } = this.#options;
    const waiting = this.#inOrder();
    const headStartMs = Math.min(headStartMsMax, totalMs / (waiting.length + 1));
    const settled = new AbortController();
    const inquiry = { question, endMs: clock.monotonicMs() + totalMs, signal: settled.signal };
    const attempts: Attempt[] = [];
    let timer: Timer | undefined;
    return new Promise((resolve) => {
      const decide = (): void => {
        const answer = finalAnswer(attempts);
        if (answer === undefined && attempts.some(({ isOpen }) => isOpen)) return;
        timer?.cancel();
        settled.abort();
        resolve(answer ?? attempts.find((attempt) => attempt.answer !== undefined)?.answer);
      };
      const askNext = (): void => {
        timer?.cancel();
        const isAnswered = attempts.some(({ answer }) => answer?.isTruncated === false);
        const recursor = isAnswered || clock.monotonicMs() >= inquiry.endMs ? undefined : waiting.shift();
        if (recursor !== undefined) start({ recursor, isOpen: true, answer: undefined });
        decide();
      };
      const start = (attempt: Attempt): void => {
        const { recursor } = attempt;
        const { replies } = recursor;
        const moveOn = (): void => {
          // A recursor may need long for one name, because the servers of that name do not reply.
          if (recursor.replies === replies) void doubt(recursor).then(decide);
          askNext();
        };
        attempts.push(attempt);
        const ownTimer = clock.after(headStartMs, moveOn);
        timer = ownTimer;
        void this.#askOne(recursor, inquiry).then((reply) => {
          if (settled.signal.aborted) return;
          attempt.isOpen = false;
          attempt.answer = reply !== undefined && isAnswer(reply) ? reply : undefined;
          if (timer === ownTimer) moveOn();
          else decide();
        });
      };
      askNext();
    });
  }

  /** Asks one recursor, with EDNS and TCP where they are needed. Undefined without a reply. */
  async #askOne(recursor: Recursor, inquiry: Inquiry): Promise<Reply | undefined> {
    let hasEdns = true;
    const over = (transport: 'udp' | 'tcp') => this.#exchange(recursor, inquiry, { transport, hasEdns });
    const overUdp = () => over('udp').catch((error) => (error instanceof GuessedReplies ? over('tcp') : undefined));
    try {
      let reply = await overUdp();
      // RFC 6891 section 7.
      if (reply?.rcode === Rcode.FORMERR || reply?.rcode === Rcode.NOTIMP) {
        hasEdns = false;
        reply = await overUdp();
      }
      if (reply === undefined) return undefined;
      recursor.replied();
      return reply.isTruncated ? await over('tcp').catch(() => reply) : reply;
    } catch {
      return undefined;
    }
  }

  #exchange(
    { address }: Recursor,
    { question, endMs, signal }: Inquiry,
    { transport, hasEdns }: { readonly transport: 'udp' | 'tcp'; readonly hasEdns: boolean },
  ): Promise<Reply> {
    const { exchange, clock, random } = this.#options;
    const query = upstreamQuery(random.below(0x10000), question, hasEdns);
    return exchange(transport, {
      server: address,
      query,
      read: (message) => readReply(message, query, question),
      timeoutMs: Math.max(1, endMs - clock.monotonicMs()),
      signal,
      clock,
    });
  }

  /** Those that reply first, otherwise in the given order. */
  #inOrder(): Recursor[] {
    const usable = this.#options.recursors.filter(({ state }) => state !== 'looping');
    return [...usable.filter(({ state }) => state !== 'silent'), ...usable.filter(({ state }) => state === 'silent')];
  }
}

/**
 * The answer that need not wait for others. Records count at once. An absence waits for earlier
 * recursors that work, because they may know an internal domain that later ones do not.
 */
function finalAnswer(attempts: readonly Attempt[]): Reply | undefined {
  let isAwaited = false;
  for (const { answer, isOpen, recursor } of attempts) {
    if (answer?.isTruncated === false && (isPositive(answer) || !isAwaited)) return answer;
    isAwaited ||= isOpen && recursor.state !== 'silent';
  }
  return undefined;
}

/** Whether the reply settles the question; otherwise another recursor may know more. */
function isAnswer({ rcode, isReferral }: Reply): boolean {
  return (rcode === Rcode.NOERROR || rcode === Rcode.NXDOMAIN) && !isReferral;
}
