// A client that reads and writes three keys through any host, alone and in transactions. It does not
// wait for one answer before it sends the next request. key-history.ts judges the answers.

import type { Random } from '../../../../common/runtime/random.ts';
import type { ApiHost } from './api-host.ts';
import { type Entry, type KeyHistory, keysPrefix, type Operation, type Outcome } from './key-history.ts';
import { pick, type World } from './world.ts';

const keys = ['a', 'b', 'c'].map((name) => keysPrefix + name);
const burstEveryMs = 4_000;
/** The calls of a burst begin within this time, so they overlap. */
const burstMs = 25;
const burstCalls = 4;

export class KeyClient {
  readonly #world: World;
  readonly #history: KeyHistory;
  readonly #random: Random;
  /** The latest `ModifyIndex` that an answer has shown, by key. */
  readonly #indexes = new Map<string, number>();
  #values = 0;

  constructor(world: World, history: KeyHistory, random: Random) {
    this.#world = world;
    this.#history = history;
    this.#random = random;
  }

  async run(): Promise<never> {
    const [{ hosts, sleep, timeline }, random] = [this.#world, this.#random];
    for (;;) {
      await sleep(2 * random.next() * burstEveryMs);
      for (let count = 0; count < burstCalls; count++) {
        timeline.after(random.next() * burstMs, () => void this.#call(pick(random, hosts)));
      }
    }
  }

  async #call(host: ApiHost): Promise<void> {
    const operations = this.#draw();
    const isAlone = operations.length === 1 && this.#random.below(4) > 0;
    const end = this.#history.begin(operations);
    const outcome = await (isAlone ? this.#send(host, operations[0]!) : this.#transact(host, operations));
    if (outcome !== undefined) end(outcome);
  }

  #draw(): readonly Operation[] {
    const at = this.#random.below(keys.length);
    const [one, other] = [keys[at]!, keys[(at + 1) % keys.length]!];
    const known = (Key: string) => ({ Key, Index: this.#indexes.get(Key) ?? 0 });
    const set = (Key: string): Operation => ({ Verb: 'set', Key, Value: `value-${++this.#values}` });
    const cas = (Key: string): Operation => ({ ...set(Key), ...known(Key), Verb: 'cas' });
    const get = (Key: string): Operation => ({ Verb: 'get', Key });
    const tree: Operation = { Verb: 'get-tree', Key: keysPrefix };
    return pick<readonly Operation[]>(this.#random, [
      [get(one)],
      [get(one), get(other)],
      [tree],
      [tree],
      [set(one)],
      [cas(one)],
      [cas(one)],
      [set(one), set(other)],
      [cas(one), cas(other)],
      [{ Verb: 'check-index', ...known(one) }, set(other)],
      [{ Verb: 'delete', Key: one }, set(other)],
      [{ Verb: 'delete-cas', ...known(one) }],
      [this.#random.below(4) === 0 ? { Verb: 'delete-tree', Key: keysPrefix } : { Verb: 'delete', Key: one }],
    ]);
  }

  /** Resolves with undefined if the outcome is unknown. */
  async #send(host: ApiHost, { Verb, Key, Value, Index }: Operation): Promise<Outcome | undefined> {
    const path = `kv/${Key}?${Verb.endsWith('tree') ? 'recurse' : ''}${Index === undefined ? '' : `cas=${Index}`}`;
    if (!Verb.startsWith('get')) {
      const { status, text } = await host.ask(Value === undefined ? 'DELETE' : 'PUT', path, Value);
      if (status !== 200) return undefined;
      return JSON.parse(text) ? [] : 'refused';
    }
    const mode = pick(this.#random, ['', '&consistent', `&wait=3s&index=${Math.max(0, ...this.#indexes.values())}`]);
    const { status, text } = await host.ask('GET', path + mode);
    if (status === 404) return Verb === 'get' ? 'refused' : [];
    return status === 200 ? this.#decode(JSON.parse(text)) : undefined;
  }

  async #transact(host: ApiHost, operations: readonly Operation[]): Promise<Outcome | undefined> {
    const body = operations.map(({ Value, ...rest }) => ({ KV: { ...rest, Value: Value && btoa(Value) } }));
    const { status, text } = await host.ask('PUT', 'txn', body);
    if (status !== 200) return status === 409 ? 'refused' : undefined;
    const results: readonly { readonly KV: Entry }[] = JSON.parse(text).Results ?? [];
    const entries = this.#decode(results.map(({ KV }) => KV));
    return operations[0]!.Verb.startsWith('get') ? entries : [];
  }

  #decode(entries: readonly Entry[]): Entry[] {
    for (const { Key, ModifyIndex } of entries) this.#indexes.set(Key, ModifyIndex);
    return entries.map(({ Key, Value, ModifyIndex }) => ({ Key, Value: atob(Value ?? ''), ModifyIndex }));
  }
}
