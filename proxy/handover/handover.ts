// Takes over the open connections of the last process, and passes those of this one to the next.
// Joined connections move bytes again before any role starts, and get their place in the balancer
// when the proxy has one. ../DESIGN.md has the rules.

import { loadCLibrary } from '../../common/linux/c-library.ts';
import type { Logger } from '../../common/log.ts';
import { keepsSockets, openPassage, type Passage } from '../../common/port/listener/kept-sockets.ts';
import { loadKernelTcp, resetDescriptor } from '../../common/port/listener/kernel-tcp.ts';
import type { Parcel } from '../../common/port/listener/parcel-queue.ts';
import { assert } from '../../common/runtime/assert.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { TransientSet } from '../../common/runtime/transient-map.ts';
import { Attempts } from '../attempts/attempts.ts';
import type { SavedWork } from '../attempts/history.ts';
import type { Work } from '../attempts/work.ts';
import type { Departure } from '../http/client-request.ts';
import type { HttpSides } from '../http/http-sides.ts';
import { Dialogue } from '../sockets/dialogue.ts';
import { resetSocket } from '../sockets/endings.ts';
import { InstanceSocket } from '../sockets/open-instance.ts';
import type { SocketWriter } from '../sockets/socket-writer.ts';
import { JoinedSockets, type JoinedTable } from '../tunnel/joined-sockets.ts';
import { Tunnel, type TunnelContext } from '../tunnel/tunnel.ts';
import {
  type ConnectionParcel,
  pack,
  parcelFormat,
  tunnelFormat,
  unpackClient,
  unpackJoined,
} from './connection-parcel.ts';

/** The label of the parcel without sockets. */
interface ProcessLabel {
  readonly format: number;
  /** The key of the record for drains that the process has left in the cluster. */
  readonly readerKey?: string | undefined;
}

/** How long a client may leave the last bytes of its connection unread. */
const endingMs = 3_600_000;

export class Handover {
  readonly joined: JoinedTable = new TransientSet();
  readonly connecting = new TransientSet<Tunnel>();
  /** See `ProcessLabel`. That of the last process, until this one sets its own. */
  readerKey: string | undefined;
  /** Whether the last process has left something that needs the registry, even if no setting does. */
  readonly isNeeded: boolean;
  readonly #passage: Passage;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #share: StartShare;
  /** Sockets that close after their last bytes. */
  readonly #ending = new Set<SocketWriter>();
  /** Exchanges and tunnels that wait for the proxy to start. */
  readonly #waiting: ConnectionParcel[] = [];
  #hasPassed = false;

  /** Undefined if no connection can outlive this process. */
  static async open(environment: Pick<RoleEnvironment, 'clock' | 'log'>): Promise<Handover | undefined> {
    const library = keepsSockets() ? await loadCLibrary() : undefined;
    if (library !== undefined) await loadKernelTcp();
    const passage = library && openPassage(library);
    return passage && new Handover(passage, environment);
  }

