// Bugs that are planted on purpose, to show that each invariant of the edge can fail.

import { DurableMap } from '../../../agent/store/durable-map.ts';
import { PublishedKeys } from '../../../agent/sync/published-keys.ts';
import { Registrar } from '../../../agent/sync/registrar.ts';
import type { Event } from '../../../common/api/generated/messages.ts';
import { Catalog } from '../../../registry/catalog/catalog.ts';
import { RegistryCopy } from '../../../registry/catalog/registry-copy.ts';
import { SilentInstances } from '../../../registry/catalog/silent-instances.ts';
import { ProbeQueue } from '../../../registry/keeper/probe-queue.ts';
import { DrainedInstances } from '../../../registry/model/drained-instances.ts';
import type { Inside, Method, Mutation } from '../../harness/mutation.ts';
import { SimDisk } from './disk.ts';
import { rules } from './invariants.ts';

export interface EdgeMutation extends Mutation {
  readonly breaks: string;
  /** The only faults of its runs, so that a few seeds are enough. */
  readonly faults: readonly string[];
}

const nothing = (): Method => () => {};

export const edgeMutations: readonly EdgeMutation[] = [
  {
    title: 'the disk acknowledges writes that it drops',
    breaks: rules.kept,
    faults: ['kill'],
    target: SimDisk,
    member: 'write',
    mutate: nothing,
  },
  {
    title: 'every lost registration counts as removed',
    breaks: rules.kept,
    faults: ['deleted registrations'],
    target: DurableMap,
    member: 'hasRemoved',
    mutate: () => () => true,
  },
  {
    title: 'readers never save their copy',
    breaks: rules.live,
    faults: ['kill', 'partition'],
    target: RegistryCopy,
    member: 'keep',
    mutate: nothing,
  },
  {
    title: 'removals are not saved',
    breaks: rules.gone,
    faults: ['kill'],
    target: DurableMap,
    member: 'set',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        return args[1] === undefined ? Promise.resolve() : original.apply(this, args);
      },
  },
  {
    title: 'an agent that restarts revokes its lease',
    breaks: rules.live,
    faults: ['SIGTERM'],
    target: Registrar,
    member: 'handOver',
    mutate: () => Registrar.prototype.stop as unknown as Method,
  },
  {
    title: 'readers do not wait for the keeper',
    breaks: rules.live,
    faults: ['partition of all agents'],
    target: SilentInstances,
    member: 'changes',
    mutate: (original) =>
      function (this: Inside, ...args: never[]) {
        return [...(original.apply(this, args) as Event[]), ...(this as unknown as SilentInstances).giveUp()];
      },
  },
  {
    title: 'held instances are not probed',
    breaks: rules.dead,
    faults: ['long loss of a host'],
    target: ProbeQueue,
    member: 'add',
    mutate: nothing,
  },
  {
    title: 'readers confirm a drain that they ignore',
    breaks: rules.drain,
    faults: [],
    target: DrainedInstances,
    member: 'seen',
    mutate: () => (_key, reading) => reading,
  },
  {
    title: 'readers miss changes of nodes',
    breaks: rules.agree,
    faults: ['kill'],
    target: Catalog,
    member: 'apply',
    mutate: (original) =>
      function (this: Inside, ...[layout, events, revision]: never[]) {
        const others = (events as unknown as Event[]).filter(({ kv }) => !kv?.key.includes('/nodes/'));
        return original.call(this, layout!, others as never, revision!);
      },
  },
  {
    title: 'each audit writes the records again',
    breaks: rules.idle,
    faults: [],
    target: PublishedKeys,
    member: 'audit',
    mutate: () =>
      async function (this: Inside) {
        const keys = this as unknown as PublishedKeys;
        keys.forget([...keys.all.keys()].filter((key) => key.includes('/nodes/')));
        return false;
      },
  },
];
