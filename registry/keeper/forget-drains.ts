// The keeper's duty of removing the marks of drained instances that were deregistered: a process
// that starts again at the same place must be returned. A mark that was set after the
// deregistration is for that process, and stays.

import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isOlder, onlyIf, remove } from '../../common/wire/api/txn.ts';
import { drainedKey, drainedPrefix } from '../model/drained-instances.ts';
import type { ChangeBatch, Duty } from './duty.ts';
import type { Term } from './election.ts';
import { eachBelow } from './keeper-calls.ts';
import { callsOf } from './term-writes.ts';

export class ForgetDrains implements Duty {
  readonly name = 'remove the marks of drained instances';
  readonly isFollowUp = true;
  readonly #service: Service;
  readonly #prefix: string;
  /** All marks; undefined until they have been read. */
  #marks: Set<string> | undefined;

  constructor({ service, prefix }: { readonly service: Service; readonly prefix: string }) {
    this.#service = service;
    this.#prefix = prefix;
  }

  async handle({ changes, events, followsGap }: ChangeBatch, term: Term): Promise<void> {
    const marks = this.#marks === undefined || followsGap ? await this.#read() : this.#marks;
    if (term.isOver) return;
    this.#marks = marks;
    const all = drainedPrefix(undefined, this.#prefix);
    for (const { type, kv } of events) {
      const key = kv?.key.toString() ?? '';
      if (!key.startsWith(all)) continue;
      if (type === m.EventEventType.PUT) marks.add(key);
      else marks.delete(key);
    }
    /** The revision of the last deregistration, by the key of the mark. */
    const over = new Map<string, number>();
    for (const { cause, revision, subject } of changes) {
      if (cause !== 'deregistered' || subject.kind !== 'instance') continue;
      const key = drainedKey(subject.service, subject.id, this.#prefix);
      if (marks.has(key)) over.set(key, revision);
    }
    for (const part of callsOf(over)) {
      await term.write(part.map(([key, revision]) => onlyIf([isOlder(key, revision)], remove(key))));
    }
  }

  async #read(): Promise<Set<string>> {
    const marks = new Set<string>();
    const below = drainedPrefix(undefined, this.#prefix);
    await eachBelow(this.#service, { below, keysOnly: true }, ({ key }) => marks.add(key.toString()));
    return marks;
  }
}
