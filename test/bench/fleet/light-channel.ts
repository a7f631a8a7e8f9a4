// What one cluster client of a host is for a light client: a connection to one member at a time, a
// token, and calls that are repeated until they succeed. When the member dies, the channel moves to
// another one after a random pause, and makes the calls that the real host made on a new connection.

import type { SecureContext } from 'node:tls';
import { reopenMaxMs, reopenMinMs } from '../../../common/client/reopening-stream.ts';
import { backoffMs } from '../../../common/runtime/backoff.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import { inBackground } from '../../../common/wire/api/background-call.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { ApiError, type Status } from '../../../common/wire/api/status.ts';
import { decode } from '../../../common/wire/protobuf/codec.ts';
import { refusedReportMs } from '../../../registry/presence/reader-presence.ts';
import { LightConnection, type StreamListener, sendPlain, type Way } from './light-connection.ts';
import { LightLogin } from './light-login.ts';
import { revisionOf } from './messages.ts';
import type { Step } from './script.ts';

const status = { ok: 0, notFound: 5, resourceExhausted: 8, failedPrecondition: 9, unauthenticated: 16 } as const;
/** With the longest pauses, a call is given up after about ten minutes. */
const attemptsMax = 400;

/** What a channel needs from its light client. */
export interface ChannelOwner {
  readonly ports: readonly number[];
  readonly localAddress: string;
  readonly secureContext: SecureContext | undefined;
  /** It has joined, so it inspects all members and keeps a second connection. */
  readonly keepsStandby: boolean;
  /** The step's request, as this host would send it now. */
  bodyOf(step: Step): Buffer;
  sawRevision(revision: number): void;
  wrote(key: Buffer, revision: number): void;
  leaseLost(): void;
  problem(text: string): void;
}

/** The pause before a connection, a stream or a call is tried again. */
export function retryMs(failures: number): number {
  return backoffMs(failures, { minMs: reopenMinMs, maxMs: reopenMaxMs, random: systemRandom });
}

function isReport({ head, isWrite }: Step): boolean {
  return isWrite && [...head.repeated, ...head.extra].some(({ name }) => inBackground.has(name));
}

function keysPutBy({ head: { path }, isWrite }: Step, body: Buffer): Buffer[] {
  if (!isWrite) return [];
  if (path === methods.put.path) return [decode(methods.put.request, body).key];
  return decode(methods.txn.request, body).success.flatMap(({ requestPut }) => requestPut?.key ?? []);
}

export class LightChannel {
  readonly owner: ChannelOwner;
  isClosed = false;
  readonly #greeting: readonly Step[];
  #connection: LightConnection | undefined;
  #standby: { readonly connection: LightConnection; readonly member: number } | undefined;
  #member: number;
  #failures = 0;
  #hasConnected = false;
  #login: LightLogin | undefined;

  constructor(owner: ChannelOwner, greeting: readonly Step[]) {
    this.owner = owner;
    this.#greeting = greeting;
    this.#member = Math.floor(Math.random() * owner.ports.length);
  }

  /** Calls `done` with the revision of the answer; with 0 if the call was given up. */
  call(step: Step, done: (revision: number) => void = () => {}, attempts = attemptsMax, failures = 0): void {
    if (this.isClosed) return;
    const body = this.owner.bodyOf(step);
    let revision = 0;
    const { connection, id } = this.open(step, {
      message: (message) => {
        revision = revisionOf(message);
        this.owner.sawRevision(revision);
        for (const key of keysPutBy(step, body)) this.owner.wrote(key, revision);
      },
      ended: (code, text) => {
        if (this.isClosed) return;
        // A grant whose first answer was lost finds that its lease exists.
        const isGranted = step.kind === 'grant' && code === status.failedPrecondition;
        if (code === status.ok || isGranted || step.wasRefused) return done(revision);
        this.failed(step, text);
        if (code === status.notFound) this.owner.leaseLost();
        else if (code === status.resourceExhausted && isReport(step))
          setTimeout(() => this.call(step, done, attempts, failures), refusedReportMs * (1 + Math.random()));
        else if (failures + 1 >= attempts) done(0);
        else setTimeout(() => this.call(step, done, attempts, failures + 1), retryMs(failures));
      },
    });
    connection.send(id, body, true);
  }

