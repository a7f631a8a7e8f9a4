// How many services an agent registers, and how many bytes. Every host that follows the whole
// registry keeps them in memory. ../DESIGN.md has the rules.
//
// Worked example: an application registers `job-1`, `job-2` and so on, with 40 KiB each. They count
// for "large registrations, services job*", so `web` still has a reserve when they are refused.

import { FairShare, type Holder } from '../../common/runtime/fair-share.ts';
import type { Limit, LimitList } from '../../common/runtime/limit-list.ts';
import { definitionLimits, type ServiceDefinition } from '../definitions/service-definition.ts';

/** An ordinary service with two checks has a third of this. */
const largeBytes = 2 * 1024;

export interface RoomOptions {
  /** --max-registered-bytes. */
  readonly registeredBytesMax?: number | undefined;
  readonly limitList?: LimitList | undefined;
}

export interface Share {
  readonly holder: Holder;
  readonly bytes: number;
}

/**
 * Programs on a host share their address, and often their token, so the registration itself says
 * whose it is. A leak repeats the start of its name, or has generated names, which have digits.
 */
export function shareOf(service: string, bytes: number): Share {
  const kind = bytes > largeBytes ? 'large registrations' : /\d/.test(service) ? 'names with digits' : '';
  const stem = /^[a-z]*/i.exec(service)![0];
  const names = stem === service ? [`service ${service}`, ''] : [`services ${stem}*`, `service ${service}`];
  return { holder: [kind, ...names], bytes };
}

export function bytesShare(name: string, { limitList, registeredBytesMax }: RoomOptions): FairShare {
  const max = registeredBytesMax ?? definitionLimits.registeredBytes;
  const share = new FairShare({ name, max, reserve: max / 4 });
  limitList?.add(share);
  return share;
}

export function bytesRefusal({ max, name }: Limit): string {
  return `this agent has reached its limit of ${max} ${name} (--max-registered-bytes)`;
}

export class RegistrationRoom {
  readonly #count = new FairShare({
    name: 'services',
    max: definitionLimits.services,
    reserve: definitionLimits.services / 10,
  });
  readonly #bytes: FairShare;
  readonly #shares = new Map<string, Share>();

  constructor(options: RoomOptions) {
    this.#bytes = bytesShare('registered bytes', options);
    options.limitList?.add(this.#count);
  }

  /** Why the agent cannot run this. It can always replace a service with one that is not larger. */
  refusalOf(definition: ServiceDefinition): string | undefined {
    const before = this.#shares.get(definition.id);
    const { bytes, holder } = shareOfDefinition(definition);
    if (before === undefined && !this.#count.admits(holder))
      return `this agent has ${this.#count.max} services, the maximum`;
    const growth = bytes - (before?.bytes ?? 0);
    return growth <= 0 || this.#bytes.admits(holder, growth) ? undefined : bytesRefusal(this.#bytes);
  }

  /** Counts what runs under this id, also beyond the limits. */
  set(id: string, definition: ServiceDefinition | undefined): void {
    const before = this.#shares.get(id);
    if (before !== undefined) {
      this.#count.remove(before.holder);
      this.#bytes.remove(before.holder, before.bytes);
      this.#shares.delete(id);
    }
    if (definition === undefined) return;
    const share = shareOfDefinition(definition);
    this.#count.add(share.holder);
    this.#bytes.add(share.holder, share.bytes);
    this.#shares.set(id, share);
  }
}

/** Without the schedules of checks, so that no initial status makes a registration larger. */
function shareOfDefinition(definition: ServiceDefinition): Share {
  const checks = definition.checks.map(({ id, name, notes, target }) => [id, name, notes, target]);
  return shareOf(definition.service, Buffer.byteLength(JSON.stringify({ ...definition, checks })));
}
