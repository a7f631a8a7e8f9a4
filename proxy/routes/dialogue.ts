// Whether a connection of an unknown protocol would lose something if its instance stopped now. It
// judges by who has spoken last, and when. A drain waits while that is so. Pure.

/** A pause of this length ends an answer. */
const answerPauseMs = 5_000;
/** An answer that has arrived within this time is taken to be whole, unless it is the connection's first. */
const briefMs = 200;
/** The first byte of a WebSocket's pong, which asks for nothing (RFC 6455 section 5.5.3). */
const pong = 0x8a;
const pongBytesMax = 131;

/**
 * In TLS 1.3 and HTTP/2, the server finishes its handshake after the client's first request, with tickets and
 * settings. That looks like a short answer, and leaves us unsure for so long.
 */
const handshake = { answersMax: 3, bytesMax: 1_500, unsureMs: 10 * 60_000 } as const;
/** The first two bytes of a client of TLS and of HTTP/2. */
const overlapping: readonly string[] = ['\x16\x03', 'PR'];

export type Phase = 'waiting' | 'unsure' | 'idle' | 'closed';

/** What the next process gets. Later releases read this form, so fields may only be added. */
export interface SavedDialogue {
  readonly isAsked?: boolean;
  readonly isUpgraded?: boolean;
}

export class Dialogue {
  /** The client has spoken last. */
  isAsked: boolean;
  /** The client takes no more, so the instance may have more to send. */
  isBlocked = false;
  /** The protocol was HTTP before. What the instance sends by itself is then known to be no answer. */
  readonly #isUpgraded: boolean;
  /** Whether it has such a handshake. Undefined until the client has sent something. */
  #overlaps: boolean | undefined;
  #answers = 0;
  #answerBytes = 0;
  #hasEnded = false;
  #beganMs = 0;
  #heardMs = Number.NEGATIVE_INFINITY;

  constructor({ isAsked = false, isUpgraded = false }: SavedDialogue = {}) {
    this.isAsked = isAsked;
    this.#isUpgraded = isUpgraded;
  }

  save(): SavedDialogue {
    return { isAsked: this.isAsked, isUpgraded: this.#isUpgraded };
  }

  clientSent(chunk: Buffer): void {
    this.#overlaps ??= this.#answers === 0 && overlapping.includes(chunk.toString('latin1', 0, 2));
    this.isAsked ||= !(this.#isUpgraded && chunk[0] === pong && chunk.length <= pongBytesMax);
  }

  instanceSent(bytes: number, nowMs: number): void {
    if (this.isAsked || nowMs - this.#heardMs >= answerPauseMs) {
      this.#answers++;
      this.#answerBytes = 0;
      this.#beganMs = nowMs;
    }
    this.isAsked = false;
    this.#heardMs = nowMs;
    this.#answerBytes += bytes;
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
    const isEarly = this.#overlaps && this.#answers <= handshake.answersMax && this.#answerBytes <= handshake.bytesMax;
    return isEarly && nowMs - this.#heardMs < handshake.unsureMs ? 'unsure' : 'idle';
  }
}
