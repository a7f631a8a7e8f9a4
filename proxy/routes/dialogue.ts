// Whether a connection of an unknown protocol would lose something if its instance stopped now. It
// judges by who has spoken last, and when. A drain waits while that is so. Pure.

/** A pause of this length ends an answer. */
const answerPauseMs = 5_000;
/** An answer that has arrived within this time is taken to be whole, unless it is the connection's first. */
const briefMs = 200;
/** The first byte of a WebSocket's pong, which asks for nothing (RFC 6455 section 5.5.3). */
const pong = 0x8a;
const pongBytesMax = 131;

export type Phase = 'waiting' | 'idle' | 'closed';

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
  #answers = 0;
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
    this.isAsked ||= !(this.#isUpgraded && chunk[0] === pong && chunk.length <= pongBytesMax);
  }

  instanceSent(nowMs: number): void {
    if (this.isAsked || nowMs - this.#heardMs >= answerPauseMs) {
      this.#answers++;
      this.#beganMs = nowMs;
    }
    this.isAsked = false;
    this.#heardMs = nowMs;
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
    return isFlowing && !this.#isUpgraded ? 'waiting' : 'idle';
  }
}
