// The protocol of TCP routes and of CONNECT: bytes in both directions. The client's bytes wait in
// its socket until an instance has accepted the connection, so none are lost or repeated. Only with
// a route's `answer-timeout` does the client stay undecided until an instance has sent something.

import type { Socket } from 'node:net';
import { inputOf, keepAlive } from '../../common/port/listener/kernel-tcp.ts';
import type { TransientSet } from '../../common/runtime/transient-map.ts';
import type { AccessRecord } from '../access-log.ts';
import type { Attempt } from '../attempts/attempt.ts';
import { Attempts } from '../attempts/attempts.ts';
import type { AttemptsContext, Attention, Failure, Plan, Repeat, Work } from '../attempts/work.ts';
import { ClientBytes, type Sink } from '../sockets/client-bytes.ts';
import { Dialogue } from '../sockets/dialogue.ts';
import { openInstance } from '../sockets/open-instance.ts';
import { proxyHeaderFor, type Source } from '../sockets/proxy-protocol.ts';
import { SocketWriter } from '../sockets/socket-writer.ts';
import { type JoinedContext, JoinedSockets } from './joined-sockets.ts';

export interface TunnelContext extends AttemptsContext, JoinedContext {
  /** Tunnels that the next process can begin again. Absent like `joined`. */
  readonly connecting?: TransientSet<Tunnel> | undefined;
}

export interface TunnelParts extends Plan, Source {
  /** Paused, and half-open. */
  readonly client: Socket;
  /** That of `client`, if something has been written to it. */
  readonly writer?: SocketWriter;
  /** Called before the client gets the first byte of an instance. */
  accept?(): void;
  /** The next process can begin again, because `accept` and `refuse` say nothing to the client. */
  readonly isPassable?: boolean;
  /** Called instead of `accept`; must end the client's connection. */
  refuse(failure: Failure): void;
  ended?(service: string): void;
  record(): AccessRecord;
}

/** A client that no instance has accepted yet, as the next process gets it. Later releases read it, so fields may only be added. */
export interface SavedTunnel extends Pick<TunnelParts, 'address' | 'isVirtual' | 'limits' | 'sender' | 'target'> {
  readonly record: AccessRecord;
}

const uploadBytesMin = 32 * 1024;
const noAnswer = 'closed the connection without an answer';

export class Tunnel implements Work {
  readonly isRequest = false;
  readonly isClientsTurn = false;
  readonly #parts: TunnelParts;
  readonly #attempts: Attempts;
  /** Undefined without an answer timeout. */
  readonly #firstBytes: ClientBytes | undefined;
  readonly #context: TunnelContext;
  readonly #client: SocketWriter;
  #leaveConnecting: (() => void) | undefined;
  #isJoined = false;
  #sockets: JoinedSockets | undefined;

  constructor(context: TunnelContext, parts: TunnelParts) {
    this.#parts = parts;
    this.#context = context;
    this.#client = parts.writer ?? new SocketWriter(parts.client);
    this.#attempts = new Attempts(context, this, parts);
    this.#firstBytes = parts.limits.hedgeMs > 0 ? new ClientBytes(parts.client) : undefined;
  }

