// What ACLs let DNS answer. A query has no token, so the host's token for DNS counts for all clients.
// Answers are cached, so this also says when its rights have changed.

import type { Clock, Timer } from '../common/runtime/clock.ts';
import type { Holder, HostAcls } from '../registry/acl/host-acls.ts';
import type { Need, Rights } from '../registry/acl/rights.ts';
import { idOf, seesEverything, seesNothing } from '../registry/acl/sight.ts';
import type { DnsLack } from '../registry/model/reader-record.ts';

/** Timers have 31 bits. */
const waitMsMax = 86_400_000;

/** The rights for one query. */
export interface Limits {
  readonly rights: Rights;
  readonly isEnforced: boolean;
  report(need: Need): void;
}

export class DnsRights {
  readonly #acls: HostAcls;
  readonly #clock: Clock;
  readonly #onChange: (lack: DnsLack | undefined) => void;
  readonly #forget: () => void;
  #state = '';
  #expiry: Timer | undefined;

  /** `onChange`: cached answers may be wrong now. */
  constructor(acls: HostAcls, clock: Clock, onChange: (lack: DnsLack | undefined) => void) {
    this.#acls = acls;
    this.#clock = clock;
    this.#onChange = onChange;
    this.#forget = acls.onChange(() => this.#review());
    this.#review();
  }

  /**
   * Undefined if nothing is hidden. `unknown`: the rules or the token are missing, so no answer is certain.
   * `queryToken`: the `Token` of the prepared query that is asked. `isReported`: a client asks, so
   * denials and the use of the host's token count.
   */
  current(queryToken = '', isReported = true): Limits | 'unknown' | undefined {
    const acls = this.#acls;
    const { knowledge, mode } = acls.rules;
    if (mode === 'off') return undefined;
    if (knowledge === 'missing') return 'unknown';
    const ofHost = (): Holder | undefined => (isReported ? acls.holderOf(undefined, 'dns') : acls.peek('dns'));
    const holder = acls.isDelegating(queryToken) ? acls.holderWith(queryToken) : ofHost();
    if (holder !== undefined && seesEverything(holder.rights)) return undefined;
    const isEnforced = mode === 'enforce';
    const report = (need?: Need): void => void (isReported && acls.deny(holder, need, 'DNS'));
    if (holder !== undefined) return { rights: holder.rights, isEnforced, report };
    report();
    return isEnforced ? 'unknown' : undefined;
  }

  close(): void {
    this.#forget();
    this.#expiry?.cancel();
  }

  #review(): void {
    const { knowledge, mode } = this.#acls.rules;
    const holder: Holder | undefined = mode === 'off' ? undefined : this.#acls.peek('dns');
    const sight = holder && (seesEverything(holder.rights) ? 'all' : idOf(holder.rights));
    const state = mode === 'off' ? '' : `${mode} ${knowledge} ${sight}`;
    const leftMs = holder?.token.expiresMs && holder.token.expiresMs - this.#clock.wallMs();
    this.#expiry?.cancel();
    this.#expiry = leftMs ? this.#clock.after(Math.min(leftMs + 1, waitMsMax), () => this.#review()) : undefined;
    if (state === this.#state) return;
    this.#state = state;
    this.#onChange(mode === 'off' || knowledge === 'missing' ? undefined : lackOf(holder));
  }
}

function lackOf(holder: Holder | undefined): DnsLack | undefined {
  if (holder === undefined) return 'lacksToken';
  return seesNothing(holder.rights) ? 'lacksRights' : undefined;
}
