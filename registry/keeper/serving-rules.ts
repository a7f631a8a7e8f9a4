// Says which instances clients get, as far as operators decide that: by the marks of drained
// instances and nodes, and by the policies for warnings. It reads them once in a term and then
// follows the changes, so a decision about holds needs no reads for them.

import { copyOfKeyValue } from '../../common/client/event-copy.ts';
import { type Event, EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import { DrainMarks } from '../model/drain-marks.ts';
import { drainedPrefix } from '../model/drained-instances.ts';
import type { Instance } from '../model/instance.ts';
import { drainedNodesPrefix, policiesPrefix } from '../model/key-kinds.ts';
import { instanceKey } from '../model/key-layout.ts';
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
  readonly #marks: DrainMarks;
  /** By `policyName`. */
  readonly #warningRules = new Map<string, WarningRule>();
  #loadedRevision = 0;

  constructor(options: TermContext) {
    const { prefix } = options;
    this.#options = options;
    this.#marks = new DrainMarks(prefix);
    this.#policies = policiesPrefix(prefix);
    this.#prefixes = [drainedPrefix(undefined, prefix), drainedNodesPrefix(prefix), this.#policies];
  }

  /** Rejects if the cluster does not answer. */
  async load(): Promise<void> {
    const rows: KeyValue[] = [];
    let revision = 0;
    for (const below of this.#prefixes) {
      revision = await eachBelow(this.#options.service, { below, revision }, (kv) => {
        rows.push(copyOfKeyValue(kv));
      });
    }
    this.#marks.replace([]);
    this.#warningRules.clear();
    for (const row of rows) this.#set(row, true);
    this.#loadedRevision = revision;
  }

  /** Returns whether a mark or a policy has changed. */
  see(events: readonly Event[]): boolean {
    let hasChanged = false;
    for (const event of events) {
      const key = event.kv?.key.toString() ?? '';
      if (revisionOf(event) <= this.#loadedRevision || !this.#prefixes.some((each) => key.startsWith(each))) continue;
      this.#set(event.kv!, event.type === EventEventType.PUT);
      hasChanged = true;
    }
    return hasChanged;
  }

  standingOf(instance: Instance): Standing {
    const { service, slot } = instance;
    const key = Buffer.from(instanceKey(service, slot, this.#options.prefix)).toString('latin1');
    const { status } = this.#marks.applyTo(key, instance);
    if (status !== 'warning') return status === 'passing' ? 'always' : 'never';
    const rule = this.#warningRules.get(policyName(service)) ?? this.#warningRules.get(everyService);
    return standingOfWarnings[rule ?? policyDefaults.warning];
  }

  /** A policy that cannot be read has the defaults. */
  #set(kv: KeyValue, isSet: boolean): void {
    const key = kv.key.toString();
    if (key.startsWith(this.#policies)) {
      const name = key.slice(this.#policies.length);
      const policy = isSet ? parsePolicy(kv.value) : undefined;
      if (policy === undefined) this.#warningRules.delete(name);
      else this.#warningRules.set(name, ('value' in policy ? policy.value : policyDefaults).warning);
    } else this.#marks.change(kv, isSet);
  }
}
