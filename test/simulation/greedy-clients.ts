// Clients that keep hundreds of calls in flight, and one that asks for little. The log takes time for
// each byte, so the greedy ones want far more than the cluster can do. In a world without faults, the
// modest client must get every answer soon, and the leader must stay.

import type { Random } from '../../common/runtime/random.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { type CallEnd, type Caller, callFrom, type SimServer } from './caller.ts';
import { keyPrefix } from './client.ts';
import type { SimCluster } from './cluster.ts';
import type { ExcuseCounts } from './excuse-counts.ts';
import { modestExcuses } from './excuses.ts';
import { Breach } from './journal.ts';
import type { Timeline } from './timeline.ts';

const callsInFlight = 150;
const putsPerTxn = 16;
/** The windows of all members take about half of this. */
const answerMsMax = 1_200;
const modestPauseMs = 100;
const retryMs = 500;

export interface GreedyParts {
  readonly count: number;
  /** Nothing but the greedy clients disturbs this world. */
  readonly isCalm: boolean;
  /** Those that the greedy clients and the modest one call. */
  readonly servers: () => readonly SimServer[];
  readonly cluster: SimCluster;
  readonly caller: Caller;
  readonly timeline: Timeline;
  readonly random: Random;
  readonly excuses: ExcuseCounts;
}

export class GreedyClients {
  /** The calls of the modest client that were answered while the others were busy. */
  modestAnswers = 0;
  readonly #parts: GreedyParts;
  #isStopped = false;
  #written = 0;

  constructor(parts: GreedyParts) {
    this.#parts = parts;
    this.#beginWithLeader();
  }

  stop(): void {
    this.#isStopped = true;
  }

  #beginWithLeader(): void {
    const { cluster, count, timeline } = this.#parts;
    if (!cluster.present.every(({ node }) => (node?.raft.leader ?? 0n) !== 0n)) {
      if (!this.#isStopped) timeline.after(retryMs, () => this.#beginWithLeader());
      return;
    }
    for (let number = 0; number < count; number++) {
      const server = this.#anyServer();
      for (let each = 0; each < callsInFlight; each++) this.#flood(server, `10.0.0.1:${number + 1}`);
    }
    this.#askModestly(cluster.invariants.elections);
  }

  #anyServer(): SimServer {
    const servers = this.#parts.servers();
    return servers[this.#parts.random.below(servers.length)]!;
  }

  #put(): m.PutRequest {
    const number = this.#written++;
    return m.PutRequest.create({
      key: Buffer.from(`${keyPrefix}g${number % putsPerTxn}`),
      value: Buffer.from(`g${number}`),
    });
  }

  /** It has no deadline, and so it waits for every answer. */
  #flood(server: SimServer, peer: string): void {
    const { caller, timeline } = this.#parts;
    if (this.#isStopped) return;
    const success = Array.from({ length: putsPerTxn }, () => m.RequestOp.create({ requestPut: this.#put() }));
    const isStopped = (): boolean => this.#isStopped;
    const call = {
      ...callFrom(peer),
      get cancelled() {
        return isStopped();
      },
    };
    caller.ask(
      server,
      (service) => service.txn(m.TxnRequest.create({ success }), call),
      ({ kind }) => timeline.after(kind === 'answer' ? 0 : retryMs, () => this.#flood(server, peer)),
      Number.POSITIVE_INFINITY,
    );
  }

  /** It has the address of the greedy ones, as an agent has that of a script on its host. */
  #askModestly(elections: number): void {
    const { caller, cluster, excuses, isCalm, random, timeline } = this.#parts;
    if (this.#isStopped) return;
    const call = callFrom('10.0.0.1:100');
    const calls = {
      put: (service: Service) => service.put(this.#put(), call),
      read: (service: Service) => service.range(m.RangeRequest.create({ key: Buffer.from(`${keyPrefix}g0`) }), call),
      grant: (service: Service) => service.leaseGrant(m.LeaseGrantRequest.create({ ttl: 2 }), call),
    };
    const [name, work] = Object.entries(calls)[random.below(3)]!;
    const server = this.#anyServer();
    const ended = (end: CallEnd<unknown>): void => {
      if (this.#isStopped) return;
      const what = end.kind === 'error' ? end.error.message : `no answer in ${answerMsMax} ms`;
      const isExcused = excuses.note(modestExcuses, end.kind !== 'answer' && !isCalm && 'faults');
      if (end.kind === 'answer') this.modestAnswers++;
      else if (!isExcused) cluster.fail(new Breach(`a modest ${name} at ${server.name} got ${what}`));
      if (isCalm && cluster.invariants.elections > elections)
        cluster.fail(new Breach('clients have caused an election'));
      timeline.after(modestPauseMs, () => this.#askModestly(elections));
    };
    caller.ask<unknown>(server, work, ended, answerMsMax);
  }
}
