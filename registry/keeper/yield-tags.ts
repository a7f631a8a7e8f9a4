// The keeper's duty of taking a tag from a held instance when a registered instance has that tag too. This concerns
// only tags that follow checks: nobody runs the checks of a held instance, so a former primary would stay one. The
// tag is removed from the record of the hold, and returns only with the instance's agent.

import { copyOfKeyValue } from '../../common/client/watch/event-copy.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { EventEventType } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isAbsent, isUnchanged, onlyIf, put } from '../../common/wire/api/txn.ts';
import { callsOf } from '../records/call-limits.ts';
import { checkedTags } from '../records/instances/checked-tags.ts';
import type { Instance } from '../records/instances/instance.ts';
import { parseInstance, servicePrefix } from '../records/layouts/key-layout.ts';
import { type HeldRecord, heldPrefix, holdRecords, keyOfHeld } from '../records/leases/held-record.ts';
import { dnsLabel } from '../records/names/dns-label.ts';
import type { ChangeBatch, Duty } from './duty.ts';
import type { Term } from './election.ts';
import { eachBelow } from './keeper-calls.ts';

interface TaggedHold {
  readonly kv: KeyValue;
  readonly record: HeldRecord;
  readonly instance: Instance;
}

export class YieldTags implements Duty {
  readonly name = 'take tags from held instances';
  readonly isFollowUp = true;
  readonly #service: Service;
  readonly #prefix: string;
  /** The holds of instances that have such a tag, by their keys. */
  readonly #holds = new Map<string, TaggedHold>();
  #isLoaded = false;

  constructor({ service, prefix }: { readonly service: Service; readonly prefix: string }) {
    this.#service = service;
    this.#prefix = prefix;
  }

  async handle({ changes, events, followsGap }: ChangeBatch, term: Term): Promise<void> {
    const isFresh = !this.#isLoaded || followsGap;
    if (isFresh) {
      this.#holds.clear();
      await eachBelow(this.#service, { below: heldPrefix(undefined, this.#prefix) }, (kv) => this.#note(kv));
    }
    const written = new Set<string>();
    for (const { type, kv } of events) {
      const key = kv!.key.toString();
      if (kv!.modRevision < (this.#holds.get(key)?.kv.modRevision ?? 0)) continue;
      if (type === EventEventType.PUT) this.#note(kv!);
      else this.#holds.delete(key);
      if (this.#holds.has(key)) written.add(this.#holds.get(key)!.instance.service);
    }
    for (const { after, subject } of changes) if (after && subject.kind === 'instance') written.add(subject.service);
    for (const [name, holds] of Map.groupBy(this.#holds.values(), ({ instance }) => instance.service)) {
      if (isFresh || written.has(name)) await this.#yield(holds, await this.#registeredTags(name), term);
    }
    this.#isLoaded = true;
  }

  #note(kv: KeyValue): void {
    const key = keyOfHeld(kv.key.toString(), this.#prefix);
    const record = key === undefined ? undefined : holdRecords.parse(kv.value);
    const parsed = record && parseInstance(key!, record.value, this.#prefix);
    if (
      record !== undefined &&
      parsed !== undefined &&
      'instance' in parsed &&
      checkedTags(parsed.instance).length > 0
    ) {
      this.#holds.set(kv.key.toString(), { kv: copyOfKeyValue(kv), record, instance: parsed.instance });
    } else if (key !== undefined) this.#holds.delete(kv.key.toString());
  }

  /** As DNS labels, because clients ask for them in that form. */
  async #registeredTags(name: string): Promise<ReadonlySet<string>> {
    const tags = new Set<string>();
    await eachBelow(this.#service, { below: servicePrefix(name, this.#prefix) }, ({ key, value }) => {
      const parsed = parseInstance(key, value, this.#prefix);
      if ('instance' in parsed) for (const tag of parsed.instance.tags) tags.add(dnsLabel(tag));
    });
    return tags;
  }

  async #yield(holds: readonly TaggedHold[], taken: ReadonlySet<string>, term: Term): Promise<void> {
    const changed = holds.flatMap(({ instance, kv, record }) => {
      const lost = checkedTags(instance).filter((tag) => taken.has(dnsLabel(tag)));
      if (lost.length === 0) return [];
      const value = JSON.stringify({
        ...objectIn(record.value),
        tags: instance.tags.filter((it) => !lost.includes(it)),
      });
      return { kv, value: JSON.stringify({ ...objectIn(kv.value.toString()), value }) };
    });
    for (const part of callsOf(changed, ({ value }) => Buffer.byteLength(value))) {
      await term.write(
        part.map(({ kv, value }) => {
          const key = kv.key.toString();
          // An agent that is back has registered the tag itself, and its hold is about to end.
          const isStillHeld = [isUnchanged(key, kv.modRevision), isAbsent(keyOfHeld(key, this.#prefix)!)];
          return onlyIf(isStillHeld, put(key, value, kv.lease));
        }),
      );
    }
  }
}
