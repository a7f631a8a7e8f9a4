// Whether the services of an agent have room for another one, in number, in names and in bytes.
// registered-bytes.ts says for whom a service counts.

import { serviceNamesLimit } from '../../access/trust/join-records.ts';
import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import { definitionLimits, type ServiceDefinition } from '../definitions/service-definition.ts';
import { RegisteredBytes, type RoomOptions, type Share, shareOf } from './registered-bytes.ts';

export interface RegistrationRoomOptions extends RoomOptions {
  /** A host that has joined can have the rights to only so many names. */
  readonly hasJoined?: boolean;
}

export class RegistrationRoom {
  readonly #count = new FairShare({
    name: 'services',
    max: definitionLimits.services,
    reserve: definitionLimits.services / 10,
  });
  readonly #bytes: RegisteredBytes;
  readonly #shares = new Map<string, Share & { readonly name: string }>();
  readonly #names: FairShare | undefined;
  readonly #instancesByName = new Map<string, number>();

  constructor(options: RegistrationRoomOptions) {
    this.#bytes = new RegisteredBytes('registered bytes', options);
    this.#names = options.hasJoined ? new FairShare({ name: 'service names', ...serviceNamesLimit }) : undefined;
    for (const limit of [this.#count, this.#names]) if (limit !== undefined) options.limitList?.add(limit);
  }

  /** Why the agent cannot run this. It can always replace a service with one that is not larger. */
  refusalOf(definition: ServiceDefinition): string | undefined {
    const before = this.#shares.get(definition.id);
    const after = shareOfDefinition(definition);
    if (before === undefined && !this.#count.admits(after.holder))
      return `this agent has ${this.#count.max} services, the maximum`;
    if (!this.#instancesByName.has(after.name) && this.#names?.admits(shareOf(after.name, 0).holder) === false)
      return `this host has joined, and already has services with ${this.#names.max} different names`;
    return this.#bytes.refusalOf({ after, before });
  }

  /** Counts what runs under this id, also beyond the limits. */
  set(id: string, definition: ServiceDefinition | undefined): void {
    const [before, after] = [this.#shares.get(id), definition && shareOfDefinition(definition)];
    this.#bytes.replace({ after, before });
    if (before !== undefined) this.#count.remove(before.holder);
    if (before !== undefined) this.#countName(before.name, -1);
    if (after === undefined) {
      this.#shares.delete(id);
      return;
    }
    this.#count.add(after.holder);
    this.#countName(after.name, 1);
    this.#shares.set(id, after);
  }

  #countName(name: string, by: 1 | -1): void {
    const before = this.#instancesByName.get(name) ?? 0;
    if (before === 0) this.#names?.add(shareOf(name, 0).holder);
    this.#instancesByName.set(name, before + by);
    if (before + by > 0) return;
    this.#names?.remove(shareOf(name, 0).holder);
    this.#instancesByName.delete(name);
  }
}

/** Without the schedules of checks, so that no initial status makes a registration larger. */
function shareOfDefinition(definition: ServiceDefinition): Share & { readonly name: string } {
  const checks = definition.checks.map(({ id, name, notes, target }) => [id, name, notes, target]);
  const { service: name } = definition;
  return { ...shareOf(name, Buffer.byteLength(JSON.stringify({ ...definition, checks }))), name };
}