  /** One attempt. Resolves with the answer. */
  ask(step: Step, body = step.body): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      if (this.isClosed) throw new Error('the channel is closed');
      let answer = Buffer.alloc(0);
      const { connection, id } = this.open(step, {
        message(message) {
          answer = Buffer.from(message);
        },
        ended: (code, text) =>
          code === 0 ? resolve(answer) : reject(new ApiError(code as Status, text.replaceAll('%20', ' '))),
      });
      connection.send(id, body, true);
    });
  }

  /** To each member, on a connection of its own. */
  sendToAll({ body, head }: Step, token: string): Promise<void>[] {
    return this.owner.ports.map(
      (_, member) =>
        new Promise((resolve) => {
          const connection = this.#dial(member);
          const ended = (): void => resolve(connection.close('answered'));
          connection.send(connection.open(head, token, { message() {}, ended }), body, true);
        }),
    );
  }

  /** Sends a step whose answer nothing waits for. */
  send(step: Step, attempts: number): void {
    if (step.kind === 'ping') this.#connected().ping(step.body);
    else if (step.kind === 'plain') sendPlain(this.#way(), step.body);
    else this.call(step, undefined, attempts);
  }

  open(step: Step, listener: StreamListener): { readonly connection: LightConnection; readonly id: number } {
    const connection = this.#connected();
    const token = this.#login?.token ?? '';
    const ended: StreamListener['ended'] = (code, text) => {
      if (code === status.unauthenticated) this.#login?.refused(token);
      listener.ended(code, text);
    };
    return { connection, id: connection.open(step.head, token, { message: listener.message, ended }) };
  }

  /** Resolves when the channel has a token, or is closed. `start` has the steps of a login. */
  logIn(start: readonly Step[]): Promise<void> {
    this.#login ??= new LightLogin(this, start);
    return this.#login.done();
  }

  /** Reports that a call or a stream has ended with an error. */
  failed(step: Step, text: string): void {
    this.owner.problem(`${step.head.path.split('/').at(-1)}: ${text.replaceAll('%20', ' ')}`);
  }

  #connected(): LightConnection {
    if (this.#connection !== undefined) return this.#connection;
    const connection = this.#dial(this.#member);
    this.#connection = connection;
    if (this.#hasConnected) for (const step of this.#greeting) this.send(step, 1);
    else if (this.owner.keepsStandby) this.#inspectOthers();
    this.#hasConnected = true;
    return connection;
  }

  #dial(member: number): LightConnection {
    const connection: LightConnection = new LightConnection(this.#way(member), (reason) =>
      this.#lost(connection, reason),
    );
    return connection;
  }

  /** The recording has only one member, so it lacks this. */
  #inspectOthers(): void {
    const kept = this.#otherMember();
    const { body, head } = this.#greeting.find((step) => step.head.path === methods.status.path)!;
    for (const member of this.owner.ports.keys()) {
      if (member === this.#member) continue;
      const connection = this.#dial(member);
      if (member === kept) this.#standby = { connection, member };
      const ended = () => member === kept || connection.close('inspected');
      connection.send(connection.open(head, '', { message() {}, ended }), body, true);
    }
  }

  #otherMember(): number {
    const { length } = this.owner.ports;
    return (this.#member + 1 + Math.floor(Math.random() * (length - 1))) % length;
  }

  close(): void {
    this.isClosed = true;
    this.#login?.close();
    this.#connection?.close('closed');
    this.#standby?.connection.close('closed');
  }

  #way(member = this.#member): Way {
    const { ports, localAddress, secureContext } = this.owner;
    return { port: ports[member]!, localAddress, secureContext };
  }

  #lost(connection: LightConnection, reason: string): void {
    if (connection === this.#standby?.connection) this.#standby = undefined;
    if (this.isClosed || connection !== this.#connection) return;
    this.owner.problem(`connection lost: ${reason}`);
    this.#connection = this.#standby?.connection;
    this.#member = this.#standby?.member ?? this.#otherMember();
    this.#standby = undefined;
    if (this.#connection !== undefined) {
      // The others belong to a new connection, and these to the resumed watches.
      const reads = this.#greeting.filter(({ head }) => head.path === methods.range.path);
      for (const step of reads) setTimeout(() => this.send(step, 1), step.atMs);
      return;
    }
    this.#failures = connection.isEstablished ? 0 : this.#failures + 1;
    // Without a recorded greeting, the real host waited for its next call.
    if (this.#greeting.length > 0) setTimeout(() => this.isClosed || this.#connected(), retryMs(this.#failures));
  }
}
