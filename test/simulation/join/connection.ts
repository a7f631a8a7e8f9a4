// A client's connection to a core node: the two verdicts of its handshake, the real check of its key, and
// then calls as the user of its certificate.

import { commonNameOf } from '../../../common/tls/certificate-rules.ts';
import type { Call, Inbound, Outbound } from '../../../common/wire/api/call.ts';
import { decorated, type StreamCall } from '../../../common/wire/api/decorated-service.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { TransportError } from '../../../common/wire/grpc/transport-error.ts';
import { asUser, type SimCore } from './core.ts';
import { leafOf, verdict } from './handshake.ts';
import type { MachineProcess } from './machine.ts';

export interface Credentials {
  readonly cert: string;
  readonly ca: string;
}

const callTimeoutMs = 12_000;
export const lost = (): Error => new TransportError('connection lost', false);

export class SimConnection {
  readonly core: SimCore;
  readonly endpoint: string;
  readonly service: Service;
  readonly #client: MachineProcess;
  readonly #server: MachineProcess;
  #onClose = new Set<() => void>();
  #isClosed = false;

  /** Rejects with the words of the real client. */
  static async open(client: MachineProcess, endpoint: string, { ca, cert }: Credentials): Promise<SimConnection> {
    const { machine } = client;
    const core = machine.world.reach(machine, endpoint);
    if (core === undefined || core.process!.isPaused) throw new Error('connect ECONNREFUSED');
    machine.knocks++;
    const ofServer = verdict({
      shown: core.tls.cert,
      trusted: ca,
      nowMs: client.wallMs(),
      host: endpoint.split(':')[0]!,
    });
    if (ofServer !== undefined) throw new Error(`the server's certificate was refused: ${ofServer}`);
    const connection = new SimConnection(client, core, endpoint, commonNameOf(leafOf(cert))!);
    const objection =
      verdict({ shown: cert, trusted: core.tls.ca, nowMs: core.process!.wallMs() }) ??
      (await client.receive(
        Promise.resolve(core.connections.objection(leafOf(cert), '', connection)),
        callTimeoutMs,
        lost,
      ));
    if (objection === undefined) return connection;
    connection.destroy();
    throw new Error(`the server aborted the TLS handshake: ${objection}`);
  }

  private constructor(client: MachineProcess, core: SimCore, endpoint: string, user: string) {
    this.core = core;
    this.endpoint = endpoint;
    this.#client = client;
    this.#server = core.process!;
    this.service = decorated(core.node!.service, {
      unary: (handler) => (request, call) => {
        const answer = new Promise((resolve, reject) => {
          const fail = () => reject(lost());
          if (!this.isOpen) return fail();
          this.#onClose.add(fail);
          this.#server.after(1, async () => {
            if (!this.isOpen) return;
            await (async () => handler(request, asUser(call, user)))().then(
              (value) => this.isOpen && resolve(value),
              reject,
            );
            this.#onClose.delete(fail);
          });
        });
        return client.receive(answer, callTimeoutMs, lost);
      },
      stream: (open) => (call, out) => this.#stream(open, asUser(call, user), out),
    });
  }

  get isOpen(): boolean {
    const { machine } = this.#client;
    if (!this.#server.isAlive || !this.#client.isAlive || machine.world.isCut(machine, this.core)) this.destroy();
    return !this.#isClosed;
  }

  once(_event: 'close', listener: () => void): void {
    this.#onClose.add(listener);
  }

  destroy(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const listener of this.#onClose) listener();
  }

  #stream(open: StreamCall, call: Call, out: Outbound<unknown>): Inbound<unknown> {
    let inbound: Inbound<unknown> | undefined;
    let isOver = false;
    const toServer = (task: () => void): void => void this.#server.after(1, task);
    const toClient = (task: () => void): void => void this.#client.after(1, () => isOver || task());
    const fail = (error: Error): void =>
      toClient(() => {
        cancel();
        out.fail(error);
      });
    const onClose = () => fail(lost());
    const cancel = (): void => {
      isOver = true;
      this.#onClose.delete(onClose);
      toServer(() => inbound?.cancel());
    };
    if (this.isOpen) this.#onClose.add(onClose);
    else onClose();
    const send = (message: unknown): boolean => {
      if (this.isOpen) toClient(() => out.send(message));
      return true;
    };
    toServer(() => {
      try {
        if (this.isOpen) inbound = open(call, { writable: true, onDrain() {}, end: () => fail(lost()), fail, send });
      } catch (error) {
        fail(error as Error);
      }
    });
    return { message: (message) => toServer(() => this.isOpen && inbound?.message(message)), end() {}, cancel };
  }
}
