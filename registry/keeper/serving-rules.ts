// Says which instances clients get, as far as operators decide that: by the marks of drained
// instances and nodes, by the policies for warnings, by splits and by intentions. It reads them once in
// a term and then follows the changes, so a decision about holds needs no reads for them.

import { copyOfKeyValue } from '../../common/client/watch/event-copy.ts';
import { type Event, EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import { DrainMarks } from '../records/drains/drain-marks.ts';
import { drainedPrefix, nodeDrainRecords } from '../records/drains/drained-instances.ts';
import type { Instance } from '../records/instances/instance.ts';
import { intentionRecords } from '../records/intentions/intention.ts';
import { IntentionTable } from '../records/intentions/intention-table.ts';
import { instanceKey } from '../records/layouts/key-layout.ts';
import { everyService, policyName, routingPrefix } from '../records/routing/routing-keys.ts';
import {
  policyDefaults,
  policyRecords,
  type ServicePolicy,
  type WarningRule,
  warningRuleOf,
} from '../records/routing/service-policy.ts';
import { noRules, rulesRecords, type ServiceRules } from '../records/routing/service-rules.ts';
import { isHiddenBy, noSplit, type Split } from '../records/routing/split.ts';
import { eachBelow, type TermContext } from './keeper-calls.ts';
import { revisionOf } from './newest-events.ts';
import type { Replacement } from './succession.ts';

/** Clients get the instance always, only if no other passes, or never. */
export type Standing = 'always' | 'last' | 'never';

const standingOfWarnings: Readonly<Record<WarningRule, Standing>> = { use: 'always', last: 'last', skip: 'never' };

export class ServingRules {
  readonly #options: TermContext;
  readonly #policies: string;
  readonly #rules: string;
  readonly #prefixes: readonly string[];
  readonly #marks: DrainMarks;
  /** By `policyName`. */
  readonly #policyOf = new Map<string, ServicePolicy>();
  readonly #trafficRules = new Map<string, ServiceRules | 'unreadable'>();
  #intentions = new IntentionTable();
  #loadedRevision = 0;

  constructor(options: TermContext) {
    const { prefix } = options;
    this.#options = options;
    this.#marks = new DrainMarks(prefix);
    this.#policies = policyRecords.under(prefix).prefix;
    this.#rules = rulesRecords.under(prefix).prefix;
    this.#prefixes = [drainedPrefix(undefined, prefix), nodeDrainRecords.under(prefix).prefix, routingPrefix(prefix)];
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
    this.#policyOf.clear();
    this.#trafficRules.clear();
    this.#intentions = new IntentionTable();
    for (const row of rows) this.#set(row, true);
    this.#loadedRevision = revision;
  }

  /** Returns whether a mark or a key of the routing has changed. */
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
    const { status } = this.#intentions.applyTo(this.#marks.applyTo(key, instance));
    if (status !== 'warning') return status === 'passing' ? 'always' : 'never';
    const policy = this.#policyOf.get(policyName(service)) ?? this.#policyOf.get(everyService);
    return standingOfWarnings[warningRuleOf(policy ?? policyDefaults, instance)];
  }

  /** Undefined while its rules are unreadable: each host then has the last split that it could read. */
  splitOf(service: string): Split | undefined {
    for (const name of [policyName(service), everyService]) {
      const rules = this.#trafficRules.get(name) ?? noRules;
      if (rules === 'unreadable') return undefined;
      if (rules.split !== undefined) return rules.split;
    }
    return noSplit;
  }

  /** Whether the plain name may lead to `held`, but not to its successor. */
  hidesSuccessor({ held, successor }: Replacement): boolean {
    const split = this.splitOf(held.service);
    if (split === undefined) return successor.tags.some((tag) => !held.tags.includes(tag));
    return isHiddenBy(split, successor) && !isHiddenBy(split, held);
  }

  /** A policy that cannot be read has the defaults. */
  #set(kv: KeyValue, isSet: boolean): void {
    const [key, guarded] = [kv.key.toString(), intentionRecords.under(this.#options.prefix).prefix];
    if (key.startsWith(this.#policies)) {
      const name = key.slice(this.#policies.length);
      const policy = isSet ? policyRecords.read(kv.value) : undefined;
      if (policy === undefined) this.#policyOf.delete(name);
      else this.#policyOf.set(name, 'value' in policy ? policy.value : policyDefaults);
    } else if (key.startsWith(this.#rules)) {
      const name = key.slice(this.#rules.length);
      const rules = isSet ? rulesRecords.read(kv.value) : undefined;
      if (rules === undefined) this.#trafficRules.delete(name);
      else this.#trafficRules.set(name, 'value' in rules ? rules.value : 'unreadable');
    } else if (key.startsWith(guarded)) {
      if (isSet) this.#intentions.put(key.slice(guarded.length), kv.value.toString(), kv.modRevision);
      else this.#intentions.delete(key.slice(guarded.length));
    } else if (this.#marks.owns(kv.key)) this.#marks.change(kv, isSet);
  }
}
