// Third-party clients (grpc-js) that write and read one key at the same time, and the check that
// this was linearizable. Revisions give the order of the writes, so it is sufficient that no
// operation shows an older revision than one that had ended before it began.

import { type KeyValue, PutRequest, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import { eventually } from '../harness/eventually.ts';
import type { GrpcCalls } from '../harness/grpc-calls.ts';
import type { Scope } from '../harness/rollcall.ts';

const callTimeoutMs = 3_000;

export class Register {
  readonly key: Buffer;
  readonly mistakes: string[] = [];
  writes = 0;
  reads = 0;
  /** The newest revision of the key that any ended operation has shown. */
  #known = 0;
  /** By revision: as acknowledged, or as read. */
  readonly #values = new Map<number, string>();
  #isOpen = true;
  readonly #running: Promise<void>[] = [];

  constructor(t: Scope, key: string) {
    this.key = Buffer.from(key);
    t.teardown(() => {
      this.#isOpen = false;
    });
  }

  addWriter(calls: GrpcCalls, name: string): void {
    let count = 0;
    this.#repeat(async () => {
      const value = `${name}.${++count}`;
      const known = this.#known;
      const request = PutRequest.create({ key: this.key, value: Buffer.from(value) });
      const { header } = await calls.unary(methods.put, request, { deadline: Date.now() + callTimeoutMs });
      this.writes++;
      this.#ended(`put ${value}`, header!.revision, value, known + 1);
    });
  }

  /** A serializable reader checks the values, but may see old ones. */
  addReader(calls: GrpcCalls, { serializable = false } = {}): void {
    let own = 0;
    this.#repeat(async () => {
      const known = this.#known;
      const request = RangeRequest.create({ key: this.key, serializable });
      const { kvs } = await calls.unary(methods.range, request, { deadline: Date.now() + callTimeoutMs });
      const kv: KeyValue | undefined = kvs[0];
      this.reads++;
      const revision = kv?.modRevision ?? 0;
      // On its connection, even a serializable reader of a proxy does not go back.
      this.#ended(serializable ? 'serializable read' : 'read', revision, `${kv?.value}`, serializable ? own : known);
      own = Math.max(own, revision);
    });
  }

  #repeat(operation: () => Promise<void>): void {
    const run = async (): Promise<void> => {
      // After an error, the outcome of an operation is unknown. Calls on a closed connection fail
      // at once: without a pause, nothing else would run any more.
      while (this.#isOpen) await operation().catch(() => new Promise((resolve) => setImmediate(resolve)));
    };
    this.#running.push(run());
  }

  #ended(what: string, revision: number, value: string, revisionMin: number): void {
    if (revision < revisionMin) this.mistakes.push(`${what} is at revision ${revision}, expected ${revisionMin}`);
    const before = this.#values.get(revision) ?? value;
    if (before !== value) this.mistakes.push(`${what}: revision ${revision} is ${value}, and was ${before}`);
    this.#values.set(revision, value);
    this.#known = Math.max(this.#known, revision);
  }

  /** Resolves once there were this many more writes and reads. */
  async goesOn(more: number, what: string): Promise<void> {
    const { writes, reads } = this;
    await eventually(`${this.key} is used ${what}`, () => this.writes >= writes + more && this.reads >= reads + more);
  }

  async stop(): Promise<void> {
    this.#isOpen = false;
    await Promise.all(this.#running);
  }
}
