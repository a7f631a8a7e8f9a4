// Slows down the guessing of passwords by clients without a certificate, on every port of a core node
// together. Each user has a lane at each address, in which one password is tried at a time. DESIGN.md
// has the rules.

import { hash, timingSafeEqual } from 'node:crypto';
import type { Clock } from '../../common/runtime/clock.ts';
import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import { withOuterHolder } from '../../common/runtime/limits/outer-holder.ts';
import { FairQueue } from '../../common/runtime/tasks/fair-queue.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { sleep } from '../../common/runtime/wait.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import type { Call, MaybePromise } from '../../common/wire/api/call.ts';
import { addressOf } from '../../common/wire/api/caller-path.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';
import type { AuthenticateRequest } from '../../common/wire/api/generated/messages.ts';

/** A wrong password holds up its lane for so long. */
const wrongPasswordMs = 1_000;
/** So many lanes of an address run at a time, so trying many names is slow too. */
const runningMax = 8;
export const waitingLoginsMax = 10_000;
/** A login counts once more for so many characters, so that the limit also bounds memory. */
const charsPerLogin = 4_096;

/** Logins that follow each other in a lane with the same password. They are one guess, so they run together. */
interface Turn {
  readonly digest: Buffer;
  /** The connection of the first. */
  readonly peer: string;
  /** Each resolves once its caller has the answer. */
  readonly logins: (() => Promise<void>)[];
}

interface Address {
  /** The turns that have not begun, by user. A lane stays while its last turn runs. */
  readonly lanes: Map<string, Turn[]>;
  /** The users whose lanes wait to run. Their connections take turns. */
  readonly ready: FairQueue<string>;
  running: number;
}

export class LoginLanes {
  readonly #clock: Clock;
  readonly #refusals: ThrottledLog;
  readonly #waiting = new FairShare({ name: 'waiting logins', max: waitingLoginsMax });
  /** Only those with a login in progress. */
  readonly #addresses = new Map<string, Address>();

  constructor({ clock, limitList, log }: Pick<TaskEnvironment, 'clock' | 'limitList' | 'log'>) {
    this.#clock = clock;
    this.#refusals = new ThrottledLog(log, clock, { burst: 20, perSecond: 0.2 });
    limitList?.add(withOuterHolder(this.#waiting));
  }

  /** One password at a time, or a guesser would learn from a missing answer what it is not told yet. */
  async run<T>({ name, password }: AuthenticateRequest, call: Call, attempt: () => MaybePromise<T>): Promise<T> {
    const [from, user] = [addressOf(call.peer), hash('sha256', name)];
    const release = this.#waiting.take([from, user], 1 + Math.floor((name.length + password.length) / charsPerLogin));
    if (release === undefined) throw apiError('tooManyRequests');
    return new Promise<T>((resolve, reject) => {
      const login = (): Promise<void> => this.#try(call, attempt).finally(release).then(resolve, reject);
      this.#add({ from, user }, { digest: hash('sha256', password, 'buffer'), peer: call.peer, logins: [login] });
    });
  }

  async #try<T>(call: Call, attempt: () => MaybePromise<T>): Promise<T> {
    if (call.cancelled) throw apiError('tooManyRequests');
    try {
      return await attempt();
    } catch (error) {
      if (!isApiError(error, 'authFailed')) throw error;
      // Without the user: people type their password there.
      this.#refusals.warn('refused a login without a certificate: wrong user or password', { peer: call.peer });
      await sleep(this.#clock, wrongPasswordMs);
      throw error;
    }
  }

  #add({ from, user }: { readonly from: string; readonly user: string }, turn: Turn): void {
    const address: Address = this.#addresses.get(from) ?? { lanes: new Map(), ready: new FairQueue(), running: 0 };
    this.#addresses.set(from, address);
    const lane = address.lanes.get(user);
    // Only the last: if a guess could join an earlier turn, the right one would overtake all others.
    const last = lane?.at(-1);
    if (last !== undefined && timingSafeEqual(last.digest, turn.digest)) last.logins.push(...turn.logins);
    else if (lane !== undefined) lane.push(turn);
    else {
      address.lanes.set(user, [turn]);
      address.ready.push([turn.peer], user);
      if (address.running < runningMax) void this.#runReady(from, address);
    }
  }

  async #runReady(from: string, address: Address): Promise<void> {
    const { lanes, ready } = address;
    address.running++;
    for (let user = ready.shift(); user !== undefined; user = ready.shift()) {
      const lane = lanes.get(user)!;
      await Promise.all(lane.shift()!.logins.map((login) => login()));
      if (lane.length === 0) lanes.delete(user);
      else ready.push([lane[0]!.peer], user);
    }
    if (--address.running === 0) this.#addresses.delete(from);
  }
}
