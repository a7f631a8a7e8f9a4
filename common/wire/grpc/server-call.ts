// The common part of all calls on the server, unary or streaming: metadata, deadline, cancellation,
// and ending the call with a status. unary-call.ts and streaming-call.ts handle the messages.

import { AssertionError } from '../../runtime/assert.ts';
import type { Clock, Timer } from '../../runtime/clock.ts';
import { messageOf } from '../../runtime/error-text.ts';
import type { SharedTurns } from '../../runtime/tasks/shared-turns.ts';
import type { Call, MaybePromise } from '../api/call.ts';
import { callerPath } from '../api/caller-path.ts';
import { LargeAnswer, type LargeAnswers } from '../api/large-answers.ts';
import { ApiError, Status } from '../api/status.ts';
import type { ByteBudget } from '../byte-budget.ts';
import type { RequestHead } from '../http2/header-rules.ts';
import type { AbortCause, Http2Stream } from '../http2/stream.ts';
import { type Codec, WireError } from '../protobuf/codec.ts';
import type { Intake } from './intake.ts';
import type { MessageLimits } from './message-reader.ts';
import { readMetadata } from './metadata.ts';
import type { MethodStats } from './method-stats.ts';
import { errorResponse, errorTrailers } from './status-fields.ts';
import { timerMsMax } from './timeout.ts';

/**
 * Size limit for one response, as in etcd (grpc.MaxSendMsgSize); clients do not accept more either.
 */
const sentBytesMax = 2 ** 31 - 1;

/** The state that the calls of one connection share. */
export interface CallContext {
  readonly clock: Clock;
  /** `address:port` of the client. */
  readonly peer: string;
  /** From the client's verified certificate. */
  readonly certificateName: string | undefined;
  readonly messageBytesMax: number;
  readonly budget: ByteBudget;
  readonly intake: Intake;
  /**
   * Shared by all connections: limits for large responses, and the turns in which they are encoded.
   */
  readonly largeAnswers: LargeAnswers;
  readonly turns: SharedTurns;
  /**
   * Called if a handler fails with an error other than ApiError: that is a bug, and should be
   * logged.
   */
  readonly handlerFailed: (error: unknown, path: string) => void;
}

/** The request's header fields, apart from the method. */
export interface RequestInfo {
  readonly head: RequestHead;
  readonly timeoutMs: number | undefined;
  readonly encoding: string | undefined;
  /** Converted on first use. Calls with the same header fields share it. */
  metadata: ReadonlyMap<string, string> | undefined;
}

export abstract class ServerCall implements Call {
  cancelled = false;
  protected readonly stream: Http2Stream;
  protected readonly info: RequestInfo;
  protected readonly context: CallContext;
  protected readonly stats: MethodStats;
  readonly #beganMs: number;
  /** An outcome has been sent, so the handler's result no longer matters. */
  protected finished = false;
  protected headSent = false;
  #cancelListeners: (() => void)[] | undefined = undefined;
  #deadline: Timer | undefined = undefined;
  #largeAnswer: LargeAnswer | undefined = undefined;

  constructor(stream: Http2Stream, info: RequestInfo, context: CallContext, stats: MethodStats) {
    this.stream = stream;
    this.info = info;
    this.context = context;
    this.stats = stats;
    this.#beganMs = stats.begin();
  }

  get metadata(): ReadonlyMap<string, string> {
    this.info.metadata ??= readMetadata(this.info.head.fields);
    return this.info.metadata;
  }

  get timeoutMs(): number | undefined {
    return this.info.timeoutMs;
  }

  get connection(): object {
    return this.context;
  }

  get peer(): string {
    return this.context.peer;
  }

  get authority(): string {
    return this.info.head.authority;
  }

  get concurrentCalls(): number {
    return this.context.intake.calls;
  }

  get certificateName(): string | undefined {
    return this.context.certificateName;
  }

