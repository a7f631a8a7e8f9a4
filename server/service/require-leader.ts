// The metadata `hasleader: true` (clientv3.WithRequireLeader): on a member that knows no leader, a
// call with it fails with `etcdserver: no leader` instead of waiting. Streams fail only after three
// election timeouts in a row without a leader (etcd v3rpc/interceptor.go), and until then new
// streams are accepted too: after this error clientv3 gives up a watch for good, and it would get
// the error from every member that has just restarted. (etcd serves no clients before it knows a
// leader.) A member whose disk has stalled ends its streams too, because their watches stand still.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { Backlog } from '../../common/runtime/tasks/backlog.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { decorated, type StreamCall, type UnaryFunction } from '../../common/wire/api/decorated-service.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { BoundStream } from './bound-stream.ts';

const electionTimeoutsMax = 3;

export interface LeaderRequirementOptions {
  readonly hasLeader: () => boolean;
  readonly isStalled?: () => boolean;
  readonly clock: Clock;
  readonly electionMs: number;
}

/** Applies the requirement to the calls of one Service; `stop` ends its timer. */
export class LeaderRequirement {
  readonly #options: LeaderRequirementOptions;
  readonly #streams = new Set<BoundStream>();
  readonly #timer: Timer;
  readonly #endings: Backlog;
  #timeoutsWithout = 0;

  constructor(options: LeaderRequirementOptions) {
    this.#options = options;
    this.#endings = new Backlog(options.clock);
    this.#timer = options.clock.every(options.electionMs, () => this.#look());
  }

  /** Returns the same Service, with calls that respect the metadata. */
  over(service: Service): Service {
    return decorated(service, { unary: (call) => this.#unary(call), stream: (call) => this.#stream(call) });
  }

  get streams(): number {
    return this.#streams.size;
  }

  stop(): void {
    this.#timer.cancel();
  }

  #unary(handler: UnaryFunction): UnaryFunction {
    // Metadata is read only if there is no leader, to keep the normal path fast.
    return (request, call) => {
      if (!this.#options.hasLeader() && isRequired(call)) throw apiError('noLeader');
      return handler(request, call);
    };
  }

  #stream(open: StreamCall): StreamCall {
    return (call, out) => {
      if (!isRequired(call)) return open(call, out);
      if (this.#isLost && !this.#follows) throw apiError('noLeader');
      const stream: BoundStream = new BoundStream(out, () => this.#streams.delete(stream));
      this.#streams.add(stream);
      return stream.open(() => open(call, stream));
    };
  }

  get #follows(): boolean {
    return this.#options.hasLeader() && this.#options.isStalled?.() !== true;
  }

  /** Whether there has been no leader for longer than an election takes. */
  get #isLost(): boolean {
    return this.#timeoutsWithout >= electionTimeoutsMax;
  }

  #look(): void {
    this.#timeoutsWithout = this.#follows ? 0 : this.#timeoutsWithout + 1;
    if (!this.#isLost) return;
    const error = apiError('noLeader');
    for (const stream of this.#streams) {
      // A stream may have hundreds of watches, and would bring them all back to the next leader.
      this.#endings.push(() => this.#follows || !this.#streams.has(stream) || stream.stop(error));
    }
  }
}

function isRequired(call: Call): boolean {
  return call.metadata.get('hasleader') === 'true';
}
