// Says which instances clients get, as far as operators decide that: by the marks of drained
// instances and nodes, and by the policies for warnings. It reads them once in a term and then
// follows the changes, so a decision about holds needs no reads for them.

import { type Event, EventEventType } from '../../common/wire/api/generated/messages.ts';
import { drainedKey, drainedPrefix } from '../model/drained-instances.ts';
import type { Instance } from '../model/instance.ts';
import { drainedNodesPrefix, policiesPrefix } from '../model/key-kinds.ts';
import { everyService, policyName } from '../model/routing-keys.ts';
import { parsePolicy, policyDefaults, type WarningRule } from '../model/service-policy.ts';
import { eachBelow, type TermContext } from './keeper-calls.ts';
import { revisionOf } from './newest-events.ts';

/** Clients get the instance always, only if no other passes, or never. */
export type Standing = 'always' | 'last' | 'never';

const standingOfWarnings: Readonly<Record<WarningRule, Standing>> = { use: 'always', last: 'last', skip: 'never' };

export class ServingRules {
  readonly #options: TermContext;
  readonly #policies: string;
  readonly #prefixes: readonly string[];
  /** The keys of the marks of instances and of nodes. */
  readonly #marks = new Set<string>();
  /** By `policyName`. */
  readonly #warningRules = new Map<string, WarningRule>();
  #loadedRevision = 0;

  constructor(options: TermContext) {
    const { prefix } = options;
    this.#options = options;
    this.#policies = policiesPrefix(prefix);
    this.#prefixes = [drainedPrefix(undefined, prefix), drainedNodesPrefix(prefix), this.#policies];
  }

  /** Rejects if the cluster does not answer. */
  async load(): Promise<void> {
    const values = new Map<string, Buffer>();
    let revision = 0;
    for (const below of this.#prefixes) {
      revision = await eachBelow(this.#options.service, { below, revision }, (kv) => {
        values.set(kv.key.toString(), kv.value);
      });
    }
    this.#marks.clear();
    this.#warningRules.clear();
    for (const [key, value] of values) this.#set(key, value);
    this.#loadedRevision = revision;
  }

  /** Returns whether a mark or a policy has changed. */
  see(events: readonly Event[]): boolean {
    let hasChanged = false;
    for (const event of events) {
      const key = event.kv?.key.toString() ?? '';
      if (revisionOf(event) <= this.#loadedRevision || !this.#prefixes.some((each) => key.startsWith(each))) continue;
      this.#set(key, event.type === EventEventType.PUT ? event.kv?.value : undefined);
      hasChanged = true;
    }
    return hasChanged;
  }

  standingOf(instance: Instance): Standing {
    const { node, service, slot, status } = instance;
    const { prefix } = this.#options;
    const marks = [drainedKey(service, slot, prefix), drainedNodesPrefix(prefix) + node];
    if (marks.some((mark) => this.#marks.has(mark))) return 'never';
    if (status !== 'warning') return status === 'passing' ? 'always' : 'never';
    const rule = this.#warningRules.get(policyName(service)) ?? this.#warningRules.get(everyService);
    return standingOfWarnings[rule ?? policyDefaults.warning];
  }

  /** `value`: undefined if the key is deleted. A policy that cannot be read has the defaults. */
  #set(key: string, value: Buffer | undefined): void {
    if (key.startsWith(this.#policies)) {
      const name = key.slice(this.#policies.length);
      const policy = value && parsePolicy(value);
      if (policy === undefined) this.#warningRules.delete(name);
      else this.#warningRules.set(name, ('value' in policy ? policy.value : policyDefaults).warning);
    } else if (value === undefined) this.#marks.delete(key);
    else this.#marks.add(key);
  }
}
