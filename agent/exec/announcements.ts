// Tells the user of `rollcall run` under which name the service can be resolved, or why it cannot.
// Good news and mistakes are reported at once; other problems only if they last, because a process
// takes a while to start.

import type { Logger } from '../../common/log.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { defaultDomain, dnsLabel, serviceOctetsMax } from '../../registry/records/names/dns-label.ts';

const patienceMs = 10_000;

export type Announcement =
  /** `place`: `10.0.0.5:8080`. */
  | { readonly kind: 'resolvable'; readonly place: string }
  /** Will not get better by itself. */
  | { readonly kind: 'mistake'; readonly problem: string }
  /** May be over in a moment. */
  | { readonly kind: 'pending'; readonly problem: string };

export interface AnnouncementsOptions {
  readonly clock: Clock;
  readonly log: Logger;
  readonly service: string;
  /**
   * Flags that the user's commands need to reach the cluster, with a space before them, or empty.
   * Undefined if this user may have no access to it.
   */
  readonly flags: string | undefined;
  readonly outcome: () => Announcement;
}

export class Announcements {
  readonly #options: AnnouncementsOptions;
  readonly #patience: Timer;
  #isPatient = true;
  #last = '';

  constructor(options: AnnouncementsOptions) {
    this.#options = options;
    this.#patience = options.clock.after(patienceMs, () => {
      this.#isPatient = false;
      this.look();
    });
  }

  /** Must be called when the outcome may have changed. */
  look(): void {
    const { flags, log, outcome, service } = this.#options;
    const now = outcome();
    if (now.kind === 'pending' && this.#isPatient) return;
    const suggestion = flags === undefined ? '' : `; try: rollcall service resolve ${service}${flags}`;
    const text =
      now.kind === 'resolvable'
        ? `${service} can be resolved as ${dnsLabel(service, serviceOctetsMax)}.service.${defaultDomain} ` +
          `(${now.place})${suggestion}`
        : `${service} cannot be resolved${now.kind === 'pending' ? ' yet' : ''}: ${now.problem}`;
    if (text === this.#last) return;
    this.#last = text;
    if (now.kind === 'resolvable') log.info(text);
    else log.warn(text);
  }

  close(): void {
    this.#patience.cancel();
  }
}
