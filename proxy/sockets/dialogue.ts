// Whether a connection of an unknown protocol is in use, so that its client would lose something if the
// instance stopped. It judges by who has spoken last, and when. A drain waits while that is so. Pure.

/** A pause of this length ends an answer. */
const answerPauseMs = 5_000;
/** A client that has sent nothing for this time is not expected to go on. */
const requestPauseMs = 5_000;
/** An answer that has arrived within this time is taken to be whole, unless it is the connection's first. */
const briefMs = 200;
/** The first byte of a WebSocket's pong, which asks for nothing (RFC 6455 section 5.5.3). */
const pong = 0x8a;
const pongBytesMax = 131;

/**
 * In TLS 1.3 and HTTP/2, the server finishes its handshake after the client's first request, with tickets and
 * settings. That looks like a short answer.
 */
const handshake = { answersMax: 3, bytesMax: 1_500 } as const;
/** An answer that may be unfinished is taken to be whole after this time. */
const unsureMs = 10 * 60_000;
/** The first two bytes of a client of TLS and of HTTP/2. */
const overlapping: readonly string[] = ['\x16\x03', 'PR'];

/** The code of PostgreSQL's CancelRequest, which follows its length. */
const cancelCode = 80_877_102;

const firstOfHttp = 'H'.charCodeAt(0);
const startBytesMax = 1_024;
const lastChunk: readonly number[] = [...Buffer.from('0\r\n\r\n')];

/** `busy`: the client has its answer, but asked so recently that it is likely to ask again. */
export type Phase = 'waiting' | 'busy' | 'unsure' | 'idle' | 'closed';

/** What the next process gets. Later releases read this form, so fields may only be added. */
export interface SavedDialogue {
  readonly isAsked?: boolean;
  readonly isUpgraded?: boolean;
  /** For how much longer it is `busy`. */
  readonly busyMs?: number;
}

export class Dialogue {
  /** The client has spoken last. */
  isAsked: boolean;
  /** The client takes no more, so the instance may have more to send. */
  isBlocked = false;
  /** It cancels a query of PostgreSQL, which closes the connection without an answer. */
  isCancel = false;
  /** The protocol was HTTP before. What the instance sends by itself is then known to be no answer. */
  readonly #isUpgraded: boolean;
  /** Whether it has such a handshake. Undefined until the client has sent something. */
  #overlaps: boolean | undefined;
  #answers = 0;
  #answerBytes = 0;
  /** The beginning of the latest answer, if that may be HTTP/1, and whether its latest bytes would end a chunked body. */
  #start = '';
  #endsChunks = false;
  #hasEnded = false;
  #beganMs = 0;
  #heardMs = Number.NEGATIVE_INFINITY;
  #busyUntilMs: number;

  constructor({ busyMs = 0, isAsked = false, isUpgraded = false }: SavedDialogue = {}, nowMs = 0) {
    this.#busyUntilMs = busyMs > 0 ? nowMs + busyMs : Number.NEGATIVE_INFINITY;
    this.isAsked = isAsked;
    this.#isUpgraded = isUpgraded;
  }

  save(nowMs: number): SavedDialogue {
    return { isAsked: this.isAsked, isUpgraded: this.#isUpgraded, busyMs: Math.max(0, this.#busyUntilMs - nowMs) };
  }

  clientSent(chunk: Buffer): void {
    if (this.#overlaps === undefined) this.isCancel = chunk.length >= 8 && chunk.readUInt32BE(4) === cancelCode;
    this.#overlaps ??= this.#answers === 0 && overlapping.includes(chunk.toString('latin1', 0, 2));
    this.isAsked ||= !(this.#isUpgraded && chunk[0] === pong && chunk.length <= pongBytesMax);
  }

  instanceSent(chunk: Buffer, nowMs: number): void {
    if (this.isAsked || nowMs - this.#heardMs >= answerPauseMs) {
      this.#answers++;
      this.#answerBytes = 0;
      this.#start = chunk[0] === firstOfHttp ? chunk.toString('latin1', 0, startBytesMax) : '';
      this.#beganMs = nowMs;
    }
    // Counted from the answer, so that the client's bytes need no look at the clock.
    if (this.isAsked) this.#busyUntilMs = nowMs + requestPauseMs;
    this.isAsked = false;
    this.#heardMs = nowMs;
    this.#answerBytes += chunk.length;
    this.#endsChunks = lastChunk.every((byte, at) => chunk[chunk.length - lastChunk.length + at] === byte);
  }

  /** It may still read, so bytes that the client sends from now on count. */
  instanceEnded(): void {
    this.#hasEnded = true;
    this.isAsked = false;
  }

  phase(nowMs: number): Phase {
    if (this.isAsked) return 'waiting';
    if (this.#hasEnded) return 'closed';
    const mayGoOn = this.#answers === 1 || this.#heardMs - this.#beganMs >= briefMs;
    const isFlowing = this.isBlocked || (mayGoOn && nowMs - this.#heardMs < answerPauseMs);
    if (isFlowing && !this.#isUpgraded) return 'waiting';
    if (nowMs < this.#busyUntilMs) return 'busy';
    const isEarly = this.#overlaps && this.#answers <= handshake.answersMax && this.#answerBytes <= handshake.bytesMax;
    return (isEarly || this.#isPartOfHttp) && nowMs - this.#heardMs < unsureMs ? 'unsure' : 'idle';
  }

  /** The response to HEAD looks like this too. */
  get #isPartOfHttp(): boolean {
    const headBytes = this.#start.indexOf('\r\n\r\n') + 4;
    const head = this.#start.slice(0, headBytes).toLowerCase();
    if (this.#isUpgraded || !/^http\/1\.. [2-5]/.test(head)) return false;
    if (head.includes('\ntransfer-encoding:')) return !this.#endsChunks;
    const length = /\ncontent-length: *(\d+)/.exec(head)?.[1];
    return length === undefined ? !/^.{9}[23]04/.test(head) : this.#answerBytes < headBytes + Number(length);
  }
}
