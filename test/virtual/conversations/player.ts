// Plays both sides of one conversation. The stage decides where the server listens, which address the
// client dials, and how time passes. The first connection to the server is the conversation. All
// later ones are probes: the server reports them to the stage, and ends them.

import { connect, createServer, type Server, type Socket } from 'node:net';
import { deadlineMs } from '../../harness/eventually.ts';
import type { Conversation, Side } from './conversation.ts';
import { Endpoint, type Seen, type Surroundings } from './endpoint.ts';

export type Outcome = Readonly<Record<Side, Seen>>;

export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface Stage extends Surroundings {
  /** Called for each connection to the server but the first. */
  probed?(): void;
}

const pausePartMs = 600_000;

export class Player {
  /** The stage makes it listen. */
  readonly server: Server;
  readonly #conversation: Conversation;
  readonly #stage: Stage;
  readonly #ends: Record<Side, Endpoint>;
  readonly #sockets = new Set<Socket>();
  readonly #served: Promise<void>;
  #watchdog: NodeJS.Timeout | undefined;

  constructor(conversation: Conversation, stage: Stage) {
    this.#conversation = conversation;
    this.#stage = stage;
    const surroundings: Surroundings = {
      noLoss: stage.noLoss,
      pause: (ms) => this.#pause(ms),
      moved: () => this.#moved(),
    };
    this.#ends = {
      client: new Endpoint(conversation, 'client', surroundings),
      server: new Endpoint(conversation, 'server', surroundings),
    };
    this.server = createServer({ allowHalfOpen: true });
    this.#served = new Promise((resolve) => {
      this.server.once('connection', (socket) => {
        this.server.on('connection', (probe) => this.#answerProbe(probe));
        this.#moved();
        resolve(this.#ends.server.run(this.#own(socket)));
      });
    });
  }

  /** Resolves when both scripts are over, or when nothing has happened for a minute of real time. */
  async play(address: Address): Promise<Outcome> {
    await this.#stage.pause(this.#conversation.startMs);
    const stalled = new Promise((resolve) => {
      this.#watchdog = setTimeout(resolve, deadlineMs);
    });
    await Promise.race([this.#talk(address), stalled]);
    clearTimeout(this.#watchdog);
    this.#watchdog = undefined;
    const outcome = { client: this.#ends.client.seen, server: this.#ends.server.seen };
    this.server.close();
    for (const socket of this.#sockets) socket.destroy();
    return outcome;
  }

  async #talk(address: Address): Promise<void> {
    const { client, server } = this.#ends;
    await client.run(this.#own(connect({ ...address, allowHalfOpen: true })));
    if (client.seen.ending === 'finished' || server.seen.ending !== 'no connection') await this.#served;
  }

  /** In parts, because hours of simulated time may take long on a busy machine, and are no hang. */
  async #pause(ms: number): Promise<void> {
    for (let leftMs = ms; leftMs > 0; leftMs -= pausePartMs) {
      await this.#stage.pause(Math.min(leftMs, pausePartMs));
      this.#moved();
    }
  }

  #answerProbe(probe: Socket): void {
    this.#own(probe).on('error', () => {});
    this.#moved();
    this.#stage.probed?.();
    const answer = (): void => void probe.resume().end();
    if (this.#conversation.isOneAtATime) void this.#served.then(answer);
    else answer();
  }

  #own(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on('close', () => this.#sockets.delete(socket));
  }

  #moved(): void {
    this.#watchdog?.refresh();
    this.#stage.moved();
  }
}
