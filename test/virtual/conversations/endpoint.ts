// One side of a conversation: it performs the steps of its script on a socket, and records what it
// sees. It stops at the first step that fails.

import { createHash } from 'node:crypto';
import { readSync } from 'node:fs';
import type { Socket } from 'node:net';
import { descriptorOf } from '../../../common/port/listener/socket-facts.ts';
import { codeOf } from '../../../common/runtime/error-text.ts';
import type { Conversation, Side, Step, Transfer } from './conversation.ts';
import { Payload } from './payload.ts';

/** What a stage provides for the scripts. */
export interface Surroundings {
  pause(ms: number): Promise<void>;
  /** Resolves when no more packets are lost. */
  readonly noLoss: Promise<unknown>;
  /** Called whenever something happens on a socket. */
  moved(): void;
}

export interface Seen {
  readonly bytes: number;
  readonly digest: string;
  /** The bytes are a prefix of what the other side sends. */
  readonly isIntact: boolean;
  /** `finished`: the script has run to its end, with an orderly end of file wherever it reads to the end. */
  readonly ending: 'finished' | 'early end of file' | 'error' | 'hang' | 'no connection';
  /** The step that has failed and the code of its error. Only for reports. */
  readonly detail: string;
}

export class Endpoint {
  readonly #steps: readonly Step[];
  readonly #surroundings: Surroundings;
  readonly #outgoing: Payload;
  readonly #expected: Payload;
  readonly #hash = createHash('sha1');
  readonly #waiting = new Set<() => void>();
  #socket: Socket | undefined;
  #unread: Buffer = Buffer.alloc(0);
  #bytes = 0;
  #isIntact = true;
  #stepIndex = 0;
  #ending: Seen['ending'] = 'no connection';
  #error: unknown;
  #hasEnded = false;

  constructor(conversation: Conversation, side: Side, surroundings: Surroundings) {
    this.#steps = conversation[side];
    this.#surroundings = surroundings;
    this.#outgoing = new Payload(conversation.seed, side);
    this.#expected = new Payload(conversation.seed, side === 'client' ? 'server' : 'client');
  }

  /** A script that is still running counts as hanging. */
  get seen(): Seen {
    const ending = this.#ending;
    const digest = this.#hash.copy().digest('hex').slice(0, 12);
    const code = this.#error === undefined ? '' : `, ${codeOf(this.#error)}`;
    const detail = ending === 'finished' ? '' : `step ${this.#stepIndex + 1}${code}`;
    return { bytes: this.#bytes, digest, isIntact: this.#isIntact, ending, detail };
  }

  /** The socket must be half-open, and may still be connecting. Never rejects. */
  async run(socket: Socket): Promise<void> {
    this.#socket = socket.setNoDelay();
    this.#ending = 'hang';
    socket.on('error', (error) => this.#fail(error)).on('end', () => this.#confirmEnd());
    for (const event of ['connect', 'readable', 'end', 'close']) socket.on(event, () => this.#wake());
    try {
      await this.#until(() => !socket.connecting);
      for (const step of this.#steps) {
        await this.#perform(step, socket);
        this.#stepIndex++;
      }
      this.#ending = 'finished';
    } catch {
      this.#ending = this.#error === undefined ? 'early end of file' : 'error';
    }
    socket.destroy();
  }

  async #perform(step: Step, socket: Socket): Promise<unknown> {
    switch (step.kind) {
      case 'send':
        return this.#inPieces(step, (bytes) => this.#send(bytes));
      case 'read':
        return this.#inPieces(step, (bytes) => this.#read(bytes));
      case 'exchange':
        return Promise.all([
          this.#perform({ kind: 'send', ...step.send }, socket),
          this.#perform({ kind: 'read', ...step.read }, socket),
        ]);
      case 'pause':
        return this.#surroundings.pause(step.ms);
      case 'await-no-loss':
        return this.#surroundings.noLoss;
      case 'half-close':
        return this.#complete((done) => socket.end(done));
      case 'read-to-end':
        return this.#read(Number.POSITIVE_INFINITY);
      case 'close':
      case 'reset':
        if (this.#error !== undefined) throw this.#error;
        return step.kind === 'close' ? socket.destroy() : socket.resetAndDestroy();
    }
  }

  async #inPieces({ bytes, gapMs, pieces }: Transfer, move: (bytes: number) => Promise<void>): Promise<void> {
    const offsetOf = (piece: number): number => Math.floor((bytes * piece) / pieces);
    for (let piece = 0; piece < pieces; piece++) {
      if (piece > 0) await this.#surroundings.pause(gapMs);
      await move(offsetOf(piece + 1) - offsetOf(piece));
    }
  }

  #send(bytes: number): Promise<void> {
    return this.#complete((done) => this.#socket!.write(this.#outgoing.next(bytes), done));
  }

  async #read(bytes: number): Promise<void> {
    for (let left = bytes; left > 0;) {
      await this.#until(() => {
        if (this.#unread.length === 0) this.#unread = this.#socket!.read() ?? this.#unread;
        return this.#unread.length > 0 || this.#hasEnded;
      });
      if (this.#unread.length === 0) {
        if (Number.isFinite(bytes)) throw new Error('early end of file');
        return;
      }
      const chunk = this.#unread.subarray(0, Math.min(left, this.#unread.length));
      this.#unread = this.#unread.subarray(chunk.length);
      this.#hash.update(chunk);
      this.#isIntact &&= chunk.equals(this.#expected.next(chunk.length));
      this.#bytes += chunk.length;
      left -= chunk.length;
    }
  }

  /** libuv reports an end of file if data and a reset arrive together. One more read gets the kernel's answer. */
  #confirmEnd(): void {
    try {
      readSync(descriptorOf(this.#socket!)!, Buffer.alloc(1));
      this.#hasEnded = true;
    } catch (error) {
      this.#fail(error);
    }
  }

  #complete(begin: (done: (error?: Error | null) => void) => void): Promise<void> {
    let isDone = false;
    begin((error) => {
      isDone = true;
      if (error) this.#fail(error);
      else this.#wake();
    });
    return this.#until(() => isDone);
  }

  /** Rejects once the connection has failed. */
  async #until(isMet: () => boolean): Promise<void> {
    while (this.#error === undefined && !isMet()) await new Promise<void>((resolve) => this.#waiting.add(resolve));
    if (this.#error !== undefined) throw this.#error;
  }

  #fail(error: unknown): void {
    this.#error ??= error;
    this.#wake();
  }

  #wake(): void {
    this.#surroundings.moved();
    for (const resolve of this.#waiting) resolve();
    this.#waiting.clear();
  }
}
