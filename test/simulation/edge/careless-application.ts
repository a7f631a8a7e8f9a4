// An application that shares the cluster, and does not care about its quota. By turns it rewrites one
// key, adds keys until the store is full, and deletes them all. It is no disturbance for the
// invariants, so every change of health must reach the readers in the usual time.

import { prefixRange } from '../../../common/client/prefix-range.ts';
import { isApiError } from '../../../common/wire/api/errors.ts';
import { DeleteRangeRequest, PutRequest } from '../../../common/wire/api/generated/messages.ts';
import { call } from '../caller.ts';
import { demand } from '../journal.ts';
import { rules } from './rules.ts';

export const smallQuotaBytes = 400_000;
const writeEveryMs = 500;
const phaseMsMax = 40_000;
const phases = ['rewrites a key', 'adds keys', 'adds keys', 'deletes its keys'];
const value = Buffer.alloc(smallQuotaBytes / 16);

export class CarelessApplication {
  /** How many of its writes have got NOSPACE. */
  refusals = 0;
  #site;
  #random;
  #phase = phases[1];
  #phaseEndsMs = 0;
  #keys = 0;
  #isStopped = false;

  constructor(site, random) {
    this.#site = site;
    this.#random = random;
    this.#next();
  }

  /** It deletes its keys, and nobody compacts or disarms anything. */
  stop() {
    this.#isStopped = true;
  }

  checkHealed() {
    const { alarms } = this.#site.core.leader.node;
    demand(!alarms.noSpace, () => `${rules.heals}: the alarm is still raised`);
  }

  #next() {
    const { core, journal, timeline } = this.#site;
    if (timeline.nowMs >= this.#phaseEndsMs && !this.#isStopped) {
      this.#phase = phases[this.#random.below(phases.length)];
      this.#phaseEndsMs = timeline.nowMs + this.#random.below(phaseMsMax);
      journal.note(`CHANGE the careless application ${this.#phase}`);
    }
    const isLast = this.#isStopped;
    const again = () => timeline.after(writeEveryMs, () => this.#next());
    const member = core.members[this.#random.below(core.size)];
    if (member === undefined) return again();
    core.caller.ask(
      member,
      (service) => this.#write(service),
      (end) => {
        if (end.kind === 'error' && isApiError(end.error, 'noSpace')) this.refusals++;
        if (!isLast || end.kind !== 'answer') again();
      },
    );
  }

  #write(service) {
    if (this.#isStopped || this.#phase === 'deletes its keys')
      return service.deleteRange(DeleteRangeRequest.create(prefixRange('/app/')), call);
    const key = Buffer.from(this.#phase === 'adds keys' ? `/app/${this.#keys++}` : '/app/hot');
    return service.put(PutRequest.create({ key, value }), call);
  }
}
