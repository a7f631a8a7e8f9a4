// The keeper's task of removing the marks of drained instances that were deregistered: a process
// that starts again at the same place must be returned.

import * as m from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { drainedKey, drainedPrefix } from '../model/drained-instances.ts';
import type { Term } from './election.ts';
import { eachBelow } from './keeper-calls.ts';
import type { ChangeBatch, KeeperTask } from './keeper-task.ts';
import { callsOf, remove } from './term-writes.ts';

export class ForgetDrains implements KeeperTask {
  readonly name = 'to remove the marks of drained instances';
  readonly isFollowUp = true;
  readonly #service: Service;
  readonly #prefix: string;
  /** All marks; undefined until they have been read. */
  #marks: Set<string> | undefined;

  constructor({ service, prefix }: { readonly service: Service; readonly prefix: string }) {
    this.#service = service;
    this.#prefix = prefix;
  }

  end(): void {
    this.#marks = undefined;
  }

  async handle({ changes, events }: ChangeBatch, term: Term): Promise<void> {
    this.#marks ??= await this.#read();
    const all = drainedPrefix(undefined, this.#prefix);
    for (const { type, kv } of events) {
      const key = kv?.key.toString() ?? '';
      if (!key.startsWith(all)) continue;
      if (type === m.EventEventType.PUT) this.#marks.add(key);
      else this.#marks.delete(key);
    }
    const over = changes.flatMap(({ cause, subject }) => {
      if (cause !== 'deregistered' || subject.kind !== 'instance') return [];
      const key = drainedKey(subject.service, subject.id, this.#prefix);
      return this.#marks?.has(key) ? [key] : [];
    });
    for (const part of callsOf(new Set(over))) await term.write(part.map(remove));
  }

  async #read(): Promise<Set<string>> {
    const marks = new Set<string>();
    const below = drainedPrefix(undefined, this.#prefix);
    await eachBelow(this.#service, { below, keysOnly: true }, ({ key }) => marks.add(key.toString()));
    return marks;
  }
}
