// Checks that keys and transactions are linearizable, by the method of ../../history.ts: the store's
// own order is the proof. Each revision must be what one open call does to the state before it, and
// each answer must fit a state between its request and its response. A failed call stays open for ever.

import { dataKey } from '../../../../registry/records/kv/kv-records.ts';
import { apiRules } from './rules.ts';
import type { StoreChange } from './store-log.ts';
import type { World } from './world.ts';

export const keysPrefix = 'keys/';

/** Has the names of Consul's transactions. Every `Value` is unique. */
export interface Operation {
  readonly Verb: 'get' | 'get-tree' | 'set' | 'cas' | 'check-index' | 'delete' | 'delete-cas' | 'delete-tree';
  readonly Key: string;
  readonly Value?: string;
  readonly Index?: number;
}

export interface Entry {
  readonly Key: string;
  readonly Value: string;
  readonly ModifyIndex: number;
}

/** The entries that a call has read, or that one of its conditions has failed. */
export type Outcome = readonly Entry[] | 'refused';

type State = ReadonlyMap<string, Entry>;

interface Call {
  readonly operations: readonly Operation[];
  /** The position of the state to which it was applied, if it has written a value. */
  appliedTo?: number;
}

export class KeyHistory {
  acknowledged = 0;
  readonly #world: World;
  readonly #states: { readonly revision: number; readonly state: State }[] = [{ revision: 0, state: new Map() }];
  readonly #open = new Set<Call>();

  constructor(world: World) {
    this.#world = world;
    world.store.listeners.push((revision, changes) => this.#see(revision, changes));
  }

  /** Notes a request. The result takes its outcome, and is not called if that stays unknown. */
  begin(operations: readonly Operation[]): (outcome: Outcome) => void {
    const call: Call = { operations };
    const first = this.#states.length - 1;
    this.#open.add(call);
    return (outcome) => {
      this.#open.delete(call);
      this.acknowledged++;
      const positions = call.appliedTo === undefined ? [...this.#states.keys()].slice(first) : [call.appliedTo];
      this.#world.judge(
        apiRules.linearizable,
        positions.some(
          (position) =>
            this.#fits(operations, outcome, position) && (call.appliedTo === undefined || outcome !== 'refused'),
        ),
        () =>
          `${show(operations)} got ${show(outcome)}, in the states ${positions.map((at) => show(this.#states[at]!.state))}`,
      );
    };
  }

  #fits(operations: readonly Operation[], outcome: Outcome, position: number): boolean {
    const [{ state }, next] = [this.#states[position]!, this.#states[position + 1]];
    const result = apply(state, operations, next?.revision ?? 0);
    if (result === undefined || outcome === 'refused') return result === undefined && outcome === 'refused';
    const after = show(result.state);
    return show(result.read) === show(outcome) && (after === show(state) || after === show(next?.state));
  }

  #see(revision: number, changes: readonly StoreChange[]): void {
    const ours = changes.filter(({ key }) => key.startsWith(dataKey(keysPrefix)));
    if (ours.length === 0) return;
    const position = this.#states.length - 1;
    const before = this.#states[position]!.state;
    const state = new Map(before);
    for (const { key, value } of ours) {
      const Key = key.slice(dataKey('').length);
      if (value === undefined) state.delete(Key);
      else state.set(Key, { Key, Value: value, ModifyIndex: revision });
    }
    this.#states.push({ revision, state });
    const after = show(state);
    const cause = [...this.#open].find(
      ({ appliedTo, operations }) =>
        appliedTo === undefined && show(apply(before, operations, revision)?.state) === after,
    );
    this.#world.judge(apiRules.linearizable, cause !== undefined, () => `no call turns ${show(before)} into ${after}`);
    // Two calls may delete the same key, so a deletion does not tell which one it was.
    if (cause !== undefined && ours.some(({ value }) => value !== undefined)) cause.appliedTo = position;
  }
}

/** Consul's rules. Undefined if a condition fails. */
function apply(
  before: State,
  operations: readonly Operation[],
  revision: number,
): { readonly state: State; readonly read: readonly Entry[] } | undefined {
  const state = new Map(before);
  const read: Entry[] = [];
  for (const { Verb, Key, Value, Index } of operations) {
    const entry = state.get(Key);
    if (entry === undefined && (Verb === 'get' || Verb === 'check-index')) return undefined;
    const isCompared = Index !== undefined && (entry !== undefined || Verb !== 'delete-cas');
    if (isCompared && Index !== (entry?.ModifyIndex ?? 0)) return undefined;
    if (Verb === 'get') read.push(entry!);
    else if (Verb === 'get-tree') read.push(...sorted(state));
    else if (Verb === 'delete-tree') state.clear();
    else if (Verb === 'delete' || Verb === 'delete-cas') state.delete(Key);
    else if (Value !== undefined) state.set(Key, { Key, Value, ModifyIndex: revision });
  }
  return { state, read };
}

function sorted(state: State): Entry[] {
  return [...state.keys()].sort().map((key) => state.get(key)!);
}

function show(value: State | Outcome | readonly Operation[] | undefined): string {
  return JSON.stringify(value instanceof Map ? sorted(value) : value);
}
