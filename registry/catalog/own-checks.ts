// What the agent of this process knows better than a catalog without its cluster: the health of its
// own instances, and the tags that their checks set. An entry stays after the cluster is back, until the agent's write has arrived, so
// that a dead instance does not return in between. Pure.

import { isDeepStrictEqual } from 'node:util';
import type { Instance } from '../records/instances/instance.ts';

type Health = Pick<Instance, 'status' | 'checks' | 'since'> & Partial<Pick<Instance, 'tags' | 'tagChecks'>>;

const deregistered: Health = {
  status: 'critical',
  checks: [{ id: 'deregistered', status: 'critical', output: 'deregistered while the cluster was unavailable' }],
};

export class OwnChecks {
  /** By the key of the instance, in latin1. Each differs in its status or tags from the catalog's record. */
  readonly #health = new Map<string, Health>();

  /** `known`: undefined if the agent no longer has it. Returns whether that changes the answer. */
  set(key: string, { known, registered }: { known: Instance | undefined; registered: Instance }): boolean {
    const { status, checks, since } = known ?? deregistered;
    const tagged = known?.tagChecks && { tags: known.tags, tagChecks: known.tagChecks };
    const health = { status, checks, ...tagged, ...(since === undefined ? {} : { since }) };
    if (agrees(health, registered)) return this.#health.delete(key);
    const before = this.#health.get(key);
    this.#health.set(key, health);
    return before === undefined || !agrees(health, before);
  }

  applyTo(key: string, registered: Instance): Instance {
    const health = this.#health.size === 0 ? undefined : this.#health.get(key);
    if (health === undefined) return registered;
    if (!agrees(health, registered)) return { ...registered, ...health };
    this.#health.delete(key);
    return registered;
  }

  has(key: string): boolean {
    return this.#health.has(key);
  }

  forget(key: string): void {
    this.#health.delete(key);
  }

  retain(isRegistered: (key: string) => boolean): void {
    for (const key of this.#health.keys()) if (!isRegistered(key)) this.#health.delete(key);
  }
}

function agrees({ status, tags }: Health, other: Health): boolean {
  return status === other.status && (tags === undefined || isDeepStrictEqual(tags, other.tags));
}
