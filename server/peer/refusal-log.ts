// Logs refused connections: each sender once for as long as its reason stays the same, because
// refused senders try again.

import type { Logger } from '../../common/log.ts';
import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import { type Greeting, hexId, type Refusal } from './handshake.ts';

/** Number of refused senders that are remembered; the oldest is forgotten first. */
const rememberedMax = 64;

export class RefusalLog {
  /** Number of refusals so far. */
  count = 0;
  readonly #log: Logger;
  readonly #reasons = new Map<string, string>();

  constructor(log: Logger) {
    this.#log = log;
  }

  note({ reason, detail }: Refusal, remote: string, greeting: Greeting | undefined): void {
    this.count++;
    // Without the port, which is different each time.
    const sender = greeting === undefined ? remote.replace(/:\d+$/, '') : hexId(greeting.from);
    const known = this.#reasons.get(sender) === detail;
    this.#reasons.delete(sender);
    this.#reasons.set(sender, detail);
    dropOldest(this.#reasons, rememberedMax);
    const fields = greeting === undefined ? {} : { peer: hexId(greeting.from), name: greeting.name };
    this.#log[known ? 'debug' : 'warn']('refused a peer', { reason, detail, remote, ...fields });
  }
}