  private constructor(passage: Passage, { clock, log }: Pick<RoleEnvironment, 'clock' | 'log'>) {
    this.#share = new StartShare(clock, this.joined);
    this.#passage = passage;
    this.#clock = clock;
    this.#log = log;
    const connections = passage.received.filter((parcel) => this.#receive(parcel)).length;
    if (connections > 0) log.info('took over the connections of the last process', { connections });
    this.isNeeded = this.joined.size + this.#waiting.length > 0 || this.readerKey !== undefined;
    passage.onExit(() => this.pass([]));
  }

  /** Whether this process ends, and its connections go to the next one. */
  get isDue(): boolean {
    return this.#passage.isDue;
  }

  /** Call this before the proxy accepts a client. Resolves when the registry has answered for all services in use. */
  async attach(context: TunnelContext, sides: () => HttpSides): Promise<void> {
    this.#share.end();
    const works = Array.from(this.joined, (joined) => resumeJoined(joined, context));
    for (const parcel of this.#waiting.splice(0)) {
      if (parcel.label.tunnel !== undefined) {
        beginAgain(parcel, context);
        continue;
      }
      const [exchange, work] = [parcel.label.exchange!, parcel.label.work!];
      sides().resume(unpackClient(parcel), parcel.fds[1]!, { exchange, work });
      works.push(work);
    }
    await Promise.all(works.map(({ target }) => ('service' in target ? context.balancer.pending(target) : undefined)));
  }

  /** Sends the joined connections and `others`, and closes them here. Does nothing unless that is due. */
  pass(others: readonly Departure[]): void {
    if (this.#hasPassed || !this.isDue) return;
    this.#hasPassed = true;
    const ending = Array.from(this.#ending, (writer) => ({ writers: [writer] }));
    const connecting = [...this.connecting].map((tunnel) => tunnel.depart());
    const joined = Array.from(this.joined, (each) => departureOf(each, this.#clock.monotonicMs()));
    const departures = [...joined, ...connecting, ...ending, ...others].filter(({ writers }) => writers.length > 0);
    const parcels = departures.map((departure) => pack(departure));
    const packed = [...this.#waiting, ...parcels.filter((parcel) => parcel !== undefined)];
    const label: ProcessLabel = { format: parcelFormat, readerKey: this.readerKey };
    const counts = { connections: packed.length, ended: parcels.filter((parcel) => parcel === undefined).length };
    try {
      this.#passage.send([{ label, buffers: [], fds: [] }, ...packed]);
      if (departures.length > 0) this.#log.info('left the open connections to the next process', counts);
    } catch (error) {
      this.#log.error('cannot leave all open connections to the next process', { error: messageOf(error) });
    }
    for (const [at, { writers }] of departures.entries()) {
      for (const { socket } of writers) {
        if (parcels[at] === undefined) resetSocket(socket);
        socket.destroy();
      }
    }
  }

  /** Returns whether the parcel is a connection that continues. */
  #receive(received: Parcel): boolean {
    const { fds } = received;
    const { format, readerKey } = received.label as ProcessLabel;
    if (format !== parcelFormat && format !== tunnelFormat) {
      for (const fd of fds) resetDescriptor(fd);
      if (fds.length === 0) this.#log.warn('ended the connections of the last process: its release has another format');
      return false;
    }
    const parcel = received as ConnectionParcel;
    if (fds.length === 0) this.readerKey = readerKey;
    else if ((parcel.label.exchange ?? parcel.label.tunnel) !== undefined) this.#waiting.push(parcel);
    else if (fds.length === 1) this.#end(unpackClient(parcel));
    else {
      const attempts = { finish: () => {}, save: () => parcel.label.work! };
      const parts = {
        ...unpackJoined(parcel),
        dialogue: new Dialogue(parcel.label.dialogue, this.#clock.monotonicMs()),
        attempt: this.#share,
        attempts,
      };
      new JoinedSockets(parts, { clock: this.#clock, joined: this.joined });
    }
    return fds.length > 0;
  }

  #end(writer: SocketWriter): void {
    const { socket } = writer;
    this.#ending.add(writer);
    socket.once('close', () => this.#ending.delete(writer));
    socket
      .setTimeout(endingMs, () => socket.destroy())
      .resume()
      .end();
  }
}

function departureOf(joined: JoinedSockets, nowMs: number): Departure {
  const [{ dialogue, owner }, writers] = [joined, joined.remaining()];
  return { writers, work: writers.length === 2 ? owner.attempts.save() : undefined, dialogue: dialogue.save(nowMs) };
}

/** Finds an instance for a client whose connection the last process was still opening. */
function beginAgain(parcel: ConnectionParcel, context: TunnelContext): void {
  const { record, ...plan } = parcel.label.tunnel!;
  const writer = unpackClient(parcel);
  const client = writer.socket.pause();
  client.unshift(parcel.buffers[1]);
  new Tunnel(context, {
    ...plan,
    client,
    writer,
    isPassable: true,
    refuse: () => resetSocket(client),
    record: () => record,
  }).start();
}

/** Gives a joined connection of the last process its time limits, its share of the load, and its line in the log. */
function resumeJoined(joined: JoinedSockets, context: TunnelContext): SavedWork {
  const saved = joined.owner.attempts.save();
  const work: Work = {
    isRequest: false,
    isClientsTurn: false,
    repeat: 'never',
    open: () => assert(false, 'work that is never repeated gets no further attempt'),
    abort: (failure) => joined.abort(failure),
    lasted: () => joined.keepAlive(),
    ended: () => {},
    record: () => saved.record,
  };
  const attempts = new Attempts(context, work, saved);
  const attempt = attempts.resume(saved, { isHeard: saved.bytesReceived > 0 });
  const { socket } = joined.instance;
  if (socket instanceof InstanceSocket) attempt.use(socket);
  attempt.joined(joined.dialogue);
  joined.owner = { attempts, attempt, turns: context.turns };
  return saved;
}

/** The first flow is long enough for every connection to end its pause. */
const firstFlowMs = 300;
const flowMs = 50;
const holdMs = 250;
/** With fewer chunks, the start has time enough. */
const busyChunksPerMs = 10;

/**
 * Lets a process start while the connections that it has taken over are busy. A start takes a few hundred turns of the
 * event loop, and a thousand busy connections make each last tens of milliseconds, so DNS would be away for seconds.
 * They therefore take turns with the start. It stands in for the attempts of the connections, to see how busy they are.
 */
class StartShare {
  readonly #clock: Clock;
  readonly #joined: JoinedTable;
  #chunks = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock, joined: JoinedTable) {
    this.#clock = clock;
    this.#joined = joined;
    this.#flow(firstFlowMs);
  }

  sent(): void {
    this.#chunks++;
  }

  received(): void {
    this.#chunks++;
  }

  joined(): void {}

  /** The start is over. */
  end(): void {
    this.#timer?.cancel();
    for (const joined of this.#joined) joined.resume();
  }

  #flow(forMs = flowMs): void {
    this.end();
    this.#chunks = 0;
    this.#timer = this.#clock.after(forMs, () =>
      this.#chunks < busyChunksPerMs * forMs ? this.#flow() : this.#hold(),
    );
  }

  #hold(): void {
    for (const joined of this.#joined) joined.pause();
    this.#timer = this.#clock.after(holdMs, () => this.#flow());
  }
}