  start(): void {
    const { client } = this.#parts;
    this.#client.resetUnlessEnded();
    client.on('close', () => {
      if (!this.#isJoined) this.#attempts.finish('client: left');
    });
    // With an answer timeout, a connection can last without being joined.
    if (this.#firstBytes !== undefined) keepAlive(client.on('data', this.#keep).on('end', this.#keepEnd).resume());
    else if (this.#parts.isPassable) this.#leaveConnecting = this.#context.connecting?.add(this);
    this.#attempts.start();
  }

  /** Ends it in this process, except for the client's socket. Only for one in `connecting`. */
  depart(): { readonly writers: readonly SocketWriter[]; readonly tunnel: SavedTunnel } {
    const { address, isVirtual, limits, sender, target } = this.#parts;
    this.#attempts.finish('left to the next process');
    const tunnel = { address, isVirtual, limits, sender, target, record: this.record() };
    return { writers: [this.#client], tunnel };
  }

  get repeat(): Repeat {
    if (this.#firstBytes === undefined) return 'unprocessed';
    return this.#firstBytes.isKept ? 'safe' : 'never';
  }

  isOwed({ bytesSent, isHeard }: Attempt): boolean {
    return bytesSent > 0 && !isHeard && this.#sockets?.dialogue.isCancel === false;
  }

  /** The end of a long upload waits behind the bytes that nobody reads. */
  attention(): Attention {
    const { bytes = 0, hasEnded = false } = inputOf(this.#parts.client) ?? {};
    return bytes >= (hasEnded ? 1 : uploadBytesMin) ? 'has closed' : 'may close';
  }

  lasted(): void {
    this.#sockets?.keepAlive();
  }

  open(attempt: Attempt): void {
    const { client } = this.#parts;
    const instance = openInstance(attempt, {
      opened: () => {
        attempt.connected();
        if (this.#attempts.limits.hasPreamble) instance.write(proxyHeaderFor(client, this.#parts));
        if (this.#firstBytes === undefined) this.#join(attempt, instance);
        else this.#race(attempt, instance, this.#firstBytes);
      },
      read: (chunk) => {
        if (!attempt.isHeard) attempt.judged(undefined);
        if (!this.#isJoined) this.#join(attempt, instance);
        instance.emit('data', chunk);
      },
      mayBeBrief: this.#firstBytes === undefined,
    });
    attempt.use(instance);
    attempt.onCancel(() => instance.destroy());
    instance.on('error', (error) => {
      if (!this.#isJoined || !attempt.isHeard) attempt.failed(error);
    });
    instance.on('end', () => {
      if (attempt.isHeard) return;
      // Without a byte, an end is an answer only if the client has ended as well, or expects nothing else.
      const isAnswer = client.readableEnded || this.#sockets?.dialogue.isCancel === true;
      if (this.#isJoined || isAnswer) attempt.judged(isAnswer ? undefined : noAnswer, 'broken');
      if (this.#isJoined) return;
      if (isAnswer) this.#join(attempt, instance);
      else attempt.lost('broken', noAnswer);
    });
  }

  abort(failure: Failure): void {
    if (this.#sockets !== undefined) this.#sockets.abort(failure);
    else if (failure.kind === 'idle') this.#client.allowOrderlyClose().socket.destroy();
    else this.#parts.refuse(failure);
  }

  ended(service: string): void {
    this.#leaveConnecting?.();
    this.#parts.ended?.(service);
  }

  record(): AccessRecord {
    return this.#parts.record();
  }

  readonly #keep = (chunk: Buffer): void => this.#firstBytes!.add(chunk);
  readonly #keepEnd = (): void => this.#firstBytes!.end();

  #race(attempt: Attempt, instance: Socket, bytes: ClientBytes): void {
    const sink: Sink = {
      write: (chunk) => {
        if (instance.destroyed) return true;
        attempt.sent(chunk.length);
        const hasRoom = instance.write(chunk);
        // A client that sends this much without an answer stays with its first instance.
        if (!bytes.isKept && !this.#isJoined) this.#join(attempt, instance);
        return hasRoom;
      },
      end: () => instance.end(),
    };
    attempt.onCancel(() => {
      bytes.detach(sink);
      instance.destroy();
    });
    instance.on('drain', () => bytes.drained());
    // In some protocols, the server speaks first.
    attempt.sent(0);
    bytes.attach(sink);
  }

  #join(attempt: Attempt, instance: Socket): void {
    const { client } = this.#parts;
    this.#isJoined = true;
    this.#leaveConnecting?.();
    client.off('data', this.#keep).off('end', this.#keepEnd);
    attempt.answered();
    this.#firstBytes?.forget();
    this.#parts.accept?.();
    const sockets = { client: this.#client, instance: new SocketWriter(instance, { isDialed: true }) };
    const dialogue = new Dialogue({ isAsked: attempt.bytesSent > 0 });
    this.#sockets = new JoinedSockets({ ...sockets, dialogue, attempt, attempts: this.#attempts }, this.#context);
  }
}