  onCancel(listener: () => void): void {
    if (this.cancelled) {
      listener();
      return;
    }
    this.#cancelListeners ??= [];
    this.#cancelListeners.push(listener);
  }

  holdBytes(bytes: number): MaybePromise<void> {
    if (this.finished) return undefined;
    this.#largeAnswer ??= new LargeAnswer(this.context.largeAnswers, callerPath(this));
    return this.#largeAnswer.take(bytes);
  }

  /** Clients do not send response headers. */
  headers(): void {}

  aborted(_cause: AbortCause): void {
    if (this.finished) return;
    this.finish(Status.CANCELLED);
    this.cancel();
  }

  /** An outcome may already be queued with the rest of the response; this one replaces it. */
  unread(): void {
    this.stream.discardQueued();
    const text = 'rollcall: the client has read nothing for a minute';
    if (this.finished) {
      this.stream.sendTrailers(errorTrailers(Status.UNAVAILABLE, text));
      return;
    }
    this.endWith(Status.UNAVAILABLE, text);
    this.cancel();
  }

  protected messageLimits(): MessageLimits {
    const { messageBytesMax, budget } = this.context;
    return { messageBytesMax, budget, encoding: this.info.encoding };
  }

  /**
   * Starts the deadline's timer. A call that is answered in the turn in which it arrived needs
   * none.
   */
  protected armDeadline(): void {
    const { timeoutMs } = this.info;
    if (timeoutMs === undefined || timeoutMs > timerMsMax || this.finished) return;
    this.#deadline ??= this.context.clock.after(timeoutMs, () => {
      this.stream.discardQueued();
      this.endWith(Status.DEADLINE_EXCEEDED, 'context deadline exceeded');
      this.cancel();
    });
  }

  /** The call has an outcome, so its deadline no longer applies. */
  protected finish(status: Status): void {
    this.finished = true;
    this.stats.end(status, this.#beganMs);
    this.#deadline?.cancel();
    this.#largeAnswer?.end();
  }

  /** The client has left, or the deadline has passed: tells the handler to stop working. */
  protected cancel(): void {
    if (this.cancelled) return;
    this.cancelled = true;
    const listeners = this.#cancelListeners;
    this.#cancelListeners = undefined;
    if (listeners !== undefined) for (const listener of listeners) listener();
  }

  /** Ends the call with an error status. */
  protected endWith(status: Status, message: string): void {
    if (this.finished) return;
    this.finish(status);
    if (this.headSent) this.stream.sendTrailers(errorTrailers(status, message));
    else this.stream.sendHeaders(errorResponse(status, message), true);
  }

  /** Ends the call with an error thrown by a handler, a codec or the message reader. */
  protected endWithError(error: unknown): void {
    if (error instanceof ApiError) {
      this.endWith(error.status, error.message);
    } else if (error instanceof AssertionError) {
      throw error;
    } else {
      this.context.handlerFailed(error, this.info.head.path);
      this.endWith(Status.UNKNOWN, messageOf(error));
    }
  }

  /**
   * The size of a response; undefined if it cannot be encoded or sent, in which case the call has
   * failed.
   */
  protected sizeOf<T>(codec: Codec<T>, message: T): number | undefined {
    try {
      const size = codec.size(message);
      return this.isSendable(size) ? size : undefined;
    } catch (error) {
      this.endWithError(error);
      return undefined;
    }
  }

  /** Whether a response may have this size; if not, the call has failed. */
  protected isSendable(size: number): boolean {
    if (size <= sentBytesMax) return true;
    const text = `grpc: trying to send message larger than max (${size} vs. ${sentBytesMax})`;
    this.endWith(Status.RESOURCE_EXHAUSTED, text);
    return false;
  }

  /** Responds as grpc-go does to a request that cannot be decoded. */
  protected endWithMalformed(error: unknown): void {
    if (!(error instanceof WireError)) throw error;
    this.endWith(Status.INTERNAL, `grpc: error unmarshalling request: ${error.message}`);
  }
}
