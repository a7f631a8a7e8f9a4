// An instance as its owner runs it: a process that listens, registers with the agent of its host,
// and deregisters before it stops. It repeats each request until the agent accepts it, as every
// client must. Connections get its port as text.

import { createServer, type Server } from 'node:net';
import { freePort } from '../harness/free-ports.ts';

export interface ProgramPlace {
  readonly service: string;
  readonly id: string;
  /** The URL of the agent's API. */
  readonly agent: string;
}

const retryMs = 300;
const timeoutMs = 3_000;

export class Program {
  readonly place: ProgramPlace;
  #server: Server | undefined;
  #port = 0;
  /** One step after the other. */
  #steps: Promise<void> = Promise.resolve();
  #isOver = false;

  constructor(place: ProgramPlace) {
    this.place = place;
  }

  /** 0 if it does not run. */
  get port(): number {
    return this.#port;
  }

  /** Resolves when all steps so far are done. */
  get settled(): Promise<void> {
    return this.#steps;
  }

  start(): void {
    this.#then(async () => {
      if (this.#server !== undefined) return;
      const server = createServer((socket) => socket.on('error', () => {}).end(`${this.#port}\n`));
      // If another program got the port of one that has crashed, the check of that one would pass.
      const port = await freePort();
      await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
      this.#server = server;
      this.#port = port;
      const { id, service } = this.place;
      const check = { CheckID: `${id}-tcp`, TCP: `127.0.0.1:${this.#port}`, Interval: '10s', Timeout: '5s' };
      await this.#ask('register?replace-existing-checks=true', {
        ID: id,
        Name: service,
        Port: this.#port,
        Check: check,
      });
    });
  }

  stop(): void {
    this.#then(async () => {
      if (this.#server === undefined) return;
      await this.#ask(`deregister/${this.place.id}`);
      this.#close();
    });
  }

  /** Ends without a word: only its check can notice. */
  crash(): void {
    this.#then(async () => this.#close());
  }

  /** The test is over. */
  end(): void {
    this.#isOver = true;
    this.#close();
  }

  #then(step: () => Promise<void>): void {
    this.#steps = this.#steps.then(step);
  }

  #close(): void {
    this.#server?.close();
    this.#server = undefined;
    this.#port = 0;
  }

  async #ask(path: string, body?: object): Promise<void> {
    while (!this.#isOver) {
      const response = await fetch(`${this.place.agent}/v1/agent/service/${path}`, {
        method: 'PUT',
        signal: AbortSignal.timeout(timeoutMs),
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      }).catch(() => undefined);
      await response?.body?.cancel();
      // A deregistration whose response was lost.
      if (response?.ok === true || (response?.status === 404 && body === undefined)) return;
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    }
  }
}
