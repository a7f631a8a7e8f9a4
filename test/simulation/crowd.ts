// Hosts with many watches, on members that are a hundred times slower than real ones. The hosts use the real
// client's streams and pace, and the members the real turns for connections. First the leader dies. Later
// the majority is away until the last member ends all streams. Each time, the next leader must stay while
// the crowd returns, and no turn may be long.

import { Pace } from '../../common/client/pace.ts';
import { WatchStream } from '../../common/client/watch/watch-stream.ts';
import { createWatcher, type Watcher } from '../../common/client/watch/watcher.ts';
import type { Random } from '../../common/runtime/random.ts';
import type { Call, Inbound, Outbound } from '../../common/wire/api/call.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { TransportError } from '../../common/wire/grpc/transport-error.ts';
import { ConnectionTurns } from '../../common/wire/http2/connection-turns.ts';
import type { BusyProcess } from './busy-process.ts';
import type { Caller } from './caller.ts';
import type { SimCluster } from './cluster.ts';
import { Breach, demand } from './journal.ts';
import { electionMs, type SimMember } from './member.ts';
import { SimProcess } from './process.ts';
import type { Timeline } from './timeline.ts';

const watchesPerHost = 12;
/** What a member spends on the creation of a watch, and on its end. */
const costMs = { create: 2, end: 0.2 };
/** The frame, and what a real key is longer. */
const overheadBytes = 60;
const returnMsMax = 60_000;
const turnMsMax = electionMs / 4;
const lookMs = 100;
const lost = (): Error => new TransportError('connection lost', false);

export interface CrowdParts {
  readonly size: number;
  readonly cluster: SimCluster;
  readonly caller: Caller;
  readonly timeline: Timeline;
  readonly random: Random;
}

export class Crowd {
  isOver = false;
  resumed = 0;
  readonly #parts: CrowdParts;
  readonly #clock: SimProcess;
  readonly #turns = new WeakMap<SimProcess, ConnectionTurns>();
  /** The watches that their members have confirmed. */
  readonly #open = new Set<object>();
  readonly #watchers: Watcher[] = [];

