// Whether the services of an agent have room for another one, in number and in bytes.
// registered-bytes.ts says for whom a service counts.

import { FairShare } from '../../common/runtime/fair-share.ts';
import { definitionLimits, type ServiceDefinition } from '../definitions/service-definition.ts';
import { RegisteredBytes, type RoomOptions, type Share, shareOf } from './registered-bytes.ts';

export class RegistrationRoom {
  readonly #count = new FairShare({
    name: 'services',
    max: definitionLimits.services,
    reserve: definitionLimits.services / 10,
  });
  readonly #bytes: RegisteredBytes;
  readonly #shares = new Map<string, Share>();

  constructor(options: RoomOptions) {
    this.#bytes = new RegisteredBytes('registered bytes', options);
    options.limitList?.add(this.#count);
  }

  /** Why the agent cannot run this. It can always replace a service with one that is not larger. */
  refusalOf(definition: ServiceDefinition): string | undefined {
    const before = this.#shares.get(definition.id);
    const after = shareOfDefinition(definition);
    if (before === undefined && !this.#count.admits(after.holder))
      return `this agent has ${this.#count.max} services, the maximum`;
    return this.#bytes.refusalOf({ after, before });
  }

  /** Counts what runs under this id, also beyond the limits. */
  set(id: string, definition: ServiceDefinition | undefined): void {
    const [before, after] = [this.#shares.get(id), definition && shareOfDefinition(definition)];
    this.#bytes.replace({ after, before });
    if (before !== undefined) this.#count.remove(before.holder);
    if (after === undefined) {
      this.#shares.delete(id);
      return;
    }
    this.#count.add(after.holder);
    this.#shares.set(id, after);
  }
}

/** Without the schedules of checks, so that no initial status makes a registration larger. */
function shareOfDefinition(definition: ServiceDefinition): Share {
  const checks = definition.checks.map(({ id, name, notes, target }) => [id, name, notes, target]);
  return shareOf(definition.service, Buffer.byteLength(JSON.stringify({ ...definition, checks })));
}