  constructor(parts: CrowdParts) {
    this.#parts = parts;
    this.#clock = new SimProcess({ timeline: parts.timeline, rate: 1, originMs: 0 });
    this.#story().then(
      () => (this.isOver = true),
      (error: Error) => parts.cluster.fail(error),
    );
  }

  async #story(): Promise<void> {
    const { size } = this.#parts;
    await this.#leader();
    for (let host = 0; host < size; host++) this.#addHost(host);
    await this.#returned('starts');
    const dead = await this.#leader();
    // Nothing else restarts such a member.
    dead.isGone = true;
    dead.end('kill');
    await this.#returned('has lost its leader');
    const away = await this.#leader();
    away.isGone = true;
    away.end('kill');
    await this.#streamsEnded();
    for (const member of [dead, away]) Object.assign(member, { isGone: false }).start();
    await this.#returned('has had no leader');
    for (const watcher of this.#watchers) watcher.close();
  }

  /** The last member has begun to end its streams after 8 election timeouts. It ends them in turns, without a pause. */
  async #streamsEnded(): Promise<void> {
    let before = this.#parts.size * watchesPerHost;
    for (await this.#sleep(8 * electionMs); this.#open.size > 0; await this.#sleep(electionMs)) {
      demand(this.#open.size < before, () => 'a member without a leader keeps its streams');
      before = this.#open.size;
    }
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#clock.after(ms, resolve));
  }

  async #leader(): Promise<SimMember> {
    for (const untilMs = this.#clock.monotonicMs() + returnMsMax; this.#clock.monotonicMs() < untilMs;) {
      await this.#sleep(lookMs);
      const leader = this.#parts.cluster.present.find(({ node }) => node?.replica.isLeading);
      if (leader !== undefined) return leader;
    }
    throw new Breach('the crowd keeps the cluster without a leader');
  }

  async #returned(when: string): Promise<void> {
    const { cluster, size } = this.#parts;
    const leader = await this.#leader();
    const term = leader.node!.raft.currentTerm;
    for (let waitedMs = 0; this.#open.size < size * watchesPerHost; waitedMs += lookMs) {
      await this.#sleep(lookMs);
      const { raft } = leader.node!;
      demand(raft.role === 'leader' && raft.currentTerm === term, () => `a crowd that ${when} deposes ${leader.name}`);
      demand(waitedMs < returnMsMax, () => `a crowd that ${when} has only ${this.#open.size} watches`);
    }
    for (const { name, process } of cluster.present) {
      const { longestTurnMs } = process as BusyProcess;
      demand(longestTurnMs < turnMsMax, () => `a crowd that ${when} causes a turn of ${longestTurnMs} ms on ${name}`);
    }
    this.resumed += size;
  }

  #addHost(host: number): void {
    const { caller, cluster, random } = this.#parts;
    const pick = (): SimMember | undefined => {
      const running = cluster.present.filter(({ isRunning }) => isRunning);
      return running[random.below(Math.max(1, running.length))];
    };
    const service = {
      watch: (call, out) => this.#watch(pick(), call, out),
      range: (request, call) =>
        new Promise((resolve, reject) =>
          caller.ask(
            pick() ?? cluster.present[0]!,
            (member) => member.range(request, call),
            (end) => (end.kind === 'answer' ? resolve(end.answer) : reject(lost())),
            call.timeoutMs,
          ),
        ),
    } as Service;
    const environment = { clock: this.#clock, random };
    const stream = new WatchStream(service, { ...environment, pace: new Pace({ ...environment, service }) });
    for (let each = 0; each < watchesPerHost; each++) {
      const options = {
        ...environment,
        stream,
        key: Buffer.from(`crowd/${host}/${each}`),
        onEvents: () => {},
        onOpen: () => this.#open.add(options),
        onLost: () => this.#open.delete(options),
        onCompacted: () => this.#watchers.push(createWatcher(service, options)),
        onRefused: (error: Error) => cluster.fail(error),
      };
      this.#watchers.push(createWatcher(service, options));
    }
  }

  /** The requests of one moment are one chunk, and the next chunk waits until that has had its turn. */
  #watch(member: SimMember | undefined, call: Call, out: Outbound<m.WatchResponse>): Inbound<m.WatchRequest> {
    const { caller, timeline } = this.#parts;
    const delayMs = caller.delayMs();
    if (member === undefined) {
      timeline.after(delayMs, () => out.fail(lost()));
      return { message() {}, end() {}, cancel() {} };
    }
    const [process, { service }] = [member.process as BusyProcess, member.node!];
    const turns = this.#turns.get(process) ?? this.#turns.set(process, new ConnectionTurns(process)).get(process)!;
    const unread: m.WatchRequest[] = [];
    let inbound: Inbound<m.WatchRequest> | undefined;
    let isOver = false;
    const forget = caller.onEnd(process, () => out.fail(lost()));
    const fail = (error = lost()): void => {
      isOver = true;
      forget();
      process.spend(watchesPerHost * costMs.end);
      timeline.after(delayMs, () => out.fail(error));
    };
    const send = (response: m.WatchResponse): boolean => Boolean(timeline.after(delayMs, () => out.send(response)));
    const read = (): void => {
      try {
        if (!isOver) inbound ??= service.watch(call, { writable: true, onDrain() {}, send, end: fail, fail });
      } catch (error) {
        fail(error as Error);
      }
      for (const request of unread.splice(0)) {
        if (isOver) return;
        process.spend(costMs.create);
        inbound!.message(request);
      }
    };
    const bytes = (): number => unread.reduce((sum, request) => sum + overheadBytes + m.WatchRequest.size(request), 0);
    const arrive = (task: () => void): void => void timeline.after(delayMs, () => process.run(task));
    const end = (): void => {
      isOver = true;
      process.spend(watchesPerHost * costMs.end);
      inbound?.cancel();
    };
    return {
      message: (request) => unread.push(request) === 1 && arrive(() => turns.forChunk(bytes()).run(read)),
      end() {},
      cancel: () => {
        forget();
        arrive(() => turns.ends.run(end));
      },
    };
  }
}
